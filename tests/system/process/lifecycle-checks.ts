/** Shared helpers for server lifecycle tests, including tests in which startup is expected to fail. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createServer, type Server } from 'node:net';
import { type ServerUnderTest, SERVER_MAIN } from '../../harness/server-under-test.ts';

const END_DEADLINE_MS = 30_000;

export interface ExitResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the server until it exits, under a wrapper command if one is given. A server that starts successfully is killed at the deadline. */
export function runUntilExit(
  env: Readonly<Record<string, string>>,
  flags: readonly string[] = [],
  below: readonly string[] = [],
): Promise<ExitResult> {
  const [program = '', ...args] = [...below, process.execPath, SERVER_MAIN, ...flags];
  const child = spawn(program, args, {
    env: { ...process.env, UV_THREADPOOL_SIZE: '16', ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [stdout, stderr] = ['', ''];
  child.stdout.on('data', (bytes: Buffer) => (stdout += bytes.toString()));
  child.stderr.on('data', (bytes: Buffer) => (stderr += bytes.toString()));
  const late = setTimeout(() => child.kill('SIGKILL'), END_DEADLINE_MS);
  return new Promise((done) => {
    child.once('close', (code, signal) => {
      clearTimeout(late);
      done({ code, signal, stdout, stderr });
    });
  });
}

/** Starts a server on the data directory of the stopped `server`, and asserts that it fails with these messages. */
export async function assertStartFails(
  server: ServerUnderTest,
  words: readonly RegExp[],
  env: Readonly<Record<string, string>> = {},
  code = 1,
): Promise<ExitResult> {
  const ended = await runUntilExit({ ...server.settings, ...env });
  assert.equal(ended.code, code, `${ended.signal ?? ''} ${ended.stderr}`);
  assert.equal(ended.stdout, '', 'no ready line');
  const line = ended.stderr.split('\n').find((one) => one.startsWith('Parley could not start: '));
  assert.ok(line !== undefined, ended.stderr);
  for (const word of words) assert.match(line, word);
  assert.ok(!/\n\s+at /.test(ended.stderr), `a stack trace helps nobody: ${ended.stderr}`);
  const beside = ended.stderr
    .replace(/^Created a new key file: .*\n.*Save a copy.*\n/m, '')
    .split('\n')
    .filter((one) => one !== '' && one !== line);
  for (const one of beside) assert.match(one, /^\{"level":"info"/, 'nothing beside it that alarms');
  return ended;
}

/** Binds a port, as if an unrelated program were using it. */
export async function occupyPort(): Promise<{ readonly port: number; close(): void }> {
  const server: Server = createServer();
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const address = server.address();
  assert.ok(typeof address === 'object' && address !== null);
  return { port: address.port, close: () => server.close() };
}
