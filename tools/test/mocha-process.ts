/** Runs one job in a mocha process and reports how it ended. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Job } from './jobs.ts';
import type { Kind, TestFile } from './test-files.ts';

/** Mocha does nothing if it is started through a symlink, which this resolves. */
const MOCHA = fileURLToPath(import.meta.resolve('../../node_modules/mocha/lib/cli/cli.js'));
const CONFIG = fileURLToPath(new URL('../../.mocharc.json', import.meta.url));
const PROPERTY_SEED = fileURLToPath(
  new URL('../../core/testing/property-seed.ts', import.meta.url),
);
const IN_MEMORY_ONLY = fileURLToPath(new URL('./in-memory-only.ts', import.meta.url));

const MINUTE_MS = 60_000;
/** These timeouts are only meant to stop tests and jobs that hang, so they are much longer than the usual run times. */
const LIMITS: Readonly<Record<Kind, { readonly testMs: number; readonly jobMs: number }>> = {
  unit: { testMs: 20_000, jobMs: 10 * MINUTE_MS },
  int: { testMs: MINUTE_MS, jobMs: 15 * MINUTE_MS },
  sys: { testMs: 3 * MINUTE_MS, jobMs: 15 * MINUTE_MS },
  full: { testMs: 10 * MINUTE_MS, jobMs: 30 * MINUTE_MS },
  soak: { testMs: 90 * MINUTE_MS, jobMs: 120 * MINUTE_MS },
};
/** How long a job's servers and browsers have to shut down when the job is stopped. */
const SHUTDOWN_MS = 15_000;
const OUTPUT_CHARS_MAX = 16 * 1024;

export interface Failure {
  /** Undefined if the whole process failed, or if mocha does not know the file. */
  readonly file: string | undefined;
  readonly title: string;
  /** The error's message and stack. */
  readonly detail: string;
}

export interface JobResult {
  readonly passed: number;
  readonly failures: readonly Failure[];
  /** The tail of the process's stdout and stderr. */
  readonly output: string;
  /** True if the chat checker found a lost, duplicated or reordered message. */
  readonly hasViolation: boolean;
  readonly seconds: number;
  /** The passed tests of each file, and their time without hooks. A file in which no test passed has no entry. */
  readonly files: ReadonlyMap<string, { readonly passed: number; readonly seconds: number }>;
}

interface MochaReport {
  readonly stats: { readonly passes: number };
  readonly passes: readonly { readonly file?: string; readonly duration?: number }[];
  readonly failures: readonly {
    readonly file?: string;
    readonly fullTitle: string;
    readonly err: { readonly message?: string; readonly stack?: string };
  }[];
}

export interface MochaOptions {
  readonly root: string;
  readonly signal: AbortSignal;
  readonly env?: Readonly<Record<string, string>>;
  /** Tests whose full title contains one of the returned strings do not run. */
  readonly listOmitted?: (job: Job) => readonly string[];
}

export async function runMocha(
  job: Job,
  { root, signal, env, listOmitted }: MochaOptions,
): Promise<JobResult> {
  const omitted = listOmitted?.(job) ?? [];
  const began = performance.now();
  const folder = mkdtempSync(join(tmpdir(), 'parley-job-'));
  const [reportFile, violationsFile] = [join(folder, 'report.json'), join(folder, 'violations')];
  // Use a separate process group, so that any processes the job leaves behind can be killed.
  const child = spawn(process.execPath, buildMochaArguments(job, reportFile, omitted), {
    cwd: root,
    env: {
      ...process.env,
      ...env,
      UV_THREADPOOL_SIZE: '16',
      // The jobs keep every core busy, so at low priority, video renditions would not be generated in time.
      PARLEY_MEDIA_PRIORITY: 'normal',
      // Fewer heartbeats leave more CPU for the tests. Fault injection tests restore the default.
      PARLEY_ELECTION_TIMEOUT_MS: '1000',
      // An import would send a developer's token to the real Slack.
      SLACK_TOKEN: '',
      // The default depends on the machine.
      PARLEY_GATEWAY_THREADS: '1',
      SOAK: job.kind === 'soak' ? '1' : '',
      VIOLATIONS_FILE: violationsFile,
    },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output = (output + text).slice(-OUTPUT_CHARS_MAX);
    });
  const closed = once(child, 'close');
  const deadline = AbortSignal.timeout(LIMITS[job.kind].jobMs);
  const stop = AbortSignal.any([signal, deadline]);
  await once(child, 'exit', { signal: stop }).catch(() => shutDown(child));
  signalGroup(child, 'SIGKILL');
  // Do not wait indefinitely, because a process that has left the process group may be holding the pipes open.
  await Promise.race([closed, sleep(1000, undefined, { ref: false })]);

  const report = existsSync(reportFile)
    ? (JSON.parse(readFileSync(reportFile, 'utf8')) as MochaReport)
    : undefined;
  const hasViolation = existsSync(violationsFile);
  rmSync(folder, { recursive: true, force: true });
  const failures = (report?.failures ?? []).map(
    ({ file, fullTitle, err: { message = '', stack = '' } }) => ({
      file: findPath(job, file),
      title: fullTitle,
      detail: stack.includes(message) ? stack : `${message}\n${stack}`,
    }),
  );
  // Treat a missing report as a failure. Otherwise, a test that exits the process with status 0 would silently skip
  // every test after it.
  if (failures.length === 0 && (report === undefined || child.exitCode !== 0)) {
    const cause = deadline.aborted
      ? `did not finish in ${LIMITS[job.kind].jobMs / MINUTE_MS} minutes`
      : `exited with ${child.exitCode ?? child.signalCode}${report ? '' : ' before its report'}`;
    failures.push({
      file: undefined,
      title: 'mocha',
      detail: `The process ${cause}. See its output.`,
    });
  }
  const seconds = (performance.now() - began) / 1000;
  const files = new Map<string, { passed: number; seconds: number }>();
  for (const { file, duration = 0 } of report?.passes ?? []) {
    const path = findPath(job, file) ?? job.name;
    const total = files.get(path) ?? { passed: 0, seconds: 0 };
    files.set(path, { passed: total.passed + 1, seconds: total.seconds + duration / 1000 });
  }
  return { passed: report?.stats.passes ?? 0, failures, output, hasViolation, seconds, files };
}

/**
 * Returns the files that failed or may not have finished. An uncaught error can end the process before it reaches the
 * remaining files.
 */
export function listFailedFiles(job: Job, { failures, files }: JobResult): TestFile[] {
  return job.files.filter(({ path }) =>
    failures.some(({ file }) => file === path || file === undefined || !files.has(path)),
  );
}

function findPath(job: Job, absolutePath: string | undefined): string | undefined {
  return job.files.find(({ path }) => absolutePath?.endsWith(`/${path}`))?.path;
}

function buildMochaArguments(
  { kind, files }: Job,
  reportFile: string,
  omitted: readonly string[],
): string[] {
  const pattern = omitted.map((title) => title.replace(/[^\w ]/g, '\\$&')).join('|');
  return [
    ...['--unhandled-rejections=strict', MOCHA],
    ...['--config', CONFIG, '--exit', '--timeout', String(LIMITS[kind].testMs)],
    ...['--reporter', 'json', '--reporter-option', `output=${reportFile}`],
    ...['--require', PROPERTY_SEED],
    ...(kind === 'unit' ? ['--require', IN_MEMORY_ONLY] : []),
    ...(omitted.length > 0 ? ['--grep', pattern, '--invert'] : []),
    ...files.map(({ path }) => path),
  ];
}

async function shutDown(child: ChildProcess): Promise<void> {
  signalGroup(child, 'SIGTERM');
  const deadline = performance.now() + SHUTDOWN_MS;
  while (performance.now() < deadline && signalGroup(child, 0)) await sleep(100);
}

/** Sends a signal to the process group. Returns true if any process in the group is still running. */
export function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals | 0): boolean {
  try {
    return pid !== undefined && process.kill(-pid, signal);
  } catch {
    return false;
  }
}
