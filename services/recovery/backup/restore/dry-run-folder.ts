/** The temporary folder of `parley restore --dry-run`. It holds a copy of the data, so it must not outlive its process. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ParleyError } from '../../../../core/errors.ts';
import { lockFile } from '../../../../storage-engine/rocks-database.ts';

const NAME = /^dry-run-[\da-f]{8}\.tmp$/;
const LOCK = 'lock';
/** Runs when the pipe to this process closes. PostgreSQL's own guard needs the pid file to stop it. */
const GUARD = `read -r _; tries=0
while sleep 1; [ -e "$1" ] && [ $((tries += 1)) -le 60 ]; do
  [ -e "$1/postgres/postmaster.pid" ] && [ $tries -lt 20 ] || rm -rf "$1"
done`;

/** Does not take the backup lock, so scheduled backups continue. */
export async function withDryRunFolder<T>(
  dataDir: string,
  work: (folder: string) => Promise<T>,
): Promise<T> {
  if (!(await removeAbandonedDryRuns(dataDir)))
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `another dry run is in progress in ${dataDir}: wait until it has finished`,
    );
  const folder = join(dataDir, `dry-run-${randomBytes(4).toString('hex')}.tmp`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const unlock = lockFile(join(folder, LOCK));
  const guard = spawn('/bin/sh', ['-c', GUARD, 'parley-dry-run-guard', folder], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // Without a guard, `removeAbandonedDryRuns` removes the folder later.
  guard.on('error', () => undefined);
  try {
    return await work(folder);
  } finally {
    guard.stdin.destroy();
    guard.unref();
    unlock?.();
    await removeFolder(folder);
  }
}

/** Covers a power failure, or a kill that included the guard. Returns false if a dry run is in progress. */
export async function removeAbandonedDryRuns(dataDir: string): Promise<boolean> {
  const names = existsSync(dataDir) ? readdirSync(dataDir) : [];
  for (const name of names.filter((one) => NAME.test(one))) {
    const unlock = lockFile(join(dataDir, name, LOCK));
    if (unlock === undefined) return false;
    unlock();
    await removeFolder(join(dataDir, name));
  }
  return true;
}

function removeFolder(folder: string): Promise<void> {
  return rm(folder, { recursive: true, force: true, maxRetries: 10 });
}
