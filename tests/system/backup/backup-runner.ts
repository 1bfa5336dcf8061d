/** Runs the operator's backup commands for tests. */
import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { MAIN_HEAP_FLAG } from '../../../server/threads/heap-flags.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

export interface CliResult {
  readonly code: number | null;
  readonly out: string;
  readonly output: string;
}

export class BackupRunner {
  readonly #server: ServerUnderTest;

  constructor(server: ServerUnderTest) {
    this.#server = server;
  }

  get place(): string {
    return join(this.#server.root, 'backups');
  }

  start(args: readonly string[], more: Readonly<Record<string, string>> = {}): ChildProcess {
    return spawn(
      process.execPath,
      [MAIN_HEAP_FLAG, '--disable-warning=ExperimentalWarning', PARLEY, ...args],
      {
        env: { ...process.env, ...this.#server.settings, ...more },
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
  }

  run(args: readonly string[], more: Readonly<Record<string, string>> = {}): Promise<CliResult> {
    return waitForExit(this.start(args, more));
  }

  /** Creates a backup and returns its details. On failure, throws an error with the command's output. */
  async create(): Promise<{ readonly timeMs: number; readonly newBytes: number }> {
    const { code, out, output } = await this.run(['backup', 'to', this.place, '--json']);
    if (code !== 0) throw new TypeError(output);
    return JSON.parse(out) as { timeMs: number; newBytes: number };
  }
}

export function waitForExit(child: ChildProcess): Promise<CliResult> {
  let [out, output] = ['', ''];
  child.stdout?.on('data', (bytes: Buffer) => (out += bytes.toString()));
  child.stderr?.on('data', (bytes: Buffer) => (output += bytes.toString()));
  return new Promise((done) => child.once('close', (code) => done({ code, out, output })));
}
