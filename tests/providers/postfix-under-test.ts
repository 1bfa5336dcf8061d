/**
 * Runs a real Postfix on loopback, with its own configuration and queue. It runs without a queue manager or delivery
 * agent, so accepted mail stays in the temporary queue and cannot leave the machine.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';

export class PostfixUnderTest<Listener extends string> {
  readonly #directory = mkdtempSync(join(tmpdir(), 'parley-postfix-'));
  readonly #listeners: Readonly<Record<Listener, readonly string[]>>;
  readonly #ports = new Map<string, number>();
  readonly #lifetimeS: number;
  #child: ChildProcess | undefined;

  /**
   * Each listener has its own port and its own `name=value` settings. Postfix exits on its own after `lifetimeS`, in
   * case the test process is killed.
   */
  constructor(listeners: Readonly<Record<Listener, readonly string[]>>, lifetimeS = 300) {
    this.#lifetimeS = lifetimeS;
    this.#listeners = listeners;
  }

  getAddress(listener: Listener): string {
    return `127.0.0.1:${this.#ports.get(listener)}`;
  }

  /** Returns the queue files of all accepted mail. */
  readQueue(): string {
    const queue = join(this.#directory, 'queue/incoming');
    return readdirSync(queue)
      .map((name) => readFileSync(join(queue, name), 'latin1'))
      .join('\n');
  }

  /** Returns each accepted message with its envelope recipient, oldest first. */
  readMessages(): readonly { readonly to: string; readonly content: string }[] {
    const queue = join(this.#directory, 'queue/incoming');
    const print = (option: string, path: string): string =>
      execFileSync('postcat', ['-c', this.#directory, option, path], { encoding: 'utf8' });
    return (
      readdirSync(queue)
        .map((name) => join(queue, name))
        .map((path) => ({ path, stats: statSync(path, { throwIfNoEntry: false }) }))
        // Postfix makes a queue file executable once it is complete.
        .filter(({ stats }) => ((stats?.mode ?? 0) & 0o100) !== 0)
        .sort((a, b) => (a.stats?.ctimeMs ?? 0) - (b.stats?.ctimeMs ?? 0))
        .map(({ path }) => ({
          to: /^recipient: (.*)$/m.exec(print('-e', path))?.[1] ?? '',
          content: print('-bh', path),
        }))
    );
  }

  async start(): Promise<void> {
    const cwd = this.#directory;
    chmodSync(cwd, 0o755);
    const owned = ['data', 'queue/incoming', 'queue/private', 'queue/public'];
    for (const name of [...owned, 'queue/pid']) mkdirSync(join(cwd, name), { recursive: true });
    execFileSync('chown', ['postfix', ...owned], { cwd });
    const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem';
    const request = `req -x509 ${key} -subj /CN=mail.example -days 2 -out certificate.pem`;
    execFileSync('openssl', request.split(' '), { cwd, stdio: 'ignore' });
    writeFileSync(join(cwd, 'log'), '');
    writeFileSync(join(cwd, 'main.cf'), this.#mainCf());
    writeFileSync(join(cwd, 'master.cf'), await this.#masterCf());
    // Backdate the configuration files, because Postfix waits if they changed within the last second.
    execFileSync('touch', ['-d', '1 minute ago', 'main.cf', 'master.cf'], { cwd });
    const daemons = execFileSync('postconf', ['-dh', 'daemon_directory'], { encoding: 'utf8' });
    // The master stops its children by signaling its process group, so it needs a separate process group.
    const child = spawn(
      join(daemons.trim(), 'master'),
      ['-c', cwd, '-d', '-e', `${this.#lifetimeS}`],
      {
        stdio: 'ignore',
        detached: true,
      },
    );
    this.#child = child;
    const log = (): string => readFileSync(join(cwd, 'log'), 'utf8');
    await waitFor(
      () => log().includes('daemon started'),
      () => `Postfix to start: ${log()}`,
    );
  }

  async remove(): Promise<void> {
    if (this.#child?.kill('SIGTERM') === true) await once(this.#child, 'exit');
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #mainCf(): string {
    const directory = this.#directory;
    return `compatibility_level = 3.6
      queue_directory = ${directory}/queue
      data_directory = ${directory}/data
      maillog_file_prefixes = ${directory}
      maillog_file = ${directory}/log
      inet_interfaces = 127.0.0.1
      inet_protocols = ipv4
      myhostname = mail.example
      mydestination = example.org
      mynetworks = 127.0.0.0/8
      alias_maps =
      local_recipient_maps = inline:{ada=yes}
      smtpd_peername_lookup = no
      smtpd_error_sleep_time = 0
      in_flow_delay = 0
      smtpd_tls_security_level = may
      smtpd_tls_chain_files = ${directory}/key.pem ${directory}/certificate.pem
      smtpd_tls_received_header = yes
    `.replaceAll(/^ +/gm, '');
  }

  async #masterCf(): Promise<string> {
    const lines = [
      'cleanup unix n - n - 0 cleanup',
      'rewrite unix - - n - - trivial-rewrite',
      'tlsmgr unix - - n - 1 tlsmgr',
      'anvil unix - - n - 1 anvil',
      'proxymap unix - - n - - proxymap',
      'postlog unix-dgram n - n - 1 postlogd',
    ];
    for (const [name, settings] of Object.entries<readonly string[]>(this.#listeners)) {
      const port = await findFreePort();
      this.#ports.set(name, port);
      const options = settings.map((setting) => `-o { ${setting} }`).join(' ');
      lines.push(`127.0.0.1:${port} inet n - n - - smtpd ${options}`);
    }
    return `${lines.join('\n')}\n`;
  }
}
