import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { splitJobs, toDurations } from './durations.ts';
import { planJobs, runJobs } from './jobs.ts';
import { parseTestFile, selectTestFiles, TIERS } from './test-files.ts';

const FILES = [
  'broker/a.test.ts',
  'broker/deep/b.test.ts',
  'broker/c.int.test.ts',
  'broker-two/d.test.ts',
  'tests/e.sys.test.ts',
  'tests/browser/f.full.test.ts',
  'tests/g.soak.test.ts',
].map((path) => parseTestFile(path, ''));

function select(tier: keyof typeof TIERS, ...paths: string[]): string {
  const selected = selectTestFiles(FILES, TIERS[tier].kinds, paths);
  return selected.map(({ path }) => /(\w)\.[^/]*$/.exec(path)?.[1]).join('');
}

describe('test selection', () => {
  it('assigns files to tiers by suffix', () => {
    assert.deepEqual(
      [select('fast'), select('default'), select('all'), select('soak')],
      ['abd', 'abcde', 'abcdef', 'g'],
    );
  });

  it('narrows a tier to files and folders', () => {
    assert.equal(select('fast', 'broker'), 'ab');
    assert.equal(select('all', 'broker/c.int.test.ts', 'tests'), 'cef');
  });

  it('rejects a path with no tests in the tier, and suggests the right command', () => {
    assert.throws(() => select('fast', 'tests/browser'), /npm run test:all -- tests\/browser$/);
    assert.throws(() => select('fast', 'brokr'), /no test file at brokr/);
  });

  it('rejects a file that no tier would run, and a misspelled annotation', () => {
    assert.throws(() => parseTestFile('a.system.test.ts', ''), /belongs to no test tier/);
    assert.throws(() => parseTestFile('a.test.tsx', ''), /belongs to no test tier/);
    assert.throws(() => parseTestFile('a.full.test.ts', '// @require k6'), /unknown annotation/);
  });

  it('keeps files with requirements out of npm test', () => {
    assert.throws(() => parseTestFile('a.sys.test.ts', '// @requires k6'), /only Node and npm/);
  });
});

describe('test jobs', () => {
  it('run in parallel up to the limit, but never two with the same lock', async () => {
    const files = ['// @lock pack', '// @lock pack', '', '', ''].map((text, i) =>
      parseTestFile(`${i}.sys.test.ts`, text),
    );
    const running = new Set<string>();
    const together: string[] = [];
    await runJobs(planJobs(files), { limit: 3 }, async ({ name }) => {
      running.add(name.charAt(0));
      together.push([...running].sort().join(''));
      await nextTurn();
      running.delete(name.charAt(0));
    });
    assert.equal(together.length, files.length);
    assert.equal(Math.max(...together.map(({ length }) => length)), 3);
    assert.ok(!together.some((names) => names.startsWith('01')), together.join());
  });

  it('are split into balanced parts, whatever order the files were found in', () => {
    const files = [1, 2, 3, 4].map((i) => parseTestFile(`${i}.full.test.ts`, ''));
    const durations = { '4.full.test.ts': 120 };
    for (const order of [files, files.toReversed()])
      assert.deepEqual(
        splitJobs(planJobs(order), 2, durations).map(({ jobs }) =>
          jobs.map(({ name }) => name[0]).join(''),
        ),
        ['43', '12'],
      );
  });

  it('record a duration for each file of a group', () => {
    const [job] = planJobs(
      ['a', 'b'].map((name) => parseTestFile(`${name}.full.test.ts`, '// @group g')),
    );
    assert.ok(job);
    const files = new Map(job.files.map(({ path }, i) => [path, { passed: 1, seconds: i * 10 }]));
    assert.deepEqual(toDurations(job, { seconds: 16, files }), {
      'a.full.test.ts': 3,
      'b.full.test.ts': 13,
    });
  });

  it('are added while the CPU is idle, up to a second limit', async () => {
    const files = [0, 1, 2, 3, 4, 5].map((i) => parseTestFile(`${i}.sys.test.ts`, ''));
    const peakWith = async (untilIdle: () => Promise<void>): Promise<number> => {
      let [running, peak] = [0, 0];
      await runJobs(planJobs(files), { limit: 2, idleLimit: 4, untilIdle }, async () => {
        peak = Math.max(peak, ++running);
        await nextTurn();
        running--;
      });
      return peak;
    };
    assert.equal(await peakWith(() => Promise.resolve()), 4);
    assert.equal(await peakWith(() => new Promise(() => undefined)), 2);
  });
});
