import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY } from '../../../core/bytes.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { Tasks } from '../../../core/concurrency/tasks.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { testId, buildMarkCommand, buildSendCommand, Shard } from '../../conversation/test-kit.ts';
import { CommandLoader, type CommandLoaderDependencies } from './command-loader.ts';
import type { QueuedCommand } from './lanes.ts';

function toQueuedCommand(command: Uint8Array): QueuedCommand {
  const answerer = { onCommit: () => undefined, refused: () => undefined };
  return { command, bytes: command.length, answerer, request: 1, isCompleted: false };
}

describe('the data that a command needs', () => {
  it('holds few rows at a time for a marker that jumps far ahead', async () => {
    const time = new VirtualTime();
    const command = buildMarkCommand(testId(1), testId(2), { read: 5000 });
    const counted: number[] = [];
    const machine = {
      isResident: () => true,
      getMarkerScanRange: () => ({ from: 10, to: 5000 }),
      view: () => ({ conversation: testId(1), head: 6000, buckets: [], overlayCount: 0 }),
      startTally: () => ({ add: (rows: readonly number[]) => counted.push(...rows) }),
      completeMarker: (given: Uint8Array) => given,
      pin: () => undefined,
      unpin: () => undefined,
    };
    let longest = 0;
    const reads = {
      readRows: (_: unknown, from: number, through: number) => {
        longest = Math.max(longest, through - from + 1);
        return Promise.resolve(Array.from({ length: through - from + 1 }, (_row, i) => from + i));
      },
    };
    const tasks = new Tasks({ max: 1, log: NOOP_LOGGER });
    const deps = { machine, reads, tasks, timers: time } as unknown as CommandLoaderDependencies;
    let isDone = false;
    new CommandLoader(deps).load(toQueuedCommand(command), () => (isDone = true));
    await time.advance(10);
    assert.ok(isDone && longest <= 1024);
    assert.deepEqual(
      counted,
      Array.from({ length: 4990 }, (_, i) => 11 + i),
    );
  });

  it('waits while the store is busy with other work, without treating that as a shard fault', async () => {
    const time = new VirtualTime();
    const tasks = new Tasks({ max: 1, log: NOOP_LOGGER });
    let release: () => void = () => undefined;
    tasks.run('other', () => new Promise<void>((done) => (release = done)));
    const command = buildMarkCommand(testId(1), testId(2), { read: 3 });
    let pins = 0;
    const machine = {
      isResident: () => true,
      getMarkerScanRange: () => ({ from: 0, to: 3 }),
      view: () => ({ conversation: testId(1), head: 3, buckets: [], overlayCount: 0 }),
      startTally: () => ({ add: () => undefined }),
      completeMarker: (given: Uint8Array) => given,
      pin: () => pins++,
      unpin: () => pins--,
    };
    const reads = { readRows: () => Promise.resolve([]) };
    const deps = { machine, reads, tasks, timers: time } as unknown as CommandLoaderDependencies;
    const held = toQueuedCommand(command);
    const ends: unknown[] = [];
    new CommandLoader(deps).load(held, (error) => ends.push(error));
    await time.advance(50);
    assert.deepEqual([ends, pins], [[], 1]);
    release();
    await time.advance(50);
    assert.deepEqual([ends, pins, held.isCompleted], [[undefined], 0, true]);
  });
});

describe('the command loader', () => {
  it('hands over a loaded target while another conversation fills the cache', async () => {
    const shard = new Shard();
    const { machine } = shard;
    const [busy, idle] = [shard.createGroup(testId(1), []).id, shard.createGroup(testId(2), []).id];
    machine.pin(buildSendCommand({ to: busy, from: testId(1), threadRoot: 2 }));
    for (let sequence = 1; sequence < 5000; sequence++)
      machine.loadTarget(busy, { sequence, row: EMPTY, overlay: EMPTY });
    const loader = new CommandLoader({
      machine,
      reads: { readThreadIndexes: async () => [] },
      tasks: { run: (_name: string, work: () => unknown) => work() },
    } as unknown as CommandLoaderDependencies);
    const reply = buildSendCommand({ to: idle, from: testId(2), threadRoot: 2 });
    assert.equal(loader.canApply(reply), false);
    assert.ok(
      await new Promise((resolve) =>
        loader.loadToApply(reply, () => resolve(loader.canApply(reply))),
      ),
    );
  });
});
