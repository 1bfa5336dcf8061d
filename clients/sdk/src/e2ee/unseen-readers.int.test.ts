/** Checks that a device shows the readers of each message, whatever the order in which it learns of commits. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, CY as SPY } from '../../test/client-fixture.ts';
import { DishonestServer } from '../../test/dishonest-server.ts';
import { E2eeDevice } from '../../test/e2ee-device.ts';
import { readTexts } from '../../test/e2ee-fixture.ts';
import { createRandom } from '../../test/random.ts';
import { SeededScheduler } from '../../test/scheduler.ts';
import type { ConversationId, UserId } from '../protocol/contract.ts';

class Group {
  readonly server = new DishonestServer();
  readonly turns = new SeededScheduler(createRandom(1));
  readonly id: ConversationId;

  constructor() {
    for (const user of [ANA, BO, SPY]) this.server.devices.set(user, new Set());
    this.id = this.server.createGroup(1, [ANA, BO]).id;
  }

  async start(user: UserId, deviceId: string): Promise<E2eeDevice> {
    const { server, turns } = this;
    const device = new E2eeDevice({ server, turns, user, deviceId, peers: [], packagesMax: 1 });
    await device.start();
    await turns.idle();
    return device;
  }

  async link(deviceId: string, by: E2eeDevice): Promise<E2eeDevice> {
    const device = await this.start(ANA, deviceId);
    const { code, linked } = await device.e2ee.link();
    await by.e2ee.approve(code);
    await linked;
    await this.turns.idle();
    return device;
  }

  /** Makes the device commit, and returns the commit's sequence. A restart follows a commit that nobody can process. */
  async commit(device: E2eeDevice, how: { spy?: true; restart?: true } = {}): Promise<number> {
    const { server, id } = this;
    if (how.restart) server.replayCommit(id, server.listCommits(id)[0] ?? 0);
    server.provokeCommit(id);
    server.lies = how.spy ? { inventsMember: SPY } : {};
    device.refresh(id);
    await device.write(id, 'filler');
    server.lies = {};
    return server.listCommits(id).at(-1) ?? 0;
  }

  /** Makes the server report this commit as the latest. */
  present(commit: number): void {
    const log = this.server.logs.get(this.id) ?? assert.fail();
    log.mlsEpoch = log.mlsCommit = commit;
  }

  /** Forgets the account's record of the group in the vault, and returns a function that restores it. */
  hideRecord(): () => void {
    const vault = this.server.vaults.get(ANA) ?? assert.fail();
    const name = `c/${this.id}`;
    const entry = vault.get(name) ?? assert.fail();
    vault.delete(name);
    return () => void vault.set(name, entry);
  }
}

type Devices = Readonly<Record<'laptop' | 'phone' | 'bo' | 'spy', E2eeDevice>>;

function withGroup(test: (group: Group, devices: Devices) => Promise<void>): () => Promise<void> {
  return () => {
    const group = new Group();
    return group.turns.run(async () => {
      const laptop = await group.start(ANA, 'laptop');
      const [bo, spy] = [await group.start(BO, 'bo'), await group.start(SPY, 'spy')];
      await test(group, { laptop, phone: await group.link('phone', laptop), bo, spy });
    });
  };
}

function getCommit({ server, id }: Group, sequence: number): number | undefined {
  return server.logs.get(id)?.rows[sequence - 1]?.content?.sealed?.mlsEpoch;
}

describe('a device on a dishonest server', () => {
  it(
    'encrypts with a newer commit that it finds while it searches for the reported one',
    withGroup(async (group, { laptop, phone }) => {
      const withSpy = await group.commit(laptop, { spy: true });
      const latest = await group.commit(laptop, { restart: true });
      // Stores the result of the latest commit in the vault.
      await group.commit(laptop);
      group.present(withSpy);
      const sequence = await phone.write(group.id, 'secret');
      assert.deepEqual((await phone.port.readers(group.id))?.current, [ANA, BO]);
      assert.equal(getCommit(group, sequence), latest);
    }),
  );

  it(
    'discards a commit that is acknowledged with the sequence of one that it has just found',
    withGroup(async (group, { laptop, phone, bo, spy }) => {
      const { server, id } = group;
      const first = await group.commit(bo);
      await phone.read(id);
      const taken = await group.commit(laptop);
      group.present(first);
      server.provokeCommit(id);
      server.lies = { inventsMember: SPY, misplacesCommit: true };
      phone.refresh(id);
      phone.onRequest = (_, { body }) => {
        if (body?.sealed?.kind !== 'commit') return undefined;
        phone.onRequest = undefined;
        return phone.read(id).then(() => undefined);
      };
      const sequence = await phone.write(id, 'secret');
      assert.notEqual(getCommit(group, sequence), taken);
      assert.ok((await phone.port.readers(id))?.current.includes(SPY));
      assert.ok((await readTexts(spy, id)).includes('secret'));
    }),
  );

  it(
    'keeps the notice of a returning reader after it learns of their earlier membership',
    withGroup(async (group, { laptop, phone }) => {
      const { id } = group;
      await group.commit(laptop, { spy: true });
      await group.commit(laptop);
      const restoreHistory = group.hideRecord();
      await group.commit(phone, { restart: true });
      group.hideRecord();
      const tablet = await group.link('tablet', laptop);
      const returned = await group.commit(tablet, { spy: true, restart: true });
      await group.commit(tablet, { spy: true });
      assert.deepEqual((await phone.read(id)).get(returned)?.secured?.added, [SPY]);
      restoreHistory();
      phone.restart();
      await phone.start();
      await phone.read(id);
      assert.deepEqual((await phone.read(id)).get(returned)?.secured?.added, [SPY]);
    }),
  );

  it(
    'refreshes the member list if a failed search finds a newer commit',
    withGroup(async (group, { laptop, phone }) => {
      const { server, id } = group;
      const first = await group.commit(laptop);
      await phone.read(id);
      server.replayCommit(id, first);
      const { content, ...row } = server.logs.get(id)?.rows.at(-1) ?? assert.fail();
      await group.commit(laptop, { spy: true });
      await group.commit(laptop, { spy: true });
      let shown = phone.port.readers(id);
      phone.onEncryptionChanged = () => {
        shown = phone.port.readers(id);
      };
      await phone.port.open(id, [{ ...row, sealed: content?.sealed ?? assert.fail() }]);
      assert.ok((await phone.port.readers(id))?.current.includes(SPY));
      assert.ok((await shown)?.current.includes(SPY));
    }),
  );
});
