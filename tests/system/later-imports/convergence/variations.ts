/** The ways in which a final export can differ from a trial. Each variation is applied to both, and is told which it is. */
import type { HistoryKind } from '../../../../services/import-export/import/read-history.ts';
import type { Json } from '../../../harness/users/rest-user.ts';
import { createFile, createPost, DAY_MS, SHARED_MS } from './source.ts';
import type { Chat, File, Person, Post } from './source.ts';

export interface Side {
  readonly format: HistoryKind;
  readonly isFinal: boolean;
  /** The time of the trial's export. The final one is written an hour later. */
  readonly nowMs: number;
}

/** A variation can return further items. It applies to all formats unless it lists some. */
export type Variation<T> = readonly [
  name: string,
  apply: (item: T, isFinal: boolean, side: Side) => unknown,
  ...formats: HistoryKind[],
];

const LATER_MS = 600_000;
const CROWD_EMOJI =
  'smile grin joy wink blush cry rage fire star heart rocket bug cat dog pizza apple bell key zap';
export const CROWD: readonly string[] = Array.from({ length: 22 }, (_, i) => `fan${i}`);

function edit(post: Post, text: string, { nowMs }: Side): void {
  Object.assign(post, { text, editTimeMs: nowMs + LATER_MS });
}

/** Returns a text that is stored as this many messages. */
function createLongText(word: string, parts: number): string {
  return `${word} `.repeat((7000 * parts) / (word.length + 1)).trim();
}

function attach(post: Post, name: string, fields: Partial<File> = {}): void {
  post.files.push({ ...createFile(`${post.id}-${name}`), ...fields });
}

/** Each reply needs its own `index`, from 1 to 9. */
function reply(post: Post, index: number, fields: Partial<Post> = {}): Post {
  const created = createPost(`${post.id}-reply${index}`, post.timeMs + 1000 * index, 'cid');
  post.replies.push(Object.assign(created, fields));
  return created;
}

function setNative(item: Post | Chat, fields: Json): void {
  item.native = { ...item.native, ...fields };
}

function createPoll(post: Post, options: readonly string[], multiple = false): void {
  post.text = ['Lunch?', ...options.map((option, i) => `${i + 1}\uFE0F\u20E3 ${option}`)].join(
    '\n',
  );
  setNative(post, { poll: { question: 'Lunch?', options, multiple } });
}

/** Returns a post of the same millisecond, which the export lists first. */
function createSimultaneous(post: Post, isAbsent: boolean): Post[] {
  post.timeMs += SHARED_MS;
  return [{ ...createPost(`${post.id}-twin`, post.timeMs, 'ann'), isAbsent }];
}

/** Any number of these can apply to one post. */
export const COMBINABLE: readonly Variation<Post>[] = [
  ['edited', (post, isFinal, side) => isFinal && edit(post, `${post.text} edited`, side)],
  [
    'edited again',
    (post, isFinal, side) =>
      isFinal ? edit(post, `${post.text} twice`, side) : (post.editTimeMs = post.timeMs + 1),
  ],
  ['edited before the trial', (post) => (post.editTimeMs ??= post.timeMs + 1)],
  ['changed without an edit time', (post, isFinal) => isFinal && (post.text += ' rewritten')],
  [
    'bold added',
    (post, isFinal, side) => isFinal && edit(Object.assign(post, { bold: 'now' }), post.text, side),
  ],
  [
    'link changed',
    (post, isFinal) => (post.url = `https://example.org/${isFinal ? 'new' : 'old'}`),
  ],
  ['mention changed', (post, isFinal) => (post.mention = isFinal ? 'cid' : 'ann')],
  ['channel link added', (post, isFinal) => isFinal && (post.channel = 'general')],
  [
    'attachment card changed',
    (post, isFinal) => (post.card = isFinal ? 'passed' : 'running'),
    'slack',
    'mattermost',
  ],
  ['reaction kept', (post) => post.reactions.push(['fire', 'dan'])],
  ['reaction added', (post, isFinal) => isFinal && post.reactions.push(['rocket', 'cid'])],
  [
    'reaction inserted',
    (post, isFinal) =>
      post.reactions.push(['eyes', 'bob'], ...(isFinal ? [['eyes', 'cid'] as const] : []), [
        'tada',
        'bob',
      ]),
  ],
  [
    'reaction removed',
    (post, isFinal) =>
      post.reactions.push(...(isFinal ? [] : [['cry', 'ann'] as const]), ['cry', 'dan']),
  ],
  ['reaction replaced', (post, isFinal) => post.reactions.push([isFinal ? 'dog' : 'cat', 'cid'])],
  ['custom reaction added', (post, isFinal) => isFinal && post.reactions.push(['parrot', 'ann'])],
  ['pinned', (post, isFinal) => (post.isPinned = isFinal)],
  ['unpinned', (post, isFinal) => (post.isPinned = !isFinal)],
  ['pin kept', (post) => (post.isPinned = true)],
  ['file kept', (post) => attach(post, 'kept')],
  ['file added', (post, isFinal) => isFinal && attach(post, 'added')],
  [
    'file packed',
    (post, isFinal) => attach(post, 'packed', { state: isFinal ? 'packed' : 'missing' }),
  ],
  ['file fetched', (post) => attach(post, 'fetched', { state: 'linked' }), 'slack'],
  ['file removed', (post, isFinal) => !isFinal && attach(post, 'removed')],
  [
    'file renamed',
    (post, isFinal) => attach(post, 'renamed', { name: isFinal ? 'new.txt' : 'old.txt' }),
  ],
  [
    'file replaced',
    (post, isFinal) => attach(post, isFinal ? 'second' : 'first', { name: 'plan.txt' }),
  ],
  ['reply kept', (post) => reply(post, 2)],
  ['older reply added', (post, isFinal) => reply(post, 1, { isAbsent: !isFinal })],
  [
    'newer reply added',
    (post, isFinal, { nowMs }) =>
      reply(post, 3, {
        isAbsent: !isFinal,
        timeMs: nowMs + 1000 * (1 + (Math.floor(post.timeMs / 10_000) % 3001)),
      }),
  ],
  ['reply removed', (post, isFinal) => reply(post, 4, { isAbsent: isFinal })],
  [
    'reply edited',
    (post, isFinal, side) => {
      const added = reply(post, 5);
      if (isFinal) edit(added, 'reply edited', side);
    },
  ],
  [
    'reply gets a reaction and a file',
    (post, isFinal) =>
      reply(
        post,
        6,
        isFinal ? { reactions: [['eyes', 'ann']], files: [createFile(`${post.id}-reply`)] } : {},
      ),
  ],
];

/** These apply first, and at most one applies to a post. */
export const EXCLUSIVE: readonly Variation<Post>[] = [
  ['older message added', (post, isFinal) => (post.isAbsent = !isFinal)],
  ['message removed', (post, isFinal) => (post.isAbsent = isFinal)],
  ['long message kept', (post) => (post.text = createLongText('kept', 2))],
  [
    'long message edited',
    (post, isFinal, side) =>
      isFinal ? edit(post, createLongText('new', 2), side) : (post.text = createLongText('old', 2)),
  ],
  [
    'end of a long message edited',
    (post, isFinal, side) => {
      post.text = createLongText('same', 2);
      if (isFinal) edit(post, `${post.text} end`, side);
    },
  ],
  [
    'edited to a long message',
    (post, isFinal, side) => isFinal && edit(post, createLongText('grown', 2), side),
  ],
  [
    'edited to a short message',
    (post, isFinal, side) =>
      isFinal ? edit(post, 'short', side) : (post.text = createLongText('shrunk', 3)),
  ],
];

/** These apply alone. */
export const SOLITARY: readonly Variation<Post>[] = [
  ['unchanged', () => undefined],
  ['edit time added', (post, isFinal, side) => isFinal && edit(post, post.text, side)],
  [
    'edited, with a reaction',
    (post, isFinal, side) => {
      post.reactions.push(['eyes', 'bob']);
      if (isFinal) edit(post, 'ask me', side);
    },
  ],
  [
    'pinned, with a reaction',
    (post, isFinal) => {
      post.reactions.push(['eyes', 'bob']);
      post.isPinned = isFinal;
    },
  ],
  [
    'file without text packed',
    (post, isFinal) =>
      attach(Object.assign(post, { text: '' }), 'only', { state: isFinal ? 'packed' : 'missing' }),
  ],
  [
    'file left out',
    (post, isFinal) => attach(post, 'left', { state: isFinal ? 'missing' : 'packed' }),
  ],
  [
    'eleven files packed',
    (post, isFinal) => {
      for (let i = 0; i < 11; i++)
        attach(post, `many${i}`, { state: isFinal ? 'packed' : 'missing' });
    },
  ],
  [
    'file overwritten',
    (post, isFinal) =>
      attach(post, 'overwritten', { content: isFinal ? 'the second version' : 'the first' }),
    'parley',
  ],
  [
    'file details changed',
    (post, isFinal) =>
      attach(post, 'voice', {
        native: isFinal
          ? { mimeType: 'audio/ogg', durationMs: 2000, waveform: 'AQID' }
          : { durationMs: 1000 },
      }),
    'parley',
  ],
  [
    'photo details added',
    (post, isFinal) =>
      attach(post, 'photo', {
        name: 'photo.png',
        native: isFinal
          ? { width: 1, height: 1, preview: 'AQID', thumbnail: 'images/thumbnail.png' }
          : {},
      }),
    'parley',
  ],
  [
    'first message of a thread added',
    (post, isFinal) => reply(Object.assign(post, { isAbsent: !isFinal }), 1),
  ],
  [
    'first message of a thread removed',
    (post, isFinal) => reply(Object.assign(post, { isAbsent: isFinal }), 1),
  ],
  [
    'first message of a thread deleted',
    (post, isFinal) => reply(Object.assign(post, { isTombstone: isFinal }), 1),
    'slack',
    'parley',
  ],
  [
    'reply broadcast',
    (post, isFinal) => reply(post, 1, { isBroadcast: isFinal }),
    'slack',
    'parley',
  ],
  [
    'quote moved to a thread',
    (post, isFinal) => reply(post, 1, isFinal ? {} : { native: { thread: '' } }),
    'parley',
  ],
  [
    'reply detached',
    (post, isFinal) => reply(post, 1, isFinal ? { native: { thread: '', replyTo: '' } } : {}),
    'parley',
  ],
  ['simultaneous message added', (post, isFinal) => createSimultaneous(post, !isFinal)],
  ['simultaneous message removed', (post, isFinal) => createSimultaneous(post, isFinal)],
  ['time changed', (post, isFinal) => isFinal && (post.timeMs += 1000), 'parley'],
  ['sender changed', (post, isFinal) => isFinal && (post.sender = 'ann')],
  [
    'sender name changed',
    (post, isFinal) =>
      Object.assign(post, { sender: 'hook', senderName: isFinal ? 'Deploys' : 'Builds' }),
  ],
  ['poll kept', (post) => createPoll(post, ['Pizza', 'Soup']), 'parley'],
  [
    'poll changed',
    (post, isFinal) =>
      createPoll(post, isFinal ? ['Pizza', 'Soup', 'Rice'] : ['Pizza', 'Soup'], isFinal),
    'parley',
  ],
  [
    'vote changed',
    (post, isFinal) => {
      createPoll(post, ['Pizza', 'Soup']);
      post.reactions.push(
        [isFinal ? 'two' : 'one', 'bob'],
        ...(isFinal ? [['one', 'cid'] as const] : []),
      );
    },
    'parley',
  ],
  [
    'link preview changed',
    (post, isFinal) =>
      setNative(post, { card: { url: 'https://example.org/', title: isFinal ? 'New' : 'Old' } }),
    'parley',
  ],
  [
    'custom content changed',
    (post, isFinal) =>
      setNative(post, {
        custom: { schema: 'org.example.order/1', data: isFinal ? 'Ag==' : 'AQ==' },
        fallback: isFinal ? 'Shipped' : 'Ordered',
      }),
    'parley',
  ],
  [
    'expiry changed',
    (post, isFinal) => setNative(post, { expireAfterMs: (isFinal ? 4000 : 3000) * DAY_MS }),
    'parley',
  ],
  [
    'forward edited',
    (post, isFinal, side) => {
      setNative(post, { forwardedFrom: 'cid' });
      if (isFinal) edit(post, 'forward edited', side);
    },
    'parley',
  ],
  [
    'forward’s author changed',
    (post, isFinal) => setNative(post, { forwardedFrom: isFinal ? 'dan' : 'cid' }),
    'parley',
  ],
  [
    'followers changed',
    (post, isFinal) => {
      reply(post, 1);
      setNative(
        post,
        isFinal ? { followers: ['dan'], unfollowers: ['ann'] } : { followers: ['ann'] },
      );
    },
    'parley',
  ],
];

/** The post has more reactions than fit in the call that carries it, and the final export shifts all of them. */
export const CROWDED: Variation<Post> = [
  'reactions of a crowd shifted',
  (post, isFinal) => {
    for (const emoji of CROWD_EMOJI.split(' '))
      for (const person of isFinal ? ['ann', ...CROWD.slice(0, -1)] : CROWD)
        post.reactions.push([emoji, person]);
  },
];

function changeNative(name: string, trial: Json, final: Json): Variation<Chat> {
  return [name, (chat, isFinal) => setNative(chat, isFinal ? final : trial), 'parley'];
}

export const CHAT_DETAILS: readonly Variation<Chat>[] = [
  ['renamed', (chat, isFinal) => isFinal && (chat.name += '-renamed')],
  ['topic changed', (chat, isFinal) => isFinal && (chat.topic = 'another topic')],
  ['description changed', (chat, isFinal) => isFinal && (chat.description = 'another purpose')],
];

export const CHAT_VARIATIONS: readonly Variation<Chat>[] = [
  ...CHAT_DETAILS,
  [
    'address changed',
    (chat, isFinal) =>
      isFinal && Object.assign(chat, { name: `${chat.id}-moved`, slug: `${chat.id}-moved` }),
    'mattermost',
  ],
  [
    'details cleared',
    (chat, isFinal) => isFinal && Object.assign(chat, { topic: '', description: '' }),
  ],
  [
    'details added',
    (chat, isFinal) => !isFinal && Object.assign(chat, { topic: '', description: '' }),
  ],
  ['archived', (chat, isFinal) => (chat.isArchived = isFinal)],
  ['unarchived', (chat, isFinal) => (chat.isArchived = !isFinal)],
  ['archived in both', (chat) => (chat.isArchived = true)],
  ['added', (chat, isFinal) => (chat.isAbsent = !isFinal)],
  ['removed', (chat, isFinal) => (chat.isAbsent = isFinal)],
  ['made private', (chat, isFinal) => (chat.isPrivate = isFinal)],
  ['made public', (chat, isFinal) => (chat.isPrivate = !isFinal)],
  ['member replaced', (chat, isFinal) => (chat.members = ['ann', 'bob', isFinal ? 'cid' : 'dan'])],
  [
    'admin replaced',
    (chat, isFinal) => (chat.admins = ['ann', isFinal ? 'cid' : 'dan']),
    'mattermost',
    'parley',
  ],
  [
    'creator changed',
    (chat, isFinal) =>
      isFinal && Object.assign(chat, { creator: 'eve', timeMs: chat.timeMs - DAY_MS }),
    'slack',
    'parley',
  ],
  changeNative('closed', {}, { closed: true }),
  changeNative('made a default', {}, { default: true }),
  changeNative(
    'timer changed',
    { messageTimerMs: 3000 * DAY_MS },
    { messageTimerMs: 4000 * DAY_MS },
  ),
  changeNative('retention changed', { keepMs: 3000 * DAY_MS }, { keepMs: 4000 * DAY_MS }),
  changeNative('permissions narrowed', {}, { membersCanPin: false, membersCanSetTopic: false }),
  changeNative(
    'settings narrowed',
    { settings: {} },
    { settings: { history: 'from_join', send: 'admins', add: 'admins', slowModeMs: 5000 } },
  ),
  changeNative(
    'settings widened',
    { settings: { history: 'from_join', send: 'admins', add: 'admins', slowModeMs: 5000 } },
    { settings: {} },
  ),
  changeNative(
    'ban replaced',
    { restrictions: [{ id: 'fan0', banned: true }] },
    { restrictions: [{ id: 'fan1', banned: true }] },
  ),
];

export const PERSON_VARIATIONS: readonly Variation<Person>[] = [
  ['name changed', (person, isFinal) => isFinal && (person.name += ' Smith')],
  // A Mattermost user with another username is another person.
  [
    'username changed',
    (person, isFinal) => isFinal && (person.username += '.new'),
    'slack',
    'parley',
  ],
  ['title changed', (person, isFinal) => isFinal && (person.title = 'Manager')],
  ['title added', (person, isFinal) => !isFinal && (person.title = '')],
  ['title cleared', (person, isFinal) => isFinal && (person.title = '')],
  [
    'time zone changed',
    (person, isFinal) => isFinal && (person.timeZone = 'Asia/Tokyo'),
    'slack',
    'parley',
  ],
  // In Mattermost, another address stops the import as unclear access.
  [
    'email changed',
    (person, isFinal) => isFinal && (person.email = `new.${person.email}`),
    'slack',
  ],
  ['email added', (person, isFinal) => !isFinal && (person.email = ''), 'slack', 'mattermost'],
  ['photo added', (person, isFinal) => isFinal && (person.photo = 'first'), 'slack', 'mattermost'],
  [
    'photo changed',
    (person, isFinal) => (person.photo = isFinal ? 'second' : 'first'),
    'slack',
    'mattermost',
  ],
  ['hired', (person, isFinal) => (person.isAbsent = !isFinal)],
  ['deactivated', (person, isFinal) => (person.isGone = isFinal)],
  ['reactivated', (person, isFinal) => (person.isGone = !isFinal)],
  ['made a guest', (person, isFinal) => (person.isGuest = isFinal), 'slack', 'mattermost'],
];

/** Returns the lines of Parley's format that belong to no conversation. `post` is in the chat `general`. */
export function createItems({ isFinal, nowMs }: Side, post: string): Json[] {
  const version = isFinal ? 'final' : 'trial';
  const [person, conversation] = ['dan', 'general'];
  const draft = { type: 'user_data', person, kind: 'draft' };
  const scheduled = { type: 'scheduled', person, conversation, dueTimeMs: nowMs + 90 * DAY_MS };
  return [
    {
      type: 'user_group',
      id: 'team',
      handle: 'team',
      name: version,
      members: ['ann', isFinal ? 'cid' : 'bob'],
    },
    { type: 'user_group', id: version, handle: `${version}-team`, members: ['ann'] },
    { type: 'user_group', id: 'deleted', handle: 'deleted', members: ['ann'] },
    { ...draft, key: 'deleted', value: 'draft' },
    { ...scheduled, id: 'deleted', text: 'deleted by a user' },
    { ...draft, conversation, value: version },
    { ...draft, key: version, value: 'draft' },
    { ...draft, kind: 'saved', conversation, message: post, value: '{}' },
    { ...scheduled, id: 'changed', text: `changed in the ${version}` },
    { ...scheduled, id: version, text: `${version} only` },
  ];
}
