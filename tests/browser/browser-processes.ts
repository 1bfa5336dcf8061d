/** Manages the processes of a single browser, which run with a temporary home directory. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';

const START_MS = 110_000;
const LOG_CHARS_MAX = 4000;

export class BrowserProcesses {
  readonly home: string = mkdtempSync(join(tmpdir(), 'parley-engine-'));
  #log = '';

  /** The program inherits only the PATH, so it does not use the user's display, proxy or profile. */
  start(
    program: string,
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
  ): ChildProcessByStdio<null, Readable, Readable> {
    const child = spawn(program, args, {
      env: {
        PATH: process.env['PATH'],
        HOME: this.home,
        TMPDIR: this.home,
        LANG: 'C.UTF-8',
        DBUS_SESSION_BUS_ADDRESS: 'disabled:',
        NO_AT_BRIDGE: '1',
        ...env,
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const log = (text: unknown): void => {
      this.#log = (this.#log + String(text)).slice(-LOG_CHARS_MAX);
    };
    child.on('error', log);
    for (const stream of [child.stdout, child.stderr]) stream.on('data', log);
    return child;
  }

  /** Retries `attempt` while the programs are starting. On timeout, the error includes their output. */
  async waitForStart<T>(attempt: () => T | Promise<T>): Promise<T> {
    return waitForSuccess(attempt, { timeoutMs: START_MS }).catch((cause: unknown) => {
      throw new Error(`The browser did not start. ${String(cause)}\n${this.#log}`);
    });
  }

  /** Kills the programs and all their descendants, including those whose parent has exited. */
  async stop(): Promise<void> {
    await waitFor(() => {
      const pids = readdirSync('/proc').filter((pid) => /^\d+$/.test(pid) && this.#owns(pid));
      for (const pid of pids) killIfRunning(Number(pid));
      return pids.length === 0;
    }, 'the processes of the browser to exit');
    rmSync(this.home, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Only processes launched by `start` and their descendants have this unique home folder in their environment. */
  #owns(pid: string): boolean {
    try {
      return readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0').includes(`HOME=${this.home}`);
    } catch {
      // The process has exited, or belongs to another user.
      return false;
    }
  }
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
