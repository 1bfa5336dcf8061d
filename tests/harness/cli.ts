/** Runs the `parley` command for tests and benchmarks, with the flags of `npm run parley`. */
import { execFile, spawn, type ChildProcess, type PromiseWithChild } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { getNodeArguments } from './checkout.ts';
import type { ServerUnderTest } from './server-under-test.ts';
import type { ServerEnv } from './settings.ts';

const ENTRY_POINT = 'tools/parley.ts';
/** This checkout's program, for a server that starts through the CLI. */
export const PARLEY: string = fileURLToPath(new URL(`../../${ENTRY_POINT}`, import.meta.url));

interface CliOptions {
  /** The command's whole environment. The default is that of this process. */
  readonly env?: NodeJS.ProcessEnv;
}

export interface CliResult {
  readonly code: number | null;
  /** Standard output. */
  readonly out: string;
  /** Standard error. */
  readonly output: string;
}

/** Runs a command that must succeed. If it fails, the error has its `code`, `stdout` and `stderr`. */
export function execParley(
  args: readonly string[],
  options: CliOptions = {},
): PromiseWithChild<{ stdout: string; stderr: string }> {
  return promisify(execFile)(process.execPath, getArguments(args), options);
}

/** Runs a command that may fail. */
export function runParley(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  return waitForExit(spawnParley(args, options));
}

export function spawnParley(args: readonly string[], options: CliOptions = {}): ChildProcess {
  return spawn(process.execPath, getArguments(args), {
    ...options,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

export function waitForExit(child: ChildProcess): Promise<CliResult> {
  let [out, output] = ['', ''];
  child.stdout?.on('data', (bytes: Buffer) => (out += bytes.toString()));
  child.stderr?.on('data', (bytes: Buffer) => (output += bytes.toString()));
  return new Promise((done) => child.once('close', (code) => done({ code, out, output })));
}

/** Runs commands with the settings of a server, whether or not the server is running. */
export class CliRunner {
  protected readonly server: ServerUnderTest;

  constructor(server: ServerUnderTest) {
    this.server = server;
  }

  start(args: readonly string[], more: ServerEnv = {}): ChildProcess {
    return spawnParley(args, { env: { ...process.env, ...this.server.settings, ...more } });
  }

  run(args: readonly string[], more: ServerEnv = {}): Promise<CliResult> {
    return waitForExit(this.start(args, more));
  }
}

function getArguments(args: readonly string[]): string[] {
  return [...getNodeArguments(ENTRY_POINT), ...withWorkspace(args)];
}

/** Tests use workspace accounts, so `token create` without `--app` requests the workspace. */
function withWorkspace(args: readonly string[]): readonly string[] {
  const line = args.join(' ');
  const isBackend = /(^| )token create .*--scope (?!(admin|edge|chat)( --|$))/.test(line);
  return isBackend && !/ --app[ =]/.test(line) ? [...args, '--scope', 'workspace'] : args;
}
