/** Checks an implementation of `splitMarkdown` against the cases that all languages share. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'mocha';

interface SplitCase {
  readonly name: string;
  /** The text is `start`, then `unit` repeated `count` times, and then `end`. */
  readonly start: string;
  readonly unit: string;
  readonly count: number;
  readonly end?: string;
  /** The text that the splitter adds to the end of the first part, and to the start of the second. */
  readonly closing: string;
  readonly opening: string;
  readonly restStart?: string;
}

const FILE = new URL('split-markdown.cases.json', import.meta.url);

export function testSplitCases(split: (text: string) => readonly [string, string]): void {
  for (const each of JSON.parse(readFileSync(FILE, 'utf8')) as SplitCase[])
    it(each.name, () => {
      const { start, unit, count, end = '', closing, opening, restStart = opening } = each;
      const text = start + unit.repeat(count) + end;
      const [head, rest] = split(text);
      const cut = head.length - closing.length;
      assert.ok(text.length > 8_000 && head.length <= 8_000 && rest.length < text.length);
      assert.equal(rest.slice(0, restStart.length), restStart);
      assert.deepEqual([head, rest], [text.slice(0, cut) + closing, opening + text.slice(cut)]);
    });
}
