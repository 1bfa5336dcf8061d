/** A user's names in the forms that member search compares, so that a search does not normalize any of them. */
import { foldMention } from '../portable/messages/mention-names.ts';
import type { UserId } from '../ids.ts';
import { foldText, splitNameLoosely } from '../portable/search/name-search.ts';

export interface UserNames {
  readonly userId: UserId;
  readonly username: string;
  readonly displayName: string;
  readonly isBot: boolean;
}

export interface IndexedName extends Omit<UserNames, 'displayName'> {
  /** The display name, after `foldMention`. */
  readonly mention: string;
  /** The searchable parts of both names, each after a space. */
  readonly parts: string;
  /** Unique, and always SORT_KEY_UNITS long. */
  readonly sortKey: string;
}

export const SORT_KEY_UNITS = 64;
/** The parts of a name without spaces grow with the square of its length. */
const SEARCHED_UNITS_MAX = 64;

export function indexName({ userId, username, displayName, isBot }: UserNames): IndexedName {
  const name = foldMention(displayName || username);
  // The username of an application's user repeats the ID, and would match every search for "user".
  const handle = username === userId.replace('usr_', 'user.') ? '' : username;
  const units = SORT_KEY_UNITS - userId.length;
  return {
    userId,
    username,
    isBot,
    mention: name,
    parts: ['', ...splitNameLoosely(`${name.slice(0, SEARCHED_UNITS_MAX)} ${handle}`)].join(' '),
    sortKey: [foldText(name).slice(0, units).padEnd(units), userId].join(''),
  };
}
