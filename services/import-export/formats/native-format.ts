/** Parley's own format: JSON Lines, as written by an export or by other programs (docs/reference/export-format.md). */
import { wasSlackGroupDm } from '../imported-group-dms.ts';
import { BUILT_IN_NAME } from '../../../core/rules/application.ts';
import { EmojiNames } from '../../../core/markup/emoji-names.ts';
import type {
  ItemKind,
  SourceContent,
  SourceConversation,
  SourceEntity,
  SourceFile,
  SourceItem,
  SourceMember,
  SourceMessage,
  SourceReaction,
  SourceReference,
  SourceRestriction,
  SourceSettings,
  SourceUserGroup,
  HistorySink,
} from '../contract.ts';
import type { FileLine } from '../../../platform/system/file-text.ts';
import { isObject, getNumber, getObject, getObjects, getString, type Json } from './json-fields.ts';
import { forEachObject } from './json-lines.ts';
import {
  readBoolean,
  FieldError,
  readList,
  readRecords,
  readString,
  parseString,
  readTime,
} from './native-fields.ts';
import { truncateLine } from '../../../core/truncate-line.ts';
import { findUnknownFields } from './unknown-fields.ts';
import { CHANNEL_DEFAULTS } from '../../../core/rules/channel-rules.ts';

export const FORMAT_VERSION = 2;
/** Starts the line types of an application that is separate from the workspace. */
export const APPLICATION_PREFIX = 'application_';

interface ServerSink {
  /** Called with the ID of the server that wrote the export. */
  readonly server: (id: string) => void;
  readonly item: (item: SourceItem) => void;
  readonly userGroup: (group: SourceUserGroup) => void;
}

type LineReader = (line: Json, where: string, sink: HistorySink) => void;

const READERS: ReadonlyMap<string, readonly [ItemKind, LineReader]> = new Map([
  ['person', ['people', readUser]],
  ['conversation', ['conversations', readConversation]],
  ['message', ['messages', readMessage]],
]);
const ITEM_READERS: ReadonlyMap<string, (line: Json, where: string) => SourceItem> = new Map([
  ['emoji', parseEmoji],
  ['user_data', parseUserData],
  ['scheduled', parseScheduled],
]);
const WARNING = { isExpected: true };
const FIELD_NAME_MAX = 50;
const APPLICATION_NAME_MAX = 64;
const APPLICATION_FIELDS: ReadonlySet<string> = new Set(['application', 'externalId', 'key']);
const EMOJI_NAME = /^:(.+):$/;
let emojiNames: EmojiNames | undefined;

export async function readNativeLines(
  lines: AsyncIterable<FileLine>,
  path: string,
  sink: HistorySink & ServerSink,
): Promise<void> {
  await forEachObject(lines, path, sink, (line, where) => readLine(line, where, sink));
}

function readLine(line: Json, where: string, sink: HistorySink & ServerSink): void {
  const type = getString(line, 'type').trim().toLowerCase();
  if (type === 'history') {
    if (getNumber(line, 'version') > FORMAT_VERSION)
      sink.reportSkipped('data added by a newer version of Parley', where, WARNING);
    sink.noteTime?.(getNumber(line, 'timeMs'));
    return sink.server(getString(line, 'server'));
  }
  const parseItem = ITEM_READERS.get(type);
  if (parseItem !== undefined || type === 'user_group') {
    try {
      if (parseItem === undefined) return sink.userGroup(parseUserGroup(line, where));
      return sink.item(parseItem(line, where));
    } catch (thrown) {
      if (!(thrown instanceof FieldError)) throw thrown;
      return sink.reportSkipped(`${type} lines whose ${thrown.message}`, where);
    }
  }
  const isConfined = type.startsWith(APPLICATION_PREFIX);
  const reader = READERS.get(isConfined ? type.slice(APPLICATION_PREFIX.length) : type);
  if (reader === undefined) return sink.reportSkipped('lines of an unknown type', where);
  const [kind, take] = reader;
  if (isConfined) return skipApplicationLine(kind, line, where, sink);
  const isBuiltIn = line['application'] === BUILT_IN_NAME;
  if (isBuiltIn)
    sink.reportSkipped(
      `${kind} of the built-in application, which was not tightened (imported into the workspace, without external IDs or keys)`,
      where,
      WARNING,
    );
  for (const field of findUnknownFields(type, line)) {
    if (isBuiltIn && APPLICATION_FIELDS.has(field)) continue;
    const name = JSON.stringify(truncateLine(field, FIELD_NAME_MAX));
    sink.reportSkipped(
      `${kind} with the unknown field ${name} (the field is ignored)`,
      where,
      WARNING,
    );
  }
  try {
    take(line, where, sink);
  } catch (thrown) {
    if (!(thrown instanceof FieldError)) throw thrown;
    sink.reportSkipped(`${kind} whose ${thrown.message}`, where, { kind });
  }
}

function skipApplicationLine(kind: ItemKind, line: Json, where: string, sink: HistorySink): void {
  const place = `${where} (${truncateLine(getString(line, 'application'), APPLICATION_NAME_MAX)})`;
  const skip = (skipped: ItemKind, count: number): void =>
    sink.reportSkipped(
      `${skipped} of applications (to move applications, restore a backup instead)`,
      place,
      { kind: skipped, count },
    );
  skip(kind, 1);
  skip('files', getObjects(line, 'files').length);
  skip('pins', line['pinned'] === true ? 1 : 0);
  for (const { people } of getObjects(line, 'reactions'))
    skip('reactions', Array.isArray(people) ? people.length : 0);
}

function readUser(line: Json, _where: string, sink: HistorySink): void {
  const key = readRequired(line, 'id');
  const username = readString(line, 'username') || key;
  const [title, timeZone] = [readString(line, 'title'), readString(line, 'timeZone')];
  sink.person({
    ...{ key, username },
    displayName: readString(line, 'name') || username,
    isBot: readBoolean(line, 'bot'),
    isGone: readBoolean(line, 'gone'),
    ...(title !== '' && { title }),
    ...(timeZone !== '' && { timeZone }),
  });
}

function readConversation(line: Json, where: string, sink: HistorySink): void {
  const key = readRequired(line, 'id');
  if (readBoolean(line, 'encrypted'))
    return sink.reportSkipped(
      'encrypted conversations, which only their members’ devices can read',
      where,
      { kind: 'conversations', isExpected: true },
    );
  const members = readList(line, 'members')?.map(parseMember);
  const isCalledDirect = readChoice(line, 'kind', ['group', 'direct']) === 'direct';
  const isDirect = isCalledDirect && [1, 2].includes(members?.length ?? 0);
  const isGroupDm =
    (isCalledDirect && (members?.length ?? 0) > 2) ||
    readBoolean(line, 'groupDm') ||
    wasSlackGroupDm({
      name: readString(line, 'name'),
      description: readString(line, 'description'),
      memberCount: members?.length ?? 0,
    });
  const restrictions = isDirect ? [] : readRecords(line, 'restrictions').map(parseRestriction);
  const remindersOf = isDirect ? '' : readString(line, 'remindersOf');
  const conversation: SourceConversation = {
    ...{ key, members },
    ...(isGroupDm && { isGroupDm }),
    kind: isDirect ? 'direct' : 'group',
    name: readString(line, 'name') || (isDirect || isGroupDm ? '' : key),
    description: readString(line, 'description'),
    creator: readString(line, 'creator'),
    timeMs: readTime(line, 'time') || readTime(line, 'timeMs'),
    isClosed: readBoolean(line, 'closed'),
    topic: readString(line, 'topic'),
    isChannel: readBoolean(line, 'channel'),
    ...('membersCanPin' in line && { membersCanPin: readBoolean(line, 'membersCanPin') }),
    ...('membersCanSetTopic' in line && {
      membersCanSetTopic: readBoolean(line, 'membersCanSetTopic'),
    }),
    ...(readBoolean(line, 'default') && { isDefault: true, addsDefault: true }),
    ...(restrictions.length > 0 && { restrictions }),
    ...(remindersOf !== '' && { remindersOf }),
    isArchived: readBoolean(line, 'archived'),
    messageTimerMs: readDuration(line, 'messageTimerMs'),
    ...(isDirect || !('settings' in line || 'keepMs' in line)
      ? {}
      : { settings: parseSettings(line) }),
  };
  if (isCalledDirect && !isDirect && !isGroupDm) {
    const what = 'direct conversations without members (imported as groups)';
    sink.reportSkipped(what, where, WARNING);
  }
  sink.conversation(conversation);
}

/** Accepts either an ID or an object with an ID and a role. */
function parseMember(member: unknown): SourceMember {
  if (!isObject(member) || !('id' in member))
    return { person: readRequired({ member }, 'member'), role: 'member' };
  const role = readChoice(member, 'role', ['member', 'owner', 'admin', 'guest']);
  const historyFromMs = readTime(member, 'historyFromMs');
  return { person: readRequired(member, 'id'), role, ...(historyFromMs > 0 && { historyFromMs }) };
}

function parseRestriction(entry: Json): SourceRestriction {
  return {
    person: readRequired(entry, 'id'),
    removed: readBoolean(entry, 'removed'),
    banned: readBoolean(entry, 'banned'),
    mutedUntilMs: readTime(entry, 'mutedUntilMs'),
  };
}

function parseSettings(line: Json): SourceSettings {
  if (!isObject(line['settings'] ?? {})) throw new FieldError('settings is not an object');
  const settings = getObject(line, 'settings');
  return {
    historyFromJoin: readChoice(settings, 'history', ['all', 'from_join']) === 'from_join',
    sendAdminsOnly: readChoice(settings, 'send', ['all', 'admins']) === 'admins',
    membersCanAdd:
      'add' in settings
        ? readChoice(settings, 'add', ['admins', 'all']) === 'all'
        : readBoolean(line, 'channel') && CHANNEL_DEFAULTS.membersCanAdd,
    slowModeMs: readDuration(settings, 'slowModeMs'),
    keepMs: readDuration(line, 'keepMs'),
    keptByOperator: readBoolean(line, 'keptByOperator'),
  };
}

function readMessage(line: Json, where: string, sink: HistorySink): void {
  const conversation = readRequired(line, 'conversation');
  const sender = readRequired(line, 'sender');
  const timeMs = readTime(line, 'time') || readTime(line, 'timeMs');
  if (timeMs === 0) throw new FieldError('time is missing');
  const isDeleted = readBoolean(line, 'deleted');
  const content = parseContent(isDeleted ? {} : line);
  if (isEmpty(content) && !isDeleted)
    return sink.reportSkipped('messages without text or files', where, { kind: 'messages' });
  const forwardedFrom = readString(line, 'forwardedFrom');
  const [followers, unfollowers] = [readIds(line, 'followers'), readIds(line, 'unfollowers')];
  const message: SourceMessage = {
    ...{ ...content, sender, where },
    timeUs: timeMs * 1000,
    id: readString(line, 'id') || where,
    senderName: readString(line, 'senderName'),
    replyTo: isDeleted ? '' : readString(line, 'replyTo'),
    ...parseThread(line),
    editTimeMs: readTime(line, 'editTimeMs'),
    isPinned: !isDeleted && readBoolean(line, 'pinned'),
    reactions: isDeleted ? [] : parseReactions(line),
    ...((readBoolean(line, 'forwarded') || forwardedFrom !== '') && { forwardedFrom }),
    ...(isDeleted && { isDeleted }),
    ...(followers.length + unfollowers.length > 0 && { followers, unfollowers }),
  };
  if (!isDeleted && content.text.entities.length < readRecords(line, 'entities').length)
    sink.reportSkipped(
      'messages with formatting outside their text (the text is imported)',
      where,
      WARNING,
    );
  sink.message(conversation, message);
}

function parseThread(line: Json): Pick<SourceMessage, 'thread'> {
  if (readString(line, 'thread') === '') return {};
  return { thread: readChoice(line, 'thread', ['reply', 'broadcast']) };
}

function parseContent(line: Json): SourceContent {
  const body = readString(line, 'text');
  const [custom, poll, card] = [
    getObject(line, 'custom'),
    getObject(line, 'poll'),
    getObject(line, 'card'),
  ];
  const [schema, fallback] = [getString(custom, 'schema'), readString(line, 'fallback')];
  const [question, url] = [readString(poll, 'question'), readString(card, 'url')];
  const options = (readList(poll, 'options') ?? []).map((each) => parseString(each, 'options'));
  return {
    text: {
      body,
      entities: readRecords(line, 'entities').flatMap((each) => parseEntity(each, body)),
    },
    files: readRecords(line, 'files').map(parseFile),
    expireAfterMs: readDuration(line, 'expireAfterMs'),
    ...(schema !== '' && { custom: { schema, data: getString(custom, 'data') } }),
    ...(fallback !== '' && { fallback }),
    ...(question !== '' && {
      poll: { question, options, multiple: readBoolean(poll, 'multiple') },
    }),
    ...(url !== '' && {
      card: { url, title: readString(card, 'title'), description: readString(card, 'description') },
    }),
  };
}

function isEmpty({ text, files, custom }: SourceContent): boolean {
  return text.body.trim() === '' && files.length === 0 && custom === undefined;
}

function parseUserGroup(line: Json, where: string): SourceUserGroup {
  const [key, handle] = [readRequired(line, 'id'), readRequired(line, 'handle')];
  const [name, ssoGroup] = [readString(line, 'name') || handle, readString(line, 'ssoGroup')];
  return { key, handle, name, ssoGroup, members: readIds(line, 'members'), where };
}

function parseEmoji(line: Json, where: string): SourceItem {
  const [name, image] = [readRequired(line, 'name'), readRequired(line, 'image')];
  return { type: 'emoji', person: readRequired(line, 'person'), where, name, image };
}

function parseUserData(line: Json, where: string): SourceItem {
  const hasConversation = readString(line, 'conversation') !== '';
  return {
    ...{ type: 'user_data', person: readRequired(line, 'person'), where },
    kind: readRequired(line, 'kind'),
    key: hasConversation ? '' : readRequired(line, 'key'),
    ...(hasConversation && { about: parseReference(line, 'message') }),
    value: readRequired(line, 'value'),
  };
}

function parseScheduled(line: Json, where: string): SourceItem {
  const dueTimeMs = readTime(line, 'dueTimeMs');
  if (dueTimeMs === 0) throw new FieldError('dueTimeMs is missing');
  const content = parseContent(line);
  if (isEmpty(content)) readRequired(line, 'message');
  const to = readString(line, 'to');
  return {
    ...{ type: 'scheduled', person: readRequired(line, 'person'), where, dueTimeMs },
    id: readRequired(line, 'id'),
    ...(to === ''
      ? { about: parseReference(line, isEmpty(content) ? 'message' : 'replyTo') }
      : { to }),
    ...(!isEmpty(content) && { content, ...parseThread(line) }),
  };
}

function parseReference(line: Json, field: string): SourceReference {
  return { conversation: readRequired(line, 'conversation'), message: readString(line, field) };
}

function readIds(line: Json, name: string): readonly string[] {
  return (readList(line, name) ?? []).map((id) => parseString(id, name));
}

/** Resolves shortcodes such as `:tada:`. Custom emoji are left as names. */
function parseReactions(line: Json): readonly SourceReaction[] {
  const found = new Map<string, Set<string>>();
  for (const reaction of readRecords(line, 'reactions')) {
    const given = readString(reaction, 'emoji');
    const name = EMOJI_NAME.exec(given)?.[1];
    const emoji =
      name === undefined ? given : ((emojiNames ??= new EmojiNames()).resolve(name) ?? given);
    const users = found.get(emoji) ?? new Set();
    for (const user of readList(reaction, 'people') ?? []) users.add(parseString(user, 'people'));
    found.set(emoji, users);
  }
  return [...found].map(([emoji, users]) => ({ emoji, people: [...users] }));
}

function parseFile(file: Json): SourceFile {
  const path = readString(file, 'path');
  const given: { -readonly [N in keyof SourceFile]: SourceFile[N] } = {
    path,
    name: readString(file, 'name') || (path.split(/[/\\]/).at(-1) ?? ''),
    mimeType: getString(file, 'mimeType'),
  };
  for (const each of ['width', 'height', 'durationMs'] as const)
    if (getNumber(file, each) > 0) given[each] = Math.round(getNumber(file, each));
  for (const each of ['preview', 'waveform', 'thumbnail'] as const)
    if (getString(file, each) !== '') given[each] = getString(file, each);
  return given;
}

/** Entities that fall outside the bounds of the text are ignored. */
function parseEntity(entity: Json, body: string): readonly SourceEntity[] {
  const [offset, length] = [getNumber(entity, 'offset'), getNumber(entity, 'length')];
  const isInside = offset >= 0 && length > 0 && offset + length <= body.length;
  if (!isInside || !Number.isInteger(offset) || !Number.isInteger(length)) return [];
  const user = readString(entity, 'person');
  const url = getString(entity, 'url');
  const more = { ...(user === '' ? {} : { person: user }), ...(url === '' ? {} : { url }) };
  const language = getString(entity, 'language');
  const conversation = readString(entity, 'conversation');
  const userGroup = readString(entity, 'userGroup');
  return [
    {
      ...{ type: getString(entity, 'type'), offset, length, ...more },
      ...(language && { language }),
      ...(conversation && { conversation }),
      ...(userGroup && { userGroup, people: readIds(entity, 'people') }),
    },
  ];
}

function readRequired(line: Json, name: string): string {
  const value = readString(line, name);
  if (value === '') throw new FieldError(`${name} is missing`);
  return value;
}

/** The first choice is the default. */
function readChoice<T extends string>(line: Json, name: string, choices: readonly [T, ...T[]]): T {
  const given = readString(line, name).trim().toLowerCase() || choices[0];
  const found = choices.find((choice) => choice === given);
  if (found === undefined) throw new FieldError(`${name} is not one of ${choices.join(', ')}`);
  return found;
}

function readDuration(line: Json, name: string): number {
  const value = Math.round(Number(readString(line, name)));
  if (Number.isSafeInteger(value)) return Math.max(0, value);
  throw new FieldError(`${name} is not a number`);
}
