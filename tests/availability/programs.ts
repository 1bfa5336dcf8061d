/** Installs PostgreSQL and Patroni in `.parley/`, and names the other programs that are missing. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { REQUIREMENTS } from '../../tools/test/requirements.ts';

export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url));
const PATRONI_VERSION = '4.1.6';
const PATRONI = join(ROOT, `.parley/patroni-${PATRONI_VERSION}`);
/** The embedded PostgreSQL lacks `pg_basebackup` and `pg_rewind`. */
const POSTGRES = join(ROOT, '.parley/postgresql-18');
export const PATRONI_BIN: string = join(PATRONI, 'bin');
export const POSTGRES_BIN: string = join(POSTGRES, 'bin');
const REQUIRED = 'bindfs caddy envsubst etcd haproxy iptables minio namespaces openssl python';

export function installPrograms(): void {
  const hasPostgres = existsSync(join(POSTGRES_BIN, 'pg_rewind'));
  const missing = REQUIRED.split(' ')
    .filter((name) => REQUIREMENTS[name]?.isMet() !== true)
    .map((name) => `${name}: ${REQUIREMENTS[name]?.fix}`);
  if (!hasPostgres && spawnSync('micromamba', ['--version']).status !== 0)
    missing.push('micromamba: see https://mamba.readthedocs.io');
  if (missing.length > 0)
    throw new Error(
      `Requirements are missing. Run "source .ci/install-tools", or:\n  ${missing.join('\n  ')}`,
    );
  if (!hasPostgres)
    install('micromamba', ['create', '-yq', '-c', 'conda-forge', '-p', POSTGRES, 'postgresql=18']);
  if (existsSync(join(PATRONI_BIN, 'patroni'))) return;
  install('python3', ['-m', 'venv', PATRONI]);
  install(join(PATRONI_BIN, 'pip'), [
    'install',
    '-q',
    `patroni[etcd3,psycopg3]==${PATRONI_VERSION}`,
  ]);
}

function install(program: string, args: readonly string[]): void {
  process.stderr.write(`Running ${program} ${args.join(' ')} ...\n`);
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
}
