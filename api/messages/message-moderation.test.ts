import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, describe, it } from 'mocha';
import type { ModeratedMessage, Verdict } from '../routines/routine.ts';
import { runGatewayNode, type RunningGateway } from '../../gateways/testing/running-gateway.ts';
import { FakeIdentity, type TestUser } from '../../gateways/testing/fake-identity.ts';
import { JsonCalls } from '../../gateways/rest/calls.ts';
import { createGatewayAdmission } from '../../gateways/testing/test-admission.ts';

describe('custom message rules', () => {
  let running: RunningGateway;
  let shown: ModeratedMessage[];
  let verdict: (message: ModeratedMessage) => Verdict;
  afterEach(() => running.gateway.stop());

  function open(): { ann: TestUser; bob: TestUser; bot: TestUser } {
    shown = [];
    const identity = new FakeIdentity();
    const moderator = {
      moderateMessage: async (message: ModeratedMessage): Promise<Verdict> => {
        shown.push(message);
        return verdict(message);
      },
    };
    running = runGatewayNode(1, identity, { moderator });
    const user = (name: string): TestUser => identity.person(name);
    return { ann: user('ann'), bob: user('bob'), bot: identity.bot('helper') };
  }

  async function send(
    from: TestUser,
    to: TestUser,
    body: string,
  ): Promise<Record<string, unknown>> {
    const calls = new JsonCalls(
      running.gateway.runner,
      running.gateway.surroundings,
      createGatewayAdmission(running),
    );
    const fields = {
      to: `direct:${to.userId}`,
      clientMessageId: randomUUID(),
      body: { message: { text: { body, entities: [{ type: 'bold', offset: 0, length: 2 }] } } },
    };
    const context = { caller: from, address: '' };
    const { json } = await calls.call('Messages.Send', fields, context);
    const { conversationId, sequence } = json;
    const read = await calls.call('Messages.List', { conversationId, sequence }, context);
    const [message] = read.json['messages'] as unknown as {
      content: { message: { text: object } };
    }[];
    return message?.content.message.text as Record<string, unknown>;
  }

  it('receive messages from users, but not from bots', async () => {
    const { ann, bob, bot } = open();
    verdict = () => ({ is: 'allow' });
    await send(ann, bob, 'hello');
    await send(bot, bob, 'beep');
    assert.deepEqual(
      shown.map(({ text, senderUserId }) => [text, senderUserId]),
      [['hello', ann.userId]],
    );
  });

  it('receive all readable content of a message, and messages that users post through a webhook', async () => {
    const { ann, bob, bot } = open();
    verdict = () => ({ is: 'allow' });
    const card = { url: 'https://a.example/', title: 'No text', description: 'but words' };
    const entities = [{ type: 'link', offset: 0, length: 4, url: 'https://b.example/' }];
    const calls = new JsonCalls(
      running.gateway.runner,
      running.gateway.surroundings,
      createGatewayAdmission(running),
    );
    for (const caller of [ann, { ...bot, scopes: ['hook', 'bot'] }]) {
      const message = { text: { body: 'here', entities }, fallback: 'old clients', card };
      const fields = { to: `direct:${bob.userId}`, body: { message } };
      await calls.call('Messages.Send', fields, { caller, address: '' });
    }
    assert.deepEqual(
      shown.map(({ text, fallback, links, card: page }) => ({ text, fallback, links, page })),
      Array(2).fill({
        ...{ text: 'here', fallback: 'old clients' },
        ...{ links: ['https://b.example/'], page: card },
      }),
    );
  });

  it('can reject a message with an explanation for the sender, leaving nothing in the log', async () => {
    const { ann, bob } = open();
    verdict = () => ({ is: 'refuse', text: 'No secrets here' });
    await assert.rejects(send(ann, bob, 'the password is'), {
      reason: 'MESSAGE_REFUSED',
      message: 'No secrets here',
    });
    verdict = () => ({ is: 'allow' });
    await send(ann, bob, 'hello');
    assert.equal(shown.length, 2);
  });

  it('can change the text, which keeps its formatting if the length is unchanged', async () => {
    const { ann, bob } = open();
    verdict = ({ text }) => ({ is: 'change', text: text.replace('darn', '****') });
    const struck = await send(ann, bob, 'darn it');
    assert.equal(struck['body'], '**** it');
    assert.equal((struck['entities'] as unknown[]).length, 1);
    verdict = () => ({ is: 'change', text: 'shorter' });
    assert.deepEqual(await send(ann, bob, 'a longer text'), { body: 'shorter' });
  });

  it('keep a poll if they change only the text around it, and reject it otherwise', async () => {
    const { ann, bob } = open();
    const { runner, surroundings } = running.gateway;
    const calls = new JsonCalls(runner, surroundings, createGatewayAdmission(running));
    const context = { caller: ann, address: '' };
    const poll = { question: 'Lunch?', options: ['Soup', 'Salad'] };
    const body = { message: { text: { body: 'Lunch? Soup Salad' }, poll } };
    const sendPoll = (): ReturnType<typeof calls.call> =>
      calls.call('Messages.Send', { to: `direct:${bob.userId}`, body }, context);
    verdict = ({ text }) => ({ is: 'change', text: `${text} (external)` });
    const { conversationId } = (await sendPoll()).json;
    const { json } = await calls.call('Messages.List', { conversationId }, context);
    assert.match(JSON.stringify(json), /"options":\["Soup","Salad"\]/);
    verdict = ({ text }) => ({ is: 'change', text: text.replace('Soup', '****') });
    await assert.rejects(sendPoll(), { reason: 'MESSAGE_REFUSED' });
  });

  it('defer messages when the rules are mandatory and unavailable', async () => {
    const { ann, bob } = open();
    verdict = () => ({ is: 'later', retryAfterMs: 50 });
    await assert.rejects(send(ann, bob, 'hello'), { reason: 'BACKEND_UNAVAILABLE' });
  });
});
