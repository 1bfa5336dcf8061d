/**
 * Reads the index written by 0.2.0, for the rows that have not been backfilled yet. That index stores hashes of word
 * prefixes.
 */
import { foldText } from '../../../core/portable/search/name-search.ts';
import type { Database } from '../../../platform/database/database.ts';
import type { PartMatch, SearchScope } from './contract.ts';
import {
  compareNewestFirst,
  toPartMatches,
  IN_SCOPE,
  LAST_TIME_MS,
  NEWEST_FIRST,
  toScopeValues,
} from './search-scope.ts';
import { SCHEMA } from './search-schema.ts';
import type { SearchTables } from './search-tables.ts';
import type { TokenHashes } from './token-hashes.ts';

/** The word-splitting rules from 0.2.0. Do not update them when core/portable/search/search-normalization.ts changes. */
const UNSPACED =
  '\\p{sc=Han}\\p{sc=Hira}\\p{sc=Kana}\\p{sc=Thai}\\p{sc=Lao}\\p{sc=Khmr}\\p{sc=Mymr}';
const WORD = new RegExp(
  `([${UNSPACED}ー々ﾞﾟ][${UNSPACED}ー々ﾞﾟ\\p{M}]*)|(?:(?![${UNSPACED}])[\\p{L}\\p{N}\\p{M}])+|\\p{Extended_Pictographic}`,
  'gu',
);
/** Further words are only checked against the candidates' text. */
const WORDS_MAX = 12;
const SHORT_STEM_LETTERS = [5, 3, 2, 1];
const LONG_STEM_LETTERS = [9, 7];
/** The legacy index classified a stem as long if it had more UTF-16 code units than this. */
const SHORT_STEM_UNITS_MAX = 5;

export class LegacyIndex {
  readonly #database: Database;
  readonly #hashes: Pick<TokenHashes, 'hash' | 'hashQuery'>;
  #isBackfilled = false;

  constructor(database: Database, hashes: Pick<TokenHashes, 'hash' | 'hashQuery'>) {
    this.#database = database;
    this.#hashes = hashes;
  }

  /** Whether any conversation has rows to backfill. Once false, it stays false. */
  async isNeeded(): Promise<boolean> {
    const text = `select from ${SCHEMA}.progress where legacy_through > 0 limit 1`;
    const rows = await this.#database.query(
      { name: 'search_legacy_needed', text, isRead: true },
      [],
    );
    return rows.length > 0;
  }

  /** Returns the candidate parts from this index and the current one, newest first. */
  async findInBoth(
    tables: Pick<SearchTables, 'find'>,
    query: string,
    labels: readonly string[],
    scope: SearchScope,
  ): Promise<readonly PartMatch[]> {
    this.#isBackfilled ||= !(await this.isNeeded());
    // Read in this order, so that a block that is backfilled between the two reads is found twice instead of being
    // missed.
    const old = this.#isBackfilled ? [] : await this.#find(query, labels, scope);
    const current = await tables.find(this.#hashes.hashQuery(query, labels), scope);
    return [...old, ...current].toSorted(compareNewestFirst).slice(0, scope.limit);
  }

  /** Returns the candidate parts that the current index does not cover yet, newest first. */
  async #find(
    query: string,
    labels: readonly string[],
    scope: SearchScope,
  ): Promise<readonly PartMatch[]> {
    const stems = extractStems(query);
    const short = [...stems.filter(({ length }) => length <= SHORT_STEM_UNITS_MAX), ...labels];
    const long = stems.filter(({ length }) => length > SHORT_STEM_UNITS_MAX);
    const rows = await this.#database.query(
      {
        name: 'search_legacy_find',
        // An edit rebuilds its whole block in the current index, even if the backfill has not reached that block yet.
        text: `select conversation_id, first_sequence, least(last_sequence, legacy_through) as last_sequence, ${LAST_TIME_MS}
          from ${SCHEMA}.parts p join ${SCHEMA}.progress using (conversation_id)
          where ${IN_SCOPE} and first_sequence <= legacy_through and block >= backfill_block
            and stems @> $8::integer[] and (long_stems is null or long_stems @> $9::integer[])
            and not exists (select from ${SCHEMA}.filters f where f.conversation_id = p.conversation_id
              and f.block = p.block and f.first_sequence <= legacy_through)
          ${NEWEST_FIRST}`,
        isRead: true,
      },
      [
        ...toScopeValues(scope),
        ...[short, long].map((some) => some.map((stem) => this.#hashes.hash(stem))),
      ],
    );
    return toPartMatches(rows);
  }

  async isEmpty(): Promise<boolean> {
    const text = `select from ${SCHEMA}.conversations limit 1`;
    const rows = await this.#database.query({ name: 'search_legacy_rows', text, isRead: true }, []);
    return rows.length === 0;
  }

  /** Frees the disk space. */
  async clear(): Promise<void> {
    const text = `truncate ${SCHEMA}.conversations, ${SCHEMA}.parts`;
    await this.#database.query({ name: 'search_legacy_clear', text }, []);
  }
}

function extractStems(query: string): readonly string[] {
  return [...query.matchAll(WORD)].slice(0, WORDS_MAX).flatMap(([word, unspaced]) => {
    const letters = Array.from(foldText(word));
    if (unspaced !== undefined && letters.length > 1)
      return letters.slice(1).map((letter, i) => `${letters[i]}${letter}`);
    return [SHORT_STEM_LETTERS, LONG_STEM_LETTERS].flatMap((lengths) => {
      const length = lengths.find((each) => each <= letters.length);
      return length === undefined ? [] : letters.slice(0, length).join('');
    });
  });
}
