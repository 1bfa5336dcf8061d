/** Helpers that start a server from the command line and have two users chat through it. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { waitForReadyUrl } from '../harness/ready-line.ts';
import { waitFor } from '../../core/testing/wait-for.ts';

/** The first start also has to install dependencies and compile. */
const READY_DEADLINE_MS = 5 * 60_000;
const OUTPUT_CHARS_MAX = 64 * 1024;

/** The host's network settings, which commands need in order to install packages. */
const NETWORK = [
  ...['HTTP_PROXY', 'HTTPS_PROXY', 'NO_PROXY', 'http_proxy', 'https_proxy', 'no_proxy'],
  ...['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE', 'SSL_CERT_DIR', 'npm_config_registry'],
] as const;

export function getNetworkSettings(): Record<string, string> {
  return Object.fromEntries(
    NETWORK.flatMap((name) => {
      const value = process.env[name];
      return value === undefined ? [] : [[name, value]];
    }),
  );
}

export interface Command {
  readonly command: string;
  readonly cwd: string;
  /** Used instead of this process's environment, so that the test's Node installation does not leak into the command. */
  readonly env: Readonly<Record<string, string>>;
}

class RunningCommand {
  readonly url: string;
  readonly #child: ChildProcess;
  readonly #getOutput: () => string;

  private constructor(child: ChildProcess, url: string, output: () => string) {
    this.#child = child;
    this.url = url;
    this.#getOutput = output;
  }

  /** Runs the command in its own shell and process group, and waits for the ready line. */
  static async start({ command, cwd, env }: Command): Promise<RunningCommand> {
    const child = spawn('sh', ['-c', command], { cwd, env, detached: true });
    let output = '';
    child.stderr.on('data', (bytes: Buffer) => {
      output = (output + bytes.toString()).slice(-OUTPUT_CHARS_MAX);
    });
    try {
      return new RunningCommand(
        child,
        await waitForReadyUrl(child, READY_DEADLINE_MS),
        () => output,
      );
    } catch (thrown) {
      throw new TypeError(`${command}: ${String(thrown)}\n${output}`);
    }
  }

  /** The command's stderr output. */
  get output(): string {
    return this.#getOutput();
  }

  /** Signals the command and all of its child processes at once. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const { pid, exitCode, signalCode } = this.#child;
    if (pid === undefined || exitCode !== null || signalCode !== null) return;
    // Wait for 'exit' instead of 'close', because PostgreSQL briefly outlives a kill and keeps the streams open.
    const exited = once(this.#child, 'exit');
    process.kill(-pid, signal);
    await exited;
  }
}

/** Starts the server, has two users chat, kills and restarts the server, and reads the messages back. Returns the output of both runs. */
export async function assertChatSurvivesKill(command: Command): Promise<readonly [string, string]> {
  const first = await RunningCommand.start(command);
  let again: (url: string) => Promise<void>;
  try {
    again = await exchangeMessage(first.url);
  } finally {
    await first.end('SIGKILL');
  }
  const second = await RunningCommand.start(command);
  try {
    await again(second.url);
    await waitForWebClient(second);
  } finally {
    await second.end('SIGTERM');
  }
  return [first.output, second.output];
}

/** A clone builds the web client in the background, so its ready line does not show that the build works. */
async function waitForWebClient(server: RunningCommand): Promise<void> {
  const readStatus = async (): Promise<number | undefined> => {
    const page = await fetch(server.url);
    return (await page.text()).includes('being built') ? undefined : page.status;
  };
  const timing = { timeoutMs: READY_DEADLINE_MS, intervalMs: 500 };
  assert.equal(await waitFor(readStatus, 'the web client', timing), 200, server.output);
}

/** Two users sign up, one sends a message and the other reads it. Returns a function that reads it again. */
async function exchangeMessage(url: string): Promise<(url: string) => Promise<void>> {
  const ana = await call(url, 'signup', { username: 'ana', password: 'correct horse' });
  const bob = await call(url, 'signup', { username: 'bob', password: 'correct horse' });
  const message = { receiver_id: bob['user_id'], message_type: 'text', content: 'Hello Bob' };
  await call(url, 'messages', message, ana['access_token']);
  const reads = async (where: string): Promise<void> => {
    const path = `get-chat-history?user_id=${String(ana['user_id'])}`;
    const history = await call(where, path, undefined, bob['access_token']);
    assert.match(JSON.stringify(history), /"content":"Hello Bob"/);
  };
  await reads(url);
  return reads;
}

async function call(
  url: string,
  path: string,
  body?: object,
  token?: unknown,
): Promise<Record<string, unknown>> {
  const headers: Record<string, string> = { 'content-type': 'application/json' };
  if (typeof token === 'string') headers['authorization'] = `Bearer ${token}`;
  const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const answer = await fetch(`${url}/${path}`, { headers, ...sent });
  const text = await answer.text();
  assert.ok(answer.ok, `${path}: ${answer.status} ${text}`);
  return JSON.parse(text) as Record<string, unknown>;
}
