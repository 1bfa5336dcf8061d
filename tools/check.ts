/**
 * `npm run check` runs the static checks, which CI runs beside the tests. All steps are run, two at a time, and the
 * last line of output lists the ones that failed.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { diffContents, readFolder } from './folder-content.ts';
import { RELEASES } from './releases.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const GENERATED = 'proto/gen';
const OUTPUT_BYTES_MAX = 64 << 20;
/** The compiler and the type-aware linter are Go programs, which use less CPU time if they collect garbage less often. */
const ENV = { GOGC: '400', GOMEMLIMIT: String(Math.floor(totalmem() / 2)), ...process.env };
const KNIP_FLAGS: readonly string[] = ['--no-progress', '--no-config-hints'];
/** 0.2.0 contains the whole contract of 0.1.0, but marks its read methods as free of side effects, which buf reports as breaking. */
const PROTOBUF_BASELINES = RELEASES.filter(({ name }) => name !== '0.1.0');

/** Resolves to the problems found, or to '' if the check passed. */
type Check = () => Promise<string>;
type Step = readonly [name: string, check: Check];

/** Type-aware linting reads the declarations that `tsc` writes, so these two steps must run in order. */
const TYPED_STEPS: readonly Step[] = [
  ['types', () => runBinary('tsc', ['-b'])],
  ['lint', () => runBinary('oxlint', ['--type-aware', '--deny-warnings'])],
];

const OTHER_STEPS: readonly Step[] = [
  ['format', checkFormat],
  ['buf lint', () => runBinary('buf', ['lint'])],
  ...PROTOBUF_BASELINES.map(
    ({ name, commit }): Step => [
      `buf breaking against ${name}`,
      () => withTemporaryFolder((folder) => checkBreakingChanges(commit, folder)),
    ],
  ),
  ['generated from proto/', () => withTemporaryFolder(checkGeneratedCode)],
  ['generated tables', () => run(process.execPath, ['tools/generate.ts', '--check'])],
  ['dead code', () => runBinary('knip', KNIP_FLAGS)],
  ['code that only tests use', () => runBinary('knip', ['--production', ...KNIP_FLAGS])],
];

async function checkFormat(): Promise<string> {
  const problems = await runBinary('biome', ['format', '.']);
  return problems && `${problems}\nRun: npm run format`;
}

/** The committed descriptors must exactly match the files generated from the sources. */
async function checkGeneratedCode(folder: string): Promise<string> {
  const problems = await runBinary('buf', ['generate', '--output', folder]);
  if (problems !== '') return problems;
  const lines = diffContents(
    readFolder(join(folder, GENERATED)),
    readFolder(join(ROOT, GENERATED)),
  ).map(({ path, is }) => `${GENERATED}/${path}: ${is}\n`);
  return lines.length === 0 ? '' : `${lines.join('')}Run: npm run generate`;
}

/** Deployed clients may have been built from any release, so we must not break any release's contract. */
async function checkBreakingChanges(release: string, folder: string): Promise<string> {
  // Use an archive because it also works in linked worktrees, where .git is not a directory.
  const archive = join(folder, 'contract.tar');
  const problems = await run('git', ['archive', '--output', archive, release, 'buf.yaml', 'proto']);
  if (problems !== '')
    return `${problems}\nThis check needs the released commit ${release}. Run: git fetch --unshallow`;
  return runBinary('buf', ['breaking', '--against', archive]);
}

async function withTemporaryFolder(check: (folder: string) => Promise<string>): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'parley-check-'));
  try {
    return await check(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function runBinary(name: string, args: readonly string[]): Promise<string> {
  return run(join(ROOT, 'node_modules/.bin', name), args);
}

function run(file: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(
      file,
      args,
      { cwd: ROOT, env: ENV, maxBuffer: OUTPUT_BYTES_MAX },
      (error, stdout, stderr) =>
        resolve(error === null ? '' : `${stdout}${stderr}`.trim() || error.message),
    );
  });
}

/** Returns the names of the steps that failed. */
async function runSteps(steps: readonly Step[]): Promise<string[]> {
  const failed: string[] = [];
  for (const [name, check] of steps) {
    const began = performance.now();
    const problems = await check();
    const seconds = ((performance.now() - began) / 1000).toFixed(1).padStart(6);
    process.stdout.write(`${problems === '' ? 'ok  ' : 'FAIL'} ${seconds} s  ${name}\n`);
    if (problems === '') continue;
    failed.push(name);
    process.stdout.write(`${problems.replace(/^/gm, '    ')}\n\n`);
  }
  return failed;
}

const failed = (await Promise.all([runSteps(TYPED_STEPS), runSteps(OTHER_STEPS)])).flat();
process.stdout.write(
  failed.length === 0 ? '\nAll static checks passed.\n' : `\nFAILED: ${failed.join(', ')}\n`,
);
process.exitCode = failed.length === 0 ? 0 : 1;
