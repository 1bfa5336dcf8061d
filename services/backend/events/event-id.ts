/** Event IDs are derived from the event's content, so an event has the same ID every time it is delivered. */
import { hash } from 'node:crypto';
import { encodeId } from '../../../core/ids.ts';
import { messageIdRaw } from '../../../core/portable/id-format.ts';

/** Keyed by topic and type. There are only a few entries. */
const typeTags = new Map<string, Uint8Array>();

export function deriveEventId(...parts: readonly (string | number | Uint8Array)[]): string {
  return encodeId('evt', setUuidBits(hashParts(...parts)));
}

/**
 * Returns the event ID for a row that produces a single event. The ID is the row's global ID combined with a hash of
 * the topic and type.
 */
export function deriveRowEventId(
  what: string,
  row: { readonly timeMs: number; readonly sequence: number },
  conversation: Uint8Array,
): string {
  let mark = typeTags.get(what);
  if (mark === undefined) typeTags.set(what, (mark = hashParts(what)));
  const raw = messageIdRaw(row.timeMs, row.sequence, conversation);
  for (let i = 0; i < raw.length; i++) raw[i] = (raw[i] ?? 0) ^ (mark[i] ?? 0);
  return encodeId('evt', setUuidBits(raw));
}

function hashParts(...parts: readonly (string | number | Uint8Array)[]): Uint8Array {
  const strings = parts.map((part) =>
    part instanceof Uint8Array ? Buffer.from(part).toString('latin1') : String(part),
  );
  const text = `parley.event.v1\0${strings.join('\0')}`;
  return new Uint8Array(hash('sha256', text, 'buffer')).subarray(0, 16);
}

/** Sets the version and variant bits of a custom UUID. */
function setUuidBits(raw: Uint8Array): Uint8Array {
  raw[6] = ((raw[6] ?? 0) & 15) | 0x80;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return raw;
}
