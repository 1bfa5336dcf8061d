import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getApplication } from '../../../core/rules/application.ts';
import { REMINDER_KEY_PREFIX } from '../../../core/rules/conversation-owner.ts';
import { encodeId, encodeUuid } from '../../../core/ids.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import type { EmailRecipient } from './contract.ts';
import { fetchSection, type SectionSources } from './email-sections.ts';

const USER = new Uint8Array(16).fill(1);
const USER_ID = encodeId('usr', USER);
const CHAT_ID = encodeId('cnv', deriveKeyedGroup('chat', getApplication(USER)));
const MEMBERS = [
  { user: USER, readThrough: 0, historyFrom: 1, notify: 'all', muteUntilMs: 0, hidden: [] },
];

function createNotice(message: object, senderUserId = USER_ID): object {
  const messages = [{ sequence: 1, senderUserId, timeMs: 1, content: { message } }];
  const notice = {
    kind: 'direct',
    name: 'crew',
    members: MEMBERS,
    messages,
    threads: [],
    groupDmUsers: [],
  };
  return { epoch: 1, notice };
}

function fetchWith(
  chat: object,
  view: object = {},
  overrides: object = {},
): ReturnType<typeof fetchSection> {
  const custom = { schema: 'parley.reminder/1', data: Buffer.from(`${CHAT_ID}/1`) };
  const sources = {
    broker: {
      getShard: () => 0,
      query: async () => ({ me: { hidden: [] }, ...view }),
    },
    notices: {
      query: async () => [createNotice({ custom })],
      fetchConversation: async () => chat,
      fetchMessage: async () => createNotice({ text: { body: 'the plan' } }),
    },
    people: { areBlocked: async () => [], getNames: async () => new Map<string, string>() },
    ...overrides,
  } as unknown as SectionSources;
  const conversation = encodeUuid(
    deriveKeyedGroup(REMINDER_KEY_PREFIX + USER_ID, getApplication(USER)),
  );
  const missed = { user: encodeUuid(USER), conversation, epoch: 1, sequences: [1] };
  const recipient = { settings: { level: 'all' } } as EmailRecipient;
  return fetchSection(sources, missed, recipient);
}

async function fetchReminderText(chat: object): Promise<string | undefined> {
  return (await fetchWith(chat))?.messages[0]?.reminderText;
}

describe('a title in an email', () => {
  it('starts with # only for a channel', async () => {
    assert.equal((await fetchWith({}, { channel: true }))?.title, '#crew');
    assert.equal((await fetchWith({}))?.title, 'crew');
  });
});

describe('a reminder in an email', () => {
  it('quotes its message, unless the chat is now encrypted or the user deleted the message', async () => {
    assert.equal(await fetchReminderText({}), 'the plan');
    for (const chat of [{ encryption: 'mls' }, { me: { hidden: [1] } }])
      assert.equal(await fetchReminderText(chat), 'You asked to be reminded about a message.');
  });
});

describe('a missed message', () => {
  it('is not emailed if its sender is blocked', async () => {
    const sender = new Uint8Array(16).fill(2);
    const notice = createNotice({ text: { body: 'hello' } }, encodeId('usr', sender));
    const fetchAfterBlocking = (blocked: Uint8Array) => {
      const areBlocked = async (pairs: string[][]) =>
        pairs.map((pair) => [USER, blocked].every((user) => pair.includes(encodeUuid(user))));
      const people = { areBlocked, getNames: async () => new Map() };
      return fetchWith({}, {}, { people, notices: { query: async () => [notice] } });
    };
    assert.equal((await fetchAfterBlocking(new Uint8Array(16).fill(3)))?.messages.length, 1);
    assert.equal(await fetchAfterBlocking(sender), undefined);
  });
});
