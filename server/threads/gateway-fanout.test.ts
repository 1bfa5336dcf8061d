import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { counter, gauge } from '../../core/monitoring/observe.ts';
import { combineGateways, type NodeGateway } from './gateway-fanout.ts';
import { RevocationBarrier } from './revocation-barrier.ts';

function combine(create: (thread: number) => Partial<NodeGateway>): NodeGateway {
  return combineGateways([1, 2, 3].map((thread) => create(thread) as NodeGateway));
}

describe('the gateway threads of a node', () => {
  it('all get a revocation although one fails, and the caller learns of the failure', async () => {
    const reached: number[] = [];
    const gateway = combine((thread) => ({
      onRevoked: async () => {
        if (thread === 1) throw new TypeError('busy');
        reached.push(await setImmediate(thread));
      },
    }));
    await assert.rejects(gateway.onRevoked([]), /busy/);
    assert.deepEqual(reached, [2, 3]);
  });

  it('sum their counts, and report the worst of other gauges', async () => {
    const gateway = combine((thread) => ({
      metrics: async () => [
        gauge('parley_gateway_connections', '', thread),
        gauge('parley_gateway_loop_delay_longest_ms', '', thread),
        gauge('parley_certificate_end_timestamp_seconds', '', thread),
        { ...counter('cpu_seconds_total', '', 7), labels: { thread: String(thread) } },
      ],
      getSendCounts: async () => [thread, 1],
      getState: async () => ({
        connections: thread,
        notReady: thread > 1 ? ['draining'] : [],
        webSockets: {
          port: 1,
          whyNotUws: '',
          nodeTlsConnections: thread,
          reachedLimits: thread > 1 ? ['files'] : [],
        },
      }),
    }));
    assert.deepEqual(
      (await gateway.metrics()).map(({ value }) => value),
      [6, 3, 1, 7, 7, 7],
    );
    assert.deepEqual(await gateway.getSendCounts(), [6, 3]);
    assert.deepEqual(await gateway.getState(), {
      connections: 6,
      notReady: ['draining'],
      webSockets: { port: 1, whyNotUws: '', nodeTlsConnections: 6, reachedLimits: ['files'] },
    });
  });

  it('trace a message as one arrival at the node', async () => {
    const id = new Uint8Array(16);
    const hop = {
      kind: 'arrived',
      sequence: 1,
      tookMs: 0,
      user: id,
      device: id,
      conversation: id,
    } as const;
    const gateway = combine((thread) => ({
      findHops: async () => ({
        sinceMs: thread,
        slow: [],
        hops: [{ ...hop, timeMs: thread, count: thread }],
      }),
    }));
    assert.deepEqual(
      await gateway.findHops({ conversation: id, sequence: 1, fromMs: 0, throughMs: 9 }),
      { sinceMs: 3, slow: [], hops: [{ ...hop, timeMs: 3, count: 6 }] },
    );
  });

  it('apply a revocation before the sign-out returns, without delaying later calls', async () => {
    const barrier = new RevocationBarrier();
    const events: string[] = [];
    const deliver = async (): Promise<void> => void events.push(await setImmediate('applied'));
    const service = {
      signOut: async () => void barrier.track(deliver()),
      read: async () => undefined,
    };
    const guarded = barrier.guard(service) as typeof service;
    await Promise.all([
      guarded.signOut().then(() => events.push('signed out')),
      guarded.read().then(() => events.push('read')),
    ]);
    assert.deepEqual(events, ['read', 'applied', 'signed out']);
  });
});
