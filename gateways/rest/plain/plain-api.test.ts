import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { HttpFixture } from '../../testing/http-fixture.ts';
import type { TestUser } from '../../testing/fake-identity.ts';

const fixture = new HttpFixture();
type Row = Record<string, unknown>;

function getRows(json: Row, name = 'messages'): Row[] {
  return json[name] as Row[];
}

async function send(from: TestUser, to: TestUser, content: string): Promise<Row> {
  const body = { receiver_id: to.userId, message_type: 'text', content };
  return (await fixture.request('POST /messages', { token: from.token, body })).json;
}

function uploadForm({ token }: TestUser, ...names: string[]): ReturnType<typeof fixture.request> {
  const parts = names.map(
    (name) =>
      `--cut\r\ncontent-disposition: form-data; name="file"; filename="${name}"\r\n\r\nhigh at noon\r\n`,
  );
  const body = `${parts.join('')}--cut--\r\n`;
  const headers = {
    'content-type': 'multipart/form-data; boundary=cut',
    'content-length': String(body.length),
  };
  return fixture.request('POST /upload', { token, body, headers });
}

describe('plain API (case 55)', () => {
  afterEach(() => fixture.end());

  it('names an unknown field, even one that every object inherits', async () => {
    const [{ token }] = (await fixture.createUsers(1)) as [TestUser];
    for (const name of ['__proto__', 'constructor', 'toString', 'a.valueOf'])
      for (const { status, json } of [
        await fixture.request(`GET /get-messages?${name}=1`, { token }),
        await fixture.request('POST /login', { body: `{"${name}":1}` }),
      ])
        assert.deepEqual([status, json['reason']], [400, 'UNKNOWN_FIELD'], name);
  });

  it('rejects an unknown field whose name fills the request', async () => {
    await fixture.createUsers(1);
    const body = { [`${'a'.repeat(250_000)}.`]: 1 };
    const { status, json } = await fixture.request('POST /login', { body });
    assert.deepEqual([status, json['reason']], [400, 'UNKNOWN_FIELD']);
  });

  it('R120: POST /messages and /send-message append a message and return the documented columns', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    for (const [i, path] of ['/messages', '/send-message'].entries()) {
      const body = { sender_id: ann.userId, receiver_id: bob.userId, content: 'hi' };
      const sent = await fixture.request(`POST ${path}`, { token: ann.token, body });
      assert.equal(sent.status, 201);
      assert.deepEqual(Object.keys(sent.json).sort(), [
        'conversation_id',
        'created_at',
        'message_id',
        'sequence',
        'status',
      ]);
      assert.equal(sent.json['sequence'], i + 1);
      assert.equal(sent.json['status'], 'stored');
      assert.match(String(sent.json['created_at']), /^\d{4}-\d\d-\d\dT.*Z$/);
      const listed = await fixture.request(
        `GET /v1/conversations/${String(sent.json['conversation_id'])}/messages/${i + 1}`,
        ann,
      );
      const [resource] = getRows(listed.json);
      assert.equal(resource?.['messageId'], sent.json['message_id']);
    }
  });

  it("R120: rejects another user's sender_id with SENDER_MISMATCH and appends nothing (case 13)", async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const body = { sender_id: bob.userId, receiver_id: bob.userId, content: 'hi' };
    const refused = await fixture.request('POST /messages', { token: ann.token, body });
    assert.deepEqual([refused.status, refused.json['reason']], [403, 'SENDER_MISMATCH']);
    assert.equal(await fixture.getHeadSeq(`direct:${bob.userId}`, ann), 0);
  });

  it('R012, R122, R123, R128: uploads a file in one request, sends it, and fetches it by ID', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const { media } = fixture.running;
    const form = [
      '--cut',
      'content-disposition: form-data; name="file"; filename="tides.pdf"',
      'content-type: application/pdf',
      '',
      'high at noon',
      '--cut--',
      '',
    ].join('\r\n');
    const headers = {
      'content-type': 'multipart/form-data; boundary=cut',
      'content-length': String(form.length),
    };
    const made = await fixture.request('POST /upload', { token: ann.token, body: form, headers });
    const mediaId = String(made.json['media_id']);
    assert.equal(made.status, 201, made.text);
    assert.deepEqual(media.taken.map(String), ['high at ', 'noon'], 'part by part');
    media.types.set(mediaId, 'application/pdf');
    const body = { receiver_id: bob.userId, message_type: 'document', media_id: mediaId };
    await fixture.request('POST /messages', { token: ann.token, body });
    const history = await fixture.request(`GET /messages?user_id=${ann.userId}`, bob);
    const [shown] = history.json['messages'] as Record<string, unknown>[];
    assert.equal(shown?.['message_type'], 'document');
    assert.equal(shown?.['media_url'], `/media/${mediaId}`);
    const found = await fixture.request(`GET /media/${mediaId}`, ann);
    assert.deepEqual([found.status, found.headers.get('location')], [302, '/file']);
    const empty = { token: ann.token, body: '--cut--\r\n', headers };
    assert.equal((await fixture.request('POST /media', empty)).json['reason'], 'BAD_FIELD');
  });

  it('R158: lists a user’s files with the documented columns', async () => {
    const [ann] = (await fixture.createUsers(1)) as [TestUser];
    const mediaId = (await uploadForm(ann, 'a.txt')).json['media_id'];
    const [row] = getRows((await fixture.request('GET /media', ann)).json, 'media');
    assert.deepEqual(Object.keys(row ?? {}), [
      'media_id',
      'uploader_id',
      'media_type',
      'media_url',
      'message_id',
      'created_at',
    ]);
    assert.deepEqual(
      [row?.['media_id'], row?.['media_url']],
      [mediaId, `/media/${String(mediaId)}`],
    );
  });

  it('rejects a form with two files instead of dropping the second', async () => {
    const [ann] = (await fixture.createUsers(1)) as [TestUser];
    const { status, json } = await uploadForm(ann, 'a.txt', 'b.txt');
    assert.equal(status, 400);
    assert.match(String(json['message']), /one file per request/);
  });

  it('restores the quotation marks that a form escapes in a file name', async () => {
    const [ann] = (await fixture.createUsers(1)) as [TestUser];
    await uploadForm(ann, '27%22 screen 50%25.txt');
    assert.deepEqual(fixture.running.media.names, ['27" screen 50%25.txt']);
  });

  it('R122: stores the body of a PUT to an announced file as is, regardless of its declared type', async () => {
    const [ann] = (await fixture.createUsers(1)) as [TestUser];
    const { token } = ann;
    const about = { file_name: 'tides.json', mime_type: 'application/json', size: 2 };
    const made = await fixture.request('POST /media', { token, body: about });
    for (const type of ['', 'application/json', 'text/plain']) {
      const headers = { 'content-length': '2', 'content-type': type };
      const put = await fixture.request(`PUT ${String(made.json['upload_url'])}`, {
        token,
        body: '[]',
        headers,
      });
      assert.equal(put.status, 201, `${type}: ${put.text}`);
    }
    assert.deepEqual(fixture.running.media.taken.map(String), ['[]', '[]', '[]']);
  });

  it('names fields in errors as the caller wrote them', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const { token } = ann;
    const getOutcome = async (call: string, body?: object): Promise<unknown[]> => {
      const { json } = await fixture.request(call, {
        token,
        ...(body === undefined ? {} : { body }),
      });
      const { field, path } = json['metadata'] as Row;
      return [field ?? path, json['message']];
    };
    const long = 'x'.repeat(8001);
    for (const [call, body, field] of [
      ['POST /messages', { receiver_id: 'bob', content: 'x' }, 'receiver_id'],
      ['POST /messages', { channel_id: 'crew', content: 'x' }, 'channel_id'],
      ['POST /messages', { receiver_id: bob.userId }, 'content'],
      ['POST /messages', { receiver_id: bob.userId, content: long }, 'content'],
      ['POST /create-group', { group_name: 'Crew', member_ids: ['bob'] }, 'member_ids[0]'],
      ['POST /create-group', { group_name: long }, 'group_name'],
      ['GET /conversations?page_token=abc', undefined, 'page_token'],
    ] as const) {
      const [named, message] = await getOutcome(call, body);
      assert.equal(named, field, call);
      assert.ok(String(message).startsWith(`${field} `) || field === 'page_token', String(message));
    }
  });

  it('R120: explains errors, and replays the response for a repeated Idempotency-Key', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const cases: [object, string][] = [
      [{ content: 'x' }, 'BAD_FIELD'],
      [{ receiver_id: bob.userId, group_id: 'cnv_x', content: 'x' }, 'BAD_FIELD'],
      [{ receiver_id: bob.userId }, 'BAD_TEXT'],
      [{ receiver_id: bob.userId, content: 'x', priority: 1 }, 'UNKNOWN_FIELD'],
      [{ receiver_id: bob.userId, content: 'x', message_type: 'poem' }, 'UNKNOWN_FIELD'],
      [{ receiver_id: bob.userId, message_type: 'media' }, 'BAD_FIELD'],
      [{ receiver_id: 'bob', content: 'x' }, 'BAD_ID'],
      [
        {
          receiver_id: bob.userId,
          message_type: 'media',
          media_id: bob.userId.replace('usr', 'med'),
        },
        'MEDIA_UNKNOWN',
      ],
    ];
    for (const [body, reason] of cases) {
      const refused = await fixture.request('POST /messages', { token: ann.token, body });
      assert.equal(refused.json['reason'], reason, JSON.stringify(body));
    }
    const body = { receiver_id: bob.userId, content: 'x' };
    const headers = { 'idempotency-key': 'k' };
    await fixture.request('POST /messages', { token: ann.token, body, headers });
    const again = await fixture.request('POST /messages', { token: ann.token, body, headers });
    assert.equal(again.json['sequence'], 1);
    assert.equal(again.headers.get('idempotent-replayed'), 'true');
  });

  it("R121, R152-R154: returns history with every column and each message's status", async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const { conversation_id: id } = await send(ann, bob, 'one');
    await send(bob, ann, 'two');
    for (const path of ['/messages', '/get-chat-history']) {
      const { json } = await fixture.request(`GET ${path}?user_id=${bob.userId}`, ann);
      const [one, two] = getRows(json);
      assert.deepEqual(Object.keys(one ?? {}).sort(), [
        'channel_id',
        'chat_id',
        'content',
        'conversation_id',
        'created_at',
        'media_url',
        'message_body',
        'message_id',
        'message_type',
        'read',
        'receiver_id',
        'sender_id',
        'sequence',
        'status',
        'timestamp',
      ]);
      assert.deepEqual(
        [one?.['status'], one?.['receiver_id'], one?.['content']],
        ['stored', bob.userId, 'one'],
      );
      assert.deepEqual(
        [two?.['status'], two?.['receiver_id'], two?.['read']],
        ['sent', ann.userId, false],
      );
      assert.equal(json['unread_count'], 1);
    }
    const epoch = 1_700_000_000;
    const report = { read: [{ conversationId: id, epoch, sequence: 1 }] };
    await fixture.request('POST /v1/receipts', { token: bob.token, body: report });
    const after = await fixture.request(
      `GET /messages?conversation_id=${String(id)}&limit=1&before=2`,
      ann,
    );
    assert.deepEqual(
      getRows(after.json).map((row) => [row['sequence'], row['status'], row['read']]),
      [[1, 'read', true]],
    );
    const unread = await fixture.request(
      `GET /messages?conversation_id=${String(id)}&filter=unread`,
      ann,
    );
    assert.deepEqual(
      getRows(unread.json).map((row) => row['sequence']),
      [2],
    );
  });

  it('R121: returns all unread messages when no conversation is given', async () => {
    const [ann, bob, cid] = (await fixture.createUsers(3)) as [TestUser, TestUser, TestUser];
    await send(bob, ann, 'from bob');
    await send(cid, ann, 'from cid');
    await send(ann, cid, 'mine');
    const { json } = await fixture.request('GET /messages', ann);
    assert.deepEqual(
      getRows(json)
        .map((row) => row['content'])
        .toSorted((a, b) => String(a).localeCompare(String(b))),
      ['from bob', 'from cid'],
    );
    assert.equal(json['unread_count'], 2);
    const empty = await fixture.request(`GET /messages?user_id=${bob.userId}`, cid);
    assert.deepEqual(empty.json, { messages: [], unread_count: 0, next_page_token: null });
  });

  it('R125: GET /get-messages redelivers messages until they are acknowledged', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    await send(ann, bob, '1');
    await send(ann, bob, '2');
    const first = await fixture.request('GET /get-messages?limit=1', bob);
    assert.deepEqual(
      getRows(first.json).map((row) => row['content']),
      ['1'],
    );
    const again = await fixture.request('GET /get-messages', bob);
    assert.deepEqual(
      getRows(again.json).map((row) => row['content']),
      ['1', '2'],
    );
    const before = await fixture.request(`GET /messages?user_id=${bob.userId}`, ann);
    assert.deepEqual(
      getRows(before.json).map((row) => row['status']),
      ['stored', 'stored'],
    );
    const next = await fixture.request(`GET /get-messages?ack=${String(first.json['ack'])}`, bob);
    assert.deepEqual(
      getRows(next.json).map((row) => row['content']),
      ['2'],
    );
    const response = await fixture.request(`GET /messages?user_id=${bob.userId}`, ann);
    assert.deepEqual(
      getRows(response.json).map((row) => row['status']),
      ['delivered', 'stored'],
    );
    const done = await fixture.request(`GET /get-messages?ack=${String(again.json['ack'])}`, bob);
    assert.deepEqual(done.json, { messages: [], ack: '' });
    const bad = await fixture.request('GET /get-messages?ack=nonsense', bob);
    assert.equal(bad.json['reason'], 'BAD_CURSOR');
  });

  it('R159, R160: GET /conversations lists conversations newest first with the documented columns', async () => {
    const [ann, bob, cid] = (await fixture.createUsers(3)) as [TestUser, TestUser, TestUser];
    await send(ann, bob, 'first');
    const last = await send(cid, ann, `${'x'.repeat(159)}👍🏽${'x'.repeat(140)}`);
    const { json } = await fixture.request('GET /conversations?limit=1', ann);
    const [row] = getRows(json, 'conversations');
    assert.equal(row?.['last_message_id'], last['message_id']);
    assert.equal(row?.['last_message_preview'], 'x'.repeat(159));
    assert.equal(row?.['type'], '1:1');
    assert.equal(row?.['user_id'], ann.userId);
    assert.match(String(row?.['last_message_at']), /Z$/);
    const next = await fixture.request(
      `GET /conversations?page_token=${String(json['next_page_token'])}`,
      ann,
    );
    assert.equal(getRows(next.json, 'conversations').length, 1);
  });

  it('R124: sign-up, login and refresh return tokens with lifetimes in seconds', async () => {
    await fixture.createUsers(0);
    const body = { username: 'dora', password: 'long enough' };
    const made = await fixture.request('POST /signup', { body });
    assert.equal(made.status, 201);
    assert.equal(made.json['expires_in'], 3600);
    const invited = { ...body, username: 'eva', invite_code: 'abcd-efgh' };
    assert.equal((await fixture.request('POST /signup', { body: invited })).status, 201);
    assert.deepEqual(fixture.running.identity.inviteCodes, ['', 'abcd-efgh']);
    const { status } = await fixture.request('GET /v1/users/me', {
      token: String(made.json['access_token']),
    });
    assert.equal(status, 200);
    const inside = await fixture.request('POST /login', { body });
    assert.equal(inside.status, 200);
    assert.equal(inside.json['user_id'], made.json['user_id']);
    const fresh = await fixture.request('POST /refresh-token', {
      body: { refresh_token: inside.json['refresh_token'] },
    });
    assert.equal(fresh.status, 200);
    assert.match(String(fresh.json['device_id']), /^dev_/);
    const wrong = await fixture.request('POST /login', { body: { ...body, username: 'nobody' } });
    assert.deepEqual([wrong.status, wrong.json['reason']], [401, 'LOGIN_FAILED']);
    assert.equal(
      (await fixture.request('POST /login', { body: { username: 'dora' } })).json['reason'],
      'BAD_FIELD',
    );
  });

  it('R126: stores and returns a status', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const body = { status: 'busy', status_text: 'at sea' };
    const set = await fixture.request('POST /update-status', { token: ann.token, body });
    assert.equal(set.json['status'], 'busy');
    const got = await fixture.request(`GET /get-status?user_id=${ann.userId}`, bob);
    assert.deepEqual(
      [got.json['user_id'], got.json['status'], got.json['status_text']],
      [ann.userId, 'busy', 'at sea'],
    );
    assert.match(String(got.json['last_seen']), /Z$/);
    const change = async (change: object): Promise<unknown[]> => {
      const { json } = await fixture.request('POST /update-status', {
        token: ann.token,
        body: change,
      });
      return [json['status'], json['status_text']];
    };
    assert.deepEqual(await change({ status: 'away' }), ['away', 'at sea'], 'what is absent stays');
    assert.deepEqual(await change({ status_text: 'ashore' }), ['away', 'ashore']);
    assert.deepEqual(await change({ status_text: null }), ['away', '']);
    const odd = await fixture.request('POST /update-status', {
      token: ann.token,
      body: { status: 'odd' },
    });
    assert.deepEqual(
      [odd.json['reason'], odd.json['message']],
      ['UNKNOWN_FIELD', 'status must be one of online, away, busy, invisible'],
    );
  });

  it('R127, R156, R157: creates groups, and adds and removes members', async () => {
    const [ann, bob, cid] = (await fixture.createUsers(3)) as [TestUser, TestUser, TestUser];
    const { token } = ann;
    const body = { group_name: 'Crew', member_ids: [bob.userId] };
    const made = await fixture.request('POST /create-group', { token, body });
    assert.equal(made.status, 201);
    assert.deepEqual(Object.keys(made.json).sort(), [
      'created_at',
      'creator_id',
      'group_id',
      'group_name',
      'updated_at',
    ]);
    assert.equal(made.json['creator_id'], ann.userId);
    const member = { group_id: made.json['group_id'], user_id: cid.userId };
    const added = await fixture.request('POST /add-member', {
      token,
      body: { ...member, role: 'admin' },
    });
    assert.deepEqual([added.json['user_id'], added.json['role']], [cid.userId, 'admin']);
    assert.match(String(added.json['joined_at']), /Z$/);
    const removed = await fixture.request('POST /remove-member', { token, body: member });
    assert.deepEqual([removed.status, removed.json['role']], [200, 'admin']);
    const gone = await fixture.request(
      `GET /messages?conversation_id=${String(member.group_id)}`,
      cid,
    );
    assert.equal(gone.json['reason'], 'NOT_A_MEMBER');
    const sent = await fixture.request('POST /messages', {
      token,
      body: { channel_id: member.group_id, content: 'hi' },
    });
    assert.equal(sent.status, 201);
    const missing = await fixture.request('POST /add-member', {
      token,
      body: { user_id: cid.userId },
    });
    assert.equal(missing.json['reason'], 'BAD_FIELD');
  });

  it('R150, R151: finds a message by conversation and ID, and hides it from other users', async () => {
    const [ann, bob, cid] = (await fixture.createUsers(3)) as [TestUser, TestUser, TestUser];
    await send(ann, bob, 'one');
    const sent = await send(ann, bob, 'two');
    const named = `message_id=${String(sent['message_id'])}`;
    const direct = `conversation_id=${String(sent['conversation_id'])}`;
    const { json } = await fixture.request(`GET /messages?${direct}&${named}`, bob);
    assert.deepEqual(
      getRows(json).map((row) => [row['message_id'], row['content'], row['channel_id']]),
      [[sent['message_id'], 'two', null]],
    );
    const stranger = await fixture.request(`GET /messages?${direct}&${named}`, cid);
    assert.equal(stranger.json['reason'], 'CONVERSATION_UNKNOWN');
    const body = { group_name: 'Crew', member_ids: [bob.userId] };
    const { group_id: group } = (
      await fixture.request('POST /create-group', { token: ann.token, body })
    ).json;
    const written = { group_id: group, content: 'three' };
    const third = await fixture.request('POST /messages', { token: ann.token, body: written });
    const place = `channel_id=${String(group)}`;
    const inGroup = await fixture.request(
      `GET /messages?${place}&message_id=${String(third.json['message_id'])}`,
      bob,
    );
    assert.equal(getRows(inGroup.json)[0]?.['channel_id'], group);
    const elsewhere = await fixture.request(`GET /messages?${place}&${named}`, bob);
    assert.equal(elsewhere.json['reason'], 'MESSAGE_UNKNOWN');
  });

  it('R155: returns users with the documented columns and no password hash', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const { json } = await fixture.request(`GET /users?user_id=${bob.userId}`, ann);
    const [row] = getRows(json, 'users');
    assert.deepEqual(Object.keys(row ?? {}), [
      'user_id',
      'username',
      'password_hash',
      'status',
      'profile_pic_url',
      'created_at',
      'last_seen_at',
    ]);
    assert.deepEqual([row?.['user_id'], row?.['password_hash']], [bob.userId, null]);
    const named = await fixture.request(`GET /users?username=${String(row?.['username'])}`, ann);
    assert.deepEqual(getRows(named.json, 'users'), [row]);
    assert.equal(
      (await fixture.request('GET /users?user_id=bob', ann)).json['reason'],
      'USER_UNKNOWN',
    );
  });

  it('R156, R157: returns groups and their members as rows, to members only', async () => {
    const [ann, bob, cid] = (await fixture.createUsers(3)) as [TestUser, TestUser, TestUser];
    await send(ann, bob, 'a DM is not a group');
    const body = { group_name: 'Crew', member_ids: [bob.userId] };
    const made = (await fixture.request('POST /create-group', { token: ann.token, body })).json;
    const group = String(made['group_id']);
    for (const path of ['/groups', `/groups?group_id=${group}`]) {
      const { json } = await fixture.request(`GET ${path}`, bob);
      assert.deepEqual(
        getRows(json, 'groups').map((row) => [
          row['group_id'],
          row['group_name'],
          row['creator_id'],
        ]),
        [[group, 'Crew', ann.userId]],
      );
    }
    const first = await fixture.request(`GET /group-members?group_id=${group}&limit=1`, bob);
    const next = String(first.json['next_page_token']);
    const second = await fixture.request(
      `GET /group-members?group_id=${group}&page_token=${next}`,
      bob,
    );
    const members = [first, second].flatMap(({ json }) => getRows(json, 'group_members'));
    assert.deepEqual(Object.keys(members[0] ?? {}), ['group_id', 'user_id', 'joined_at', 'role']);
    assert.deepEqual(
      new Map(members.map((row) => [row['user_id'], row['role']])),
      new Map([
        [ann.userId, 'owner'],
        [bob.userId, 'member'],
      ]),
    );
    for (const path of [`/groups?group_id=${group}`, `/group-members?group_id=${group}`])
      assert.equal(
        (await fixture.request(`GET ${path}`, cid)).json['reason'],
        'CONVERSATION_UNKNOWN',
      );
    assert.deepEqual(getRows((await fixture.request('GET /groups', cid)).json, 'groups'), []);
  });
});
