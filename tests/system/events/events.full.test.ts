// @gate
// @no-rerun
/** R170–R177: other services consume events, each at its own pace and from its own position. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createClient, type ConnectError } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport } from '@connectrpc/connect-node';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TopicsService } from '../../../proto/gen/parley/events/v1/events_pb.ts';
import { ErrorInfoSchema } from '../../../proto/gen/parley/v1/errors_pb.ts';
import { createServiceToken, TopicReader, type Event } from '../../harness/users/topic-reader.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('topics for other services', () => {
  const server = new ServerUnderTest({ env: { PARLEY_REQUEST_RATE: '1000000' } });
  let token = '';
  let users = 0;

  before(async () => {
    await server.start();
    token = await createServiceToken(server, 'events:read');
  });
  after(() => server.remove());

  const createUser = (): Promise<RestUser> =>
    new RestUser(server.url, `somebody${++users}`).signUp();
  const reader = (group: string): TopicReader => new TopicReader(server.url, token, group);
  const summarize = (events: readonly Event[], ...fields: readonly string[]): unknown[][] =>
    events.map(({ type, data }) => [type, ...fields.map((field) => data[field])]);

  it('R170 report sent, changed, delivered and read messages with their text', async () => {
    const [ana, ben] = [await createUser(), await createUser()];
    const archive = reader('archive');
    await archive.read('message-events');
    const sent = await ana.sendText(`direct:${ben.userId}`, 'land in sight');
    const conversationId = String(sent['conversationId']);
    const at = `/v1/conversations/${conversationId}/messages/1`;
    const changed = { clientMessageId: randomUUID(), message: { text: { body: 'land ahoy' } } };
    assert.equal((await ana.request('PATCH', at, changed))['status'], 200);
    const events = await archive.readUntil('message-events', 'message_edited');
    assert.deepEqual(summarize(events, 'sequence', 'content'), [
      ['message_sent', '1', 'land in sight'],
      ['message_edited', '1', 'land ahoy'],
    ]);
    const [first] = events;
    assert.equal(first?.key, conversationId);
    assert.equal(first.data['messageId'], sent['messageId']);
    assert.deepEqual(
      [first.data['senderUserId'], first.data['receiverUserId']],
      [ana.userId, ben.userId],
    );
    await ben.request('POST', '/v1/receipts', { delivered: [{ conversationId, sequence: 1 }] });
    const delivered = await archive.readUntil('message-events', 'message_delivered');
    assert.deepEqual(summarize(delivered, 'userId', 'sequence'), [
      ['message_delivered', ben.userId, '1'],
    ]);
    await ben.request('POST', '/v1/receipts', { read: [{ conversationId, sequence: 2 }] });
    const read = await archive.readUntil('message-events', 'message_read');
    assert.deepEqual(summarize(read, 'userId', 'sequence'), [['message_read', ben.userId, '2']]);
    await ana.request('DELETE', at);
    const gone = await archive.readUntil('message-events', 'message_deleted');
    assert.deepEqual(summarize(gone, 'userId', 'sequence'), [['message_deleted', ana.userId, '1']]);
    const late = await reader('late').read('message-events', { from: 'earliest' });
    const again = late.events?.find(({ eventId }) => eventId === first.eventId);
    assert.deepEqual([again?.data['state'], again?.data['content']], ['deleted', undefined]);
  });

  it('R172 R173 R175 report groups, joins, leaves and every conversation change', async () => {
    const [ana, ben, cem] = [await createUser(), await createUser(), await createUser()];
    const topics = ['group-events', 'group-member-events', 'conversation-events'];
    const crm = reader('crm');
    for (const topic of topics) await crm.read(topic);
    const made = { requestId: randomUUID(), name: 'crew', members: [ben.userId] };
    const { conversationId } = await ana.request('POST', '/v1/conversations', made);
    const at = `/v1/conversations/${String(conversationId)}`;
    await ana.request('POST', `${at}/members`, { userIds: [cem.userId] });
    await ben.request('DELETE', `${at}/members/${ben.userId}`);
    await ana.request('PATCH', at, { name: 'sailors' });
    assert.deepEqual(
      summarize(await crm.readUntil('group-events', 'group_updated'), 'name', 'userId'),
      [
        ['group_created', 'crew', ana.userId],
        ['group_updated', 'sailors', ana.userId],
      ],
    );
    const members = await crm.readUntil('group-member-events', 'member_left_group');
    assert.deepEqual(summarize(members, 'userId', 'change', 'role'), [
      ['member_joined_group', ana.userId, 'created', 'owner'],
      ['member_joined_group', ben.userId, 'created', 'member'],
      ['member_joined_group', cem.userId, 'added', 'member'],
      ['member_left_group', ben.userId, 'left', undefined],
    ]);
    assert.equal(new Set(members.map(({ eventId }) => eventId)).size, 4);
    const changes = await crm.readUntil('conversation-events', 'conversation_updated', 4);
    assert.deepEqual(
      changes.map(({ key, data }) => [key, data['sequence'], data['change']]),
      ['created', 'member', 'member', 'update'].map((change, i) => [
        conversationId,
        String(i + 1),
        change,
      ]),
    );
  });

  it('report presence changes (R171) and uploaded and processed files (R174)', async () => {
    const [ana, ben] = [await createUser(), await createUser()];
    const watch = reader('watch');
    await watch.read('user-status-updates');
    await watch.read('media-events');
    const { webSocketUrl } = (await ana.request('GET', '/v1/meta')) as { webSocketUrl: string };
    const socket = new WebSocket(webSocketUrl, 'parley.v1.json');
    await new Promise((done) => socket.addEventListener('open', done));
    socket.send(JSON.stringify({ id: 1, hello: { token: ben.token } }));
    const here = await watch.readUntil('user-status-updates', 'user_status_changed');
    assert.deepEqual(summarize(here, 'userId', 'status'), [
      ['user_status_changed', ben.userId, 'online'],
    ]);
    socket.close();
    const form = new FormData();
    form.set('file', new Blob(['a,b\n1,2\n'], { type: 'text/csv' }), 'figures.csv');
    const uploaded = await fetch(`${server.url}/upload`, {
      method: 'POST',
      headers: { authorization: `Bearer ${ana.token}` },
      body: form,
    });
    const { media_id: mediaId } = (await uploaded.json()) as { media_id: string };
    const files = await watch.readUntil('media-events', 'media_processed');
    assert.deepEqual(summarize(files, 'mediaId', 'userId', 'mimeType', 'sizeBytes'), [
      ['media_uploaded', mediaId, ana.userId, 'text/csv', '8'],
      ['media_processed', mediaId, ana.userId, 'text/csv', '8'],
    ]);
  });

  it('stream events live over Connect and gRPC, starting from the last commit', async () => {
    const [ana, ben] = [await createUser(), await createUser()];
    const topic = 'message-events';
    const headers = { authorization: `Bearer ${token}` };
    const stream = reader('stream');
    await stream.commit(topic, (await stream.read(topic)).position);
    for (const [i, transport] of [
      createConnectTransport({ baseUrl: server.url, httpVersion: '1.1' }),
      createGrpcTransport({ baseUrl: server.url }),
    ].entries()) {
      const topics = createClient(TopicsService, transport);
      await ana.sendText(`direct:${ben.userId}`, `${i}: first`);
      const found: unknown[] = [];
      for await (const page of topics.subscribe({ topic, group: 'stream' }, { headers })) {
        found.push(...page.events.map(({ data }) => data['content']));
        if (found.length === 1) await ana.sendText(`direct:${ben.userId}`, `${i}: second`);
        if (found.length < 2) continue;
        assert.equal(await stream.commit(topic, page.position), 204);
        break;
      }
      assert.deepEqual(found, [`${i}: first`, `${i}: second`]);
    }
    const topics = createClient(TopicsService, createGrpcTransport({ baseUrl: server.url }));
    for (const [bearer, reason] of [
      ['x', 'TOKEN_INVALID'],
      [ana.token, 'SCOPE_REQUIRED'],
    ]) {
      const refused = { headers: { authorization: `Bearer ${bearer}` } };
      await assert.rejects(
        async () => {
          for await (const page of topics.subscribe({ topic, group: 'x' }, refused))
            assert.fail(page.position);
        },
        (thrown: ConnectError) => thrown.findDetails(ErrorInfoSchema)[0]?.reason === reason,
      );
    }
  });

  it("divide conversations among a group's members and reassign those of a member that leaves", async () => {
    const topic = 'message-events';
    const crewReader = reader('crew');
    await crewReader.read(topic);
    const share = async (member: string): Promise<readonly Event[]> => {
      const page = await crewReader.read(topic, { member, waitMs: '500' });
      return page.events ?? [];
    };
    // The shards are balanced once both members have read twice.
    const areBalanced = async (): Promise<boolean> => {
      const sizes = await Promise.all([
        crewReader.countShards(topic, 'ana'),
        crewReader.countShards(topic, 'bo'),
      ]);
      return sizes.every((size) => size === 8);
    };
    // The interval keeps the requests below the rate limit.
    const both = (): Promise<boolean> => waitFor(areBalanced, 'equal shares', { intervalMs: 200 });
    await both();
    const people = await Promise.all(Array.from({ length: 12 }, createUser));
    const [writer, ...others] = people;
    for (const { userId } of others) await writer?.sendText(`direct:${userId}`, 'hello');
    await both();
    const [anas, bos] = await Promise.all([share('ana'), share('bo')]);
    const getKeys = (events: readonly Event[]): ReadonlySet<string> =>
      new Set(events.map(({ key }) => key));
    assert.equal(getKeys(anas).size + getKeys(bos).size, others.length);
    assert.equal(getKeys([...anas, ...bos]).size, others.length, 'each is read by one of them');
    await waitFor(
      async () => getKeys(await share('ana')).size >= others.length,
      'the share of the member that left',
      { intervalMs: 200 },
    );
  });

  it('R177 redeliver uncommitted events, even after a crash, and allow reading ahead without committing', async () => {
    const [ana, ben] = [await createUser(), await createUser()];
    const mailer = reader('mailer');
    const begun = await mailer.read('message-events');
    const write = (text: string) => ana.sendText(`direct:${ben.userId}`, text);
    await write('one');
    const one = await mailer.read('message-events', { waitMs: '5000' });
    await write('two');
    const two = await mailer.read('message-events', { waitMs: '5000', after: one.position });
    assert.deepEqual(summarize(two.events ?? [], 'content'), [['message_sent', 'two']]);
    await server.kill();
    await server.start();
    const again = await mailer.read('message-events', { waitMs: '5000' });
    assert.deepEqual(again.events, [...(one.events ?? []), ...(two.events ?? [])]);
    assert.equal(await mailer.commit('message-events', two.position), 204);
    // Committing an older position late does not rewind the consumer.
    assert.equal(await mailer.commit('message-events', begun.position), 204);
    assert.equal((await mailer.read('message-events')).events, undefined);
    const wrong = await mailer.read('message-events', { from: 'yesterday' });
    assert.equal(wrong.reason, 'BAD_FIELD');
  });
});
