// @covers broker/consensus
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { InvariantViolation } from '../../../core/invariant.ts';
import { after, before, describe, it } from 'mocha';
import type { Mutant } from './mutant.ts';
import { MUTANTS } from './mutants.ts';

const PROOF = fileURLToPath(new URL('./', import.meta.url));
const ROOM = join(PROOF, '..');
const CORE = join(ROOM, '../../core');
const SCRIPTS = join(PROOF, 'testdata');
const PUBLISHED = join(PROOF, 'MUTANTS.md');

/** The number of random histories per mutant. `simulation.full.test.ts` runs more against the unmodified core. */
const SEEDS_MAX = 12;
const STEPS = 1_500;

/**
 * Records how a mutant was caught: the names of the failing scripts, and the first failing seed along with the rule
 * that it violated.
 */
interface MutantResult {
  readonly mutant: Mutant;
  readonly scripts: readonly string[];
  readonly seed: string;
}

/** The functions that the test calls in a mutant's copy of the core. */
interface MutatedCore {
  runTranscript(script: string): string;
  simulate(seed: number, steps: number): unknown;
}

describe('consensus mutants', () => {
  const verdicts: MutantResult[] = [];
  const scripts = new Map<string, string>();
  let folder = '';

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-mutants-'));
    writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
    for (const file of readdirSync(SCRIPTS).sort())
      scripts.set(file.replace('.txt', ''), readFileSync(join(SCRIPTS, file), 'utf8'));
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const mutant of MUTANTS)
    it(`${mutant.name} is detected`, async () => {
      const verdict = await testMutant(mutant, join(folder, mutant.name), scripts);
      verdicts.push(verdict);
      const isNoticed = verdict.scripts.length > 0 || verdict.seed !== '';
      assert.ok(isNoticed, `${mutant.name} survives: ${mutant.fault}`);
    });

  after(() => {
    if (process.env['WRITE_REPORTS'] === '1' && verdicts.length === MUTANTS.length)
      writeFileSync(PUBLISHED, formatReport(verdicts, scripts.size));
  });
});

async function testMutant(
  mutant: Mutant,
  folder: string,
  scripts: ReadonlyMap<string, string>,
): Promise<MutantResult> {
  const room = join(folder, 'broker/consensus');
  for (const file of ['bytes.ts', 'invariant.ts', 'testing/seeded-random.ts'])
    cpSync(join(CORE, file), join(folder, 'core', file));
  cpSync(ROOM, room, {
    recursive: true,
    filter: (path) => !/\.(test\.ts|txt|md)$/.test(path),
  });
  const path = join(room, `${mutant.file}.ts`);
  writeFileSync(path, applyMutation(readFileSync(path, 'utf8'), mutant));
  const load = (file: string): Promise<unknown> => import(pathToFileURL(join(room, file)).href);
  const { runTranscript } = (await load('proof/transcript.ts')) as Pick<
    MutatedCore,
    'runTranscript'
  >;
  const { simulate } = (await load('proof/simulation.ts')) as Pick<MutatedCore, 'simulate'>;
  return {
    mutant,
    scripts: [...scripts]
      .filter(([, text]) => captureOutput(() => runTranscript(text)) !== text)
      .map(([name]) => name),
    seed: findFirstFailure(SEEDS_MAX, (i) => simulate(i + 1, STEPS)),
  };
}

/** Applies the mutant's change to the file. Whitespace in `find` matches any whitespace. */
function applyMutation(text: string, mutant: Mutant): string {
  const escaped = mutant.find.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&').replaceAll(/\s+/g, '\\s+');
  const places = [...text.matchAll(new RegExp(escaped, 'g'))];
  assert.equal(
    places.length,
    1,
    `${mutant.name}: its text stands ${places.length} times in ${mutant.file}.ts`,
  );
  return text.replace(new RegExp(escaped), () => mutant.replace);
}

function captureOutput(run: () => string): string {
  try {
    return run();
  } catch (thrown) {
    return getViolatedRule(thrown);
  }
}

/** Returns the first of `count` runs to fail, formatted as `number: rule`, or '' if they all pass. */
function findFirstFailure(count: number, run: (i: number) => void): string {
  for (let i = 0; i < count; i++) {
    try {
      run(i);
    } catch (thrown) {
      return `${i + 1}: ${getViolatedRule(thrown)}`;
    }
  }
  return '';
}

/** Each copy has its own InvariantViolation class, so match by name. */
function getViolatedRule(thrown: unknown): string {
  if (!(thrown instanceof Error)) return 'thrown';
  return thrown.name === InvariantViolation.name
    ? (thrown as InvariantViolation).rule
    : thrown.name;
}

function formatReport(verdicts: readonly MutantResult[], scriptCount: number): string {
  const rows = verdicts.map(({ mutant, scripts, seed }) => {
    const more = scripts.length > 1 ? ` and ${scripts.length - 1} more` : '';
    const cells = [mutant.name, mutant.fault, `${scripts[0] ?? '—'}${more}`, seed || '—'];
    return `| ${cells.join(' | ')} |`;
  });
  const killedBy = (has: (verdict: MutantResult) => boolean): number => verdicts.filter(has).length;
  return `# Mutants of the consensus core

A mutant is a copy of the core with one injected bug, usually one found in a real Raft implementation. This table
shows what detects each mutant: the first of ${scriptCount} scripts (\`testdata/\`), and the first of ${SEEDS_MAX} random histories
of ${STEPS} steps, with the rule that was violated. Random histories miss most of the bugs, so the
scripts are needed.

\`.ci/nightly broker/consensus\` regenerates the table.

${verdicts.length} mutants: ${killedBy((verdict) => verdict.scripts.length > 0)} detected by scripts, ${killedBy(({ seed }) => seed !== '')} by seeds, ${killedBy((verdict) => verdict.scripts.length === 0 && verdict.seed === '')} undetected.

| mutant | fault | scripts | seed |
| --- | --- | --- | --- |
${rows.join('\n')}
`;
}
