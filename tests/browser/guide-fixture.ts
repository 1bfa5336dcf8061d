/** Follows the first step of docs/build/add-chat-to-your-app.md, and runs the manual's code outside the checkout. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { parseBlocks, ROOT } from '../manual/blocks.ts';
import { Backend } from '../system/server-api/backend.ts';
import type { ServerEnv } from '../harness/settings.ts';
import { RunningServer } from './running-server.ts';

export const GUIDE = 'add-chat-to-your-app.md';

/** Returns the code blocks of a page in docs/build, or of one section without its subsections. */
export function readBlocks(page: string, heading?: string): string[] {
  const text = readFileSync(join(ROOT, 'docs/build', page), 'utf8');
  const section =
    heading === undefined
      ? text
      : text.split(/^##+ /m).find((one) => one.startsWith(`${heading}\n`));
  assert.ok(section, `${page} has no section "${heading}"`);
  return parseBlocks(page, section).map(({ code }) => code);
}

export class GuideFixture {
  readonly server: RunningServer;
  /** Replaces the reader's home folder. */
  readonly home: string = mkdtempSync(join(tmpdir(), 'parley-guide-'));
  #port = 0;
  #vitePort = 0;
  #token = '';
  #stopHost: (() => Promise<unknown>) | undefined;

  constructor(env: ServerEnv = {}) {
    this.server = new RunningServer(() => {
      const [start = ''] = this.readCode(GUIDE);
      const settings = [...start.matchAll(/(\w+)=(\S+)/g)].map(([, name, value]) => [name, value]);
      return { ...(Object.fromEntries(settings) as ServerEnv), ...env };
    });
  }

  /** The origin of the reader's app. */
  get origin(): string {
    return `http://localhost:${this.#port}`;
  }

  async start(): Promise<Backend> {
    this.#port = await findFreePort();
    this.#vitePort = await findFreePort();
    await this.server.start();
    const [, setup = ''] = this.readCode(GUIDE);
    // The npm script could rebuild the web client while other tests are using it.
    const script = setup.replaceAll('npm run -s parley --', 'node tools/parley.ts');
    const output = await this.run(`${script}\necho $SERVICE_TOKEN`);
    this.#token = output.trim().split('\n').at(-1) ?? '';
    return new Backend(this.server.url, this.#token);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#stopHost?.(), this.server.stop()]);
    rmSync(this.home, { recursive: true, force: true });
  }

  /** Like `readBlocks`, but with this test's ports and home folder. */
  readCode(page: string, heading?: string): string[] {
    return readBlocks(page, heading).map((code) =>
      code
        .replaceAll(/3000|5173/g, (port) => String(port === '3000' ? this.#port : this.#vitePort))
        .replaceAll('http://127.0.0.1:8080', () => this.server.url)
        .replaceAll(/(?<=^| )~(?=\/|$)/gm, () => this.home),
    );
  }

  write(path: string, code: string): void {
    mkdirSync(dirname(join(this.home, path)), { recursive: true });
    writeFileSync(join(this.home, path), code);
  }

  /** Starts in the checkout, like the reader's terminal. */
  async run(script: string): Promise<string> {
    const options = { cwd: ROOT, env: this.#getEnv() };
    const { stdout } = await promisify(execFile)('sh', ['-ec', script], options).catch(
      (error: Error & { stdout: string }) => assert.fail(`${error.message}\n${error.stdout}`),
    );
    return stdout;
  }

  /** Replaces the running app, and waits until the new one responds. */
  async serve(folder: string, script: string): Promise<void> {
    await this.#stopHost?.();
    const options = { cwd: join(this.home, folder), env: this.#getEnv(), detached: true };
    const app = spawn('sh', ['-ec', script], options);
    const closed = once(app, 'close');
    this.#stopHost = () => {
      this.#stopHost = undefined;
      if (app.pid !== undefined && app.exitCode === null) process.kill(-app.pid, 'SIGKILL');
      return closed;
    };
    let log = '';
    for (const stream of [app.stdout, app.stderr])
      stream.on('data', (chunk) => (log += String(chunk)));
    const hasSettled = async (): Promise<unknown> =>
      app.exitCode !== null || fetch(this.origin).catch(() => false);
    await waitFor(hasSettled, () => log, { timeoutMs: 300_000 });
    assert.equal(app.exitCode, null, log);
  }

  /** Omits what `npm run` adds, so that an app cannot use the checkout's tools. */
  #getEnv(): NodeJS.ProcessEnv {
    const isOwn = /^npm_(package|lifecycle|config_(local_prefix|loglevel))/;
    const path = (process.env['PATH'] ?? '').split(delimiter);
    return {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOwn.test(name))),
      PATH: path.filter((folder) => !folder.endsWith('node_modules/.bin')).join(delimiter),
      PARLEY_DATA_DIR: this.server.dataDir,
      SERVICE_TOKEN: this.#token,
      NEXT_TELEMETRY_DISABLED: '1',
      npm_config_audit: 'false',
    };
  }
}
