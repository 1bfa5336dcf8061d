/** Formats user names for display and detects names that look alike. */
import { SYSTEM_USER_ID, type User } from '@parley/sdk';
import { isolate } from '@parley/sdk/portable/i18n/catalog';
import { getLanguage, strings } from '../i18n/strings.ts';

/** Returns the display name, falling back to the username, or '' if neither is known yet. */
export function getDisplayName(user: User | undefined): string {
  if (user?.kind === 'deleted') return strings.deletedUser;
  if (user?.userId === SYSTEM_USER_ID) return strings.systemSender;
  return user?.displayName || user?.username || '';
}

/** Returns `@username`, unless the username is already shown as the name. */
export function getHandle(user: User | undefined): string {
  // Guests and webhooks have numeric usernames that aren't used for looking them up.
  if (user?.username === undefined || user.kind === 'guest' || user.kind === 'service') return '';
  return user.username === getDisplayName(user) ? '' : isolate(`@${user.username}`, getLanguage());
}

export interface NameEntry {
  readonly id: string;
  readonly name: string;
}

/** Returns the IDs of users who have the same name as another user, ignoring case and spacing. */
export function findDuplicateNames(all: readonly NameEntry[]): ReadonlySet<string> {
  const byName = new Map<string, Set<string>>();
  for (const { id, name } of all) {
    const normalized = name.normalize('NFKC').toLowerCase().replaceAll(/\s+/g, ' ').trim();
    if (normalized !== '')
      byName.set(normalized, (byName.get(normalized) ?? new Set<string>()).add(id));
  }
  return new Set([...byName.values()].filter((ids) => ids.size > 1).flatMap((ids) => [...ids]));
}

export function findNamesakes(users: readonly (User | undefined)[]): ReadonlySet<string> {
  return findDuplicateNames(
    users.map((user) => ({ id: user?.userId ?? '', name: getDisplayName(user) })),
  );
}

/** Returns the initials for an avatar: the first letters of the first and last words, or the whole name if it is short. */
export function getInitials(name: string): string {
  const spaced = name.trim().split(/\s+/u);
  // In a username, the parts are separated by punctuation.
  const words = spaced.length > 1 ? spaced : name.split(/[-–_.]+/u);
  const seen = words.map((word) => word.replace(/^[^\p{L}\p{N}]+/u, ''));
  const [first = '', ...rest] = seen.filter((word) => word !== '');
  // Two Arabic letters would join and read as a word.
  if (/^\p{sc=Arabic}/u.test(first)) return first.charAt(0);
  const letters = splitGraphemes(first);
  // A Japanese family name is kept whole, because its first character and the given name's would spell another name.
  const isShort = letters.length === 2 && (rest.length === 0 || /^\p{sc=Han}+$/u.test(first));
  const both = isShort ? first : (letters[0] ?? '') + (splitGraphemes(rest.at(-1) ?? '')[0] ?? '');
  return both.toLocaleUpperCase();
}

/** Created lazily, so that a browser without `Intl.Segmenter` can still load the page that says it is unsupported. */
let segmenter: Intl.Segmenter | undefined;

/** Splits a word into graphemes, so that a letter and its accents count as one. */
function splitGraphemes(word: string): string[] {
  segmenter ??= new Intl.Segmenter();
  return Array.from(segmenter.segment(word), ({ segment }) => segment);
}

/** Returns the first word of a name, skipping titles, for use where space is limited. */
export function getFirstName(name: string): string {
  const words = name.trim().split(/\s+/u);
  return words.find((word) => !word.endsWith('.')) ?? name;
}
