import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import type { SendCallback } from './load-client.ts';
import { NatsBatcher } from './nats-batcher.ts';
import { selectFastestDurable, type LoadName } from './nats-setups.ts';

function select(load: LoadName, speeds: Record<string, [sends: number, p50: number]>): string {
  const results = Object.entries(speeds).map(([setup, [sendsPerSecond, p50]]) => [
    setup,
    { [load]: { sendsPerSecond, ackMs: { p50, p99: p50, p999: p50 } } },
  ]);
  return selectFastestDurable(load, Object.fromEntries(results)).setup;
}

describe('the NATS setup that Parley is compared with', () => {
  it('has the most sends of those that sync consumer positions', () => {
    assert.equal(
      select('pairs', { unbatched: [20, 1], batched: [100, 9], positionsInMemory: [160, 1] }),
      'batched',
    );
    assert.equal(select('group', { unbatched: [100, 9], batched: [99, 1] }), 'unbatched');
  });

  it('has the lowest latency of those that sustain a fixed rate', () => {
    assert.equal(select('rate', { unbatched: [998, 2], batched: [1000, 9] }), 'unbatched');
    assert.equal(select('rate', { unbatched: [500, 2], batched: [1000, 9] }), 'batched');
  });
});

describe('batches for NATS', () => {
  it('hold the waiting sends of one stream, which share the outcome of the batch', async () => {
    const batches = new Map<string, SendCallback>();
    const outcomes: string[] = [];
    const batcher = new NatsBatcher((messages, answer) => {
      batches.set(messages.map(({ subject }) => subject).join(), answer);
    });
    const send = (...subjects: string[]): Promise<void> => {
      for (const subject of subjects)
        batcher.send(subject, Buffer.alloc(1), (outcome) => outcomes.push(`${subject} ${outcome}`));
      return setImmediate();
    };
    await send('a.1', 'b.1', 'a.2');
    await send('a.3');
    assert.deepEqual([...batches.keys()], ['a.1,a.2', 'b.1']);
    assert.equal(outcomes.length, 0);

    batches.get('a.1,a.2')?.('commit', '');
    batches.get('b.1')?.('error', '');
    await setImmediate();
    await send('b.2');
    assert.deepEqual(outcomes, ['a.1 commit', 'a.2 commit', 'b.1 error']);
    assert.deepEqual([...batches.keys()].slice(2), ['a.3', 'b.2']);
  });
});
