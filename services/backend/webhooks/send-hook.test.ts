import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { ModeratedMessage } from '../../../api/routines/routine.ts';
import type { PublicResponse, PublicRequest } from '../../../platform/outbound/public-fetch.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { SendHook } from './send-hook.ts';

const MESSAGE: ModeratedMessage = {
  kind: 'message',
  conversationId: 'cnv_a',
  senderUserId: 'usr_a',
  clientMessageId: '0f3c',
  text: 'hi',
  fallback: '',
  body: {},
  links: [],
  attachments: [],
};

class HookFixture {
  readonly requests: PublicRequest[] = [];
  answer: () => Partial<PublicResponse> = () => ({});
  readonly time = new VirtualTime();

  hook(unanswered: 'send' | 'refuse' = 'send'): SendHook {
    return new SendHook({
      ...{ url: 'https://rules.example', secret: new Secret('a secret of the operator') },
      ...{ unanswered, deadlineMs: 300, clock: this.time, log: NOOP_LOGGER },
      ...{ name: 'the hook', inFlightMax: 2, pauseMs: 60_000, counts: new Map() },
      fetch: async (request) => {
        this.requests.push(request);
        const answer = { url: '', status: 200, headers: {}, body: Buffer.from(''), isCut: false };
        return { ...answer, ...this.answer() };
      },
    });
  }

  respondWith(json: object): void {
    this.answer = () => ({ body: Buffer.from(JSON.stringify(json)) });
  }
}

describe('the send hook', () => {
  it('defers a burst beyond its concurrency limit instead of letting it through', async () => {
    const hook = new HookFixture().hook('send');
    const verdicts = await Promise.all(
      [1, 2, 3].map((i) => hook.moderate({ ...MESSAGE, senderUserId: `usr_${i}` })),
    );
    assert.deepEqual(
      verdicts.map(({ is }) => is),
      ['allow', 'allow', 'later'],
    );
    assert.deepEqual(await hook.moderate(MESSAGE), { is: 'allow' });
  });

  it('counts as failing from the third invalid response in a row, until a valid one or for a minute', async () => {
    const rules = new HookFixture();
    const hook = rules.hook('refuse');
    const send = async (status: number): Promise<boolean> => {
      rules.answer = () => ({ status });
      await hook.moderate(MESSAGE);
      return hook.isFailing;
    };
    assert.deepEqual([await send(401), await send(500), await send(404)], [false, false, true]);
    await rules.time.advance(59_999);
    assert.equal(hook.isFailing, true);
    await rules.time.advance(1);
    assert.equal(hook.isFailing, false);
    assert.deepEqual([await send(401), await send(200), await send(401)], [true, false, false]);
  });

  it('keeps capacity for other senders during the burst of one sender', async () => {
    const hook = new HookFixture().hook();
    const verdicts = await Promise.all(
      ['usr_a', 'usr_a', 'usr_b'].map((senderUserId) =>
        hook.moderate({ ...MESSAGE, senderUserId }),
      ),
    );
    assert.deepEqual(
      verdicts.map(({ is }) => is),
      ['allow', 'later', 'allow'],
    );
  });

  it('receives each message with a signature, and its decision is applied', async () => {
    const rules = new HookFixture();
    const hook = rules.hook();
    assert.deepEqual(await hook.moderate(MESSAGE), { is: 'allow' });
    rules.respondWith({ action: 'refuse', text: 'no' });
    assert.deepEqual(await hook.moderate(MESSAGE), { is: 'refuse', text: 'no' });
    rules.respondWith({ action: 'change', text: 'ho' });
    assert.deepEqual(await hook.moderate(MESSAGE), { is: 'change', text: 'ho' });
    const [{ headers = {}, body = '', deadlineMs } = {} as PublicRequest] = rules.requests;
    assert.equal(deadlineMs, 300);
    assert.equal((JSON.parse(String(body)) as { text: string }).text, 'hi');
    assert.equal(new Set(rules.requests.map((each) => each.headers?.['webhook-id'])).size, 3);
    const signed = `${headers['webhook-id']}.${headers['webhook-timestamp']}.${String(body)}`;
    const mac = createHmac('sha256', 'a secret of the operator').update(signed).digest('base64');
    assert.equal(headers['webhook-signature'], `v1,${mac}`);
  });

  it('is skipped after timeouts for five senders, but not for one, and messages are still sent', async () => {
    const rules = new HookFixture();
    const hook = rules.hook();
    rules.answer = () => {
      throw new ParleyError('DEADLINE', 'no answer');
    };
    for (let i = 0; i < 5; i++) assert.deepEqual(await hook.moderate(MESSAGE), { is: 'allow' });
    assert.deepEqual([rules.requests.length, hook.isPaused], [5, false]);
    for (let i = 0; i < 9; i++)
      assert.deepEqual(await hook.moderate({ ...MESSAGE, senderUserId: `usr_${i}` }), {
        is: 'allow',
      });
    assert.equal(rules.requests.length, 9);
    assert.equal(hook.isPaused, true);
    rules.time.advanceSync(60_000);
    rules.respondWith({ action: 'refuse' });
    assert.deepEqual(await hook.moderate(MESSAGE), { is: 'refuse', text: '' });
    assert.equal(hook.isPaused, false);
  });

  it('is still called after it returns errors, because users could craft messages that cause them', async () => {
    const rules = new HookFixture();
    const hook = rules.hook();
    rules.answer = () => ({ status: 500 });
    for (let i = 0; i < 5; i++) assert.deepEqual(await hook.moderate(MESSAGE), { is: 'allow' });
    rules.respondWith({ action: 'refuse', text: 'no' });
    assert.deepEqual(await hook.moderate(MESSAGE), { is: 'refuse', text: 'no' });
  });

  it('is still called after a response that is not valid HTTP', async () => {
    const rules = new HookFixture();
    const hook = rules.hook();
    const cause = Object.assign(new Error('Parse Error'), { code: 'HPE_HEADER_OVERFLOW' });
    rules.answer = () => {
      throw new ParleyError('BACKEND_UNAVAILABLE', cause.code, {}, { cause });
    };
    await hook.moderate(MESSAGE);
    rules.respondWith({ action: 'refuse', text: 'no' });
    assert.deepEqual(await hook.moderate(MESSAGE), { is: 'refuse', text: 'no' });
  });

  it('rejects a message that is too large for the receiver', async () => {
    const rules = new HookFixture();
    rules.answer = () => ({ status: 413 });
    assert.equal((await rules.hook().moderate(MESSAGE)).is, 'refuse');
  });

  it('blocks messages that get no decision if the operator configures that', async () => {
    const rules = new HookFixture();
    rules.answer = () => ({ status: 500 });
    const verdict = await rules.hook('refuse').moderate(MESSAGE);
    assert.equal(verdict.is, 'later');
  });
});
