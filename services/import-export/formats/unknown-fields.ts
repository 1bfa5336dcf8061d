/** Finds fields that the import does not recognize in a line of Parley's format. */
import { isObject, type Json } from './json-fields.ts';
import { FieldError, readList } from './native-fields.ts';

const toSet = (names: string): ReadonlySet<string> => new Set(names.split(' '));

const LINE_FIELDS: Readonly<Record<string, ReadonlySet<string>>> = {
  person: toSet('type id username name title timeZone bot gone'),
  conversation: toSet(
    'type id kind name description members creator time timeMs closed encrypted settings keepMs keptByOperator membersCanPin membersCanSetTopic topic groupDm channel archived messageTimerMs default restrictions remindersOf',
  ),
  message: toSet(
    'type id conversation sender senderName time timeMs text entities files replyTo thread editTimeMs pinned reactions expireAfterMs custom fallback poll card forwarded forwardedFrom deleted followers unfollowers',
  ),
};
const ITEM_FIELDS: ReadonlyMap<string, ReadonlySet<string>> = new Map([
  ['members', toSet('id role historyFromMs')],
  ['restrictions', toSet('id removed banned mutedUntilMs')],
  ['files', toSet('path name mimeType width height durationMs preview waveform thumbnail')],
  ['reactions', toSet('emoji people')],
]);

/** Returns names such as `reply_to` and `files.url`. Fields with a null value are omitted, because they do not hold any data. */
export function findUnknownFields(type: string, line: Json): ReadonlySet<string> {
  const known = LINE_FIELDS[type] ?? new Set();
  const found = new Set(findUnknownKeys(known, line));
  for (const [list, fields] of ITEM_FIELDS)
    for (const item of known.has(list) ? tryReadItems(line, list) : [])
      for (const name of findUnknownKeys(fields, item)) found.add(`${list}.${name}`);
  return found;
}

function findUnknownKeys(known: ReadonlySet<string>, object: Json): readonly string[] {
  return Object.keys(object).filter((name) => !known.has(name) && object[name] !== null);
}

/** Invalid lists are ignored here, because the reader reports them. */
function tryReadItems(line: Json, list: string): readonly Json[] {
  try {
    return readList(line, list)?.filter(isObject) ?? [];
  } catch (thrown) {
    if (thrown instanceof FieldError) return [];
    throw thrown;
  }
}
