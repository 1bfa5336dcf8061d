import assert from 'node:assert/strict';
import { once } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import { after, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { createRpcClient, serveCalls } from './rpc.ts';

interface Adder {
  add(a: number, b: number): Promise<number>;
  refuse(): Promise<void>;
  fault(): Promise<void>;
  missing(): Promise<void>;
}

describe('calls between threads', () => {
  const { port1, port2 } = new MessageChannel();
  after(() => port1.close());
  serveCalls(port1, NOOP_LOGGER, {
    add: async (a: number, b: number) => a + b,
    refuse: async () => {
      throw new ParleyError('ROLE_REQUIRED', 'only owners', { role: 'owner' }, { retryAfterMs: 5 });
    },
    fault: () => {
      throw new TypeError('a secret detail');
    },
  });
  const adder = createRpcClient<Adder>(port2);

  it('match each response to its call, in any order', async () => {
    assert.deepEqual(await Promise.all([adder.add(1, 2), adder.add(3, 4)]), [3, 7]);
  });
  it('propagate an error with its reason, details and retry delay', async () => {
    await assert.rejects(adder.refuse(), {
      reason: 'ROLE_REQUIRED',
      details: { role: 'owner' },
      retryAfterMs: 5,
    });
  });
  it('reveal no details of an internal error', async () => {
    await assert.rejects(adder.fault(), (error: ParleyError) => {
      assert.equal(error.reason, 'INVARIANT');
      assert.doesNotMatch(error.message, /secret/);
      return true;
    });
  });
  it('reject only the calls above the client’s own limit', async () => {
    const channel = new MessageChannel();
    serveCalls(channel.port1, NOOP_LOGGER, { add: async () => 0 });
    const client = createRpcClient<Adder>(channel.port2, { pendingMax: 5000 });
    const calls = await Promise.allSettled(Array.from({ length: 5001 }, () => client.add(0, 0)));
    channel.port1.close();
    assert.equal(calls.filter(({ status }) => status === 'rejected').length, 1);
  });
  it('time out at the deadline, except for calls that have no time limit', async () => {
    const channel = new MessageChannel();
    const slow = (): Promise<string> =>
      new Promise((done) => setTimeout(() => done('recovered'), 60));
    serveCalls(channel.port1, NOOP_LOGGER, { start: slow, metrics: slow });
    const store = createRpcClient<{ start(): Promise<string>; metrics(): Promise<string> }>(
      channel.port2,
      {
        unbounded: ['start'],
        deadlineMs: 5,
      },
    );
    await assert.rejects(store.metrics(), { reason: 'DEADLINE' });
    assert.equal(await store.start(), 'recovered');
    channel.port1.close();
  });
  it('give a thread that is slow to load a longer deadline for its first calls and its start', async () => {
    const channel = new MessageChannel();
    const silent = createRpcClient<{ start(): Promise<void>; metrics(): Promise<void> }>(
      channel.port2,
      { deadlineMs: 2 },
    );
    await assert.rejects(silent.metrics(), { message: 'metrics took longer than 10 ms' });
    const responded = once(channel.port2, 'message');
    channel.port1.postMessage({ id: 1 });
    await responded;
    await assert.rejects(silent.start(), { message: 'start took longer than 10 ms' });
    await assert.rejects(silent.metrics(), { message: 'metrics took longer than 2 ms' });
    channel.port1.close();
  });
  it('reject an unknown method', async () => {
    await assert.rejects(adder.missing(), { reason: 'PROTOCOL_UNSUPPORTED' });
  });
});
