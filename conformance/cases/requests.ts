/** Tests for tokens, limits, the plain API, and errors that are the same on every transport. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { AuthService, UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import type { Json } from '../transports/transport.ts';
import type { Case } from '../case.ts';
import { PrerequisiteError } from '../skip-errors.ts';
import { textBody } from '../test-client.ts';
import { one, two } from './reading.ts';

const { send, list, listRows } = MessagesService.method;
const { get, removeMember, updateMember } = ConversationsService.method;
const { refresh } = AuthService.method;
const { get: getUser } = UsersService.method;

const REQUESTS_MAX = 2000;
const AT_ONCE = 50;
const REVOKED_MS_MAX = 2000;

export const REQUESTS: readonly Case[] = [
  {
    number: 55,
    title: 'each alias -> documented body that matches the resource',
    untried: 'the notification aliases, which are only for services',
    async run(fixture) {
      fixture.requireHttp('the plain API is only available over HTTP');
      const [ann, bob] = await two(fixture.getUsers(2));
      const request = async (line: string, body?: Json): Promise<Json> => {
        const reply = await fixture.http({ line, token: ann.token, ...(body && { body }) });
        assert.ok(reply.status < 300, `${line}: ${reply.status} ${JSON.stringify(reply.body)}`);
        return reply.body;
      };
      const made = await request('POST /create-group', { group_name: 'plain', member_ids: [] });
      const id = String(made['group_id']);
      assert.equal((await ann.call(get, { conversationId: id })).name, 'plain');
      await request('POST /add-member', { group_id: id, user_id: bob.userId });
      const commits = [
        await request('POST /messages', { group_id: id, content: 'one' }),
        await request('POST /send-message', { group_id: id, content: 'two' }),
      ];
      const { messages } = await bob.call(list, { conversationId: id });
      const textMessages = messages.filter(({ content }) => content?.message !== undefined);
      assert.deepEqual(
        textMessages.map(({ messageId, sequence }) => [messageId, sequence]),
        commits.map(({ message_id, sequence }) => [message_id, sequence]),
      );
      for (const line of ['GET /messages', 'GET /get-chat-history']) {
        const page = await request(`${line}?conversation_id=${id}`);
        assert.deepEqual(
          (page['messages'] as Json[]).map(({ content, message_id }) => [content, message_id]),
          textMessages.map(({ content, messageId }) => [content?.message?.text?.body, messageId]),
        );
      }
      await request('POST /remove-member', { group_id: id, user_id: bob.userId });
      assert.equal(await bob.expectRejection(get, { conversationId: id }), 'NOT_A_MEMBER');
      assert.ok(Array.isArray((await request('GET /conversations'))['conversations']));
      assert.ok(Array.isArray((await request('GET /get-messages'))['messages']));
      if (!fixture.hasFeature('profiles')) return;
      await request('POST /update-status', { status_text: 'plain' });
      assert.equal((await request('GET /get-status'))['status_text'], 'plain');
    },
  },
  {
    number: 57,
    title: '601st call in 60 s -> 429 with Retry-After; later calls succeed',
    async run(fixture) {
      fixture.requireHttp('the rate limit and its headers are specific to HTTP');
      const ann = await one(fixture.createUsers(1));
      const request = { line: 'GET /v1/users/me', token: ann.token };
      const policy = (await fixture.http(request)).headers.get('ratelimit-policy') ?? '';
      const limit = Number(/q=(\d+)/.exec(policy)?.[1]);
      assert.ok(limit > 0, `RateLimit-Policy is ${policy}`);
      if (limit > REQUESTS_MAX)
        throw new PrerequisiteError(
          `a limit of at most ${REQUESTS_MAX} requests per minute; the server's is ${limit}`,
        );
      for (let attempts = 1; attempts < 2 * limit; attempts += AT_ONCE) {
        const replies = await Promise.all(
          Array.from({ length: AT_ONCE }, () => fixture.http(request)),
        );
        const refused = replies.find(({ status }) => status === 429);
        if (refused === undefined) {
          for (const { status } of replies) assert.equal(status, 200);
          continue;
        }
        assert.equal(refused.body['reason'], 'RATE_LIMITED');
        const seconds = Number(refused.headers.get('retry-after'));
        assert.ok(seconds > 0 && seconds <= 60);
        await sleep(seconds * 1000);
        // The token may have expired by now, so get a new one. This does not affect the rate limit, which is per user.
        const { token } = await fixture.addDevice(ann);
        assert.equal((await fixture.http({ ...request, token })).status, 200);
        return;
      }
      assert.fail(`none of ${2 * limit} requests was rate limited`);
    },
  },
  {
    number: 58,
    title:
      'refresh response lost -> old token works until its successor is used; reuse after that -> family revoked',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { account } = await fixture.addDevice(ann);
      const { refreshToken } = account;
      const renew = (token: string) => ann.call(refresh, { refreshToken: token });
      const [first, again] = [await renew(refreshToken), await renew(refreshToken)];
      assert.equal(again.tokens?.refreshToken, first.tokens?.refreshToken);
      const next = await renew(again.tokens?.refreshToken ?? '');
      assert.equal(await ann.expectRejection(refresh, { refreshToken }), 'REFRESH_REUSED');
      const line = 'GET /v1/users/me';
      const token = next.tokens?.accessToken ?? '';
      // Other nodes learn of the revocation within two seconds.
      const until = performance.now() + REVOKED_MS_MAX;
      let { status } = await fixture.http({ line, token });
      while (status !== 401 && performance.now() < until) {
        await sleep(50);
        ({ status } = await fixture.http({ line, token }));
      }
      assert.equal(status, 401);
    },
  },
  {
    number: 61,
    title: 'each error reason -> same on all transports',
    untried: 'reasons that other cases cover, and reasons for server failures',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId: to, epoch } = await ann.createGroup([bob]);
      const { userId } = ann;
      const clientMessageId = randomUUID();
      const body = textBody('x');
      const attempts = [
        await ann.refusal(send, { to: 'cnv_short', clientMessageId, body }),
        await ann.refusal(send, { to, clientMessageId: 'no uuid', body }),
        await ann.refusal(send, { to, clientMessageId }),
        await ann.refusal(list, { conversationId: to, before: 3, after: 4 }),
        await ann.refusal(list, { conversationId: to, sequence: 99 }),
        await ann.refusal(listRows, { conversationId: to, cursor: { epoch: epoch - 1 } }),
        await ann.refusal(removeMember, { conversationId: to, userId }),
        await bob.refusal(updateMember, { conversationId: to, userId, role: 'member' }),
        await ann.refusal(getUser, { userId: `${userId.slice(0, -4)}0000` }),
        await ann.refusal(refresh, { refreshToken: 'none' }),
      ];
      assert.deepEqual(
        attempts.map(({ reason, code }) => `${code} ${reason}`),
        [
          'invalid_argument BAD_ID',
          'invalid_argument BAD_ID',
          'invalid_argument BAD_FIELD',
          'invalid_argument BAD_FIELD',
          'not_found MESSAGE_UNKNOWN',
          'out_of_range CURSOR_TRUNCATED',
          'failed_precondition LAST_OWNER',
          'permission_denied ROLE_REQUIRED',
          'not_found USER_UNKNOWN',
          'unauthenticated TOKEN_INVALID',
        ],
      );
    },
  },
];
