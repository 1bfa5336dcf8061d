/** Runs the distribution's ClamAV with the manual's limits and one test signature. Unpacking it avoids the signature updater. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ROOT } from '../manual/blocks.ts';

const HOME = join(ROOT, '.parley/clamav');
const INSTALL = `set -e
[ -n "$(apt-cache madison clamav-daemon)" ] || apt-get update -qq
apt-get download -qq clamav-daemon clamdscan $(apt-get install -s --no-install-recommends clamav-daemon clamdscan | awk '/^Inst lib/ { print $2 }')
for package in *.deb; do dpkg-deb -x "$package" .; done
ln -s usr/lib/*-linux-gnu libraries`;
const LIBRARIES = join(HOME, 'libraries');

export class Clamd {
  readonly command: string;
  readonly #directory: string;
  readonly #config: string;
  #child: ChildProcess | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    this.#config = join(directory, 'clamd.conf');
    this.command = `LD_LIBRARY_PATH='${LIBRARIES}' '${HOME}/usr/bin/clamdscan' -c '${this.#config}' --no-summary -`;
  }

  /** Files that contain `marker` are infected. */
  async start(marker: string): Promise<void> {
    if (!existsSync(LIBRARIES)) {
      rmSync(HOME, { recursive: true, force: true });
      mkdirSync(HOME, { recursive: true });
      execFileSync('sh', ['-c', INSTALL], { cwd: HOME, stdio: 'pipe' });
    }
    const [socket, database] = [join(this.#directory, 'socket'), join(this.#directory, 'db')];
    mkdirSync(database, { recursive: true });
    writeFileSync(
      join(database, 'test.ndb'),
      `Parley.Test:0:*:${Buffer.from(marker).toString('hex')}\n`,
    );
    const manual = readFileSync(join(ROOT, 'docs/operate/virus-scanning.md'), 'utf8');
    const limits = /```text\n([^`]+)/.exec(manual)?.[1] ?? assert.fail('the manual has no limits');
    writeFileSync(
      this.#config,
      `${limits}LocalSocket ${socket}\nDatabaseDirectory ${database}\nForeground yes\n`,
    );
    rmSync(socket, { force: true });
    this.#child = spawn(join(HOME, 'usr/sbin/clamd'), ['-c', this.#config], {
      env: { LD_LIBRARY_PATH: LIBRARIES },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    await waitFor(() => existsSync(socket), 'clamd to listen', { timeoutMs: 60_000 });
  }

  async stop(): Promise<void> {
    if (this.#child?.kill('SIGKILL') === true) await once(this.#child, 'exit');
  }
}
