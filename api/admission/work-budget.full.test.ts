// @gate
// @group api
import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { KIB, MIB } from '../../core/units.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { ListeningFixture } from '../../gateways/testing/listening-fixture.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { RESUME_CURSORS_MAX } from '../validation/limits.ts';
import { computeRequestCost, toReadAccount, WorkBudget } from './work-budget.ts';

describe('the work budget', () => {
  it('never delays ordinary sends at the frame rate, or small hellos from one address', () => {
    const time = new VirtualTime();
    const budget = new WorkBudget(DEFAULT_LIMITS, time, time);
    for (let i = 0; i < 100_000; i++) {
      budget.charge('ann', computeRequestCost(2 * KIB, 5, 1), i * 5);
      budget.charge('@proxy', computeRequestCost(5 * KIB, 100, 1));
    }
    assert.deepEqual([budget.isThrottled('ann'), budget.isThrottled('@proxy')], [false, false]);
  });

  it('resumes waiting input in order as the debt is paid, and rejects a request that would wait too long', async () => {
    const time = new VirtualTime();
    const budget = new WorkBudget(DEFAULT_LIMITS, time, time);
    budget.charge('ann', 17 * MIB);
    const resumed: number[] = [];
    for (const i of [1, 2, 3])
      budget.enqueue('ann', () => {
        resumed.push(i);
        budget.charge('ann', 2 * MIB);
      });
    const late = assert.rejects(budget.waitForTurn('ann'), { reason: 'RATE_LIMITED' });
    await time.advance(7000);
    assert.deepEqual(resumed, [1, 2]);
    await time.advance(8000);
    await late;
    assert.deepEqual([resumed, budget.isThrottled('ann')], [[1, 2, 3], false]);
  });

  it('spreads an account’s savings over several seconds', async () => {
    const time = new VirtualTime();
    const budget = new WorkBudget(DEFAULT_LIMITS, time, time);
    let done = 0;
    for (let i = 0; i < 100; i++)
      budget.enqueue('ann', () => {
        done++;
        budget.charge('ann', 100 * KIB);
      });
    assert.equal(done, 3);
    await time.advance(6000);
    assert.deepEqual([done, budget.isThrottled('ann')], [100, false]);
  });

  it('stops throttling an account whose cheap input arrives faster than timers fire', async () => {
    const time = new VirtualTime();
    const budget = new WorkBudget({ ...DEFAULT_LIMITS, frameRate: 2000 }, time, time);
    budget.charge('bot', 161 * MIB);
    assert.ok(budget.isThrottled('bot'));
    for (let tick = 0; tick < 300; tick++) {
      for (let i = 0; i < 20; i++) budget.enqueue('bot', () => budget.charge('bot', KIB));
      await time.advance(10);
    }
    assert.equal(budget.isThrottled('bot'), false);
  });

  describe('on a gateway', () => {
    const fixture = new ListeningFixture();
    afterEach(() => fixture.end());

    async function connect(token: string): Promise<TestClient> {
      const client = new TestClient({ url: `${fixture.url}/v1/ws`, format: 'proto' });
      await client.hello(token);
      return client;
    }

    it('is charged for large requests on every transport, even invalid ones', async () => {
      await fixture.open();
      const { identity, gateway } = fixture.running;
      const { token, userId } = identity.person('ann');
      const client = await connect(token);
      let charged = 0;
      gateway.work.charge = (account, cost) => void (charged += account === userId ? cost : 0);
      const body = { to: 'x'.repeat(100 * KIB) };
      const paths = [
        '/v1/conversations',
        '/messages',
        '/v1/session:submit',
        '/parley.client.v1.MessagesService/Send',
      ];
      for (const path of paths) await fixture.request(`POST ${path}`, { token, body });
      await client.request({ send: body });
      assert.equal(Math.floor(charged / (100 * KIB)), paths.length + 1);
    });

    it('does not charge an address for hellos that resume the most conversations', async () => {
      await fixture.open();
      const { identity, gateway } = fixture.running;
      const [ann, bob] = [identity.person('ann'), identity.person('bob')];
      const cursor = { conversationId: `direct:${bob.userId}`, epoch: 1, sequence: 1 };
      const resume = { cursors: Array.from({ length: RESUME_CURSORS_MAX }, () => cursor) };
      const charge = gateway.work.charge.bind(gateway.work);
      const addresses = new Set<string>();
      gateway.work.charge = (account, cost) => {
        if (!account.startsWith('@')) return;
        addresses.add(account);
        for (let client = 0; client < 5000; client++) charge(account, cost);
      };
      for (const format of ['json', 'proto'] as const) {
        const client = new TestClient({ url: `${fixture.url}/v1/ws`, format });
        await client.hello(ann.token, { resume });
      }
      assert.deepEqual(
        [...addresses].map((address) => gateway.work.isThrottled(address)),
        [false],
      );
    });

    it('holds the sends of an account in debt, in order, while it still receives messages', async () => {
      await fixture.open();
      const { identity, gateway } = fixture.running;
      const [ann, bob] = [identity.person('ann'), identity.person('bob')];
      const [heavy, other] = [await connect(ann.token), await connect(bob.token)];
      gateway.work.charge(ann.userId, 100 * MIB);
      const held = ['a', 'b', 'c'].map((text) => heavy.sendText(`direct:${bob.userId}`, text));
      const { status, headers } = await fixture.request('GET /v1/users/me', ann);
      assert.deepEqual([status, headers.has('retry-after')], [429, true]);
      const { commit } = await other.sendText(`direct:${ann.userId}`, 'first');
      await heavy.waitForRow(commit?.conversationId ?? '', 1);
      fixture.aheadMs += 200_000;
      const replies = await Promise.all(held);
      assert.deepEqual(
        replies.map((reply) => reply.commit?.sequence),
        [2, 3, 4],
      );
    });

    it('rejects pipelined pages once an earlier page has overdrawn it', async () => {
      await fixture.open();
      const { identity, gateway } = fixture.running;
      const [ann, bob] = [identity.person('ann'), identity.person('bob')];
      const client = new TestClient({ url: `${fixture.url}/v1/ws`, format: 'json' });
      await client.hello(ann.token);
      const entities = Array.from({ length: 7000 }, () => ({ type: 'pre', length: 1 }));
      const body = { message: { text: { body: 'x', entities } } };
      const { commit } = await client.request({ send: { to: `direct:${bob.userId}`, body } });
      const charge = gateway.work.charge.bind(gateway.work);
      gateway.work.charge = (account, cost) =>
        charge(account, account === toReadAccount(ann.userId) ? cost * 100 : cost);
      const call = { method: 'Messages.List', request: { conversationId: commit?.conversationId } };
      const frames = Array.from({ length: 20 }, (_, i) => ({ id: 100 + i, call }));
      const replies = frames.map(({ id }) => client.waitFor((frame) => frame.id === id));
      client.sendRaw(JSON.stringify(frames));
      const reasons = (await Promise.all(replies)).map(({ error }) => error?.reason);
      assert.deepEqual(new Set(reasons), new Set([undefined, 'RATE_LIMITED']));
    });

    it('closes a connection that cannot be paused once 4 MiB are held', async () => {
      await fixture.open();
      const { identity, gateway } = fixture.running;
      const { token, userId } = identity.person('ann');
      const closes: string[] = [];
      const connection = gateway.accept(
        {
          format: 'json',
          address: '',
          bufferedBytes: 0,
          send: () => undefined,
          close: (_, reason) => void closes.push(reason),
        },
        undefined,
      );
      connection.message(Buffer.from(JSON.stringify({ id: 1, hello: { token } })), true);
      await waitFor(() => connection.protocol.isLive);
      gateway.work.charge(userId, 100 * MIB);
      for (let i = 0; i < 16; i++) connection.message(Buffer.alloc(250 * KIB), true);
      assert.equal(closes.length, 0);
      connection.message(Buffer.alloc(250 * KIB), true);
      assert.deepEqual(closes, ['RATE_LIMITED']);
    });
  });
});
