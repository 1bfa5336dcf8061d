/**
 * What a search finds users by: the parts of their names (core/search-words.ts), a row each, in byte
 * order, so that what begins with a word is a range of an index under every locale of the database.
 */
import { withTwo } from '../../../core/message-words.ts';
import { folded, nameParts, queryWords } from '../../../core/search-words.ts';
import type { Value } from './database.ts';

interface Names {
  readonly username: string;
  readonly displayName: string;
}

/** An entry of an index holds 2,700 bytes, a character takes at most four. */
const WORD_CHARACTERS_MAX = 100;
const WORDS_MAX = 200;
/** Words of a query that count beside the longest. */
const OTHERS_MAX = 10;
/** LIMIT: of those who have the longest word, only so many are looked at for the others (0.1 s). */
const SCANNED_MAX = 20_000;
/** Entries read for each user shown: a user has several words, and some users are hidden. */
const FOUND_PER_SHOWN = 8;
/** Everything that begins with a prefix lies, in byte order, below the prefix and this. */
const LAST_CHARACTER = '\u{10ffff}';

/**
 * User names that begin with what is searched for, then names with a part that begins with each of its
 * words. Ranges of an index, each read from its beginning and no further than is said.
 */
export const SEARCH_HITS: string = `select user_id, min(place) as place from (
    (select user_id, 0 as place from users
      where username collate "C" >= $1 and username collate "C" < $2
      order by username collate "C" limit $7)
    union all
    (select user_id, 1 as place from (select user_id from user_words
        where word >= $3 and word < $4 order by word limit ${SCANNED_MAX}) as begun
      where not exists (select 1 from unnest($5::text[], $6::text[]) as other (low, high)
        where not exists (select 1 from user_words as also
          where also.user_id = begun.user_id and also.word >= other.low and also.word < other.high))
      limit $7)
  ) as found group by user_id`;

/** Values of `SEARCH_HITS`; $8 is how many users are shown. */
export function searchValues(query: string, limit: number): readonly Value[] {
  const username = query.trim().toLowerCase();
  const words = queryWords(query).map(cut);
  const [longest = '', ...others] = words.toSorted((a, b) => b.length - a.length);
  const counted = others.slice(0, OTHERS_MAX);
  return [
    ...[username, username + LAST_CHARACTER],
    // Without a word the range is empty.
    ...[longest, longest === '' ? '' : longest + LAST_CHARACTER],
    ...[counted, counted.map((word) => word + LAST_CHARACTER)],
    ...[limit * FOUND_PER_SHOWN, limit],
  ];
}

export function searchText(names: Names): string {
  return `${names.username} ${folded(names.displayName).trim()}`.trim();
}

/** Whether a folded text is any part of the names, as operators search: `uller` and `ueller` are of `Müller`. */
export function hasInName(names: Names, search: string): boolean {
  if (searchText(names).includes(search)) return true;
  const written = names.displayName.toLowerCase().normalize('NFC');
  const other = withTwo(written);
  return other !== written && folded(other).includes(search);
}

export function searchWords(names: Names): string[] {
  const parts = [...nameParts(names.username), ...nameParts(names.displayName)];
  return [...new Set(parts.map(cut))].slice(0, WORDS_MAX);
}

function cut(word: string): string {
  return word.length <= WORD_CHARACTERS_MAX
    ? word
    : Array.from(word).slice(0, WORD_CHARACTERS_MAX).join('');
}
