/** A real Redis Cluster of three primaries, with a password, for the unread counts of push notifications. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RedisUnderTest } from './redis-under-test.ts';

const PASSWORD = 'push-secret';
const PRIMARIES = 3;
const SLOTS = 16_384;
const PATIENT = { timeoutMs: 60_000 };

export class PushRedisCluster {
  /** The original primaries, then the replicas. Each can be paused, killed and started again. A restart loses its data. */
  readonly servers: RedisUnderTest[] = [];
  readonly urls: string[] = [];
  readonly #arguments: string[];
  #certificate: string | undefined;
  #firstBusPort = 0;

  /** `more` holds additional arguments of redis-server. */
  constructor(...more: string[]) {
    this.#arguments = more;
  }

  /** The settings of a node that uses this cluster. */
  get env(): Readonly<Record<string, string>> {
    return {
      PARLEY_PUSH_REDIS_URL: this.urls.join(','),
      ...(this.#certificate !== undefined && { NODE_EXTRA_CA_CERTS: this.#certificate }),
    };
  }

  /** Like `start`, but with TLS. Needs OpenSSL, and writes a certificate to the directory. */
  async startTls(directory: string): Promise<void> {
    const [certificate, key] = [join(directory, 'redis.crt'), join(directory, 'redis.key')];
    const request =
      'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=redis -addext subjectAltName=IP:127.0.0.1';
    execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', certificate], {
      stdio: 'ignore',
    });
    this.#certificate = certificate;
    this.#arguments.push(
      ...['--tls-cert-file', certificate, '--tls-key-file', key, '--tls-ca-cert-file', certificate],
      ...['--tls-auth-clients', 'no', '--tls-cluster', 'yes', '--tls-replication', 'yes'],
    );
    await this.start();
  }

  async start(): Promise<void> {
    for (let i = 0; i < PRIMARIES; i++) {
      const [from = 0, to = 0] = [i, i + 1].map((n) => Math.floor((n * SLOTS) / PRIMARIES));
      this.run(await this.#addServer(), 'CLUSTER', 'ADDSLOTSRANGE', String(from), String(to - 1));
    }
    await this.waitUntilHealthy();
  }

  async waitUntilHealthy(servers: readonly RedisUnderTest[] = this.servers): Promise<void> {
    for (const server of servers) await this.#waitForReply(server, 'CLUSTER INFO', 'state:ok');
  }

  /** Resolves once the replica has the primary's data and can be elected. */
  async addReplica(primary: RedisUnderTest): Promise<RedisUnderTest> {
    const replica = await this.#addServer();
    const id = this.run(primary, 'CLUSTER', 'MYID');
    await this.#waitForReply(replica, `CLUSTER REPLICATE ${id}`, 'OK');
    await this.#waitForReply(replica, 'INFO replication', 'master_link_status:up');
    for (const server of this.servers)
      await this.#waitForReply(server, 'CLUSTER NODES', `slave ${id}`);
    return replica;
  }

  /** Returns the reply, or '' if the server is down. */
  run(server: RedisUnderTest, ...command: readonly string[]): string {
    return server.runCli('-a', PASSWORD, ...command).trim();
  }

  async remove(): Promise<void> {
    await Promise.all(this.servers.splice(0).map((server) => server.remove()));
  }

  async #addServer(): Promise<RedisUnderTest> {
    const busPort = await findFreePort();
    const server = new RedisUnderTest(
      ...['--cluster-enabled', 'yes', '--cluster-port', String(busPort)],
      ...['--cluster-node-timeout', '3000', '--repl-diskless-sync-delay', '0', '--save', ''],
      ...['--requirepass', PASSWORD, '--masterauth', PASSWORD, ...this.#arguments],
    );
    const [first] = this.servers;
    this.servers.push(server);
    const tlsPort = this.#certificate === undefined ? undefined : await server.startTls();
    if (tlsPort === undefined) await server.start();
    this.urls.push(
      `${tlsPort ? 'rediss' : 'redis'}://:${PASSWORD}@127.0.0.1:${tlsPort ?? server.port}`,
    );
    this.run(server, 'CLUSTER', 'SET-CONFIG-EPOCH', String(this.servers.length));
    if (first === undefined) this.#firstBusPort = busPort;
    else this.run(server, 'CLUSTER', 'MEET', '127.0.0.1', `${first.port}`, `${this.#firstBusPort}`);
    return server;
  }

  async #waitForReply(server: RedisUnderTest, command: string, text: string): Promise<void> {
    const hasText = (): boolean => this.run(server, ...command.split(' ')).includes(text);
    await waitFor(hasText, `"${text}" in the reply to ${command}`, PATIENT);
  }
}
