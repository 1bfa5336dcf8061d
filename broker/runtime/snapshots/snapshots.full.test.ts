// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../../core/bytes.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import type { Index, Term } from '../../../core/ids.ts';
import { NOOP_LOGGER, type LogFields, type Logger } from '../../../core/monitoring/observe.ts';
import { createRecordCipher } from '../../../storage-engine/log-engines/record-cipher.ts';
import { encodeApplied } from '../flush/shard-meta.ts';
import { ENGINE_URL, EngineCluster } from '../testing/engine-cluster.ts';
import { MemorySnapshots } from '../testing/memory-snapshots.ts';
import { ALL_ROWS, DIRECT } from '../testing/test-commands.ts';
import type { SnapshotLimits } from './contract.ts';
import { SnapshotStore, decodePosition } from './snapshot-store.ts';

const SMALL = { bytesMin: 2000, keptMs: 300, lookMs: 100, partBytes: 1000 } as const;
const PATIENCE_MS = 60_000;

/** The nodes, their engine and their media storage. */
class SnapshotFixture {
  readonly storage = new MemorySnapshots();
  readonly logged: string[] = [];
  readonly notified: string[] = [];
  readonly on: EngineCluster;
  /** The value of PARLEY_LOG_URL at the next start. */
  url: string | undefined;

  constructor(nodes: number, limits: Partial<SnapshotLimits>, url: string | undefined) {
    this.url = url;
    const note = (message: string, fields?: LogFields): void =>
      void this.logged.push(`${message}: ${String(fields?.['cause'])}`);
    const info = (message: string): void => void this.notified.push(message);
    const log: Logger = { ...NOOP_LOGGER, info, warn: note, error: note };
    this.on = new EngineCluster(nodes, {
      beginsOnEngine: false,
      log,
      getEngineOptions: ({ time }) => ({
        url: this.url,
        snapshots: this.storage.createOptions({ ...SMALL, ...limits }, (run) => time.soon(run)),
      }),
    });
  }

  static async started(nodes: number, limits = {}, isOwn = false): Promise<SnapshotFixture> {
    const site = new SnapshotFixture(nodes, limits, isOwn ? undefined : ENGINE_URL);
    const { cluster } = site.on;
    await Promise.all(cluster.nodes.map((node) => node.until(node.store.recover())));
    await site.on.waitForLeaders();
    return site;
  }

  /** The files of the shard that Ana writes to, sorted by name. */
  get files(): string[] {
    return [...this.storage.files.keys()]
      .filter((name) => name.startsWith(`${this.on.shard}/`))
      .sort();
  }
  get wholes(): string[] {
    return this.files.filter((name) => name.endsWith('.whole'));
  }
  get log(): EngineCluster['logs']['shards'][number] {
    return this.on.logs.shards[this.on.shard] ?? assert.fail('the engine is not open');
  }

  until(isSo: () => boolean): Promise<number> {
    return this.on.cluster.until(isSo, PATIENCE_MS);
  }

  /** Has Ana send messages until all the records currently in the engine have been trimmed. */
  async sendUntilTrimmed(): Promise<void> {
    const { last } = this.log;
    while (this.log.trimmed <= last) {
      assert.ok(this.on.lastAcked < 2000, 'the engine is trimmed');
      await this.on.sendMessages(5);
      await this.on.cluster.advance(500);
    }
    await this.on.cluster.advance(1000);
  }

  async wipe(replicas: readonly number[], revived = replicas): Promise<void> {
    const { cluster } = this.on;
    for (const replica of replicas) {
      cluster.node(replica).wipe();
      cluster.kill(replica);
    }
    for (const replica of revived) await cluster.revive(replica);
  }

  waitForLog(words: RegExp): Promise<number> {
    return this.until(() => this.logged.some((line) => words.test(line)));
  }
}

function flipLastBit(bytes: Uint8Array | undefined = new Uint8Array(1)): Uint8Array {
  return bytes.map((byte, i) => (i === bytes.length - 1 ? byte ^ 1 : byte));
}

describe('snapshots of logs on an engine', () => {
  for (const nodes of [1, 3])
    it(`restore a ${nodes}-node cluster that lost everything, along with the records that follow them`, async () => {
      const site = await SnapshotFixture.started(nodes);
      await site.sendUntilTrimmed();
      assert.equal(site.wholes.length, 1);
      assert.ok(site.files.length > 3);
      await site.on.sendMessages(2);
      await site.wipe([1, 2, 3].slice(0, nodes));
      await site.on.assertConverged();
      assert.deepEqual(
        site.logged.filter((line) => /snapshot/.test(line)),
        [],
      );
    });

  it('let one empty node out of three serve alone', async () => {
    const site = await SnapshotFixture.started(3);
    await site.sendUntilTrimmed();
    await site.wipe([1, 2, 3], [2]);
    await site.on.assertConverged();
  });

  it('are loaded by a node whose position in the engine was trimmed while it was down', async () => {
    const site = await SnapshotFixture.started(3);
    const { cluster } = site.on;
    await site.on.sendMessages(3);
    cluster.kill(3);
    await site.sendUntilTrimmed();
    for (const other of [1, 2]) cluster.kill(other);
    await cluster.revive(3);
    await site.on.assertConverged();
    assert.ok(cluster.transfers > 0);
  });

  it('contain data written before a move, which the engine never had', async () => {
    const site = await SnapshotFixture.started(3, {}, true);
    await site.on.sendMessages(5);
    await site.on.cluster.advance(2000);
    assert.equal(site.storage.calls, 0);
    await site.on.move(ENGINE_URL);
    const reports = () => site.on.present.flatMap(({ store }) => store.report().shards);
    await site.until(() => reports().filter(({ hasSnapshot }) => hasSnapshot).length === 2);
    await site.on.sendMessages(1);
    site.url = ENGINE_URL;
    await site.wipe([1, 2, 3]);
    await site.on.assertConverged();
  });

  it('are deleted along with the records after a move back', async () => {
    const site = await SnapshotFixture.started(3, {}, true);
    await site.on.move(ENGINE_URL);
    await site.sendUntilTrimmed();
    await site.on.move(undefined);
    await site.until(() => site.storage.files.size === 0);
    assert.deepEqual(
      site.on.logs.shards.flatMap(({ records }) => records),
      [],
    );
    await site.until(() => site.notified.some((line) => line.startsWith('cleanup after the move')));
    await site.on.assertConverged();
  });

  it('are not loaded by a voter that lost its disk after a move back, since it could help elect a leader that lacks messages', async () => {
    const site = await SnapshotFixture.started(3, { keptMs: 3_600_000 }, true);
    const { on } = site;
    await on.move(ENGINE_URL);
    await site.until(() => site.wholes.length > 0);
    await on.move(undefined);
    await on.assertConverged();
    on.cluster.kill(3);
    await on.sendMessages(3);
    on.cluster.kill(1);
    site.url = ENGINE_URL;
    await site.wipe([2], [2, 3]);
    await site.waitForLog(/its log has moved off the engine/);
    await on.cluster.advance(5000);
    assert.equal(on.leader, 0);
    // Empty the engine, which is no longer needed. There is still no leader.
    for (const log of on.logs.shards) Object.assign(log, { records: [], trimmed: 0, last: 0 });
    await site.waitForLog(/it was emptied/);
    await on.cluster.advance(5000);
    assert.equal(on.leader, 0);
    await on.cluster.revive(1);
    await on.assertConverged();
  });

  it('purge deleted text on time, from the engine too, even without further writes', async () => {
    const ageMs = 20_000;
    const site = await SnapshotFixture.started(1, { bytesMin: 1 << 30, ageMs });
    const { on } = site;
    const seal = createRecordCipher(new Uint8Array(32).fill(3), new Uint8Array(16).fill(5));
    const secret = 'what Ana regrets';
    const holds = (bytes: Uint8Array | undefined): boolean =>
      Buffer.from(bytes ?? []).includes(secret);
    const places = (): boolean[] => [
      site.log.records.some(({ shard, bytes }) => holds(seal.open(shard, bytes.slice()))),
      [...site.storage.files.values()].some(holds),
    ];
    await on.sendMessages(1, { text: secret });
    await site.until(() => places()[1] === true);
    await on.sendMessages(1, { text: secret });
    for (const target of [1, 2]) await on.sendMessages(1, { bodyKind: BODY_KIND.delete, target });
    assert.deepEqual(places(), [true, true]);
    await on.cluster.advance(ageMs + 2000);
    assert.deepEqual(places(), [false, false]);
    // After that, the snapshot files stay unchanged.
    const { files } = site;
    await on.cluster.advance(2 * ageMs);
    assert.deepEqual(site.files, files);
  });

  it('do not affect sends while media storage is unavailable, and the engine retains everything', async () => {
    const site = await SnapshotFixture.started(1);
    site.storage.isAway = true;
    await site.on.sendMessages(40);
    await site.on.cluster.advance(12_000);
    assert.equal(site.log.trimmed, 0);
    assert.equal(
      site.logged.filter((line) => /are failing.*media storage is away/.test(line)).length,
      2,
    );
    const failing = () => site.on.cluster.node(1).store.peerCounts.snapshots?.failing;
    assert.equal(failing(), 2);
    site.storage.isAway = false;
    await site.sendUntilTrimmed();
    await site.until(() => failing() === 0);
  });

  it('are replaced if corrupted before they are read back, and nothing is trimmed for the corrupt one', async () => {
    const site = await SnapshotFixture.started(1, { keptMs: 3000 });
    await site.on.cluster.advance(6000);
    await site.on.sendMessages(40);
    await site.until(() => site.wholes.length === 2);
    const { trimmed } = site.log;
    const part = site.wholes[1]?.replace('whole', '2') ?? '';
    site.storage.files.set(part, flipLastBit(site.storage.files.get(part)));
    await site.waitForLog(new RegExp(`is unusable.*memory/${part} is damaged`));
    assert.equal(site.log.trimmed, trimmed);
    await site.until(() => !site.files.includes(part));
    await site.wipe([1]);
    await site.on.assertConverged();
  });

  it('fall back to the older snapshot while the engine still has all later records', async () => {
    const site = await SnapshotFixture.started(1, { keptMs: 3000 });
    await site.on.cluster.advance(6000);
    await site.on.sendMessages(40);
    await site.until(() => site.wholes.length === 2);
    const part = site.wholes[1]?.replace('whole', '2') ?? '';
    site.storage.files.set(part, flipLastBit(site.storage.files.get(part)));
    await site.wipe([1]);
    await site.on.assertConverged();
    await site.waitForLog(new RegExp(`falling back to an older snapshot.*${part} is damaged`));
  });

  const SPOILED: Readonly<Record<string, (files: Map<string, Uint8Array>, part: string) => void>> =
    {
      'is damaged': (files, part) => files.set(part, flipLastBit(files.get(part))),
      'is missing': (files, part) => files.delete(part),
      'does not match its file name': (files, part) =>
        files.set(part, files.get(part.replace(/2$/, '1')) ?? assert.fail()),
    };
  for (const [words, spoil] of Object.entries(SPOILED))
    it(`report a part that ${words}, and serve nothing until it is restored`, async () => {
      const site = await SnapshotFixture.started(1);
      await site.sendUntilTrimmed();
      const { files } = site.storage;
      const part = site.wholes[0]?.replace('whole', '2') ?? '';
      const sound = files.get(part) ?? assert.fail();
      spoil(files, part);
      await site.wipe([1]);
      await site.waitForLog(
        new RegExp(`cannot restore a shard from its snapshot.*memory/${part} ${words}`),
      );
      await site.on.cluster.advance(12_000);
      assert.equal(site.on.leader, 0);
      files.set(part, sound);
      await site.on.assertConverged();
    });

  it('are reported if all are missing, and a node that has the shard writes new ones', async () => {
    const site = await SnapshotFixture.started(3);
    await site.sendUntilTrimmed();
    site.on.cluster.kill(1);
    await site.wipe([2, 3], [2]);
    site.storage.files.clear();
    await site.waitForLog(/waiting for a snapshot.*memory\/\d has no snapshot/);
    await site.on.cluster.revive(1);
    await site.on.assertConverged();
    await site.until(() => site.wholes.length === 1);
  });

  it('are never served if a power failure interrupted their creation', async () => {
    const site = await SnapshotFixture.started(1);
    await site.sendUntilTrimmed();
    const { cluster } = site.on;
    await site.wipe([1]);
    let batches = 0;
    for (let cutAt = 3; cutAt < 12; cutAt += 2) {
      const { medium } = cluster.node(1);
      batches = 0;
      medium.faults = {
        beforeWrite: () => {
          if (++batches === cutAt) assert.fail('no power');
        },
      };
      await site.until(() => batches >= cutAt || site.on.leader !== 0);
      medium.faults = {};
      cluster.kill(1);
      cluster.node(1).fatal = undefined;
      await cluster.revive(1);
    }
    await site.on.assertConverged();
  });

  it('are the remaining source for recovery when the engine has also lost everything', async () => {
    const site = await SnapshotFixture.started(1);
    await site.sendUntilTrimmed();
    const node = site.on.cluster.node(1);
    await site.wipe([1], []);
    for (const log of site.on.logs.shards) Object.assign(log, { records: [], trimmed: 0, last: 0 });
    await site.on.cluster.revive(1);
    await site.waitForLog(/the log engine has lost/);
    assert.equal(site.log.last, 0);
    await node.restartStore();
    await node.beginEpoch(1_800_000_000, true);
    await site.on.cluster.revive(1);
    await site.on.waitForLeaders();
    assert.ok(
      (await site.on.cluster.settle(node.store.reads.readRows(DIRECT, ALL_ROWS))).length >= 5,
    );
  });

  it('have a stable format', async () => {
    const storage = new MemorySnapshots();
    const store = new SnapshotStore(storage.createOptions());
    const name = store.createName(
      { snapshots: [], faults: [], paths: [] },
      7,
      Uint8Array.of(1, 2, 3, 4),
    );
    const configuration = { voters: [], outgoing: [], learners: [] };
    const at = { index: 7 as Index, term: 1 as Term, configuration };
    const applied = encodeApplied({ at, stampMs: 9 });
    await store.writePart({ shard: 9, name }, 1, Uint8Array.of(0xee));
    await store.finish({
      shard: 9,
      name,
      timeMs: 5,
      parts: 1,
      bytes: 1,
      ...decodePosition(applied),
    });
    const path = '9/0000000000000007-000001-01020304';
    const inside = (end: string): string =>
      hex(storage.files.get(path + end)?.subarray(4) ?? assert.fail());
    const named = hex(Buffer.from(path));
    assert.equal(inside('.1'), `0124000000${named}2e31ee`);
    assert.equal(
      inside('.whole'),
      `0128000000${named}2e77686f6c6505000000000000000100000001000000000000001f000000${hex(applied)}`,
    );
  });
});
