/** Runs one node of a local cluster in its own process, and restarts the process whenever it exits. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, renameSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { resolveThreadFile } from '../../core/thread-file.ts';
import { computeBackoffMs } from '../../core/portable/backoff.ts';

export interface NodeProcessOptions {
  /** The node ID: 1, 2, 3 and so on. */
  readonly id: number;
  readonly flags: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The node's log file, which captures its standard error. */
  readonly logFile: string;
  readonly print: (line: string) => void;
}

const RESTART_MS = 2_000;
const RESTART_MS_MAX = 30_000;
const LOG_BYTES_MAX = 16 * 1024 * 1024;
const READY = /^Parley is ready: open (\S+) +\(WebSocket ([^,]+),/m;

export class NodeProcess {
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | undefined;
  #restartTimer: NodeJS.Timeout | undefined;
  /** The number of consecutive times that the process exited before the node became ready. */
  #failures = 0;
  #isStopping = false;
  #onSettled: (() => void) | undefined;
  /** Resolves when the node first becomes ready, or when the first attempt to start it fails. */
  readonly settled: Promise<void> = new Promise((done) => (this.#onSettled = done));
  #onSetupLink: ((link: string) => void) | undefined;
  /** Resolves once the node is ready, with '' if the cluster needs no setup. */
  readonly setupLink: Promise<string> = new Promise((done) => (this.#onSetupLink = done));
  hasServed = false;

  constructor(options: NodeProcessOptions) {
    this.#options = options;
  }

  start(): void {
    const { id, flags, env, logFile, print } = this.#options;
    const log = openLog(logFile);
    const program = fileURLToPath(resolveThreadFile('../../server/cluster-node', import.meta.url));
    // Spawn the process detached, so that Ctrl-C in the terminal only reaches the launcher, which then stops the nodes
    // before their database.
    const child = spawn(process.execPath, [...process.execArgv, program, ...flags], {
      env,
      stdio: ['ignore', 'pipe', log, 'ipc'],
      detached: true,
    });
    closeSync(log);
    this.#child = child;
    let output = '';
    child.stdout?.on('data', (bytes: Buffer) => {
      output += bytes.toString();
      const [, url, webSocketUrl] = READY.exec(output) ?? [];
      if (url === undefined) return;
      output = '';
      this.#failures = 0;
      this.hasServed = true;
      print(`node ${id} serves: process ${child.pid}, ${url}, ${webSocketUrl}`);
      this.#onSettled?.();
    });
    child.on('message', (link) => {
      if (typeof link === 'string') this.#onSetupLink?.(link);
    });
    // A process that fails to spawn does not emit 'exit'.
    child.once('error', (error) => this.#onExit(String(error)));
    child.once('exit', (code, signal) =>
      this.#onExit(signal === null ? `with code ${code}, see ${logFile}` : `by ${signal}`),
    );
  }

  /** Sends SIGTERM, then SIGKILL after the deadline. */
  async stop(deadlineMs: number): Promise<void> {
    this.#isStopping = true;
    clearTimeout(this.#restartTimer);
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const exited = once(child, 'exit');
    child.kill('SIGTERM');
    // A suspended process does not handle other signals until it is resumed.
    child.kill('SIGCONT');
    const late = setTimeout(() => child.kill('SIGKILL'), deadlineMs);
    await exited;
    clearTimeout(late);
  }

  #onExit(how: string): void {
    this.#child = undefined;
    this.#onSettled?.();
    if (this.#isStopping) return;
    const waitMs = computeBackoffMs(this.#failures++, RESTART_MS, RESTART_MS_MAX);
    const { id, print } = this.#options;
    print(`node ${id} ended ${how}; restarting it in ${waitMs / 1000} s`);
    this.#restartTimer = setTimeout(() => this.start(), waitMs);
  }
}

function openLog(path: string): number {
  if (existsSync(path) && statSync(path).size > LOG_BYTES_MAX) renameSync(path, `${path}.old`);
  return openSync(path, 'a', 0o600);
}
