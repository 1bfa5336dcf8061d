// @gate
// @group identity
/** Tests that webhook URLs are encrypted at rest, including those that version 0.6.0 stored as plaintext. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { newId } from '../../../core/ids.ts';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { WebhookTables } from '../../../services/backend/webhooks/webhook-tables.ts';
import { useFreshIdentity } from '../accounts/identity-setup.ts';
import { encryptWebhookUrls } from '../../../services/upgrades/webhook-urls.ts';

const URL = 'https://quetzal.example/fjord';
const { signal } = new AbortController();

describe('webhook URLs in PostgreSQL', () => {
  const fixture = useFreshIdentity();

  async function createDeployment() {
    const target = await fixture.bench.createDatabase();
    const { stores } = await fixture.bench.createNode(target);
    const wrap = createSecretWrap(new Uint8Array(32));
    const tables = new WebhookTables(stores.database, wrap, async () => undefined);
    await tables.prepare();
    const sql = (text: string) => fixture.bench.query(target, text);
    return {
      ...{ tables, sql },
      encryptUrls: () => encryptWebhookUrls(stores.database, wrap, signal),
      async add(application?: number): Promise<string> {
        const id = newId('whk', Date.now());
        const webhook = { id, url: URL, topics: ['message-events'], createTimeMs: 1, application };
        assert.ok(await tables.insert(webhook, new Uint8Array(32), 1000));
        return id;
      },
      listUrls: async () => (await tables.listWebhooks()).map(({ url }) => url),
      async isInFiles(): Promise<boolean> {
        await sql('checkpoint');
        const [file] = await sql(`select pg_relation_filepath('parley_webhooks.webhooks') as path`);
        const path = join(fixture.bench.dataDir, 'postgres', String(file?.['path']));
        return /quetzal|fjord/.test(readFileSync(path, 'latin1'));
      },
    };
  }

  it('from 0.6.0 stay readable, and leave no trace after their conversion', async () => {
    const { tables, sql, encryptUrls, add, listUrls, isInFiles } = await createDeployment();
    // More than one batch.
    for (let i = 0; i < 100; i++) await add(1);
    await tables.pause(await add(), 1, 'last response: quetzal.example is in a private network');
    await sql(`update parley_webhooks.webhooks set url = '${URL}', encrypted_url = null`);
    assert.deepEqual([...new Set(await listUrls())], [URL]);
    assert.equal(await isInFiles(), true);
    assert.equal(await encryptUrls(), 'sealed');
    assert.equal(await isInFiles(), false);
    assert.deepEqual(
      await listUrls(),
      Array.from({ length: 101 }, () => URL),
    );
    assert.equal(await encryptUrls(), 'nothing');
  });

  it('are never written as plaintext', async () => {
    const { add, listUrls, isInFiles } = await createDeployment();
    await add();
    await add(1);
    assert.equal(await isInFiles(), false);
    assert.deepEqual(await listUrls(), [URL, URL]);
  });
});
