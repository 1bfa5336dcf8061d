/**
 * Chooses the OS account that PostgreSQL runs under. PostgreSQL refuses to run as root, so if the server is started as
 * root (in a container or on a small VPS), it runs PostgreSQL under an unprivileged account. Otherwise both use the
 * same account.
 */
import { lchownSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ParleyError } from '../../core/errors.ts';

/** An OS account other than the one this process is running as. */
export interface RunAs {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

const PREFERRED = ['postgres', 'parley', 'nobody'];

/**
 * Returns undefined unless the process is running as root. If a cluster already exists, `owner` is the uid that owns
 * its files, and PostgreSQL keeps running under that account.
 */
export function resolveAccount(owner: number | undefined): RunAs | undefined {
  const self = process.getuid?.();
  if (self !== 0) {
    if (owner !== undefined && self !== undefined && owner !== self)
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `the PostgreSQL files in the data directory belong to user ID ${owner}, not to the current user (${self}): start the server as that user or as root, or change their owner`,
      );
    return undefined;
  }
  return chooseAccount(readAccounts(), owner);
}

export function chooseAccount(accounts: readonly RunAs[], owner: number | undefined): RunAs {
  const candidates = accounts.filter((account) => account.uid !== 0);
  if (owner !== undefined && owner !== 0) {
    const known = candidates.find((account) => account.uid === owner);
    return known ?? { name: `user ID ${owner}`, uid: owner, gid: owner };
  }
  for (const name of PREFERRED) {
    const found = candidates.find((account) => account.name === name);
    if (found !== undefined) return found;
  }
  const [any] = candidates;
  if (any !== undefined) return any;
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    'PostgreSQL cannot run as root, and /etc/passwd has no other account: add one (adduser --system postgres), or set PARLEY_POSTGRES_URL',
  );
}

function readAccounts(): RunAs[] {
  let text: string;
  try {
    text = readFileSync('/etc/passwd', 'utf8');
  } catch {
    return [];
  }
  return parseAccounts(text);
}

export function parseAccounts(passwd: string): RunAs[] {
  const accounts: RunAs[] = [];
  for (const line of passwd.split('\n')) {
    const [name = '', , uid = '', gid = ''] = line.split(':');
    if (name !== '' && /^\d+$/.test(uid) && /^\d+$/.test(gid))
      accounts.push({ name, uid: Number(uid), gid: Number(gid) });
  }
  return accounts;
}

/**
 * Restores ownership of a cluster that was copied as root without preserving file owners, such as a backup restored
 * with `cp -r`. The top-level directory is changed last, so that the next startup can tell if this was interrupted.
 */
export function chownRecursive(path: string, runAs: RunAs): void {
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    const inside = join(path, entry.name);
    if (entry.isDirectory()) chownRecursive(inside, runAs);
    else lchownSync(inside, runAs.uid, runAs.gid);
  }
  lchownSync(path, runAs.uid, runAs.gid);
}

/**
 * Whether the mode bits allow the account to enter every directory above `path`, and to read and execute `path` itself.
 * ACLs are ignored, so the result may be wrong, but in that case startup will report the problem anyway.
 */
export function canReach(path: string, runAs: RunAs | undefined): boolean {
  if (runAs === undefined) return true;
  try {
    if (!canEnter(path, runAs)) return false;
    for (let at = dirname(path); ; at = dirname(at)) {
      if (!canEnter(at, runAs)) return false;
      if (at === dirname(at)) return true;
    }
  } catch {
    return false;
  }
}

function canEnter(path: string, runAs: RunAs): boolean {
  const { mode, uid, gid } = statSync(path);
  if (uid === runAs.uid) return (mode & 0o100) !== 0;
  if (gid === runAs.gid) return (mode & 0o010) !== 0;
  return (mode & 0o001) !== 0;
}
