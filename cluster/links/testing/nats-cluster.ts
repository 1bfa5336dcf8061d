/** Real NATS servers with the files of `parley ca nats`. Tests that use them need `// @requires nats`. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { writeNatsFiles, type NatsServerAddress } from '../nats/nats-files.ts';
import { deriveAuthority } from '../node-certificates.ts';

export class NatsCluster {
  readonly urls: readonly string[];
  readonly #servers: readonly NatsServerAddress[];
  readonly #folder = mkdtempSync(join(tmpdir(), 'parley-nats-'));
  readonly #running = new Map<number, ChildProcess>();
  #files: readonly string[] = [];

  private constructor(servers: readonly NatsServerAddress[]) {
    this.#servers = servers;
    this.urls = servers.map(({ host, port }) => `tls://${host}:${port}`);
  }

  /** Only chooses the ports, so that the nodes can start first and create their key file. */
  static async create(count = 3, host = '127.0.0.1'): Promise<NatsCluster> {
    const servers: NatsServerAddress[] = [];
    while (servers.length < count)
      servers.push({
        host,
        port: await findFreePort(),
        routePort: await findFreePort(),
      });
    return new NatsCluster(servers);
  }

  get settings(): Readonly<Record<string, string>> {
    return { PARLEY_LINKS_NATS_URL: this.urls.join(',') };
  }

  get pids(): number[] {
    return [...this.#running.values()].flatMap(({ pid }) => pid ?? []);
  }

  /** `secret` is the content of the nodes' key file. `edit` changes the text of each configuration file. */
  async start(
    secret: Uint8Array,
    {
      nodes = 16,
      edit = (text: string): string => text,
    }: { nodes?: number; edit?: (text: string) => string } = {},
  ): Promise<void> {
    const authority = await deriveAuthority(secret, REAL_CLOCK);
    const options = { servers: this.#servers, nodes, secret, authority, days: 2 };
    this.#files = await writeNatsFiles(this.#folder, options, REAL_CLOCK);
    for (const file of [...this.#files, 'users.conf'].map((name) => join(this.#folder, name)))
      writeFileSync(file, edit(readFileSync(file, 'utf8')));
    for (const server of this.#servers.keys()) await this.restart(server);
  }

  /** Servers are numbered from 0. */
  async restart(server: number): Promise<void> {
    await this.kill(server);
    const child = spawn('nats-server', ['--config', this.#files[server] ?? ''], {
      cwd: this.#folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    await once(child, 'spawn');
    this.#running.set(server, child);
    child.once('exit', () => this.#running.delete(server));
    let output = '';
    await new Promise<void>((done, fail) => {
      child.once('close', () => fail(new Error(`nats-server exited: ${output}`)));
      child.stderr.on('data', (bytes: Buffer) => {
        output = output.slice(-2000) + bytes.toString();
        if (output.includes('Server is ready')) done();
      });
    });
  }

  /** The server keeps its connections but stops reading from them. */
  freeze(server: number): void {
    this.#running.get(server)?.kill('SIGSTOP');
  }

  async kill(server: number): Promise<void> {
    const child = this.#running.get(server);
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  async stop(): Promise<void> {
    await Promise.all(this.#servers.map((_, server) => this.kill(server)));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
