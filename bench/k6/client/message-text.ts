/** Message text consists of the sender's message number, the time when the message was due, and generated words. */
import { generateWord } from '../../load/words.ts';
import { BYTES } from '../run/environment.ts';

export interface Stamp {
  readonly number: number;
  readonly dueMs: number;
}

const CORPUS_WORDS = 4000;
/** Generating words for each message would make k6 the bottleneck. Virtual user 0 runs only the setup and teardown. */
const CORPUS = Array.from({ length: __VU === 0 ? 0 : CORPUS_WORDS + BYTES }, generateWord).join(
  ' ',
);

export function createText({ number, dueMs }: Stamp): string {
  const stamp = `${number} ${dueMs}`;
  const start = CORPUS.lastIndexOf(' ', Math.floor(Math.random() * (CORPUS.length - BYTES))) + 1;
  return `${stamp} ${CORPUS.slice(start, start + Math.max(1, BYTES - stamp.length - 1))}`;
}

export function readStamp(text: string): Stamp | undefined {
  const [number = 0, dueMs = 0] = text.slice(0, 32).split(' ', 2).map(Number);
  return number > 0 && dueMs > 0 ? { number, dueMs } : undefined;
}
