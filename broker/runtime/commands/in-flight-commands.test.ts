import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { testId, buildSendCommand } from '../../conversation/test-kit.ts';
import type { AppendResult, ShardLog } from '../log/shard-log.ts';
import type { Responder } from './pending-responses.ts';
import { InFlightCommands, type InFlightCommandsOptions } from './in-flight-commands.ts';
import { StoreBudget } from './store-budget.ts';

/**
 * Sets up commands for a shard whose state only finishes loading when the test calls the `loads` callbacks. The log
 * accepts every command.
 */
function setUp(): {
  readonly commands: InFlightCommands;
  readonly loads: (() => void)[];
  readonly state: { isResident: boolean; pins: number };
  readonly logged: string[];
  readonly take: (request: number) => void;
} {
  const loads: (() => void)[] = [];
  const state = { isResident: false, pins: 0 };
  const needs = {
    tryPrepare: (command: Uint8Array) => (state.isResident ? command : undefined),
    load: (_: unknown, done: () => void) => loads.push(done),
    pin: () => state.pins++,
    unpin: () => state.pins--,
  };
  const budget = new StoreBudget({
    shards: 1,
    shardBytesMax: 1e6,
    storeBytesMax: 1e6,
    unflushedBytes: () => 0,
    unflushedBytesMax: 1,
  });
  const arena = { copy: (bytes: Uint8Array) => bytes };
  const stamps = { now: () => 1, aheadMs: 0 };
  const parts = { shard: 0, needs, arena, budget, stamps, schedule: () => undefined };
  const commands = new InFlightCommands(parts as unknown as InFlightCommandsOptions);
  const logged: string[] = [];
  const answerer: Responder = {
    onCommit: (request) => void logged.push(`${request} committed`),
    refused: (request, { reason }) => void logged.push(`${request} ${reason}`),
  };
  const take = (request: number): void =>
    commands.accept(
      buildSendCommand({ to: testId(1), from: testId(2), clientSeq: request }),
      answerer,
      request,
    );
  return { commands, loads, state, logged, take };
}

describe('in-flight commands', () => {
  it('keep their order when a load that started before leadership was lost finishes late', () => {
    const { commands, loads, state, logged, take } = setUp();
    take(1);
    commands.onLeadershipLost();
    assert.deepEqual(logged, ['1 NOT_LEADER']);
    take(2);
    loads[0]?.();
    state.isResident = true;
    take(3);
    loads[1]?.();
    commands.stop();
    assert.deepEqual(logged.slice(1), ['2 SHARD_UNAVAILABLE', '3 SHARD_UNAVAILABLE']);
  });

  it('leave nothing pinned in memory when leadership is lost', () => {
    const { commands, state, logged, take } = setUp();
    state.isResident = true;
    take(1);
    take(2);
    commands.propose({ append: () => ({ ok: true, term: 1, first: 7 }) } as unknown as ShardLog);
    take(3);
    commands.onLeadershipLost();
    commands.propose({ append: () => ({ ok: false, why: 'not_owner' }) } as unknown as ShardLog);
    assert.deepEqual(logged, ['1 COMMIT_UNKNOWN', '2 COMMIT_UNKNOWN', '3 NOT_LEADER']);
    assert.equal(state.pins, 0);
  });

  it('wait during a log handover, and keep their order if the handover does not happen', () => {
    const { commands, state, logged, take } = setUp();
    state.isResident = true;
    let proposed = 0;
    let isStaying = false;
    const append = (payloads: readonly Uint8Array[]): AppendResult => {
      if (!isStaying) return { ok: false, why: 'handing_over' };
      proposed = payloads.length;
      return { ok: true, term: 1, first: 7 };
    };
    const log = { append } as unknown as ShardLog;
    take(1);
    commands.propose(log);
    isStaying = true;
    take(2);
    commands.propose(log);
    assert.deepEqual([proposed, logged], [2, []]);
    isStaying = false;
    take(3);
    commands.propose(log);
    commands.onLeadershipLost();
    assert.deepEqual(logged, ['1 COMMIT_UNKNOWN', '2 COMMIT_UNKNOWN', '3 NOT_LEADER']);
  });
});
