/** Three hosts, configured by deploy/high-availability. The proxies, file stores and clients share a fourth address. */
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { getAddress, MachineNetwork, OWN_HOST } from '../cluster/machine-network.ts';
import { POSTGRES_BIN, ROOT } from './programs.ts';

export const HOST_IDS: readonly number[] = [1, 2, 3];
export const PROXY_ADDRESS: string = getAddress(OWN_HOST);
export const PATIENT = { timeoutMs: 120_000, intervalMs: 250 } as const;
/** Each host mounts its own folder at this path. */
export const HOST_DIR = '/run/host';

interface ProcessOptions {
  readonly host?: number;
  readonly env?: NodeJS.ProcessEnv;
}

export class Hosts {
  readonly folder: string;
  /** The programs that exited without a signal from the benchmark. */
  readonly crashed: string[] = [];
  readonly #network = new MachineNetwork();

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Requires the private namespaces that `measureAvailability` creates, and fails in a configured network. */
  async start(): Promise<void> {
    await this.#network.start(HOST_IDS);
    for (const path of ['/run', '/dev/shm']) execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', path]);
    mkdirSync(HOST_DIR);
    const recipe = join(ROOT, 'deploy/high-availability');
    const site = [
      readFileSync(join(recipe, 'site.env'), 'utf8'),
      ...HOST_IDS.map((id) => `HOST${id}=${getAddress(id)}`),
      `DOMAIN=${PROXY_ADDRESS}`,
      `PROXY=${PROXY_ADDRESS}`,
      'PROXY_CERTIFICATE=proxy.pem',
      'OUTAGE_REFRESH=on',
      'FILES_DIR=/run/files',
      `CONFIG_DIR=${HOST_DIR}`,
      `POSTGRES_HOME=${HOST_DIR}`,
      'POSTGRES_BIN=/run/postgres-bin',
    ];
    writeFileSync(join(this.folder, 'site.env'), site.join('\n'));
    await this.run(['ln', '-s', POSTGRES_BIN, '/run/postgres-bin']);
    await this.run([join(recipe, 'configure.sh'), 'site.env', '.']);
  }

  readEnv(path: string): NodeJS.ProcessEnv {
    return parseEnv(readFileSync(join(this.folder, path), 'utf8'));
  }

  /** Starts a server, which ends with the PID namespace at the latest. */
  spawn(name: string, command: readonly string[], options: ProcessOptions = {}): ChildProcess {
    const label = `${name}${options.host ?? ''}`;
    const log = openSync(join(this.folder, 'logs', `${label}.log`), 'a');
    const [program = '', ...args] = this.#wrap(command, options);
    const child = spawn(program, args, {
      ...this.#getContext(options),
      stdio: ['ignore', log, log],
      // Linux shares CPU time among sessions, and each PostgreSQL backend has its own, so one session would starve.
      detached: true,
    });
    closeSync(log);
    child.once('exit', () => {
      if (!child.killed) this.crashed.push(label);
    });
    return child;
  }

  /** Returns the command's output, and rejects if it fails. */
  async run(command: readonly string[], options: ProcessOptions = {}): Promise<string> {
    const [program = '', ...args] = this.#wrap(command, options);
    return (await promisify(execFile)(program, args, this.#getContext(options))).stdout;
  }

  /** Silently drops the packets that match these iptables rules. Each call replaces the host's earlier rules. */
  dropPackets(host: number, rules: readonly string[]): void {
    const [program = '', ...args] = this.#network.getCommandPrefix(host);
    const input = ['*filter', ...rules.map((rule) => `-A ${rule} -j DROP`), 'COMMIT\n'].join('\n');
    execFileSync(program, [...args, 'iptables-restore'], { input });
  }

  #getContext({ env }: ProcessOptions): { cwd: string; env: NodeJS.ProcessEnv } {
    return { cwd: this.folder, env: { ...CLEAN_ENV, HOME: this.folder, ...env } };
  }

  #wrap(command: readonly string[], { host }: ProcessOptions): readonly string[] {
    if (host === undefined) return command;
    const mount = `mount --bind host${host} ${HOST_DIR} && exec "$@"`;
    const prefix = this.#network.getCommandPrefix(host);
    return [...prefix, 'unshare', '--mount', 'sh', '-c', mount, 'sh', ...command];
  }
}
