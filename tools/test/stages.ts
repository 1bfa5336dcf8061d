/** Runs the gate's stages side by side. The first failure stops the others. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { toErrorMessage } from '../../core/errors.ts';
import { signalGroup } from './mocha-process.ts';
import type { RunOptions } from './test-run.ts';

const REPEATED_LINES_MAX = 40;
/** A third of a test job's share of a busy CPU. With less, a type error would be reported only at the end. */
const BACKGROUND_NICENESS = 5;

type StageContext = Pick<RunOptions, 'root' | 'signal' | 'print'>;
/** Resolves to true if the stage passed. */
export type Stage = (context: StageContext) => Promise<boolean>;

export class Stages {
  readonly #context: StageContext;
  readonly #failed = new AbortController();
  readonly #ends: Promise<void>[] = [];
  readonly #summary: string[] = [];
  #failure: readonly string[] = [];

  constructor({ root, signal, print }: StageContext) {
    this.#context = { root, print, signal: AbortSignal.any([signal, this.#failed.signal]) };
  }

  /** Starts the stage once `after` resolves, unless the run has stopped. The result never rejects. */
  add(name: string, stage: Stage, after?: Promise<unknown>): Promise<void> {
    const end = Promise.resolve(after).then(() => this.#run(name, stage));
    this.#ends.push(end);
    return end;
  }

  /** Waits for every stage, prints the summary, and resolves to true if all of them passed. */
  async finish(): Promise<boolean> {
    await Promise.all(this.#ends);
    // The failure comes last, because logs are often truncated to their last few lines.
    for (const line of ['', ...this.#summary, ...this.#failure]) this.#context.print(line);
    return !this.#context.signal.aborted;
  }

  async #run(name: string, stage: Stage): Promise<void> {
    const { signal } = this.#context;
    const began = performance.now();
    let tail: string[] = [];
    const print = (text: string): void => {
      const lines = text.split('\n');
      tail = [...tail, ...lines].slice(-REPEATED_LINES_MAX);
      for (const line of lines) this.#context.print(`[${name}] ${line}`);
    };
    const isPassed =
      !signal.aborted &&
      (await stage({ ...this.#context, print }).catch((error: unknown) => {
        print(toErrorMessage(error));
        return false;
      }));
    const status = isPassed ? 'ok' : signal.aborted ? 'stopped' : 'FAIL';
    const seconds = ((performance.now() - began) / 1000).toFixed(0);
    this.#summary.push(`${status.padEnd(7)} ${seconds.padStart(5)} s  ${name}`);
    if (status !== 'FAIL') return;
    this.#failure = ['', ...tail, `FAILED stage: ${name}`];
    this.#failed.abort();
  }
}

/**
 * A `background` command mostly uses the CPU time that the tests leave. An `uninterrupted` command finishes even if another
 * stage fails.
 */
export function createCommandStage(
  [program, ...args]: readonly [string, ...string[]],
  mode: 'normal' | 'background' | 'uninterrupted',
  env: NodeJS.ProcessEnv = process.env,
): Stage {
  return async ({ root, signal, print }) => {
    const child = spawn(program, args, {
      cwd: root,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: mode !== 'uninterrupted',
    });
    if (mode === 'background' && child.pid !== undefined) lowerPriority(child.pid);
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', print);
    const stop = (): void => void signalGroup(child, 'SIGTERM');
    if (mode !== 'uninterrupted') signal.addEventListener('abort', stop);
    await once(child, 'close').finally(() => signal.removeEventListener('abort', stop));
    return child.exitCode === 0;
  };
}

/** The process must lead its own session. */
function lowerPriority(pid: number): void {
  try {
    setPriority(pid, BACKGROUND_NICENESS);
    // Linux may divide the CPU equally between sessions, whatever the niceness of their processes. See sched(7).
    writeFileSync(`/proc/${pid}/autogroup`, String(BACKGROUND_NICENESS));
  } catch {
    // The priority affects only speed, and not every system has autogroups.
  }
}
