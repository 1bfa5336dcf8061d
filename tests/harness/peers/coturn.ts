/** A real coturn on loopback, with the configuration that Parley ships. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitForSuccess } from '../../../core/testing/wait-for.ts';

const CONFIGURATION = fileURLToPath(
  new URL('../../../deploy/coturn/turnserver.conf', import.meta.url),
);

export class Coturn {
  readonly secret: string = randomUUID();
  url = '';
  #child: ChildProcess | undefined;

  get relayOnlySettings(): Record<string, string> {
    return {
      PARLEY_TURN_URLS: this.url,
      PARLEY_TURN_SECRET: this.secret,
      PARLEY_TURN_RELAY_ONLY: 'on',
    };
  }

  /** The relay addresses are on loopback, which the shipped configuration denies unless `allowsLoopback` is set. */
  async start(allowsLoopback = true): Promise<void> {
    const port = await findFreePort();
    const folder = mkdtempSync(join(tmpdir(), 'parley-coturn-'));
    const flags = [
      `--static-auth-secret=${this.secret}`,
      `--listening-port=${port}`,
      `--pidfile=${folder}/pid`,
      `--db=${folder}/db`,
      '--listening-ip=127.0.0.1',
      '--relay-ip=127.0.0.1',
      '--relay-threads=1',
      '--no-tls',
      '--log-file=stdout',
      '--allow-loopback-peers',
      ...(allowsLoopback ? ['--allowed-peer-ip=127.0.0.1'] : []),
    ];
    this.url = `turn:127.0.0.1:${port}`;
    this.#child = spawn('turnserver', ['-c', CONFIGURATION, ...flags], { stdio: 'ignore' });
    this.#child.once('exit', () => rmSync(folder, { recursive: true }));
    await waitForSuccess(async () => {
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      socket.destroy();
    });
  }

  async stop(): Promise<void> {
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'exit');
  }
}
