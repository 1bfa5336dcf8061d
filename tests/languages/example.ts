/**
 * Tests one of the language examples in clients/. The example is copied next to the API definitions, built as its
 * README describes, and then run while another user sends it messages. The run outlasts the token lifetime, so the
 * example's connection is closed several times.
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MAVEN_ENV } from '../jvm-options.ts';
import type { ServerUnderTest, ServerUnderTestOptions } from '../harness/server-under-test.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PASSWORD = 'correct horse';
const TOKEN_MS = 8000;
const WRITING_MS = 20_000;
const PAUSE_MS = 50;
const CALL_MS = 200;
/** A JVM starts slowly on a busy machine. */
const START_MS_MAX = 60_000;

/** The server options for these tests. */
export const SHORT_TOKENS: ServerUnderTestOptions = {
  env: { PARLEY_ACCESS_TOKEN_TTL_MS: String(TOKEN_MS) },
};

export class Example {
  readonly #root = mkdtempSync(join(tmpdir(), 'parley-example-'));
  readonly folder: string;

  constructor(language: string, parent = 'clients') {
    this.folder = join(this.#root, parent, language);
    cpSync(join(ROOT, parent, language), this.folder, { recursive: true });
    cpSync(join(ROOT, 'proto'), join(this.#root, 'proto'), { recursive: true });
    // npx looks for buf here.
    cpSync(join(ROOT, 'package.json'), join(this.#root, 'package.json'));
    symlinkSync(join(ROOT, 'node_modules'), join(this.#root, 'node_modules'));
  }

  remove(): void {
    rmSync(this.#root, { recursive: true, force: true });
  }

  /** Returns the command in the example's README that starts with this prefix. */
  findCommand(beginning: string): string {
    const readme = readFileSync(join(this.folder, 'README.md'), 'utf8');
    const command = readme.split('\n').find((line) => line.startsWith(beginning));
    assert.ok(command !== undefined, `no ${beginning} in the README`);
    return command;
  }

  /** Runs a command from the example's README in the example's directory. */
  async run(command: string): Promise<string> {
    const options = { cwd: this.folder, env: MAVEN_ENV, maxBuffer: 64 * 2 ** 20 };
    return (await promisify(execFile)('bash', ['-ec', command], options)).stdout;
  }

  /** Runs the README's commands for `ana` and `bob` until Bob has sent a message. Both commands start with `program`. */
  async runReadmeChat(server: ServerUnderTest, program: string, setup = ''): Promise<void> {
    const runUntil = async (user: string, pattern: RegExp, anaId = ''): Promise<string> => {
      const command = this.findCommand(`${program} 127.0.0.1:8080 ${user} `)
        .replace('127.0.0.1:8080', new URL(server.url).host)
        .replace('usr_…', anaId);
      // Use a separate process group, because `go run` starts the program as a child process.
      const child = spawn('bash', ['-ec', `${setup}\n${command}`], {
        cwd: this.folder,
        detached: true,
      });
      let output = '';
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (bytes: Buffer) => (output += bytes.toString()));
      try {
        const match = await waitFor(
          () => pattern.exec(output),
          () => `${String(pattern)} from ${command}: ${output}`,
          { timeoutMs: START_MS_MAX },
        );
        return match[0];
      } finally {
        if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
      }
    };
    const anaId = await runUntil('ana', /(?<=signed in as )usr_\w+(?=\s)/);
    await runUntil('bob', /sent with sequence 1/, anaId);
  }

  /** Checks that the example signs in, sends, and then receives every message exactly once and in order. */
  async assertReceivesAll(
    server: ServerUnderTest,
    [program = '', ...args]: readonly string[],
  ): Promise<void> {
    const writer = new Writer(server.url);
    const to = `direct:${await writer.signIn()}`;
    const all = [...args, new URL(server.url).host, 'follower', PASSWORD, to, 'Hello'];
    const child = spawn(program, all, { cwd: this.folder, stdio: ['ignore', 'pipe', 'pipe'] });
    let [out, stderr] = ['', ''];
    child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()));
    child.stderr.on('data', (bytes: Buffer) => (stderr += bytes.toString()));
    const exited = once(child, 'exit');
    try {
      const hasSent = (): boolean => /^sent with sequence 1\r?$/m.test(out);
      await waitFor(hasSent, 'its message', { timeoutMs: START_MS_MAX }).catch((error: unknown) => {
        throw new Error(`${out}\n${stderr}`, { cause: error });
      });
      const id = /^signed in as (usr_\w+)\r?$/m.exec(out)?.[1] ?? '';
      // Messages from before the example's first connection are not delivered to it, so keep sending until it receives
      // one.
      const isReceiving = async (): Promise<boolean> => {
        await writer.send(id, 'Are you there?');
        return out.includes(': Are you there?');
      };
      await waitFor(isReceiving, 'its first connection', {
        timeoutMs: START_MS_MAX,
        intervalMs: CALL_MS,
      });
      const count = await writer.write(id);
      const seen = (): string[] =>
        [...out.matchAll(/^usr_\w+: (\d+)\r?$/gm)].map(([, n = '']) => n);
      await waitFor(() => seen().length >= count, 'the last message', {
        timeoutMs: START_MS_MAX,
      }).catch(() => undefined);
      const written = Array.from({ length: count }, (_, i) => String(i + 1));
      assert.deepEqual(seen(), written, stderr);
    } finally {
      child.kill('SIGKILL');
      await exited;
    }
  }
}

interface AuthResponse {
  readonly tokens?: { readonly accessToken: string; readonly userId: string };
  readonly reason?: string;
}

/** A user who messages the example over REST. */
class Writer {
  readonly #url: string;
  readonly #username = `writer-${Date.now().toString(36)}`;
  #token = '';

  constructor(url: string) {
    this.#url = url;
  }

  async signIn(): Promise<string> {
    const account = { username: this.#username, password: PASSWORD };
    const { tokens } = await this.#post('/v1/auth/signup', account);
    assert.ok(tokens !== undefined);
    this.#token = tokens.accessToken;
    return tokens.userId;
  }

  /** Sends 1, 2, 3, … and returns the count. */
  async write(user: string): Promise<number> {
    const end = performance.now() + WRITING_MS;
    let count = 0;
    while (performance.now() < end) {
      await this.send(user, String(++count));
      await sleep(PAUSE_MS);
    }
    return count;
  }

  /** The writer's token is also short-lived and may expire while a request is in flight. */
  async send(user: string, text: string): Promise<void> {
    const path = `/v1/conversations/direct:${user}/messages`;
    const body = { message: { text: { body: text } } };
    while ((await this.#post(path, { body })).reason === 'TOKEN_EXPIRED') await this.signIn();
  }

  async #post(path: string, body: object): Promise<AuthResponse> {
    const response = await fetch(`${this.#url}${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', authorization: `Bearer ${this.#token}` },
      body: JSON.stringify(body),
    });
    const answer = (await response.json()) as AuthResponse;
    assert.ok(response.ok || answer.reason === 'TOKEN_EXPIRED', `${path}: ${response.status}`);
    return answer;
  }
}
