/** Real Redis servers on free ports of 127.0.0.1. They do not persist anything except a cluster's node files. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';

export class RedisUnderTest {
  readonly #directory = mkdtempSync(join(tmpdir(), 'parley-redis-'));
  readonly #arguments: string[];
  #child: ChildProcess | undefined;
  port = 0;

  constructor(...more: string[]) {
    this.#arguments = more;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Starts the server with an additional TLS listener and returns that port. */
  async startTls(): Promise<number> {
    const port = await findFreePort();
    this.#arguments.push('--tls-port', String(port));
    await this.start();
    return port;
  }

  /** Reuses the previous port, if any. */
  async start(): Promise<void> {
    if (this.port === 0) this.port = await findFreePort();
    // A Sentinel writes its state to its config file and does not start without one.
    const file = join(this.#directory, 'redis.conf');
    writeFileSync(file, `bind 127.0.0.1\nport ${this.port}\ndir ${this.#directory}\n`);
    const child = spawn('redis-server', [file, ...this.#arguments], { stdio: 'ignore' });
    this.#child = child;
    await waitFor(() => /PONG|NOAUTH/.test(this.runCli('PING')));
  }

  /** Returns the output of redis-cli, or '' if it could not connect. */
  runCli(...command: readonly string[]): string {
    try {
      return execFileSync('redis-cli', ['-p', String(this.port), ...command], {
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'ignore'],
      });
    } catch {
      return '';
    }
  }

  /** Freezes the process without closing its connections. */
  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  resume(): void {
    this.#child?.kill('SIGCONT');
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null) return;
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Starts three masters that share the slots. */
export async function startRedisCluster(): Promise<readonly RedisUnderTest[]> {
  const nodes: RedisUnderTest[] = [];
  for (let i = 0; i < 3; i++) {
    const busPort = await findFreePort();
    const own = ['--cluster-enabled', 'yes', '--cluster-port', String(busPort)];
    const node = new RedisUnderTest(...own);
    await node.start();
    nodes.push(node);
  }
  const addresses = nodes.map(({ address }) => address);
  execFileSync('redis-cli', ['--cluster', 'create', ...addresses, '--cluster-yes'], {
    stdio: 'ignore',
  });
  await waitFor(() => nodes.every((node) => node.runCli('CLUSTER', 'INFO').includes('state:ok')));
  return nodes;
}
