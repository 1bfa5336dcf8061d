// @gate
/** The settings, database size and alerts of an existing installation keep working. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { globSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MIB } from '../../core/units.ts';
import { Database } from '../../platform/database/database.ts';
import { findRunningPostgres } from '../../platform/postgres/embedded-postgres.ts';
import { countSpareConnections } from '../../services/push/spare-connections.ts';
import { ApplicationsFixture } from '../system/applications/fixture.ts';

describe('a server whose SMTP password has a bare percent sign', () => {
  let fixture: ApplicationsFixture;
  before(async () => {
    fixture = await ApplicationsFixture.start({
      PARLEY_SMTP_URL: 'smtp://chat:100%sure@127.0.0.1:1',
      PARLEY_MAIL_FROM: 'chat@example.org',
      PARLEY_PUBLIC_URL: 'https://chat.example.org',
      PARLEY_WAL_SEGMENT_BYTES: String(MIB),
    });
  });
  after(() => fixture.stop());

  it("keeps a node's 40 database connections from push threads, even while they are idle", async () => {
    const connection = findRunningPostgres(fixture.server.dataDir) ?? assert.fail();
    const target = { ...connection, password: connection.password.reveal() };
    const database = new Database({ target, poolMax: 1 });
    const spare = await countSpareConnections(database, 1);
    assert.equal(await countSpareConnections(database, 3), Math.floor((spare - 80) / 3));
    await database.stop();
    const [row] = await fixture.runSql('show max_connections');
    assert.equal(spare, Number(row?.['max_connections']) - 40);
  });

  it('exits and names the cause when its log cannot be written', async () => {
    const { server } = fixture;
    const { backend } = await fixture.createApplication('shop');
    await backend.call('PUT conversations/room', { name: 'Room' });
    const wal = join(
      server.dataDir,
      globSync('**/wal', { cwd: server.dataDir })[0] ?? assert.fail(),
    );
    renameSync(wal, `${wal}-moved`);
    const messages = Array.from({ length: 1000 }, () => ({
      conversation: 'room',
      text: randomBytes(3000).toString('base64'),
    }));
    await backend.request('POST messages:batchSend', { messages }).catch(() => undefined);
    await waitFor(() => server.log.includes('the store cannot continue; exiting'), 'the exit');
    assert.match(server.log, /"task":"wal".*ENOENT.*the store cannot continue/);
  });
});
