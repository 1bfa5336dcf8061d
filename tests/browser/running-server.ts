/** A real server that tests can kill and restart. It has its own data directory and listens on an arbitrary free port. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePort } from '../../core/testing/free-port.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const MAIN = join(ROOT, 'server/main.ts');
/** Startup normally takes a second or two, but can take much longer on a busy machine. */
const READY_MS = 110_000;
const STOP_MS = 15_000;
const LOG_KEPT = 4_000_000;
const READY_LINE = /https?:\/\/[^\s/]+:\d+/;

export type ServerEnv = Readonly<Record<string, string>>;

export class RunningServer {
  readonly #folder: string = mkdtempSync(join(tmpdir(), 'parley-browser-'));
  readonly #env: ServerEnv | ((url: string) => ServerEnv);
  #child: ChildProcess | undefined;
  #url = '';
  #log = '';

  /** A function is called at each start, with the URL that the server will have. */
  constructor(env: ServerEnv | ((url: string) => ServerEnv) = {}) {
    this.#env = env;
  }

  /** The URL assigned when the server was first started. Restarts keep the same port. */
  get url(): string {
    return this.#url;
  }

  get dataDir(): string {
    return join(this.#folder, 'data');
  }

  /** The tail of the server's output, across all restarts. */
  get log(): string {
    return this.#log;
  }

  async start(): Promise<void> {
    const port = this.#url === '' ? String(await findFreePort()) : new URL(this.#url).port;
    const child = spawn(process.execPath, [MAIN], {
      cwd: this.#folder,
      env: {
        ...process.env,
        UV_THREADPOOL_SIZE: '8',
        PARLEY_DATA_DIR: this.dataDir,
        PARLEY_HTTP_PORT: port,
        PARLEY_WS_PORT: '0',
        PARLEY_GRPC_PORT: '0',
        // All pages in these tests share one IP address.
        PARLEY_LOGIN_FAILURES_MAX: '1000',
        PARLEY_PASSWORD_MEMORY_KIB: '1024',
        // Stops the server from fetching previews for links that a test sends.
        PARLEY_FEATURES_OFF: 'cards',
        ...(typeof this.#env === 'function' ? this.#env(`http://127.0.0.1:${port}`) : this.#env),
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (chunk: string) => {
        this.#log = (this.#log + chunk).slice(-LOG_KEPT);
      });
    this.#url = await waitForUrl(child);
  }

  /** Kills the server with SIGKILL. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  async stop(): Promise<void> {
    await this.#end('SIGTERM');
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise<void>((done) => child.once('exit', () => done()));
    child.kill(signal);
    const late = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
    await gone;
    clearTimeout(late);
  }
}

function waitForUrl(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let out = '';
    let log = '';
    const late = setTimeout(() => fail('not ready in time'), READY_MS);
    const fail = (why: string): void => {
      clearTimeout(late);
      child.kill('SIGKILL');
      reject(new Error(`server: ${why}\n${out}\n${log.slice(-4_000)}`));
    };
    child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
      out += chunk;
      const found = READY_LINE.exec(out)?.[0];
      if (found === undefined) return;
      clearTimeout(late);
      resolve(found);
    });
    child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
      log = (log + chunk).slice(-16_000);
    });
    child.once('exit', (code) => fail(`exited with ${code ?? 'a signal'}`));
  });
}
