/** Generates words with the frequencies of a natural language. This file runs in both Node and k6. */

const WORDS = 20_000;
const SYLLABLES = [
  'ka',
  'lo',
  'mi',
  'ren',
  'tu',
  'sa',
  'vel',
  'no',
  'pi',
  'dor',
  'ge',
  'hus',
  'ba',
];

/** The nth word occurs about 1/n as often as the first. */
export function generateWord(): string {
  let text = '';
  let number = Math.floor(WORDS ** Math.random());
  for (; number > 0; number = Math.floor(number / SYLLABLES.length))
    text += SYLLABLES[number % SYLLABLES.length] ?? '';
  return text;
}

/** Returns exactly `bytes` bytes. */
export function generateText(bytes: number): string {
  let text = generateWord();
  while (text.length < bytes) text += ` ${generateWord()}`;
  return text.slice(0, bytes);
}
