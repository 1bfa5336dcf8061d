import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { readSlack } from './slack.ts';
import { RecordingSink, createMemoryArchive } from '../testing/memory-archive.ts';

const USERS = [
  { id: 'U1', name: 'ana', profile: { display_name: '', real_name: 'Ana' } },
  { id: 'U2', name: 'bob', deleted: true, profile: { real_name: 'Bob' } },
  { id: 'U3', name: 'ci', is_bot: true, profile: { real_name: 'Builds', bot_id: 'B1' } },
];
const CHANNELS = [
  {
    ...{ id: 'C1', name: 'general', created: 1_400_000_000, creator: 'U1', is_archived: true },
    ...{
      members: ['U1', 'U2'],
      purpose: { value: 'R&amp;D <https://a.example/wiki|wiki> <https://b.example>' },
    },
  },
];

async function read(files: Readonly<Record<string, unknown>>): Promise<RecordingSink> {
  const kept = new RecordingSink();
  await readSlack(
    createMemoryArchive({ 'users.json': USERS, 'channels.json': CHANNELS, ...files }),
    kept,
  );
  return kept;
}

describe('a Slack export', () => {
  it('yields users, channels and direct conversations', async () => {
    const dms = [{ id: 'D1', created: 1, members: ['U1', 'U2'] }];
    const { people: users, conversations } = await read({
      'dms.json': dms,
      'D1/2020-01-01.json': [],
    });
    assert.deepEqual(
      users.map(({ username, displayName, isBot, isGone }) => [
        username,
        displayName,
        isBot,
        isGone,
      ]),
      [
        ['ana', 'Ana', false, false],
        ['bob', 'Bob', false, true],
        ['ci', 'Builds', true, false],
      ],
    );
    const [general, direct] = conversations;
    assert.deepEqual(
      [general?.name, general?.description, general?.timeMs, general?.isArchived, general?.creator],
      [
        'general',
        'R&D wiki (https://a.example/wiki) https://b.example',
        1_400_000_000_000,
        true,
        'U1',
      ],
    );
    assert.deepEqual([direct?.kind, direct?.members?.length], ['direct', 2]);
  });

  it('yields a group DM from any list that marks it as one', async () => {
    const mpim = { id: 'G1', name: 'mpdm-1', is_mpim: true, members: ['U1', 'U2', 'U3'] };
    for (const list of ['groups.json', 'channels.json']) {
      const { conversations } = await read({ [list]: [mpim] });
      const { name, isGroupDm, isChannel } = conversations.find(({ key }) => key === 'G1') ?? {};
      assert.deepEqual([name, isGroupDm, isChannel], ['Ana, Bob, Builds', true, false]);
    }
  });

  it('keeps a deleted message or a huddle only if it has replies', async () => {
    const deleted = { subtype: 'tombstone', text: 'This message was deleted.' };
    const { messages } = await read({
      'general/2014-05-13.json': [
        { ...deleted, ts: '1400000001', reply_count: 1 },
        { subtype: 'huddle_thread', ts: '1400000002', reply_count: 2 },
        { ...deleted, ts: '1400000003' },
      ],
    });
    assert.deepEqual(
      messages.map(({ text }) => text.body),
      [deleted.text, 'Thread from Slack'],
    );
  });

  it('yields messages with threads, edits, pins and reactions', async () => {
    const ts = '1400000001.000200';
    const { messages, left } = await read({
      'general/2014-05-13.json': [
        { type: 'message', user: 'U1', text: 'Lunch?', ts, thread_ts: ts, pinned_to: ['C1'] },
        {
          user: 'U2',
          text: 'yes',
          ts: '1400000002.000000',
          thread_ts: ts,
          edited: { user: 'U2', ts: '1400000009.000000' },
        },
        {
          user: 'U1',
          text: ':)',
          ts: '1400000003',
          reactions: [{ name: 'heart', users: ['U1', 'U2'], count: 2 }],
        },
        { subtype: 'channel_join', user: 'U2', text: 'joined', ts: '1400000004' },
      ],
    });
    const [lunch, yes, smile] = messages;
    assert.deepEqual(
      [lunch?.timeUs, lunch?.replyTo, lunch?.isPinned],
      [1_400_000_001_000_200, '', true],
    );
    assert.deepEqual([yes?.replyTo, yes?.editTimeMs], [ts, 1_400_000_009_000]);
    assert.deepEqual(smile?.reactions, [{ emoji: '❤️', people: ['U1', 'U2'] }]);
    assert.deepEqual(left, [
      'general/2014-05-13.json: message 4: Slack system messages, such as join notices',
    ]);
  });

  it('names unlisted users and the senders that an integration posts for', async () => {
    const { messages, people: users } = await read({
      'general/2014-05-13.json': [
        { user: 'U9', text: 'hi', ts: '1', user_profile: { name: 'zoe', real_name: 'Zoe' } },
        { subtype: 'bot_message', bot_id: 'B1', username: 'Deploys', text: 'done', ts: '2' },
        {
          subtype: 'bot_message',
          bot_id: 'B7',
          username: 'Weather',
          attachments: [{ title: 'Sun', text: '21°' }],
          ts: '3',
        },
      ],
    });
    assert.deepEqual(
      messages.map(({ sender, senderName, text }) => [sender, senderName, text.body]),
      [
        ['U9', '', 'hi'],
        ['U3', 'Deploys', 'done'],
        ['bot B7', '', 'Sun\n21°'],
      ],
    );
    assert.deepEqual(
      users.slice(3).map(({ username, displayName, isBot }) => [username, displayName, isBot]),
      [
        ['zoe', 'Zoe', false],
        ['Weather', 'Weather', true],
      ],
    );
  });

  it('yields included and linked files, and links to external files without secrets', async () => {
    const files = [
      { id: 'F1', name: 'plan.png', mimetype: 'image/png' },
      {
        id: 'F2',
        name: 'big.zip',
        is_external: true,
        url_private: 'https://x/?t=xoxe-1',
        permalink: 'https://x/F2',
      },
      {
        id: 'F3',
        name: 'a.txt',
        size: 5,
        url_private: 'https://x/3?t=xoxe-1',
        permalink: 'https://x/F3',
      },
    ];
    const { messages } = await read({
      '__uploads/F1/plan.png': 'png',
      'general/2014-05-13.json': [{ user: 'U1', text: 'see', ts: '1', files }],
    });
    const problem = 'that are not in the export (the links are kept)';
    assert.deepEqual(messages[0]?.files, [
      {
        path: '',
        name: 'big.zip',
        mimeType: '',
        unavailable: { problem, pageUrl: 'https://x/F2' },
      },
      { path: '__uploads/F1/plan.png', name: 'plan.png', mimeType: 'image/png' },
      {
        ...{ path: 'link F3', name: 'a.txt', mimeType: '' },
        link: { url: 'https://x/3?t=xoxe-1', pageUrl: 'https://x/F3', sizeBytes: 5 },
      },
    ]);
  });

  it('keeps the full name of a user with a nickname, and the profile of active users', async () => {
    const profile = {
      ...{ display_name: 'annie', real_name: 'Ana Ruiz', title: 'CTO', email: 'ana@example.org' },
      ...{ is_custom_image: true, image_512: 'https://x/512.png' },
    };
    const { people } = await read({
      'users.json': [
        { id: 'U1', name: 'ana', tz: 'Europe/Madrid', profile },
        { id: 'U2', name: 'bob', deleted: true, profile },
        { id: 'U3', name: 'cy', profile: { display_name: 'Cy', image_512: 'https://x/generated' } },
      ],
    });
    assert.deepEqual(
      people.map((user) => [
        user.displayName,
        user.title,
        user.timeZone,
        user.email,
        user.photo?.link?.url,
      ]),
      [
        ['Ana Ruiz', 'CTO', 'Europe/Madrid', 'ana@example.org', 'https://x/512.png'],
        ['Ana Ruiz', undefined, undefined, undefined, undefined],
        ['Cy', '', '', '', undefined],
      ],
    );
  });

  it('links public channels, and names a private one only in its own messages', async () => {
    const text = '<#C1|old-name> <#G1> <#G1|layoffs>';
    const { messages } = await read({
      'groups.json': [{ id: 'G1', name: 'layoffs', members: ['U1'] }],
      'general/2014-05-13.json': [{ user: 'U1', text, ts: '1' }],
      'layoffs/2014-05-13.json': [{ user: 'U1', text, ts: '2' }],
    });
    const entities = [{ type: 'channel', conversation: 'C1', offset: 0, length: 8 }];
    assert.deepEqual(
      messages.map((message) => message.text),
      [
        { body: '#general #private-channel #private-channel', entities },
        { body: '#general #layoffs #layoffs', entities },
      ],
    );
  });

  it('yields the custom emoji of emoji.json, with or without the envelope of emoji.list', async () => {
    const emoji = { ship: 'https://x/1', boat: 'alias:ship', cat2: 'https://x/2', yes: 'alias:+1' };
    for (const list of [emoji, { ok: true, emoji }]) {
      const { customEmoji, left } = await read({ 'emoji.json': list, 'emojis/cat2.gif': 'GIF' });
      assert.deepEqual(customEmoji, [
        { name: 'ship', url: 'https://x/1' },
        { name: 'boat', url: 'https://x/1' },
        { name: 'cat2', path: 'emojis/cat2.gif' },
      ]);
      assert.match(left.join(), /^yes: custom emoji without an image/);
    }
  });

  it('is read as far as possible despite corrupt files, deleted channels and unexpected entries', async () => {
    const { texts, left, conversations } = await read({
      'general/2014-05-13.json': '[{"user":"U1","text":"cut',
      'general/2014-05-14.json': [
        null,
        'x',
        { user: 'U1', text: 'no time' },
        { user: 'U1', text: 'fine', ts: '5' },
      ],
      'deleted-one/2014-05-14.json': [{ user: 'U1', text: 'old', ts: '4' }],
    });
    assert.deepEqual(texts, ['old', 'fine']);
    assert.ok(
      conversations.some(({ name, members }) => name === 'deleted-one' && members?.length === 0),
    );
    assert.match(left.join('\n'), /general\/2014-05-13\.json: .*damaged files/);
    assert.match(left.join('\n'), /general\/2014-05-14\.json: message 1: messages without a time/);
  });

  it('loses nothing other than a corrupt entry', async () => {
    const entry = (ts: string): string =>
      JSON.stringify({ user: 'U1', text: `at ${ts}`, ts, edited: { ts } }, null, 4);
    const day = [entry('1'), '{\n"text": "cut, "ts": "2"\n}', entry('3')].join(',\n');
    const indented = `[\n${day}`.replaceAll('\n', '\n    ');
    for (const file of [`${indented}\n]`, indented, `${indented},\n    {\n        "user": "U`]) {
      const { texts, left } = await read({ 'general/2014-05-13.json': file });
      assert.deepEqual(texts, ['at 1', 'at 3']);
      assert.match(left[0] ?? '', /general\/2014-05-13\.json: line 10: damaged entries/);
    }
  });

  it('keeps the author, text and files of a forwarded message, but no link preview', async () => {
    const url = 'https://acme.slack.com/archives/C1/p1';
    const share = { is_share: true, is_msg_unfurl: true, from_url: url, author_id: 'U2' };
    const blocks = [{ type: 'section', text: { type: 'mrkdwn', text: 'in blocks' } }];
    const attachments = [
      { ...share, author_name: 'bob', text: 'the *plan*', files: [{ id: 'F1', name: 'a.png' }] },
      { ...share, author_id: 'U9', author_name: 'Zoe', message_blocks: [{ message: { blocks } }] },
      { from_url: 'https://news.example', text: 'a preview' },
    ];
    const { messages } = await read({
      '__uploads/F1/a.png': 'png',
      'general/2014-05-13.json': [{ user: 'U1', text: '', ts: '1', attachments }],
    });
    assert.equal(messages[0]?.text.body, '↪ Bob\nthe plan\n↪ Zoe\nin blocks');
    assert.equal(messages[0]?.text.entities[0]?.url, url);
    assert.equal(messages[0]?.files[0]?.name, 'a.png');
  });

  it('includes the reactions that older exports store in files and comments', async () => {
    const tada = (...users: string[]): object[] => [{ name: 'tada', users, count: users.length }];
    const file = { id: 'F1', name: 'a', reactions: tada('U1', 'U2') };
    const comment = { user: 'U2', comment: 'nice', reactions: tada('U3') };
    const { messages } = await read({
      'general/2014-05-13.json': [
        { subtype: 'file_share', user: 'U1', ts: '1', file, reactions: tada('U1') },
        { subtype: 'file_comment', ts: '2', file, comment },
      ],
    });
    assert.deepEqual(
      messages.map(({ reactions }) => reactions),
      [[{ emoji: '🎉', people: ['U1', 'U2'] }], [{ emoji: '🎉', people: ['U3'] }]],
    );
  });

  it('finds a channel’s folder in any Unicode form, or when garbled by an unzip tool', async () => {
    for (const folder of ['büro', 'bu\u0308ro', 'b├╝ro', 'bÃ¼ro', 'C7']) {
      const { messages, conversations } = await read({
        'channels.json': [{ id: 'C7', name: 'büro', members: ['U1'] }],
        [`${folder}/2014-05-13.json`]: [{ user: 'U1', text: 'hi', ts: '1' }],
      });
      assert.deepEqual([conversations.length, messages[0]?.conversation], [1, 'C7'], folder);
    }
  });

  it('replaces channel ids in messages with channel names', async () => {
    const text = 'see <#C1> and <#C1|>, not <#C9>';
    const { texts } = await read({ 'general/2014-05-13.json': [{ user: 'U1', text, ts: '1' }] });
    assert.deepEqual(texts, ['see #general and #general, not #C9']);
  });

  // https://api.slack.com/methods/chat.postMessage
  it('imports the blocks of an app instead of their notification fallback', async () => {
    const blocks = [{ type: 'section', text: { type: 'mrkdwn', text: 'Revenue is up 4 %' } }];
    const share = { is_share: true, author_id: 'U2', message_blocks: [{ message: { blocks } }] };
    const { messages } = await read({
      'general/2014-05-13.json': [
        { user: 'U3', ts: '1', text: 'New report', blocks },
        { user: 'U1', ts: '2', text: '', attachments: [{ ...share, text: 'New report' }] },
        { user: 'U3', ts: '3', text: 'Call started', blocks: [{ type: 'call', call_id: 'R1' }] },
      ],
    });
    assert.deepEqual(
      messages.map(({ text }) => text.body),
      ['Revenue is up 4 %', '↪ Bob\nRevenue is up 4 %', 'Call started'],
    );
  });

  it('includes the text and links of app cards and blocks', async () => {
    const blocks = [
      { type: 'header', text: { type: 'plain_text', text: 'Build 8' } },
      {
        type: 'section',
        text: { type: 'mrkdwn', text: '*passed*' },
        accessory: {
          ...{ type: 'button', url: 'https://ci/8' },
          text: { type: 'plain_text', text: 'Log' },
        },
      },
      { type: 'actions', elements: [{ type: 'button', text: { text: 'Retry' } }] },
      {
        type: 'rich_text',
        elements: [
          {
            type: 'rich_text_section',
            elements: [
              { type: 'text', text: 'by ' },
              { type: 'user', user_id: 'U1' },
            ],
          },
        ],
      },
    ];
    const card = { title: 'Build 7', title_link: 'https://ci/7', color: 'a30200' };
    const { messages } = await read({
      'general/2014-05-13.json': [
        { user: 'U3', text: '', ts: '1', attachments: [card] },
        { user: 'U3', text: '', ts: '2', blocks },
        { user: 'U3', text: '', ts: '3', attachments: [{ fallback: '[no preview]', blocks }] },
      ],
    });
    assert.deepEqual(messages[0]?.text.entities[0], { type: 'card_red', offset: 0, length: 7 });
    const expectedText = 'Build 8\npassed\nLog\nby @Ana';
    assert.deepEqual(
      messages.map(({ text }) => text.body),
      ['Build 7', expectedText, expectedText],
    );
    assert.deepEqual(
      messages.map(({ text }) => text.entities.find(({ type }) => type === 'link')?.url),
      ['https://ci/7', 'https://ci/8', 'https://ci/8'],
    );
  });

  it('prefers rich text, and takes from the plain copy what rich text lacks', async () => {
    const post = (text: string, ...elements: object[]): object => ({
      ...{ user: 'U1', ts: '1', text },
      blocks: [{ type: 'rich_text', elements: [{ type: 'rich_text_section', elements }] }],
    });
    const closed = post(
      '*Closed*Back `a\nb`',
      { type: 'text', text: 'Closed', style: { bold: true } },
      { type: 'text', text: 'Back ' },
      { type: 'text', text: 'a\nb', style: { code: true } },
    );
    const share = {
      is_share: true,
      author_id: 'U2',
      text: '*Closed*Back',
      message_blocks: [{ message: closed }],
    };
    const { messages, texts } = await read({
      'general/2014-05-13.json': [
        closed,
        { user: 'U1', ts: '2', attachments: [share] },
        post(
          '<!subteam^S1|@ops><#C9|old>',
          { type: 'usergroup', usergroup_id: 'S1' },
          { type: 'channel', channel_id: 'C9' },
        ),
        post('see F1', { type: 'text', text: 'see ' }, { type: 'future', file_id: 'F1' }),
      ],
    });
    assert.deepEqual(texts, ['ClosedBack a\nb', '↪ Bob\nClosedBack a\nb', '@ops#old', 'see F1']);
    assert.deepEqual(messages[0]?.text.entities, [
      { type: 'bold', offset: 0, length: 6 },
      { type: 'code', offset: 11, length: 3 },
    ]);
  });
});
