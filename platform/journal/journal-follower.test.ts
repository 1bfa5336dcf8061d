import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { LeaseLostError } from '../jobs/lease.ts';
import { HANG, STEP_MS_MAX, listStalls } from '../jobs/job.ts';
import { getCodec } from '../../proto/codec.ts';
import { JournalAnswerSchema } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type {
  Consumer,
  Journal,
  PositionStore,
  ShardChanges,
  ShardPosition,
  ShardFailures,
} from './contract.ts';
import { JournalFollower } from './journal-follower.ts';

const answers = getCodec(JournalAnswerSchema);

/** Fake shards in which log index n is a single change to conversation n. */
class FakeJournal implements Journal {
  readonly heads: number[];
  readonly away: Set<number> = new Set();
  epoch = 1;

  constructor(...heads: number[]) {
    this.heads = heads;
  }

  readChanges: Journal['readChanges'] = (shard, after) => {
    // A shard without a leader never responds.
    if (this.away.has(shard)) return new Promise(() => undefined);
    const through = this.heads[shard] ?? 0;
    const from = Math.min(after, through);
    const conversations = new Uint8Array(16 * (through - from));
    for (let i = 0; i < through - from; i++) conversations[16 * i + 15] = from + i + 1;
    return Promise.resolve(
      answers.decode(answers.encode({ conversations, through, epoch: this.epoch })),
    );
  };

  stored: Journal['stored'] = () => Promise.reject(new ParleyError('INVARIANT', 'not asked for'));
}

/** Notifies its listener of changes, as the broker does. */
class NotifyingJournal extends FakeJournal {
  requestCount = 0;
  listener: (() => void) | undefined;

  constructor(...heads: number[]) {
    super(...heads);
    const { readChanges } = this;
    this.readChanges = (shard, after) => {
      this.requestCount++;
      return readChanges(shard, after);
    };
  }

  listen(listener: () => void): () => void {
    this.listener = listener;
    return () => (this.listener = undefined);
  }
}

class FakePositionStore implements PositionStore {
  readonly saved = new Map<number, ShardPosition>();
  shards: readonly number[];
  isLost = false;
  isAsBefore = true;

  constructor(...shards: number[]) {
    this.shards = shards;
  }

  prepare = (): Promise<void> => Promise.resolve();
  release = (): Promise<void> => Promise.resolve();
  acquire = (): Promise<readonly (ShardPosition | number)[]> =>
    Promise.resolve(this.shards.map((shard) => this.saved.get(shard) ?? shard));
  renewIfSettled = (): Promise<boolean> => Promise.resolve(this.isAsBefore);
  save = (positions: readonly ShardPosition[]): Promise<void> => {
    if (this.isLost) return Promise.reject(new LeaseLostError('another has it'));
    for (const one of positions) this.saved.set(one.shard, one);
    return Promise.resolve();
  };
}

class RecordingConsumer implements Consumer {
  readonly begins = 'new';
  /** The changes consumed so far, formatted as `shard:conversation`. */
  readonly taken: string[] = [];
  readonly failing: Set<number> = new Set();

  process = (changes: readonly ShardChanges[]): Promise<ShardFailures> => {
    for (const { shard, conversations } of changes)
      if (!this.failing.has(shard))
        this.taken.push(...conversations.map((id) => `${shard}:${id[15]}`));
    return Promise.resolve(new Map([...this.failing].map((shard) => [shard, 'no leader'])));
  };
  onRoundEnd: Consumer['onRoundEnd'] = () => Promise.resolve(100);
  onEpochChange = (): Promise<void> => Promise.resolve();
}

function follow(journal: Journal, positions: PositionStore, consumer: Consumer): VirtualTime {
  const time = new VirtualTime();
  const parts = { journal, positions, consumer, clock: time, timers: time, log: NOOP_LOGGER };
  new JournalFollower({ name: 'a test', table: undefined, ...parts }).start();
  return time;
}

describe('the journal follower', () => {
  it('renews its leases at the interval that they need', async () => {
    let renewals = 0;
    const positions = Object.assign(new FakePositionStore(0), {
      getRenewMs: () => 10_000,
      renewIfSettled: async () => ++renewals > 0,
    });
    await follow(new FakeJournal(0), positions, new RecordingConsumer()).advance(35_000);
    assert.equal(renewals, 3);
  });

  it('counts as stalled while a shard keeps failing, but not while it is idle or behind', async () => {
    const [journal, consumer, time] = [
      new FakeJournal(0, 0),
      new RecordingConsumer(),
      new VirtualTime(),
    ];
    const positions = new FakePositionStore(0, 1);
    const name = 'a stalling test';
    new JournalFollower({
      name,
      table: undefined,
      journal,
      positions,
      consumer,
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    }).start();
    const advance = async (...heads: number[]): Promise<string | undefined> => {
      Object.assign(journal.heads, heads);
      await time.advance(5000);
      return listStalls(0).get(name);
    };
    assert.equal(await advance(), undefined);
    consumer.failing.add(1);
    assert.equal(await advance(1, 1), 'shard 1: no leader');
    assert.equal(listStalls(3_600_000).get(name), undefined);
    consumer.failing.clear();
    assert.equal(await advance(), undefined);
    const { process } = consumer;
    consumer.process = () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'disk full'));
    assert.equal(await advance(2, 2), 'disk full');
    consumer.process = process;
    assert.equal(await advance(), undefined);
    consumer.process = () => new Promise((done) => time.after(60_000, () => done(new Map())));
    assert.equal(await advance(9, 9), undefined);
  });

  it('counts as stalled while a step or a poll hangs, but not while it is idle or makes progress', async () => {
    const [journal, consumer, time] = [
      new FakeJournal(0),
      new RecordingConsumer(),
      new VirtualTime(),
    ];
    const name = 'a hanging test';
    const follower = new JournalFollower({
      ...{ name, table: undefined, journal, consumer, positions: new FakePositionStore(0) },
      ...{ clock: time, timers: time, log: NOOP_LOGGER },
    });
    const hangsSince = (sinceMs = performance.now() + 1): boolean =>
      listStalls(0, sinceMs + STEP_MS_MAX).has(name);
    follower.start();
    await time.advance(5000);
    assert.equal(hangsSince(), false);
    consumer.process = () => new Promise((done) => time.after(60_000, () => done(new Map())));
    journal.heads[0] = 1;
    await time.advance(5000);
    assert.equal(hangsSince(), true);
    const beforeMs = performance.now() - 0.001;
    follower.recordProgress();
    assert.equal(hangsSince(beforeMs), false);
    await time.advance(60_000);
    assert.equal(hangsSince(), false);
    journal.away.add(0);
    consumer.onRoundEnd = () => Promise.resolve(STEP_MS_MAX / 2);
    await time.advance(STEP_MS_MAX + 5000);
    assert.equal(listStalls(0).get(name), `shard 0: ${HANG}`);
  });

  it('starts with new changes and processes each change once', async () => {
    const [journal, taker] = [new FakeJournal(5, 7), new RecordingConsumer()];
    const time = follow(journal, new FakePositionStore(0, 1), taker);
    await time.advance(300);
    journal.heads[0] = 7;
    journal.heads[1] = 8;
    await time.advance(1000);
    assert.deepEqual(taker.taken, ['0:6', '0:7', '1:8']);
  });

  it('loses nothing if the first flush makes its position look trimmed', async () => {
    const journal = new FakeJournal(0);
    const taker = new RecordingConsumer();
    const time = follow(journal, new FakePositionStore(0), taker);
    await time.settle();
    const { readChanges } = journal;
    journal.readChanges = async (shard, after) => ({
      ...(await readChanges(shard, after)),
      trimmed: after < 1,
    });
    journal.heads[0] = 3;
    await time.advance(1000);
    assert.deepEqual(taker.taken, ['0:2', '0:3']);
  });

  it('can replay what a new server accepted before the first poll, but not a long or trimmed journal', async () => {
    const cases = [
      [() => ({}), ['0:1', '0:2', '0:3']],
      // Index 1 is an election, which does not appear in the journal.
      [(after: number) => ({ trimmed: after < 1 }), ['0:2', '0:3']],
      [(after: number) => ({ hasMore: after < 100 }), ['0:3']],
      [(after: number) => ({ trimmed: after < 100 }), ['0:3']],
    ] as const;
    for (const [flags, expected] of cases) {
      const journal = new FakeJournal(2);
      let isFirstPoll = true;
      const { readChanges } = journal;
      journal.readChanges = async (shard, after) => ({
        ...(await readChanges(shard, after)),
        ...(isFirstPoll ? flags(after) : {}),
      });
      const taker = Object.assign(new RecordingConsumer(), { replaysShortJournal: true });
      const time = follow(journal, new FakePositionStore(0), taker);
      await time.settle();
      isFirstPoll = false;
      journal.heads[0] = 3;
      await time.advance(300);
      assert.deepEqual(taker.taken, expected);
    }
  });

  it('does not let a leaderless shard block the others, and processes it once it has a leader', async () => {
    const [journal, taker] = [new FakeJournal(1, 1), new RecordingConsumer()];
    const time = follow(journal, new FakePositionStore(0, 1), taker);
    await time.advance(300);
    journal.away.add(0);
    journal.heads.fill(2);
    await time.advance(1000);
    assert.deepEqual(taker.taken, ['1:2']);
  });

  it('redelivers only the changes that could not be processed', async () => {
    const [journal, taker, positions] = [
      new FakeJournal(1, 1),
      new RecordingConsumer(),
      new FakePositionStore(0, 1),
    ];
    const time = follow(journal, positions, taker);
    await time.advance(300);
    taker.failing.add(0);
    journal.heads.fill(2);
    await time.advance(500);
    assert.deepEqual(taker.taken, ['1:2']);
    assert.equal(positions.saved.get(0)?.position, 1);
    taker.failing.clear();
    await time.advance(500);
    assert.deepEqual(taker.taken, ['1:2', '0:2']);
  });

  it('continues with the other shards if one conversation makes the consumer throw', async () => {
    const [journal, consumer] = [new FakeJournal(0, 0), new RecordingConsumer()];
    const time = follow(journal, new FakePositionStore(0, 1), consumer);
    await time.advance(300);
    const { process } = consumer;
    let failures = 0;
    consumer.process = async (changes) => {
      if (changes.every(({ shard }) => shard !== 0)) return process(changes);
      failures++;
      throw new ParleyError('INVARIANT', 'a bad row');
    };
    journal.heads.fill(1);
    await time.advance(5000);
    journal.heads.fill(2);
    await time.advance(200);
    assert.deepEqual(consumer.taken, ['1:1', '1:2']);
    assert.deepEqual([failures, listStalls(0).get('a test')], [3, 'shard 0: a bad row']);
    consumer.process = process;
    await time.advance(3000);
    assert.deepEqual(consumer.taken, ['1:1', '1:2', '0:1', '0:2']);
  });

  it('pauses before it repeats a failed page that has more changes behind it', async () => {
    const [journal, consumer] = [new FakeJournal(1), new RecordingConsumer()];
    const time = follow(journal, new FakePositionStore(0), consumer);
    await time.advance(300);
    const { readChanges } = journal;
    let reads = 0;
    journal.readChanges = async (shard, after) => ({
      ...(await readChanges(shard, after)),
      hasMore: ++reads < 100,
    });
    consumer.failing.add(0);
    journal.heads[0] = 2;
    await time.advance(1000);
    assert.equal(reads, 10);
  });

  it('does not advance a position that another worker now holds, and its changes are redelivered', async () => {
    const [journal, taker, positions] = [
      new FakeJournal(1),
      new RecordingConsumer(),
      new FakePositionStore(0),
    ];
    const time = follow(journal, positions, taker);
    await time.advance(300);
    positions.isLost = true;
    journal.heads.fill(2);
    await time.advance(150);
    positions.isLost = false;
    await time.advance(5000);
    assert.deepEqual(taker.taken, ['0:2', '0:2']);
  });

  it('saves the positions of an idempotent consumer with the next lease renewal', async () => {
    const [journal, positions] = [new FakeJournal(1), new FakePositionStore(0)];
    const taker = Object.assign(new RecordingConsumer(), { isIdempotent: true });
    const time = follow(journal, positions, taker);
    await time.advance(300);
    positions.acquire = () => assert.fail('settled leases are only renewed');
    journal.heads[0] = 2;
    await time.advance(500);
    assert.deepEqual([taker.taken, positions.saved.get(0)?.position], [['0:2'], 1]);
    await time.advance(1500);
    journal.heads[0] = 3;
    await time.advance(500);
    assert.deepEqual([taker.taken, positions.saved.get(0)?.position], [['0:2', '0:3'], 2]);
  });

  it('continues with new changes after a new epoch', async () => {
    const [journal, taker, positions] = [
      new FakeJournal(50),
      new RecordingConsumer(),
      new FakePositionStore(0),
    ];
    const time = follow(journal, positions, taker);
    await time.advance(300);
    journal.epoch = 2;
    journal.heads[0] = 10;
    await time.advance(500);
    journal.heads[0] = 11;
    await time.advance(500);
    assert.deepEqual(taker.taken, ['0:11']);
  });
});

describe('the journal follower when idle', () => {
  async function calm(): Promise<
    readonly [NotifyingJournal, RecordingConsumer, FakePositionStore, VirtualTime]
  > {
    const [journal, taker, positions] = [
      new NotifyingJournal(1, 1),
      new RecordingConsumer(),
      new FakePositionStore(0),
    ];
    const time = follow(journal, positions, taker);
    await time.advance(3010);
    journal.requestCount = 0;
    return [journal, taker, positions, time];
  }

  it('becomes idle with 4,096 shards, although their responses take a second', async () => {
    const journal = new NotifyingJournal();
    const { readChanges } = journal;
    const time = follow(
      journal,
      new FakePositionStore(...Array(4096).keys()),
      new RecordingConsumer(),
    );
    let delay: Promise<void> | undefined;
    journal.readChanges = async (shard, after) => {
      await (delay ??= new Promise((done) => void time.after(1000, done)));
      delay = undefined;
      return readChanges(shard, after);
    };
    await time.advance(10_000);
    assert.equal(journal.requestCount, 2 * 4096);
  });

  it('stops polling shards, but keeps running consumer rounds and renewing leases', async () => {
    const [journal, taker, positions, time] = await calm();
    const rounds: boolean[] = [];
    let renewed = 0;
    taker.onRoundEnd = (isComplete) => {
      rounds.push(isComplete);
      return Promise.resolve(500);
    };
    positions.renewIfSettled = () => Promise.resolve(++renewed > 0);
    await time.advance(10_000);
    assert.equal(journal.requestCount, 0);
    assert.equal(renewed, 5);
    assert.ok(rounds.length >= 20 && !rounds.includes(true), String(rounds));
    Object.assign(positions, { isAlone: () => true });
    await time.advance(20_000);
    assert.equal(renewed, 10, 'a worker that is alone renews half as often');
  });

  it('processes a change immediately after a hint, and later changes without one', async () => {
    const [journal, taker, , time] = await calm();
    journal.heads[0] = 2;
    journal.listener?.();
    await time.settle();
    assert.deepEqual(taker.taken, ['0:2']);
    journal.heads[0] = 3;
    await time.advance(100);
    assert.deepEqual(taker.taken, ['0:2', '0:3']);
  });

  it('also processes a change that is signaled while the consumer is busy', async () => {
    const [journal, taker, , time] = await calm();
    taker.onRoundEnd = () => {
      taker.onRoundEnd = () => Promise.resolve(60_000);
      journal.heads[0] = 2;
      journal.listener?.();
      return Promise.resolve(60_000);
    };
    await time.advance(250);
    assert.deepEqual(taker.taken, ['0:2']);
  });

  it('processes a change within half a minute if its hint is lost', async () => {
    const [journal, taker, , time] = await calm();
    journal.heads[0] = 2;
    await time.advance(30_000);
    assert.deepEqual(taker.taken, ['0:2']);
  });

  it('polls a shard taken over from another worker without a hint', async () => {
    const [, taker, positions, time] = await calm();
    positions.saved.set(1, { shard: 1, epoch: 1, position: 0, walked: undefined, isWhole: true });
    positions.shards = [0, 1];
    positions.isAsBefore = false;
    await time.advance(2000);
    assert.deepEqual(taker.taken, ['1:1']);
  });

  it('redelivers unprocessed changes without a hint', async () => {
    const [journal, taker, , time] = await calm();
    taker.failing.add(0);
    journal.heads[0] = 2;
    journal.listener?.();
    await time.advance(5000);
    taker.failing.clear();
    await time.advance(100);
    assert.deepEqual(taker.taken, ['0:2']);
  });
});
