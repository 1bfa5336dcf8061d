/** The content that send-paths.full.test.ts sends through every path, and the expected results. */
import type { JsonObject } from '@bufbuild/protobuf';
import type { Reason } from '../../../core/errors.ts';

export type PathName =
  | 'REST'
  | 'WebSocket'
  | 'bot'
  | 'bot over WebSocket'
  | 'webhook'
  | 'scheduled'
  | 'server-side API'
  | 'Publish';

/** The stored content, or the reason for the rejection. */
export type Outcome = JsonObject | Reason;

interface SendCase {
  readonly body: JsonObject;
  /** Defaults to the body. */
  readonly outcome?: Outcome;
  /** The intended differences. */
  readonly except?: Partial<Record<PathName, Outcome>>;
  /** The same content in Slack's markup, if an incoming webhook can express it. */
  readonly markup?: string;
}

/** Bob wrote the three messages, whose text is `hello`, and is the only member of the user group. */
export type CaseIds = Readonly<
  Record<
    | 'bob'
    | 'stranger'
    | 'userGroupId'
    | 'conversationId'
    | 'mediaId'
    | 'foreignMediaId'
    | 'readable'
    | 'unreadable'
    | 'deleted',
    string
  >
>;

/** Each conversation starts with the sender's own message and then this poll. */
export const POLL = {
  text: { body: 'Lunch? Soup Salad' },
  poll: { question: 'Lunch?', options: ['Soup', 'Salad'], multiple: true },
};
const target = { sequence: 2 };
const pollTarget = { sequence: 3 };

export function toMessage(fields: JsonObject = {}): JsonObject {
  return { message: { text: { body: 'hello' }, ...fields } };
}

function toFormatted(...entities: JsonObject[]): JsonObject {
  return toMessage({
    text: { body: 'hello', entities: entities.map((one) => ({ length: 5, ...one })) },
  });
}

function forBackends(outcome: Outcome): NonNullable<SendCase['except']> {
  return { 'server-side API': outcome, Publish: outcome };
}

export function createCases(ids: CaseIds): Record<string, SendCase> {
  return { ...createMessageCases(ids), ...createForwardCases(ids), ...createOtherCases(ids) };
}

function createMessageCases(ids: CaseIds): Record<string, SendCase> {
  const { bob, stranger, userGroupId, conversationId, mediaId } = ids;
  const file = {
    ...{ mediaId, name: 'a.txt', mimeType: 'text/plain', sizeBytes: 4, width: 1, height: 2 },
    ...{ durationMs: 3, preview: 'AQ==', key: 'Ag==', digest: 'Aw==', waveform: 'BA==' },
  };
  const thumbnail = {
    ...{ mediaId, mimeType: 'image/webp', sizeBytes: 4, width: 1, height: 2 },
    ...{ key: 'Ag==', digest: 'Aw==' },
  };
  const url = 'https://example.com/';
  const origin = { timeMs: 1000, sender: 'Cem' };
  const buttons = toMessage({ buttons: [{ buttons: [{ id: 'yes', label: 'Yes' }] }] });
  const event = { kind: 'press', userId: bob, conversationId, sequence: 2, buttonId: 'yes' };
  return {
    'plain text': { body: toMessage(), markup: 'hello' },
    'a link': { body: toFormatted({ type: 'link', url }), markup: `<${url}|hello>` },
    'other entities': {
      body: toFormatted(
        { type: 'pre', language: 'ts', offset: 1, length: 2 },
        { type: 'mention', userId: bob },
        { type: 'channel', conversationId },
      ),
    },
    'a group mention': {
      body: toFormatted({ type: 'mention_group', userGroupId, userIds: [stranger] }),
      outcome: toFormatted({ type: 'mention_group', userGroupId, userIds: [bob] }),
    },
    'a file': { body: toMessage({ attachments: [file] }) },
    'a thumbnail': { body: toMessage({ attachments: [{ ...file, thumbnail }] }) },
    "a stranger's thumbnail": {
      body: toMessage({
        attachments: [{ ...file, thumbnail: { ...thumbnail, mediaId: ids.foreignMediaId } }],
      }),
      outcome: 'MEDIA_UNKNOWN',
    },
    "a stranger's file": {
      body: toMessage({ attachments: [{ mediaId: ids.foreignMediaId }] }),
      outcome: 'MEDIA_UNKNOWN',
    },
    'a link preview': {
      body: toMessage({ card: { url, title: 'A', description: 'B', picture: file } }),
    },
    'a thread reply': { body: toMessage({ replyTo: 3, threadRoot: 2, threadBroadcast: true }) },
    'delivery options': {
      body: toMessage({ silent: true, expireAfterMs: 3_600_000, fallback: 'hi' }),
    },
    'a poll': { body: toMessage(POLL) },
    'custom data': { body: toMessage({ custom: { schema: 'example.order/1', data: 'e30=' } }) },
    'an origin': {
      body: toMessage({ origin }),
      outcome: 'SCOPE_REQUIRED',
      except: forBackends(toMessage({ origin, silent: true })),
    },
    buttons: { body: buttons, outcome: 'SCOPE_REQUIRED', except: { bot: buttons } },
    'a bot event': { body: toMessage({ event }), outcome: 'BAD_FIELD' },
  };
}

function createForwardCases(ids: CaseIds): Record<string, SendCase> {
  const { bob, stranger, readable: forwardOf, unreadable, deleted } = ids;
  const except = { scheduled: 'BAD_FIELD' } as const;
  const dropped = { ...except, ...forBackends(toMessage()) };
  const imported = { forwardOf: unreadable, origin: { timeMs: 1000 }, silent: true };
  return {
    'a faithful forward': {
      body: toMessage({ forwardOf, forwardUserId: stranger }),
      outcome: toMessage({ forwardOf, forwardUserId: bob }),
      except,
    },
    'a reworded forward': { body: toMessage({ forwardOf, text: { body: 'bye' } }), except },
    'an unreadable forward': {
      body: toMessage({ forwardOf: unreadable, forwardUserId: bob }),
      outcome: 'MESSAGE_UNKNOWN',
      except: dropped,
    },
    'a deleted forward': {
      body: toMessage({ forwardOf: deleted }),
      outcome: 'TARGET_DELETED',
      except: dropped,
    },
    'an imported forward': {
      body: toMessage(imported),
      outcome: 'SCOPE_REQUIRED',
      except: { ...except, ...forBackends(toMessage(imported)) },
    },
    'an edit with an unreadable forward': {
      body: { edit: { target, ...toMessage({ forwardOf: unreadable }) } },
      outcome: 'MESSAGE_UNKNOWN',
      except: forBackends({ edit: { target, ...toMessage() } }),
    },
  };
}

function createOtherCases({ mediaId, bob }: CaseIds): Record<string, SendCase> {
  const sealed = { scheme: 'parley.mls', version: 1, kind: 'app', mlsEpoch: 1, ciphertext: 'AQ==' };
  const options = { countable: true, expireAfterMs: 1000, threadRoot: 2, threadBroadcast: true };
  const moderated = toMessage({ text: { body: 'forbidden' } });
  return {
    'text that the send hook rejects': {
      body: moderated,
      markup: 'forbidden',
      outcome: 'MESSAGE_REFUSED',
      except: { bot: moderated, ...forBackends(moderated) },
    },
    'an edit': { body: { edit: { target, ...toMessage() } } },
    'a conditional edit': {
      body: { edit: { target, ...toMessage(), ifUnedited: true } },
      outcome: { edit: { target, ...toMessage() } },
    },
    'a deletion': { body: { delete: { target } } },
    'a target without its outbox': {
      body: { delete: { target: { clientSeq: 1 } } },
      outcome: 'MESSAGE_UNKNOWN',
    },
    // The bot is an ordinary member, and the other sender owns the group.
    'a pin': { body: { pin: { target, op: 'add' } }, except: { bot: 'ROLE_REQUIRED' } },
    'a variant of an emoji': {
      body: { reaction: { target, emoji: '\u2764', op: 'add' } },
      outcome: { reaction: { target, emoji: '\u2764\ufe0f', op: 'add' } },
    },
    'a vote': { body: { reaction: { target: pollTarget, emoji: '2️⃣', op: 'add' } } },
    'encrypted content in a channel': {
      body: { sealed: { ...sealed, ...options, mediaIds: [mediaId] } },
      outcome: 'ENCRYPTION_MISMATCH',
    },
    'mentions in encrypted content that is not a message': {
      body: { sealed: { ...sealed, mentionUserIds: [bob], mentionAll: true } },
      outcome: 'BAD_FIELD',
      except: { 'server-side API': 'ENCRYPTION_MISMATCH' },
    },
    "a commit's fields in a message": {
      body: { sealed: { ...sealed, welcome: 'AQ==', previous: 1 } },
      outcome: 'BAD_FIELD',
      except: { 'server-side API': 'ENCRYPTION_MISMATCH' },
    },
    ...Object.fromEntries(
      ['created', 'member', 'update', 'trim'].map((kind) => [
        `the server's ${kind} row`,
        { body: { [kind]: {} }, outcome: 'BAD_FIELD' },
      ]),
    ),
  };
}

/** Has the cases' names and fields, without a server. */
export const SAMPLE_CASES = createCases(new Proxy({} as CaseIds, { get: () => 'id' }));
