/** Tests Mattermost's export and Parley's own format. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { readLines } from '../../../platform/system/file-text.ts';
import { readMattermost } from './mattermost.ts';
import { readNativeLines } from './native-format.ts';
import { RecordingSink, createMemoryArchive } from '../testing/memory-archive.ts';

const PATH = 'import.jsonl';

async function parseMattermost(
  lines: readonly object[],
  more: object = {},
): Promise<RecordingSink> {
  const kept = new RecordingSink();
  const text = lines.map((line) => JSON.stringify(line)).join('\n');
  const archive = createMemoryArchive({ [PATH]: text, ...more });
  await readMattermost(readLines(await archive.open(PATH)), { archive, path: PATH }, kept);
  return kept;
}

async function parseNative(text: string): Promise<RecordingSink> {
  const kept = new RecordingSink();
  await readNativeLines(
    readLines(await createMemoryArchive({ [PATH]: text }).open(PATH)),
    PATH,
    kept,
  );
  return kept;
}

describe("a group with the description of Slack's group DMs", () => {
  it('is a group DM only if its name and size also match', async () => {
    const lines = [
      { name: 'Ann, Bob, Cid', members: 'abc'.split('') },
      { name: 'launch', members: 'abc'.split('') },
      { name: 'Ann, Bob, Cid', members: 'abcdefghij'.split('') },
    ].map((fields, i) => {
      const description = 'Group messaging with: @ann @bob @cid';
      return JSON.stringify({ type: 'conversation', id: `c${i}`, description, ...fields });
    });
    const { conversations } = await parseNative(lines.join('\n'));
    assert.deepEqual(
      conversations.map(({ isGroupDm }) => isGroupDm === true),
      [true, false, false],
    );
  });
});

describe('a Mattermost export', () => {
  const channels = [{ name: 'town', roles: 'channel_user channel_admin' }];
  const USER = { username: 'ann', nickname: 'Ann', teams: [{ name: 'a', channels }] };
  const START = [
    { type: 'version', version: 1 },
    { type: 'channel', channel: { team: 'a', name: 'town', display_name: 'Town', type: 'O' } },
    { type: 'user', user: USER },
    { type: 'user', user: { username: 'bob', first_name: 'Bob', last_name: 'K', delete_at: 5 } },
  ];

  it('yields channels with members, and posts with replies and reactions', async () => {
    const reactions = [{ user: 'ann', create_at: 3, emoji_name: '+1' }];
    const reply = { user: 'bob', message: 'yes', create_at: 2000, reactions };
    const place = { team: 'a', channel: 'town' };
    const post = { ...place, user: 'ann', message: '**now**', create_at: 1000, replies: [reply] };
    const kept = await parseMattermost([...START, { type: 'post', post }]);
    assert.deepEqual(kept.conversations[0]?.members, [{ person: 'ann', role: 'admin' }]);
    const [now, yes] = kept.messages;
    assert.deepEqual(
      [now?.text.body, now?.timeUs, now?.conversation],
      ['now', 1_000_000, 'a/town'],
    );
    assert.deepEqual(
      [yes?.replyTo, yes?.reactions],
      [now?.id, [{ emoji: '\u{1f44d}', people: ['ann'] }]],
    );
  });

  it('yields full names, profiles and custom emoji', async () => {
    const names = { username: 'cy', nickname: 'C', first_name: 'Cy', last_name: 'Lind' };
    const user = {
      ...names,
      email: 'cy@example.org',
      position: 'CFO',
      profile_image: 'users/1/p.png',
    };
    const emoji = { name: 'Ship', image: 'emoji/1/image' };
    const kept = await parseMattermost([
      { type: 'user', user },
      { type: 'emoji', emoji },
    ]);
    const { displayName, email, title, photo } = kept.people[0] ?? {};
    assert.deepEqual(
      [displayName, email, title, photo?.path],
      ['Cy Lind', 'cy@example.org', 'CFO', 'users/1/p.png'],
    );
    assert.deepEqual(kept.customEmoji, [{ name: 'ship', path: 'emoji/1/image' }]);
  });

  it('links only public channels', async () => {
    const channel = { team: 'a', name: 'x1', display_name: 'Layoffs', type: 'P' };
    const message = 'see ~town, ~x1, ~none and /~town';
    const post = { team: 'a', channel: 'town', user: 'ann', message, create_at: 1000 };
    const kept = await parseMattermost([
      ...START,
      { type: 'channel', channel },
      { type: 'post', post },
    ]);
    assert.deepEqual(kept.messages[0]?.text, {
      body: 'see #Town, ~x1, ~none and /~town',
      entities: [{ type: 'channel', conversation: 'a/town', offset: 4, length: 5 }],
    });
  });

  it('keeps both the purpose and the header of a channel', async () => {
    const channel = { team: 'a', name: 'town', purpose: 'Plans', header: 'Q3' };
    const { conversations } = await parseMattermost([{ type: 'channel', channel }]);
    assert.deepEqual([conversations[0]?.description, conversations[0]?.topic], ['Plans', 'Q3']);
  });

  it('accepts a timestamp that a script wrote in seconds', async () => {
    const post = { team: 'a', channel: 'town', user: 'ann', message: 'hi', create_at: 1580461200 };
    const { messages } = await parseMattermost([...START, { type: 'post', post }]);
    assert.equal(messages[0]?.timeUs, 1_580_461_200_000_000);
  });

  it('includes integration posts under the names that the integrations set', async () => {
    const card = { title: 'Build 7', title_link: 'https://ci/7', text: '**passed**' };
    const props = { attachments: [card], override_username: 'Builds', from_webhook: 'true' };
    const place = { team: 'a', channel: 'town' };
    const post = { ...place, user: 'ann', message: '', create_at: 1000, props };
    const [built] = (await parseMattermost([...START, { type: 'post', post }])).messages;
    assert.deepEqual([built?.senderName, built?.text.body], ['Builds', 'Build 7\npassed']);
    assert.equal(built?.text.entities[0]?.url, 'https://ci/7');
  });

  it('does not show an ordinary post under a name that its author put in its props', async () => {
    const place = { team: 'a', channel: 'town' };
    const props = { override_username: 'Bob K' };
    const post = { ...place, user: 'ann', message: 'I resign', create_at: 1000, props };
    const [forged] = (await parseMattermost([...START, { type: 'post', post }])).messages;
    assert.deepEqual([forged?.sender, forged?.senderName], ['ann', '']);
  });

  it('does not merge direct messages without members into one conversation', async () => {
    const posts = ['ann', 'bob'].map((user) => ({
      type: 'direct_post',
      direct_post: { channel_members: null, user, message: 'private', create_at: 1 },
    }));
    const kept = await parseMattermost([...START, ...posts]);
    assert.deepEqual(kept.messages, []);
    assert.deepEqual(kept.left, [
      'import.jsonl:5: direct messages without members',
      'import.jsonl:6: direct messages without members',
    ]);
  });

  it('yields direct conversations and the accompanying files', async () => {
    const direct = { channel_members: ['bob', 'ann'], user: 'ann', create_at: 1 };
    const kept = await parseMattermost(
      [
        ...START,
        {
          type: 'direct_post',
          direct_post: { ...direct, attachments: [{ path: '20200101/x/a.png' }] },
        },
        { type: 'direct_post', direct_post: { ...direct, attachments: [{ path: 'lost.png' }] } },
      ],
      { 'data/20200101/x/a.png': 'png' },
    );
    assert.equal(kept.conversations[0]?.kind, 'direct');
    assert.equal(kept.messages[0]?.files[0]?.name, 'a.png');
    assert.deepEqual(
      kept.messages.map(({ files }) => files[0]?.path),
      ['data/20200101/x/a.png', 'lost.png'],
    );
  });
});

describe('Parley’s own history format', () => {
  it('accepts times as text or numbers, and reports invalid input by line', async () => {
    const kept = await parseNative(
      [
        '\ufeff{"type":"history","version":1,"server":"s"}',
        '{"type":"conversation","id":"all","members":["ann",{"id":"bob","role":"admin"}]}',
        '{"type":"message","conversation":"all","sender":"ann","time":"2020-01-01T12:00:00+01:00","text":"hello"}',
        '{"type":"message","conversation":"all","sender":"ann","timeMs":5,"text":"é","entities":[{"type":"bold","offset":0,"length":9}]}',
        '{"type":"message","conversation":"all","sender":"ann","time":"yesterday","text":"when?"}',
        '{"type":"conversation","id":"ours","members":["ann","bob"],"encrypted":true}',
        '{"type":"mess',
      ].join('\r\n'),
    );
    assert.deepEqual(kept.texts, ['hello', 'é']);
    assert.deepEqual(
      kept.messages.map(({ timeUs, text }) => [timeUs, text.entities.length]),
      [
        [1_577_876_400_000_000, 0],
        [5000, 0],
      ],
    );
    assert.equal(kept.conversations[0]?.members?.[1]?.role, 'admin');
    assert.equal(kept.conversations.length, 1);
    assert.deepEqual(kept.left, [
      'import.jsonl:4: messages with formatting outside their text (the text is imported)',
      'import.jsonl:5: messages whose time is not a valid time after 1970, such as 2020-01-31T09:00:00Z',
      'import.jsonl:6: encrypted conversations, which only their members’ devices can read',
      'import.jsonl:7: lines that are not JSON objects',
    ]);
  });

  const message = (fields: string): string =>
    `{"type":"message","conversation":"c","sender":"ann","text":"hi",${fields}}`;

  it('reads the time formats that databases and scripts write', async () => {
    const times = [
      ...[
        '"2020-01-31 09:00:00+00"',
        '"2020-01-31 10:00:00.000123+01"',
        '"2020-01-31T04:00:00-0500"',
      ],
      ...['"2020-01-31 14:30:00 +05:30"', '"2020-01-31 09:00:00 UTC"', '"20200131T090000Z"'],
      ...['"2020-01-31 10:00:00 +0100 CET"', '"Fri, 31 Jan 2020 09:00:00 GMT"'],
      ...[
        '1580461200',
        '"1580461200.0"',
        '1580461200000',
        '1580461200000000',
        '1580461200000000000',
      ],
      '{"$date":{"$numberLong":"1580461200000"}}',
    ];
    for (const time of times)
      for (const name of ['time', 'timeMs']) {
        const { messages } = await parseNative(message(`"${name}":${time}`));
        assert.equal(messages[0]?.timeUs, 1_580_461_200_000_000, `${name} ${time}`);
      }
  });

  it('rejects an ambiguous or invalid value with its line and the cause', async () => {
    const cases: readonly (readonly [string, RegExp])[] = [
      ['"time":"2020-01-31 09:00:00"', /time has no time zone/],
      ['"time":"2020-02-30T09:00:00Z"', /time is not a valid time/],
      ['"time":"01/02/2020 09:00 GMT"', /time is not a valid time/],
      ['"time":20200131', /time is not a valid time/],
      ['"time":null', /time is missing/],
      ['"timeMs":5,"pinned":"maybe"', /pinned is not true or false/],
      ['"timeMs":5,"files":"a.png"', /files is not a JSON array/],
      ['"timeMs":5,"replyTo":[1]', /replyTo is not a string or a number/],
    ];
    for (const [fields, cause] of cases) {
      const { messages, left } = await parseNative(message(fields));
      assert.deepEqual(messages, []);
      assert.match(left.join(), new RegExp(`^import.jsonl:1: messages whose ${cause.source}`));
    }
  });

  it('reads numeric ids exactly, and booleans and lists as SQLite writes them', async () => {
    const {
      people: users,
      conversations,
      messages,
      left,
    } = await parseNative(
      [
        '{"type":"person","id":7,"gone":1,"bot":"f"}',
        '{"type":"conversation","id":0,"members":"[7,{\\"id\\":8,\\"role\\":\\"ADMIN\\"}]"}',
        '{"type":"message","conversation":0,"id":9007199254740993,"replyTo":9007199254740992,"sender":7.0,"timeMs":5,"text":42,"reactions":[{"emoji":"x","people":[8,null]}]}',
      ].join('\n'),
    );
    assert.deepEqual(left, []);
    assert.deepEqual([users[0]?.key, users[0]?.isGone, users[0]?.isBot], ['7', true, false]);
    assert.deepEqual(conversations[0]?.members, [
      { person: '7', role: 'member' },
      { person: '8', role: 'admin' },
    ]);
    const { conversation, id, replyTo, sender, text, reactions } = messages[0] ?? assert.fail();
    assert.deepEqual(
      [conversation, id, replyTo, sender, text.body, reactions[0]?.people],
      ['0', '9007199254740993', '9007199254740992', '7', '42', ['8']],
    );
  });

  it('resolves emoji names in reactions, and keeps custom names', async () => {
    const reactions = [
      { emoji: ':tada:', people: ['ann', 'bob'] },
      { emoji: '🎉', people: ['bob'] },
      { emoji: ':our_logo:', people: ['ann'] },
    ];
    const { messages } = await parseNative(
      message(`"timeMs":5,"reactions":${JSON.stringify(reactions)}`),
    );
    assert.deepEqual(messages[0]?.reactions, [
      { emoji: '🎉', people: ['ann', 'bob'] },
      reactions[2],
    ]);
  });

  it('counts lines the same with LF, CRLF and CR, regardless of chunk boundaries', async () => {
    for (const end of ['\n', '\r\n', '\r'])
      for (let indent = 0; indent < 7; indent++) {
        const lines = [' '.repeat(indent) + message('"timeMs":5'), '', message('"timeMs":6')];
        const { messages } = await parseNative(lines.join(end));
        assert.deepEqual(
          messages.map(({ where }) => where),
          ['import.jsonl:1', 'import.jsonl:3'],
        );
      }
  });

  it('is readable in UTF-8, and in UTF-16 with a byte order mark', async () => {
    const text = '{"type":"person","id":"zoë","name":"Zoë 漢"}\n';
    const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le');
    const forms: readonly (readonly [Buffer, string])[] = [
      [Buffer.from(text), 'Zoë 漢'],
      [utf16, 'Zoë 漢'],
      [Buffer.from(utf16).swap16(), 'Zoë 漢'],
    ];
    for (const [bytes, name] of forms) {
      const kept = new RecordingSink();
      const chunks = async function* (): AsyncGenerator<Uint8Array> {
        for (let at = 0; at < bytes.length; at += 9) yield bytes.subarray(at, at + 9);
      };
      await readNativeLines(readLines(chunks()), PATH, kept);
      assert.deepEqual([kept.people[0]?.key, kept.people[0]?.displayName], ['zoë', name]);
    }
  });
});
