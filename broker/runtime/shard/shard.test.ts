import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { RAFT_LIMITS } from '../../consensus/contract.ts';
import { testId, buildSendCommand } from '../../conversation/test-kit.ts';
import type { Responder, PendingResponses } from '../commands/pending-responses.ts';
import { StoreBudget } from '../commands/store-budget.ts';
import type { ShardLogEntry, ShardLog } from '../log/shard-log.ts';
import { COMMAND_BYTES_MAX, Shard, type ShardOptions } from './shard.ts';
import { QuarantineTable } from '../quarantine/quarantine-table.ts';

/** A log whose commits are controlled by the test. */
class ManualLog implements ShardLog {
  readonly isReady = true;
  readonly isFollowing = false;
  readonly #entries: ShardLogEntry[] = [];
  committed = 0;

  get tail(): number {
    return this.#entries.length;
  }
  append(payloads: readonly Uint8Array[]): { ok: true; term: number; first: number } {
    const first = this.tail + 1;
    for (const payload of payloads)
      this.#entries.push({ index: this.tail + 1, term: 1, kind: 'command', payload });
    return { ok: true, term: 1, first };
  }
  getEntry(index: number): ShardLogEntry {
    return this.#entries[index - 1] as ShardLogEntry;
  }
  reportApplied(): void {
    // Nothing is trimmed here.
  }
  readIndex(): boolean {
    return true;
  }
}

/** Creates a leader shard whose state machine throws once `isFaulty` is set. Its effects send any pending responses. */
function setUpShard(): {
  readonly shard: Shard;
  readonly log: ManualLog;
  readonly budget: StoreBudget;
  readonly machine: { isFaulty: boolean; isFaultyAfter: boolean };
  readonly logged: string[];
  readonly answerer: Responder;
} {
  const machine = {
    settings: { epoch: 1 },
    isFaulty: false,
    isFaultyAfter: false,
    apply: (): object => {
      if (machine.isFaulty) throw new Error('a fault');
      return {};
    },
  };
  const logged: string[] = [];
  const answerer: Responder = {
    onCommit: (request) => void logged.push(`${request} committed`),
    refused: (request, { reason }) => void logged.push(`${request} ${reason}`),
  };
  const budget = new StoreBudget({
    shards: 1,
    shardBytesMax: 1e6,
    storeBytesMax: 1e6,
    unflushedBytes: () => 0,
    unflushedBytesMax: 1,
  });
  const ignore = (): void => undefined;
  const options = {
    shard: 0,
    machine,
    accounts: {},
    owner: { owns: () => true, claim: ignore },
    needs: { tryPrepare: (command: Uint8Array) => command, pin: ignore, unpin: ignore },
    effects: {
      applyConversation: (_: number, __: Uint8Array, ___: object, due: PendingResponses): void => {
        if (machine.isFaultyAfter) throw new Error('a fault behind the machine');
        const { answerer: waiting } = due;
        due.answerer = undefined;
        waiting?.onCommit(due.request, {} as never);
      },
    },
    arena: { copy: (bytes: Uint8Array) => bytes.slice() },
    budget,
    stamps: { now: () => 1, observe: ignore },
    log: NOOP_LOGGER,
    schedule: ignore,
    stopped: ignore,
    quarantine: new QuarantineTable({ set: ignore }),
    onLeaderChange: ignore,
  } as unknown as ShardOptions;
  const shard = new Shard(options);
  const log = new ManualLog();
  shard.start(log, { index: 0, term: 0 });
  shard.onLeadershipChange(1);
  shard.propose(createCommand(), { onCommit: ignore, refused: ignore });
  shard.proposeAll();
  log.committed = 1;
  assert.ok(shard.applyAll());
  assert.ok(shard.isServing);
  return { shard, log, budget, machine, logged, answerer };
}

describe('a shard', () => {
  it('rejects a command that no entry may contain, because proposing it would crash the process', () => {
    const { shard, logged, budget, answerer } = setUpShard();
    const large = new Uint8Array(COMMAND_BYTES_MAX + 1);
    large.set(createCommand());
    shard.receive(large, answerer, 1);
    assert.deepEqual(logged, ['1 PAYLOAD_TOO_LARGE']);
    assert.equal(shard.hasCommands, false);
    shard.receive(large.subarray(0, COMMAND_BYTES_MAX), answerer, 2);
    assert.equal(logged.length, 1);
    assert.ok(COMMAND_BYTES_MAX <= RAFT_LIMITS.entryBytesMax && budget.bytes > 0);
  });
});

function createCommand(): Uint8Array {
  return buildSendCommand({ to: testId(1), from: testId(2), clientSeq: 1 });
}

describe('a shard that stops on a fault in apply', () => {
  it('fails all waiters, with an unknown outcome for proposed commands and a rejection for the rest', () => {
    const { shard, log, budget, machine, logged, answerer } = setUpShard();
    shard.receive(createCommand(), answerer, 1);
    shard.proposeAll();
    shard.receive(createCommand(), answerer, 2);
    machine.isFaulty = true;
    log.committed = log.tail;
    assert.equal(shard.applyAll(), false);
    assert.ok(shard.isStopped);
    assert.deepEqual(logged, ['1 COMMIT_UNKNOWN', '2 SHARD_UNAVAILABLE']);
    assert.equal(shard.hasCommands, false);
    assert.equal(shard.awaited, 0);
    assert.equal(budget.bytes, 0);
  });

  it('responds to each waiter once, even if its entry failed after the state machine applied it', () => {
    const { shard, log, budget, machine, logged, answerer } = setUpShard();
    for (const request of [1, 2]) shard.receive(createCommand(), answerer, request);
    shard.proposeAll();
    log.committed = log.tail - 1;
    shard.applyAll();
    machine.isFaultyAfter = true;
    log.committed = log.tail;
    shard.applyAll();
    assert.deepEqual(logged, ['1 committed', '2 COMMIT_UNKNOWN']);
    assert.equal(budget.bytes, 0);
  });

  it('rejects in-flight reads, regardless of when their index arrives', async () => {
    const { shard, log, machine, answerer } = setUpShard();
    shard.receive(createCommand(), answerer, 1);
    shard.proposeAll();
    const early = shard.readIndex();
    shard.onRead(1, 2);
    shard.closeRound();
    const late = shard.readIndex();
    machine.isFaulty = true;
    log.committed = log.tail;
    shard.applyAll();
    shard.onRead(2, 2);
    await assert.rejects(early, { reason: 'SHARD_UNAVAILABLE' });
    await assert.rejects(late, { reason: 'SHARD_UNAVAILABLE' });
  });
});
