/** Parley's own format: JSON Lines, as written by an export or by other programs (docs/administer/import-and-export.md). */
import { EmojiNames } from '../../core/markup/emoji-names.ts';
import type {
  ItemKind,
  PastConversation,
  PastEntity,
  PastFile,
  PastMember,
  PastMessage,
  PastReaction,
  PastSettings,
  PastSink,
} from './contract.ts';
import type { FileLine } from './file-text.ts';
import { isObject, numberIn, objectIn, textIn, type Json } from './json-fields.ts';
import { eachObject } from './json-lines.ts';
import {
  booleanIn,
  FieldError,
  listIn,
  recordsIn,
  stringIn,
  stringOf,
  timeIn,
} from './own-fields.ts';
import { shortened } from '../../core/shortened.ts';
import { unknownFields } from './unknown-fields.ts';

export const OWN_VERSION = 1;

interface Found {
  /** Called with the id of the server that wrote the export. */
  readonly server: (id: string) => void;
}

type LineReader = (line: Json, where: string, sink: PastSink) => void;

const READERS: ReadonlyMap<string, readonly [ItemKind, LineReader]> = new Map([
  ['person', ['people', takePerson]],
  ['conversation', ['conversations', takeConversation]],
  ['message', ['messages', takeMessage]],
]);
const WARNING = { isExpected: true };
const FIELD_NAME_MAX = 50;
const EMOJI_NAME = /^:(.+):$/;
let emojiNames: EmojiNames | undefined;

export async function readOwnLines(
  lines: AsyncIterable<FileLine>,
  path: string,
  sink: PastSink & Found,
): Promise<void> {
  await eachObject(lines, path, sink, (line, where) => takeLine(line, where, sink));
}

function takeLine(line: Json, where: string, sink: PastSink & Found): void {
  const type = textIn(line, 'type').trim().toLowerCase();
  if (type === 'history') {
    if (numberIn(line, 'version') > OWN_VERSION)
      sink.leftOut('data added by a newer version of Parley', where, WARNING);
    return sink.server(textIn(line, 'server'));
  }
  const reader = READERS.get(type);
  if (reader === undefined) return sink.leftOut('lines of an unknown type', where);
  const [kind, take] = reader;
  for (const field of unknownFields(type, line)) {
    const name = JSON.stringify(shortened(field, FIELD_NAME_MAX));
    sink.leftOut(`${kind} with the unknown field ${name} (the field is ignored)`, where, WARNING);
  }
  try {
    take(line, where, sink);
  } catch (thrown) {
    if (!(thrown instanceof FieldError)) throw thrown;
    sink.leftOut(`${kind} whose ${thrown.message}`, where, { kind });
  }
}

function takePerson(line: Json, _where: string, sink: PastSink): void {
  const key = requiredIn(line, 'id');
  const username = stringIn(line, 'username') || key;
  sink.person({
    ...{ key, username },
    displayName: stringIn(line, 'name') || username,
    isBot: booleanIn(line, 'bot'),
    isGone: booleanIn(line, 'gone'),
  });
}

function takeConversation(line: Json, where: string, sink: PastSink): void {
  const key = requiredIn(line, 'id');
  if (booleanIn(line, 'encrypted'))
    return sink.leftOut(
      'encrypted conversations, which only their members’ devices can read',
      where,
      { kind: 'conversations', isExpected: true },
    );
  const members = listIn(line, 'members')?.map(memberOf);
  const isCalledDirect = choiceIn(line, 'kind', ['group', 'direct']) === 'direct';
  const isDirect = isCalledDirect && [1, 2].includes(members?.length ?? 0);
  const conversation: PastConversation = {
    ...{ key, members },
    kind: isDirect ? 'direct' : 'group',
    name: stringIn(line, 'name') || (isDirect ? '' : key),
    description: stringIn(line, 'description'),
    creator: stringIn(line, 'creator'),
    timeMs: timeIn(line, 'time') || timeIn(line, 'timeMs'),
    isClosed: booleanIn(line, 'closed'),
    ...(isDirect || !('settings' in line || 'keepMs' in line)
      ? {}
      : { settings: settingsOf(line) }),
  };
  if (isCalledDirect && !isDirect) {
    const what = 'direct conversations without one or two members (imported as groups)';
    sink.leftOut(what, where, WARNING);
  }
  sink.conversation(conversation);
}

/** Accepts an id, or an object with an id and a role. */
function memberOf(member: unknown): PastMember {
  if (!isObject(member) || !('id' in member))
    return { person: requiredIn({ member }, 'member'), role: 'member' };
  const role = choiceIn(member, 'role', ['member', 'owner', 'admin', 'guest']);
  const historyFromMs = timeIn(member, 'historyFromMs');
  return { person: requiredIn(member, 'id'), role, ...(historyFromMs > 0 && { historyFromMs }) };
}

function settingsOf(line: Json): PastSettings {
  if (!isObject(line['settings'] ?? {})) throw new FieldError('settings is not an object');
  const settings = objectIn(line, 'settings');
  return {
    historyFromJoin: choiceIn(settings, 'history', ['all', 'from_join']) === 'from_join',
    sendAdminsOnly: choiceIn(settings, 'send', ['all', 'admins']) === 'admins',
    membersCanAdd: choiceIn(settings, 'add', ['admins', 'all']) === 'all',
    slowModeMs: durationIn(settings, 'slowModeMs'),
    keepMs: durationIn(line, 'keepMs'),
    keptByOperator: booleanIn(line, 'keptByOperator'),
  };
}

function takeMessage(line: Json, where: string, sink: PastSink): void {
  const conversation = requiredIn(line, 'conversation');
  const sender = requiredIn(line, 'sender');
  const timeMs = timeIn(line, 'time') || timeIn(line, 'timeMs');
  if (timeMs === 0) throw new FieldError('time is missing');
  const body = stringIn(line, 'text');
  const files = recordsIn(line, 'files').map(fileOf);
  const custom = objectIn(line, 'custom');
  const hasCustom = textIn(custom, 'schema') !== '';
  if (body.trim() === '' && files.length === 0 && !hasCustom)
    return sink.leftOut('messages without text or files', where, { kind: 'messages' });
  const given = recordsIn(line, 'entities');
  const entities = given.flatMap((each) => entityOf(each, body));
  const message: PastMessage = {
    ...{ sender, files, where },
    timeUs: timeMs * 1000,
    id: stringIn(line, 'id') || where,
    senderName: stringIn(line, 'senderName'),
    text: { body, entities },
    replyTo: stringIn(line, 'replyTo'),
    editTimeMs: timeIn(line, 'editTimeMs'),
    isPinned: booleanIn(line, 'pinned'),
    reactions: reactionsIn(line),
    expireAfterMs: durationIn(line, 'expireAfterMs'),
    ...(hasCustom
      ? { custom: { schema: textIn(custom, 'schema'), data: textIn(custom, 'data') } }
      : {}),
  };
  if (entities.length < given.length)
    sink.leftOut(
      'messages with formatting outside their text (the text is imported)',
      where,
      WARNING,
    );
  sink.message(conversation, message);
}

/** Resolves names such as `:tada:`. A custom emoji keeps its name. */
function reactionsIn(line: Json): readonly PastReaction[] {
  const found = new Map<string, Set<string>>();
  for (const reaction of recordsIn(line, 'reactions')) {
    const given = stringIn(reaction, 'emoji');
    const name = EMOJI_NAME.exec(given)?.[1];
    const emoji =
      name === undefined ? given : ((emojiNames ??= new EmojiNames()).of(name) ?? given);
    const people = found.get(emoji) ?? new Set();
    for (const person of listIn(reaction, 'people') ?? []) people.add(stringOf(person, 'people'));
    found.set(emoji, people);
  }
  return [...found].map(([emoji, people]) => ({ emoji, people: [...people] }));
}

function fileOf(file: Json): PastFile {
  const path = stringIn(file, 'path');
  const given: { -readonly [N in keyof PastFile]: PastFile[N] } = {
    path,
    name: stringIn(file, 'name') || (path.split(/[/\\]/).at(-1) ?? ''),
    mimeType: textIn(file, 'mimeType'),
  };
  for (const each of ['width', 'height', 'durationMs'] as const)
    if (numberIn(file, each) > 0) given[each] = Math.round(numberIn(file, each));
  for (const each of ['preview', 'waveform'] as const)
    if (textIn(file, each) !== '') given[each] = textIn(file, each);
  return given;
}

/** An entity that is out of the text's bounds is ignored. */
function entityOf(entity: Json, body: string): readonly PastEntity[] {
  const [offset, length] = [numberIn(entity, 'offset'), numberIn(entity, 'length')];
  const isInside = offset >= 0 && length > 0 && offset + length <= body.length;
  if (!isInside || !Number.isInteger(offset) || !Number.isInteger(length)) return [];
  const person = stringIn(entity, 'person');
  const url = textIn(entity, 'url');
  const more = { ...(person === '' ? {} : { person }), ...(url === '' ? {} : { url }) };
  return [{ type: textIn(entity, 'type'), offset, length, ...more }];
}

function requiredIn(line: Json, name: string): string {
  const value = stringIn(line, name);
  if (value === '') throw new FieldError(`${name} is missing`);
  return value;
}

/** The first choice is the default. */
function choiceIn<T extends string>(line: Json, name: string, choices: readonly [T, ...T[]]): T {
  const given = stringIn(line, name).trim().toLowerCase() || choices[0];
  const found = choices.find((choice) => choice === given);
  if (found === undefined) throw new FieldError(`${name} is not one of ${choices.join(', ')}`);
  return found;
}

function durationIn(line: Json, name: string): number {
  const value = Math.round(Number(stringIn(line, name)));
  if (Number.isSafeInteger(value)) return Math.max(0, value);
  throw new FieldError(`${name} is not a number`);
}
