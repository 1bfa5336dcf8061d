/**
 * Maps account and device names to columns, either encrypted with keyed hashes for lookup, or in plaintext. Each hash
 * represents one name prefix. Someone with only the database can therefore see which users share a name prefix and how
 * long it is, but not any of its letters.
 */
import { invariant } from '../../../core/invariant.ts';
import { isFound, queryWords } from '../../../core/search-words.ts';
import type { Sealer } from '../../database/sealer.ts';
import type { Row, Value } from '../../database/database.ts';
import { searchText, searchWords } from './pg-user-words.ts';
import { textIn } from '../../database/rows.ts';

export interface ShownNames {
  readonly username: string;
  readonly displayName: string;
  readonly pictureUrl: string;
  readonly statusText: string;
}

export interface DeviceNames {
  readonly name: string;
  readonly platform: string;
}

/** Columns of `users` that hold names, in the order of `namesForm`. */
export const NAME_COLUMNS =
  'username, display_name, search_text, profile_pic_url, status_text, username_key, sealed, beginnings';

/** Longer prefixes are compared after decryption. */
const BEGINNING_MAX = 12;
/** LIMIT: the last parts of very long names written without spaces are not searchable. */
const BEGINNINGS_MAX = 1_200;

/** Returns the values for `NAME_COLUMNS`. */
export function sealedForm(sealer: Sealer, userId: string, names: ShownNames): readonly Value[] {
  const { username, displayName, pictureUrl, statusText } = names;
  const sealed = sealer.seal(placeOfNames(userId), {
    username,
    displayName,
    pictureUrl,
    statusText,
  });
  return [null, '', '', '', '', usernameKey(sealer, username), sealed, beginningsOf(sealer, names)];
}

export function clearForm(names: ShownNames): readonly Value[] {
  const { username, displayName, pictureUrl, statusText } = names;
  return [username, displayName, searchText(names), pictureUrl, statusText, null, null, null];
}

/** `userId` is in PostgreSQL's text format. */
export function namesIn(sealer: Sealer, row: Row): ShownNames {
  const { sealed } = row;
  if (sealed instanceof Uint8Array) {
    const opened = sealer.open(placeOfNames(textIn(row, 'user_id')), sealed);
    invariant(typeof opened === 'object' && opened !== null, 'names.form');
    // Encrypted values are created only by `sealedForm`.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return opened as ShownNames;
  }
  return {
    username: textIn(row, 'username'),
    displayName: textIn(row, 'display_name'),
    pictureUrl: textIn(row, 'profile_pic_url'),
    statusText: textIn(row, 'status_text'),
  };
}

/** Returns the values for the name, platform and sealed columns. */
export function deviceForm(
  sealer: Sealer,
  deviceId: string,
  { name, platform }: DeviceNames,
): readonly Value[] {
  return ['', '', sealer.seal(`device ${deviceId}`, { name, platform })];
}

/** Reads a row with the name, platform and sealed columns. All are null if the device no longer exists. */
export function deviceNamesIn(
  sealer: Sealer,
  { device_id: id, name, platform, sealed }: Row,
): DeviceNames {
  if (sealed instanceof Uint8Array)
    // Encrypted values are created only by `deviceForm`.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return sealer.open(`device ${String(id)}`, sealed) as DeviceNames;
  return {
    name: typeof name === 'string' ? name : '',
    platform: typeof platform === 'string' ? platform : '',
  };
}

export function usernameKey(sealer: Sealer, username: string): Buffer {
  return sealer.hash('username', username);
}

/** Returns the hashes that a row must have to match the query. Undefined means that the query cannot match any row. */
export function queryHashes(
  sealer: Sealer,
  query: string,
): { readonly username: readonly string[]; readonly words: readonly string[] | undefined } {
  const words = queryWords(query);
  return {
    username: [hashOf(sealer, 'name', beginningOf(query.trim().toLowerCase()))],
    words:
      words.length === 0
        ? undefined
        : words.map((word) => hashOf(sealer, 'part', beginningOf(word))),
  };
}

/**
 * Returns 0 if the username starts with the query, 1 if the query matches parts of the names, and undefined if there is
 * no match.
 */
export function placeIn(query: string, names: ShownNames): 0 | 1 | undefined {
  const wanted = query.trim().toLowerCase();
  if (wanted !== '' && names.username.startsWith(wanted)) return 0;
  const hasWords = queryWords(query).length > 0;
  return hasWords && isFound(query, names.username, names.displayName) ? 1 : undefined;
}

function beginningsOf(sealer: Sealer, names: ShownNames): readonly string[] {
  const found = new Set(beginnings(names.username).map((text) => hashOf(sealer, 'name', text)));
  for (const word of searchWords(names))
    for (const text of beginnings(word)) {
      if (found.size >= BEGINNINGS_MAX) return [...found];
      found.add(hashOf(sealer, 'part', text));
    }
  return [...found];
}

function beginnings(text: string): string[] {
  const characters = Array.from(text).slice(0, BEGINNING_MAX);
  return characters.map((_, i) => characters.slice(0, i + 1).join(''));
}

function beginningOf(text: string): string {
  return Array.from(text).slice(0, BEGINNING_MAX).join('');
}

function hashOf(sealer: Sealer, domain: string, text: string): string {
  return sealer.hash(domain, text).readBigInt64BE(0).toString();
}

function placeOfNames(userId: string): string {
  return `user ${userId}`;
}
