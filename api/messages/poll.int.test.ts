/** Tests the rules of polls through every gateway, with new polls and with polls that an earlier version stored. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { Metadata } from '@grpc/grpc-js';
import { afterEach, describe, it } from 'mocha';
import { SEND_OFFSET } from '../../core/commands/command.ts';
import { getCodec } from '../../proto/codec.ts';
import { PublishRequestSchema } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { SendRequestSchema } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { publish } from '../../gateways/grpc/publish.ts';
import type { TestUser } from '../../gateways/testing/fake-identity.ts';
import { ListeningFixture } from '../../gateways/testing/listening-fixture.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { prepareSend } from './send.ts';
import { createPublishOptions } from '../../gateways/testing/publish-options.ts';
import { resolveCaller } from '../methods/caller.ts';

const fixture = new ListeningFixture();
const poll = { question: 'Lunch?', options: ['Soup', 'Salad'] };
const message = { text: { body: 'Lunch?\n1️⃣ Soup\n2️⃣ Salad' }, poll };

/** Returns the response as JSON text. */
type Sender = (user: TestUser, to: string, body: object) => Promise<string>;

const SENDERS = {
  REST: async (user, to, body) =>
    (await fixture.request(`POST /v1/conversations/${to}/messages`, { ...user, body: { body } }))
      .text,
  WebSocket: async ({ token }, to, body) => {
    const url = `${fixture.url.replace('http', 'ws')}/v1/ws`;
    const client = new TestClient({ url, format: 'json' });
    await client.hello(token);
    const reply = await client.request({ send: { to, body } });
    client.close();
    return JSON.stringify(reply);
  },
  Publish: async ({ userId }, to, body) => {
    const ignore = (): void => undefined;
    const reply = await new Promise<object>((write) => {
      const fields = { metadata: new Metadata(), pause: ignore, resume: ignore, write };
      const stream = Object.assign(new EventEmitter(), fields);
      const deps = createPublishOptions(fixture.running.gateway);
      const token = { scopes: ['broker', 'act_as'], application: 0 };
      publish(stream as unknown as Parameters<typeof publish>[0], deps, token);
      stream.emit(
        'data',
        getCodec(PublishRequestSchema).fromJson({ as: userId, send: { to, body } }),
      );
    });
    return JSON.stringify(reply);
  },
} satisfies Record<string, Sender>;

async function sendWithoutShape({ userId }: TestUser, to: string): Promise<void> {
  const { stores, surroundings } = fixture.running.gateway;
  const request = getCodec(SendRequestSchema).fromJson({ to, body: { message } });
  const command = prepareSend(request, resolveCaller(userId, []), surroundings).command();
  command[SEND_OFFSET.pollShape] = 0;
  await new Promise((done) => stores.command(command, done));
}

describe('a poll', () => {
  afterEach(() => fixture.end());

  for (const [name, send] of Object.entries(SENDERS))
    it(`takes every valid vote and no edit over ${name}`, async () => {
      const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
      const to = await fixture.sendDirect(ann, bob, 'hi');
      await send(ann, to, { message });
      await sendWithoutShape(ann, to);
      const hide = { ...ann, body: { hide: [2, 3] } };
      assert.equal((await fixture.request(`PATCH /v1/conversations/${to}/me`, hide)).status, 200);
      const edit = (sequence: number): Promise<string> =>
        send(ann, to, { edit: { target: { sequence }, message: { text: { body: '1️⃣ Salad' } } } });
      assert.match(await edit(1), /"sequence":4/);
      for (const sequence of [2, 3]) {
        const react = (emoji: string, op = 'add'): Promise<string> =>
          send(bob, to, { reaction: { target: { sequence }, emoji, op } });
        assert.match(await edit(sequence), /cannot be edited/);
        for (let i = 0; i < 20; i++) await react(`:e${i}:`);
        assert.match(await react('👍'), /QUOTA_EXCEEDED/);
        assert.match(await react('3️⃣'), /no option 3/);
        await react('1\u20e3');
        assert.match(await react('2\u20e3'), /already voted/);
        await react('1️⃣', 'remove');
        await react('2️⃣');
        const { json } = await fixture.request(
          `GET /v1/conversations/${to}/messages/${sequence}`,
          bob,
        );
        const [stored] = json['messages'] as { reactions: object[] }[];
        assert.deepEqual(stored?.reactions.slice(20), [{ emoji: '2️⃣', count: 1, me: true }]);
      }
    });

  it('is rejected if its text numbers the options differently', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    for (const body of ['Lunch?\n1️⃣ Salad\n2️⃣ Soup', `${message.text.body}\n3️⃣ Cake`])
      assert.match(
        await SENDERS.REST(ann, `direct:${bob.userId}`, { message: { poll, text: { body } } }),
        /the option with that number/,
      );
  });
});
