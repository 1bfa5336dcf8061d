/**
 * The user search index: one row per name part (core/portable/search/name-search.ts), in byte order, so that a prefix search is an
 * index range scan under any database locale.
 */
import {
  expandDigraphs,
  foldText,
  splitName,
  splitQuery,
} from '../../../../core/portable/search/name-search.ts';
import type { Value } from '../../../../platform/database/database.ts';

interface Names {
  readonly username: string;
  readonly displayName: string;
}

/** An index entry is limited to 2,700 bytes, and a character takes up to four bytes. */
const WORD_CHARACTERS_MAX = 100;
const WORDS_MAX = 200;
/** Limitation: of the users who match the longest word, only this many are checked against the remaining words (takes 0.1 s). */
const SCANNED_MAX = 20_000;
/** How many index entries to read for each search result. Each user has several entries, and some users are hidden. */
const FOUND_PER_SHOWN = 8;
/** In byte order, every string that starts with a prefix sorts below the prefix followed by this character. */
const LAST_CHARACTER = '\u{10ffff}';

/**
 * Finds usernames that start with the query, followed by names where every query word is a prefix of one of the name's
 * parts. Both lookups are index range scans with a row limit.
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

/** Returns the parameters for `SEARCH_HITS`. $8 is the number of users to return. */
export function buildSearchValues(query: string, limit: number): readonly Value[] {
  const username = query.trim().toLowerCase();
  const words = splitQuery(query).map(truncateWord);
  const [longest = '', ...others] = words.toSorted((a, b) => b.length - a.length);
  return [
    ...[username, username + LAST_CHARACTER],
    // Use an empty range if the query does not contain any words.
    ...[longest, longest === '' ? '' : longest + LAST_CHARACTER],
    ...[others, others.map((word) => word + LAST_CHARACTER)],
    ...[limit * FOUND_PER_SHOWN, limit],
  ];
}

function buildSearchText(names: Names): string {
  return `${names.username} ${foldText(names.displayName).trim()}`.trim();
}

/**
 * Used for the operator's user search. Returns whether the username or display name contains the folded search text.
 * For example, `uller` and `ueller` both match `Müller`.
 */
export function matchesName(names: Names, search: string): boolean {
  return listSearchTexts(names).some((text) => text.includes(search));
}

/** Returns the texts in which `matchesName` searches. */
export function listSearchTexts(names: Names): readonly string[] {
  const written = names.displayName.toLowerCase().normalize('NFC');
  const other = expandDigraphs(written);
  return [buildSearchText(names), ...(other === written ? [] : [foldText(other)])];
}

export function getSearchWords(names: Names): string[] {
  const parts = [...splitName(names.username), ...splitName(names.displayName)];
  return [...new Set(parts.map(truncateWord))].slice(0, WORDS_MAX);
}

function truncateWord(word: string): string {
  return word.length <= WORD_CHARACTERS_MAX
    ? word
    : Array.from(word).slice(0, WORD_CHARACTERS_MAX).join('');
}
