/** Keeps each hand-written page of the manual short. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';

const DOCS = fileURLToPath(new URL('../docs', import.meta.url));
const PAGES = [
  'README.md',
  '{use,concepts,install,operate,administer,build,reference,contribute}/**/*.md',
];
const GENERATED = /^reference\/(configuration|errors|api|server-api|cli|metrics)\.md$/;
const PAGE_WORDS_MAX = 2000;

/** Counts the tokens that contain a letter or digit, ignoring fenced code, HTML comments and link targets. */
function countWords(markdown: string): number {
  return markdown
    .replaceAll(/^ *```[\s\S]*?^ *```/gm, '')
    .replaceAll(/<!--[\s\S]*?-->/g, '')
    .replaceAll(/\]\([^)]*\)/g, ']')
    .split(/\s+/)
    .filter((token) => /[\p{L}\p{N}]/u.test(token)).length;
}

function listHandWrittenPages(): { page: string; words: number }[] {
  const pages = globSync(PAGES, { cwd: DOCS }).filter((page) => !GENERATED.test(page));
  assert.ok(pages.length > 40, `found only ${pages.length} pages`);
  return pages.map((page) => ({ page, words: countWords(readFileSync(join(DOCS, page), 'utf8')) }));
}

describe('the length of the manual', () => {
  it('includes prose and tables, but not code blocks, comments or link targets', () => {
    const markdown = [
      '# Two words',
      '<!-- not run: a comment -->',
      '   ```sh\n   npm start\n   ```',
      '| [A link](page.md "a title") | 42 |',
      '| --- | --- |',
    ].join('\n');
    assert.equal(countWords(markdown), 5);
  });

  it('is at most 2,000 words on each hand-written page', () => {
    const tooLong = listHandWrittenPages().filter(({ words }) => words > PAGE_WORDS_MAX);
    assert.deepEqual(tooLong, []);
  });
});
