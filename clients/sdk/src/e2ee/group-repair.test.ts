import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO } from '../../test/client-fixture.ts';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import { ClientError } from '../protocol/errors.ts';
import type { ConversationKeys } from './conversation-keys.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import { GroupRepair } from './group-repair.ts';
import { CHECK_MS } from './key-upkeep.ts';

describe('a device that cannot derive the latest secret', () => {
  it('re-creates the group hourly if the other member keeps responding with an unusable commit', async () => {
    let [nowMs, latest, commits] = [0, 0, 0];
    const client = { host: { monotonicMs: () => nowMs }, conversation: () => undefined };
    const repair = new GroupRepair({
      getClient: () => client as unknown as E2eeClient,
      checkAccount: async () => undefined,
      sleep: async () => undefined,
      retryLater: () => undefined,
    });
    const keys = {
      isLost: async () => true,
      chain: { getLatest: async () => ({ sequence: latest }) },
      getSecret: async () => ({ commit: (latest = 2 * ++commits) }),
    } as unknown as ConversationKeys;
    const countCommits = async (): Promise<number> => {
      for (let round = 0; round < 10; round++) await repair.run(DM, keys);
      return commits;
    };
    assert.equal(await countCommits(), 3);
    nowMs += CHECK_MS;
    assert.equal(await countCommits(), 4);
    // The device has processed another member's commit, so this loss is unrelated.
    latest++;
    assert.equal(await countCommits(), 7);
  });

  it('tries again after a failure, without a further message', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    const bo = await fixture.startReadyDevice(BO, 'b1');
    await ana.write(DM, 'lost');
    const log = fixture.server.logs.get(DM) ?? assert.fail();
    fixture.server.erase(log, log.mlsCommit);
    let failures = 0;
    bo.onRequest = (method) =>
      method === 'Keys.Claim' && ++failures === 1
        ? Promise.reject(new ClientError('BLOCKED', 'blocked'))
        : undefined;
    await bo.read(DM);
    await bo.until(() => failures === 1);
    await ana.read(DM);
    // The hourly check does the same.
    bo.port.online();
    await bo.until(() => log.mlsCommit > 1);
    await ana.write(DM, 'readable');
    assert.deepEqual(await readTexts(bo), [undefined, 'readable']);
    for (const each of [ana, bo]) await each.port.stop();
  });

  it('keeps the notice of a changed key pending while the vault is unavailable', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    await ana.write(DM, 'hello');
    await (await fixture.startDevice(BO, 'b2')).e2ee.beginAnew();
    const commit = fixture.server.logs.get(DM)?.mlsCommit ?? 0;
    // A new device needs the vault to process any commit.
    const laptop = await fixture.startDevice(ANA, 'a2');
    await laptop.e2ee.recover(await ana.e2ee.newRecoveryCode());
    laptop.onRequest = () => Promise.reject(new ClientError('BACKEND_UNAVAILABLE', 'down'));
    assert.equal((await laptop.read(DM)).get(commit), undefined);
    laptop.onRequest = undefined;
    assert.deepEqual((await laptop.read(DM)).get(commit)?.secured?.changed, [BO]);
    await laptop.port.stop();
  });
});

describe('the vault’s copy of a group name', () => {
  it('does not reveal the length of the name', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    const { id } = fixture.server.createGroup(1, [ANA, BO]);
    await ana.write(id, 'hello');
    const sizes = new Set<number | undefined>();
    for (const [row, text] of ['Crew', 'Кают-компания и старые морские волки'].entries()) {
      await ana.port.syncGroupInfo?.(id, { name: { row, text } });
      sizes.add(fixture.server.vaults.get(ANA)?.get(`c/${id}`)?.sealed?.length);
    }
    assert.equal(sizes.size, 1);
    const laptop = await fixture.linkDevice(ANA, 'a2', ana);
    assert.equal((await laptop.port.syncGroupInfo?.(id, {}))?.name?.row, 1);
  });
});
