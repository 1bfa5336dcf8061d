/** A real PgBouncer that admits `app:secret` and does not track prepared statements. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';

export interface PgBouncer {
  readonly port: number;
  stop(): Promise<void>;
}

export async function startPgBouncer(
  databases: readonly string[],
  settings = '',
): Promise<PgBouncer> {
  const directory = mkdtempSync(join(tmpdir(), 'parley-pgbouncer-'));
  const port = await findFreePort();
  const config = `[databases]
      ${databases.join('\n')}
      [pgbouncer]
      listen_addr = 127.0.0.1
      listen_port = ${port}
      ${settings}
      unix_socket_dir =
      auth_type = scram-sha-256
      auth_file = ${directory}/users
    `.replaceAll(/^ +/gm, '');
  chmodSync(directory, 0o755);
  writeFileSync(join(directory, 'users'), '"app" "secret"\n');
  const file = join(directory, 'pgbouncer.ini');
  // Version 1.21 added the setting, and 1.24 turned it on by default.
  const version = execFileSync('pgbouncer', ['--version'], { encoding: 'utf8' });
  const hasSetting = Number(/PgBouncer 1\.(\d+)/.exec(version)?.[1]) >= 21;
  writeFileSync(file, config + (hasSetting ? 'max_prepared_statements = 0\n' : ''));
  const user = process.getuid?.() === 0 ? ['-u', 'nobody'] : [];
  const pooler = spawn('pgbouncer', [...user, file], { stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  pooler.stderr.on('data', (bytes: Buffer) => (log += bytes.toString()));
  await waitFor(
    () => log.includes('process up'),
    () => `PgBouncer to start: ${log}`,
  );
  const stop = async (): Promise<void> => {
    if (pooler.kill('SIGKILL')) await once(pooler, 'exit');
    rmSync(directory, { recursive: true, force: true });
  };
  return { port, stop };
}

/** Serves a local TCP port as PostgreSQL's default Unix socket in a new directory. */
export async function forwardSocket(
  port: number,
): Promise<{ directory: string; stop(): Promise<void> }> {
  const directory = mkdtempSync(join(tmpdir(), 'parley-socket-'));
  chmodSync(directory, 0o755);
  const server = createServer(
    (socket) => void pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined),
  );
  await once(
    server.listen({ path: join(directory, '.s.PGSQL.5432'), writableAll: true }),
    'listening',
  );
  const stop = async (): Promise<void> => {
    await once(server.close(), 'close');
    rmSync(directory, { recursive: true, force: true });
  };
  return { directory, stop };
}
