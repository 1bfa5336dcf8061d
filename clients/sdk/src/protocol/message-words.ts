// Copied from core/message-words.ts by `npm run generate`; do not edit.
/**
 * Words of messages as people look for them: without case and accents, by their beginnings, and letter by letter where a
 * language writes no spaces. The index and the answer read texts alike, so both stand here.
 *
 * The index knows of each word only its stems: its first 2, 3, 5, 7 and 9 letters, or the word itself if it has one
 * letter. What it finds is therefore read, and judged by `placesOf`.
 */
import { folded } from './search-words.ts';

/** Han, kana and the scripts of South-East Asia: there is no telling where a word ends. */
const UNSPACED =
  '\\p{Script=Han}\\p{Script=Hiragana}\\p{Script=Katakana}\\p{Script=Thai}\\p{Script=Lao}\\p{Script=Khmer}\\p{Script=Myanmar}';
/** Signs that stand among them and belong to no script of their own. */
const RUN = `[${UNSPACED}ー々ﾞﾟ][${UNSPACED}ー々ﾞﾟ\\p{M}]*`;
const WORD = new RegExp(
  `${RUN}|(?:(?![${UNSPACED}])[\\p{L}\\p{N}\\p{M}])+|\\p{Extended_Pictographic}`,
  'gu',
);
const IS_RUN = new RegExp(`^${RUN}`, 'u');
/** A letter with the marks that belong to it. */
const LETTERS = /.[\p{M}ﾞﾟ]*/gsu;
const STEM_LETTERS = [9, 7, 5, 3, 2] as const;
/** Parts are looked up by stems up to this length. Longer ones only tell apart what these lead to. */
const SHORT_LETTERS_MAX = 5;
/** What WORD finds in a text of ASCII in lower case, several times as fast. */
const PLAIN_WORD = /[a-z0-9]+/g;
/** Letters that people write as two where their keyboard lacks them. Without their points they are found as well. */
export const AS_TWO: Readonly<Record<string, string>> = {
  ä: 'ae',
  ö: 'oe',
  ü: 'ue',
  ø: 'oe',
  å: 'aa',
};
const HAS_AS_TWO = /[äöüøå]/g;
const SNIPPET_UNITS = 160;
/** Of the snippet, before the first word that was found. */
const LEAD_UNITS = 40;
/** Of a query; further ones would only make it slower. */
const WORDS_MAX = 12;
/** Letters of a word with spaces around it that are looked at. */
const LETTERS_MAX = 64;

interface Word {
  readonly text: string;
  readonly letters: readonly string[];
  readonly isUnspaced: boolean;
  /** The word with two letters for some; empty if that is the same. */
  readonly asTwo: readonly string[];
}

/** What is searched of a message. */
interface Searched {
  readonly senderUserId: string;
  readonly content?:
    | {
        readonly message?:
          | {
              readonly text?: { readonly body: string } | undefined;
              readonly attachments: readonly { readonly name: string }[];
              readonly fallback: string;
            }
          | undefined;
      }
    | undefined;
}

/** Of what kind a message may be: `file` carries some, `link` has an address of the web. */
export const SEARCHED_KINDS = ['file', 'link'] as const;
export type SearchedKind = (typeof SEARCHED_KINDS)[number];

const LINK = /https?:\/\/|\bwww\./i;

/** A place in a text, in UTF-16 units. */
export interface Place {
  readonly offset: number;
  readonly length: number;
}

/** A part of a text, and the words in it that were found. */
export interface Snippet {
  readonly snippet: string;
  readonly highlights: Place[];
}

export interface WantedWords {
  readonly words: readonly Word[];
  /** A text that has all words has all of these stems. */
  readonly stems: readonly string[];
}

export function withTwo(written: string): string {
  return written.replace(HAS_AS_TWO, (letter) => AS_TWO[letter] ?? letter);
}

const IS_ASCII = /^[\0-\u007f]*$/;

/** What `wordOf(text).text` is for most words, in a tenth of the time. */
function plainWord(text: string): string | undefined {
  return IS_ASCII.test(text) ? text.slice(0, LETTERS_MAX).toLowerCase() : undefined;
}

function wordOf(text: string): Word {
  const isUnspaced = IS_RUN.test(text);
  const letters = Array.from(folded(text)).slice(0, isUnspaced ? undefined : LETTERS_MAX);
  const written = text.toLowerCase().normalize('NFC');
  const other = withTwo(written);
  const asTwo = other === written ? [] : Array.from(folded(other)).slice(0, LETTERS_MAX);
  return { text: letters.join(''), letters, isUnspaced, asTwo };
}

/** All that can be found in a message: its text, else the names of its files, else what stands for it. */
export function searchedText({ content }: Searched): string {
  const { text, attachments = [], fallback = '' } = content?.message ?? {};
  const names = attachments.map(({ name }) => name).filter(Boolean);
  return [text?.body ?? '', ...names].filter(Boolean).join('\n') || fallback;
}

export function isOfKind(message: Searched, kind: SearchedKind): boolean {
  return kind === 'file'
    ? (message.content?.message?.attachments ?? []).length > 0
    : LINK.test(searchedText(message));
}

/** No word has a space, so these are none. */
export function kindStem(kind: SearchedKind): string {
  return ` ${kind}`;
}

export function senderStem(userId: string): string {
  return ` ${userId}`;
}

export function isLongStem(stem: string): boolean {
  return stem.length > SHORT_LETTERS_MAX && !stem.startsWith(' ');
}

/** Adds the stems of a message, by which queries for its words, sender and kind find it. */
export function addStems(message: Searched, stems: Set<string>): void {
  if (message.content?.message === undefined) return;
  stemsIn(searchedText(message), stems);
  stems.add(senderStem(message.senderUserId));
  for (const kind of SEARCHED_KINDS) if (isOfKind(message, kind)) stems.add(kindStem(kind));
}

/** The stems of a text, each once. */
export function stemsIn(text: string, stems: Set<string> = new Set()): Set<string> {
  if (IS_ASCII.test(text)) {
    for (const plain of text.toLowerCase().match(PLAIN_WORD) ?? []) addPlain(plain, stems);
    return stems;
  }
  for (const [found] of text.matchAll(WORD)) {
    const plain = plainWord(found);
    if (plain !== undefined) {
      addPlain(plain, stems);
      continue;
    }
    const { letters, isUnspaced, asTwo } = wordOf(found);
    for (const stem of stemsOf(asTwo)) stems.add(stem);
    if (isUnspaced)
      for (const [i, letter] of letters.entries()) {
        stems.add(letter);
        const next = letters[i + 1];
        if (next !== undefined) stems.add(letter + next);
      }
    else if (letters.length === 1) stems.add(letters[0] ?? '');
    else for (const stem of stemsOf(letters)) stems.add(stem);
  }
  return stems;
}

function addPlain(word: string, stems: Set<string>): void {
  if (word.length === 1) stems.add(word);
  for (const count of STEM_LETTERS) {
    if (word.length < count) continue;
    const { size } = stems;
    // A stem that is there came with all shorter ones.
    if (stems.add(word.slice(0, count)).size === size) return;
  }
}

/** The longest first. */
function stemsOf(letters: readonly string[]): string[] {
  return STEM_LETTERS.filter((count) => letters.length >= count).map((count) =>
    letters.slice(0, count).join(''),
  );
}

/** The words of a query; none = it has nothing that can be looked for. */
export function wantedIn(query: string): WantedWords {
  const found = [...query.matchAll(WORD)].slice(0, WORDS_MAX).map(([word]) => wordOf(word));
  const words = found.filter(({ letters }) => letters.length > 0);
  const stems = new Set<string>();
  for (const { letters, isUnspaced } of words)
    if (letters.length === 1) stems.add(letters[0] ?? '');
    else if (isUnspaced)
      for (const [i, letter] of letters.slice(0, -1).entries())
        stems.add(letter + (letters[i + 1] ?? ''));
    // The longest says what the shorter ones say.
    else
      for (const some of [letters.slice(0, SHORT_LETTERS_MAX), letters])
        stems.add(stemsOf(some)[0] ?? '');
  return { words, stems: [...stems] };
}

/** False: one of the words stands nowhere, not even inside another one. Most texts are told by this alone. */
function mayHave(words: readonly Word[], text: string): boolean {
  if (IS_ASCII.test(text)) {
    const lower = text.toLowerCase();
    return words.every((wanted) => lower.includes(wanted.text));
  }
  const plain = folded(text);
  const other = folded(withTwo(text.toLowerCase().normalize('NFC')));
  return words.every((wanted) => plain.includes(wanted.text) || other.includes(wanted.text));
}

/** Where the words stand, in their order in the text; undefined = one of them does not. */
export function placesOf({ words }: WantedWords, text: string): readonly Place[] | undefined {
  if (!mayHave(words, text)) return undefined;
  const missing = new Set(words);
  const places: Place[] = [];
  for (const match of text.matchAll(WORD)) {
    const [found] = match;
    const plain = plainWord(found);
    if (plain !== undefined && !words.some((wanted) => plain.startsWith(wanted.text))) continue;
    const word = wordOf(found);
    for (const wanted of words) {
      const place = placeIn(found, word, wanted);
      if (place === undefined) continue;
      missing.delete(wanted);
      places.push({ offset: match.index + place.offset, length: place.length });
    }
  }
  if (missing.size > 0) return undefined;
  return withoutOverlaps(places);
}

/** The text around the first word, cut between letters and, where there are any near, between words. */
export function snippetOf(text: string, places: readonly Place[]): Snippet {
  const found = places[0]?.offset ?? 0;
  let start = 0;
  if (text.length > SNIPPET_UNITS && found > LEAD_UNITS) {
    const near = text.indexOf(' ', found - LEAD_UNITS);
    start = near < 0 || near >= found ? found : near + 1;
  }
  let end = Math.min(text.length, start + SNIPPET_UNITS);
  if (end < text.length && isInsidePair(text, end)) end--;
  const highlights = places
    .filter(({ offset, length }) => offset >= start && offset + length <= end)
    .map(({ offset, length }) => ({ offset: offset - start, length }));
  return { snippet: text.slice(start, end), highlights };
}

function isInsidePair(text: string, at: number): boolean {
  const unit = text.charCodeAt(at);
  return unit >= 0xdc00 && unit <= 0xdfff;
}

function placeIn(found: string, word: Word, wanted: Word): Place | undefined {
  if (word.isUnspaced !== wanted.isUnspaced) return undefined;
  if (!word.isUnspaced) {
    const isAlike =
      wanted.letters.length === 1
        ? word.text === wanted.text
        : word.text.startsWith(wanted.text) || word.asTwo.join('').startsWith(wanted.text);
    return isAlike ? { offset: 0, length: found.length } : undefined;
  }
  // Folding may change how many letters there are, so each is folded by itself.
  const letters = found.match(LETTERS) ?? [];
  const ends: number[] = [];
  let all = '';
  for (const letter of letters) {
    all += folded(letter);
    ends.push(all.length);
  }
  const at = all.indexOf(wanted.text);
  if (at < 0) return undefined;
  const first = ends.findIndex((end) => end > at);
  const last = ends.findIndex((end) => end >= at + wanted.text.length);
  const offset = letters.slice(0, first).join('').length;
  return { offset, length: letters.slice(first, last + 1).join('').length };
}

function withoutOverlaps(places: readonly Place[]): readonly Place[] {
  const sorted = [...places].toSorted((a, b) => a.offset - b.offset || b.length - a.length);
  const kept: Place[] = [];
  for (const place of sorted) {
    const last = kept.at(-1);
    if (last === undefined || place.offset >= last.offset + last.length) kept.push(place);
  }
  return kept;
}
