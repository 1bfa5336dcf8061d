import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ROOT } from './command.ts';
import { planJobs } from './jobs.ts';
import {
  advanceRotation,
  FIRST_PART,
  listOmittedTitles,
  omitRepeatedFiles,
  planPart,
  TURN_CYCLE,
  TURNS,
} from './rotation.ts';
import { findTestFiles, parseTestFile } from './test-files.ts';

describe('the nightly rotation', () => {
  it('runs every file once in a round, even if the durations change between parts', () => {
    const files = [1, 2, 3, 4, 5, 6, 7, 8].map((i) => parseTestFile(`${i}.full.test.ts`, ''));
    const parts: string[][] = [];
    for (let next = FIRST_PART; next.round === 0;) {
      const durations = Object.fromEntries(
        files.map(({ path }, i) => [path, 5000 + ((i + 3 * parts.length) % 8)]),
      );
      const part = planPart(files, next, durations);
      const paths = part.files.map(({ path }) => path);
      parts.push(paths);
      next = advanceRotation(part.rotation, paths);
    }
    assert.equal(parts.length, 3);
    assert.deepEqual(
      parts.flat().sort(),
      files.map(({ path }) => path),
    );
  });

  it('leaves out a file that a soak file imports, unless the two variants differ', () => {
    const imports = "import './a.full.test.ts';\nimport '../y/b.full.test.ts';";
    const listWith = (soak: string): string =>
      omitRepeatedFiles([
        parseTestFile('x/a.full.test.ts', ''),
        parseTestFile('y/b.full.test.ts', ''),
        parseTestFile('x/c.soak.test.ts', soak),
      ])
        .map(({ path }) => path.charAt(2))
        .join('');
    assert.equal(listWith(imports), 'c');
    assert.equal(listWith(`// @differs b.full.test.ts\n${imports}`), 'bc');
    assert.equal(listWith(`// @differs\n${imports}`), 'abc');
  });

  it('gives each set of tests its turn', () => {
    const files = findTestFiles(ROOT);
    for (const [path, sets] of Object.entries(TURNS)) {
      const job = planJobs(files.filter((file) => file.path === path))[0] ?? assert.fail(path);
      assert.equal(TURN_CYCLE % sets.length, 0, path);
      const kept = sets.map((_, seed) =>
        sets.flat().filter((title) => !listOmittedTitles(job, seed).includes(title)),
      );
      assert.deepEqual(kept, sets);
    }
  });
});
