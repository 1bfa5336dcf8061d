/**
 * Name search, shared by servers and clients. It ignores differences in case, accents, apostrophes, hyphens, character
 * width and word order, and accepts common substitutes for letters that a keyboard may not have. A name matches if
 * every word in the query is a prefix of one of the name's parts.
 */
import { toAsciiDigits } from '../text/digits.ts';
import { normalizeUnicode } from '../text/normalize-unicode.ts';
import { listRespellings, type Respelling } from './respellings.ts';

/** Matches one part of a name: either a run of letters, combining marks and digits, or a single symbol (emoji). */
const PARTS = /[\p{L}\p{M}\p{N}]+|\p{So}/gu;
const APOSTROPHES =
  /['\u2018\u2019\u201b\u02b9-\u02bf\u2032\u05f3\u1fbf\u1ffd`\u00b4\uff07\u{a78c}]/gu;
/** Accents and vowel points are dropped. The vowel signs of Indic scripts and Japanese voicing marks count as letters. */
const ACCENTS =
  /(?![\u3099\u309a])(?=[\p{Script=Inherited}\p{Script=Cyrillic}\p{Script=Hebrew}\p{Script=Arabic}\p{Script=Syriac}\u093c])\p{M}/gu;
const INVISIBLE = /[\p{Default_Ignorable_Code_Point}\u0640]/gu;
/**
 * Maps letters that have no decomposition to their unaccented spelling, and unifies letters that different keyboards
 * encode differently.
 */
const LETTERS: Readonly<Record<string, string>> = {
  ...{ ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ð: 'd', þ: 'th', ı: 'i', ħ: 'h', ŧ: 't' },
  ...{ ŋ: 'n', ə: 'e', ƙ: 'k', ɓ: 'b', ɗ: 'd', ς: 'σ', ґ: 'г' },
  ...{ ٱ: 'ا', ى: 'ي', ی: 'ي', ک: 'ك', ة: 'ه' },
};
/** Letters that are often typed as two letters when the keyboard does not have them. */
const DIGRAPHS: Readonly<Record<string, string>> = { ä: 'ae', ö: 'oe', ü: 'ue', ø: 'oe', å: 'aa' };
const DIGRAPH_LETTERS = /[äöüøå]/g;
const LETTER = new RegExp(`[${Object.keys(LETTERS).join('')}]`, 'gu');
/** Scripts at or above this code point do not use spaces between words, so a part may start at any character. */
const FIRST_UNSPACED = '\u2e80';
const SPACE_BEFORE_UNSPACED = / (?=[\u2e80-\uffff])/g;
const KATAKANA_OFFSET = 0x60;
/** The Arabic article is optional in a name, except in عبد الرحمن and نور الدين. إلياس, إلهام and ألماس only look as if they had one. */
const ARTICLE: readonly Respelling[] = [
  [/(^|(?<!عبد) )ال(?!ياس|هام|ماس|دين)(?=\S{3})/g, ''],
  [/(^| )(?!ال|عبد|ابو)(?=[ء-ي]{2})/g, 'ال'],
];

/** A list compares one query with each of its names. */
let lastQuery:
  | { readonly query: string; readonly words: readonly (readonly string[])[] }
  | undefined;

/** Normalizes text so that different ways of typing it compare equal. Word boundaries are preserved. */
export function foldText(text: string): string {
  const lower = normalizeUnicode(text.replace(APOSTROPHES, "'"), 'NFKC').toLowerCase();
  const bare = normalizeUnicode(lower, 'NFD').replace(ACCENTS, '').replace(INVISIBLE, '');
  return normalizeUnicode(bare, 'NFC').replace(LETTER, (letter) => LETTERS[letter] ?? letter);
}

/** Like `foldText`, but also ignores the difference between hiragana and katakana, and the script of digits. */
export function foldForSearch(text: string): string {
  return loosen(foldText(text));
}

/** Returns the words of a query, each of which must be a prefix of one of the name's parts. Returns an empty list for an empty query. */
export function splitQuery(query: string): readonly string[] {
  return [...new Set(listWords(query))];
}

/** Keeps repeated words, because `عبد` can start two compound names. */
function listWords(query: string): readonly string[] {
  return foldText(query).replaceAll("'", '').match(PARTS) ?? [];
}

/**
 * Returns the strings that query words are prefix-matched against: each part of the name, concatenated with any parts
 * that are attached to its end. For example, `O’Malley` yields `omalley` and `malley`, `Jean-Luc` yields `jeanluc` and
 * `luc`, and `Müller` yields `muller` and `mueller`. Indexes store these parts, so a change requires reindexing.
 */
export function splitName(name: string): readonly string[] {
  return listParts(name, false);
}

/** Like `splitName`, but for comparing in memory: `山田 サクラ` also yields `山田さくら`. */
export function splitNameLoosely(name: string): readonly string[] {
  return listParts(name, true).map(loosen);
}

/** Returns the words to compare with the parts from `splitNameLoosely`, for each spelling of the query. */
export function splitQueryLoosely(query: string): readonly (readonly string[])[] {
  if (lastQuery?.query !== query)
    lastQuery = { query, words: respellWords(loosen(listWords(query).join(' '))) };
  return lastQuery.words;
}

/** Returns a folded name, followed by its other spellings. */
export function respellName(folded: string): readonly string[] {
  return listRespellings(folded, { moreRules: ARTICLE });
}

/** Returns the distinct words of each spelling of a folded name. */
export function respellWords(folded: string): readonly (readonly string[])[] {
  return respellName(folded).map((spelling) => [...new Set(spelling.match(/[^ ]+/g))]);
}

export function expandDigraphs(written: string): string {
  return written.replace(DIGRAPH_LETTERS, (letter) => DIGRAPHS[letter] ?? letter);
}

/**
 * Returns more queries for an index of `splitName` parts: the query's other spellings, and its separate characters as
 * typed, in hiragana and in katakana. Check their results with `matchesName`.
 */
export function broadenQuery(query: string): readonly string[] {
  const typed = splitQuery(query).join(' ');
  const spaced = Array.from(typed, (each) => (each >= FIRST_UNSPACED ? ` ${each}` : each)).join('');
  const forms = [spaced, toHiragana(spaced), shiftKana(spaced, /[ぁ-ゖ]/g, KATAKANA_OFFSET)];
  const respelled = respellName(listWords(query).join(' '));
  const queries = new Set(
    [...respelled, toAsciiDigits(typed), ...forms].map((form) => splitQuery(form).join(' ')),
  );
  return [...queries].filter((each) => each !== typed);
}

function loosen(folded: string): string {
  return toHiragana(toAsciiDigits(folded));
}

function toHiragana(text: string): string {
  return shiftKana(text, /[ァ-ヶ]/g, -KATAKANA_OFFSET);
}

function shiftKana(text: string, kana: RegExp, offset: number): string {
  return text.replace(kana, (each) => String.fromCharCode(each.charCodeAt(0) + offset));
}

function listParts(name: string, joinsUnspaced: boolean): string[] {
  const fold = (text: string): string =>
    joinsUnspaced ? foldText(text).replace(SPACE_BEFORE_UNSPACED, '-') : foldText(text);
  const found = new Set<string>();
  const written = name.toLowerCase().normalize('NFC');
  const other = expandDigraphs(written);
  collectParts(fold(name), found);
  if (other !== written) collectParts(fold(other), found);
  return [...found];
}

function collectParts(name: string, found: Set<string>): void {
  for (const written of name.split(/\s+/u)) {
    let rest = '';
    for (const part of (written.match(PARTS) ?? []).toReversed()) {
      const characters = Array.from(part);
      for (let at = characters.length - 1; at > 0; at--)
        if ((characters[at] ?? '') >= FIRST_UNSPACED)
          found.add(characters.slice(at).join('') + rest);
      rest = part + rest;
      found.add(rest);
    }
  }
}

/** Whether the query matches a user or conversation with these names. An empty query matches everything. */
export function matchesName(query: string, ...names: readonly string[]): boolean {
  const parts = names.flatMap(splitNameLoosely);
  return splitQueryLoosely(query).some((words) =>
    words.every((word) => parts.some((part) => part.startsWith(word))),
  );
}
