/** Tests reactions that differ only by U+FE0F, through every send path. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { Metadata } from '@grpc/grpc-js';
import { afterEach, describe, it } from 'mocha';
import { NO_ID } from '../../core/commands/command.ts';
import { parseId } from '../../core/ids.ts';
import { getCodec } from '../../proto/codec.ts';
import { PublishRequestSchema } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { SendRequestSchema } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { publish } from '../../gateways/grpc/publish.ts';
import { prepareSend } from './send.ts';
import { ListeningFixture } from '../../gateways/testing/listening-fixture.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import type { TestUser } from '../../gateways/testing/fake-identity.ts';
import { createPublishOptions } from '../../gateways/testing/publish-options.ts';

const [THUMB, VARIANT] = ['👍', '👍\ufe0f'];
const fixture = new ListeningFixture();

type ReactionSender = (
  user: TestUser,
  to: string,
  emoji: string,
  op: 'add' | 'remove',
) => Promise<void>;

function buildReactionSend(to: string, emoji: string, op: string): object {
  return { to, body: { reaction: { target: { sequence: 1 }, emoji, op } } };
}

const reactOverRest: ReactionSender = async (user, to, emoji, op) => {
  const path = `/v1/conversations/${to}/messages/1/reactions/${encodeURIComponent(emoji)}`;
  const { status } = await fixture.request(`${op === 'add' ? 'PUT' : 'DELETE'} ${path}`, user);
  assert.equal(status, 200);
};

const reactOverWebSocket: ReactionSender = async ({ token }, to, emoji, op) => {
  const client = new TestClient({
    url: `${fixture.url.replace('http', 'ws')}/v1/ws`,
    format: 'json',
  });
  await client.hello(token);
  const { commit } = await client.request({ send: buildReactionSend(to, emoji, op) });
  client.close();
  assert.ok(commit !== undefined);
};

const reactOverPublish: ReactionSender = async ({ userId }, to, emoji, op) => {
  const request = getCodec(PublishRequestSchema).fromJson({
    as: userId,
    send: buildReactionSend(to, emoji, op),
  });
  const answer = await new Promise<object>((write) => {
    const ignore = (): void => undefined;
    const stream = Object.assign(new EventEmitter(), {
      metadata: new Metadata(),
      pause: ignore,
      resume: ignore,
      write,
    });
    const deps = createPublishOptions(fixture.running.gateway);
    publish(stream as unknown as Parameters<typeof publish>[0], deps, {
      scopes: ['broker', 'act_as'],
      application: 0,
    });
    stream.emit('data', request);
  });
  assert.ok('commit' in answer, JSON.stringify(answer));
};

/** Proposes the reaction without normalizing it, as in data that an earlier version stored. */
async function addUnnormalized({ userId }: TestUser, to: string, emoji: string): Promise<void> {
  const { stores, surroundings: context } = fixture.running.gateway;
  const caller = {
    ...{ userId, user: parseId('usr', userId, 'userId'), deviceId: '', device: NO_ID },
    ...{ sessionId: '', session: NO_ID, scopes: [], expiresAtMs: Infinity },
  };
  const request = getCodec(SendRequestSchema).fromJson(buildReactionSend(to, emoji, 'add'));
  const command = prepareSend(request, caller, context).command(undefined, request.body);
  await new Promise((done) => stores.command(command, done));
}

async function fetchReactionCounts(to: string, reader: TestUser): Promise<readonly string[]> {
  const { json } = await fixture.request(`GET /v1/conversations/${to}/messages/1`, reader);
  const [message] = json['messages'] as { reactions?: { emoji: string; count: number }[] }[];
  const reactions = message?.reactions ?? [];
  return reactions.map(({ emoji, count }) => `${emoji} ${count}`);
}

for (const [name, react] of Object.entries({
  REST: reactOverRest,
  WebSocket: reactOverWebSocket,
  Publish: reactOverPublish,
}))
  describe(`reactions over ${name}`, () => {
    afterEach(() => fixture.end());

    it('treat an emoji with and without U+FE0F as the same reaction, and a skin tone variant as different', async () => {
      const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
      const to = await fixture.sendDirect(ann, bob, 'hi');
      for (const emoji of [VARIANT, THUMB, '👍🏽']) await react(ann, to, emoji, 'add');
      await react(bob, to, VARIANT, 'add');
      assert.deepEqual(await fetchReactionCounts(to, ann), [`${THUMB} 2`, '👍🏽 1']);
      const list = `/v1/conversations/${to}/messages/1/reactions?emoji=${encodeURIComponent(VARIANT)}`;
      const { json } = await fixture.request(`GET ${list}`, ann);
      assert.equal((json['reactors'] as unknown[]).length, 2);
      await react(ann, to, VARIANT, 'remove');
      await react(bob, to, THUMB, 'remove');
      assert.deepEqual(await fetchReactionCounts(to, ann), ['👍🏽 1']);
    });

    it('can be added to and removed from a variant that an earlier version stored', async () => {
      const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
      const to = await fixture.sendDirect(ann, bob, 'hi');
      for (const emoji of [THUMB, VARIANT]) await addUnnormalized(ann, to, emoji);
      await react(bob, to, VARIANT, 'add');
      assert.deepEqual(await fetchReactionCounts(to, ann), [`${THUMB} 1`, `${VARIANT} 2`]);
      for (const user of [ann, bob]) await react(user, to, VARIANT, 'remove');
      assert.deepEqual(await fetchReactionCounts(to, ann), [`${THUMB} 1`]);
    });
  });
