/** Messages and queries for the search benchmark, built from either real text files or generated words. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { generateWord } from './words.ts';

export interface SearchText {
  nextMessage(): string;
  nextQuery(): string;
}

/**
 * Reads all UTF-8 files under a directory in `fortune` format, where a line containing `%` ends each entry. Skips
 * entries longer than `bytesMax`.
 */
export function loadCorpus(folder: string, bytesMax: number): SearchText {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.dat'))
    .flatMap(({ parentPath, name }) =>
      readFileSync(join(parentPath, name), 'utf8').split(/^%\r?$/m),
    )
    .map((entry) =>
      stripVTControlCharacters(entry)
        .replace(/[\s\p{Cc}]+/gu, ' ')
        .trim(),
    )
    .filter((entry) => /\p{L}/u.test(entry) && !entry.includes('\ufffd'))
    .filter((entry) => Buffer.byteLength(entry) <= bytesMax);
  if (entries.length === 0) throw new TypeError(`${folder} has no UTF-8 text files with entries`);
  const nextMessage = (): string => pick(entries);
  return { nextMessage, nextQuery: () => pickQuery(nextMessage()) };
}

/** Picks one of these with equal probability: any word, the longest word, a suffix of that word, two words, or a phrase. */
function pickQuery(text: string): string {
  const words = text.match(/\p{sc=Han}{1,2}|\p{L}[\p{L}\p{M}]*/gu) ?? [];
  const longest = words.reduce((most, each) => (each.length > most.length ? each : most));
  const at = Math.floor(Math.random() * words.length);
  return pick([
    pick(words),
    longest,
    longest.slice(-6),
    `${pick(words)} ${pick(words)}`,
    `"${words.slice(at, at + 2).join(' ')}"`,
  ]);
}

function pick(choices: readonly string[]): string {
  return choices[Math.floor(Math.random() * choices.length)] ?? '';
}

/** Generates messages that are exactly `bytes` bytes long. */
export function createTextGenerator(bytes: number): SearchText {
  const nextMessage = (): string => {
    let text = generateWord();
    while (text.length < bytes) text += ` ${generateWord()}`;
    return text.slice(0, bytes);
  };
  return { nextMessage, nextQuery: generateWord };
}
