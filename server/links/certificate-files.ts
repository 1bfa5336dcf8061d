/**
 * The files that `parley ca` writes.
 *
 *   CA directory    ca.pem, ca-key.pem
 *   node directory  ca.pem, cert.pem, key.pem (for the PARLEY_NODE_TLS_… settings)
 */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../core/clock.ts';
import { messageOf, ParleyError } from '../../core/errors.ts';
import { writeWhole } from '../../services/system/whole-file.ts';
import { authorityIn, issue, newAuthority, pemOf, type Authority } from './node-certificates.ts';
import { ANY_NODE, ownFault } from './node-trust.ts';

/** Returns the path of the CA key. An existing CA is not replaced, because nodes may trust it. */
export async function createAuthority(folder: string, clock: Clock): Promise<string> {
  const keyFile = join(folder, 'ca-key.pem');
  if (existsSync(keyFile))
    throw new ParleyError('BAD_FIELD', `${keyFile} already exists, and nodes may trust it`);
  const { certificate, key } = await newAuthority(clock);
  mkdirSync(folder, { recursive: true });
  writeWhole(join(folder, 'ca.pem'), `${certificate.toString('pem')}\n`);
  writeWhole(keyFile, await pemOf(key));
  return keyFile;
}

export async function authorityAt(folder: string): Promise<Authority> {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
  try {
    return await authorityIn({ cert: read('ca.pem'), key: read('ca-key.pem') });
  } catch (cause) {
    const why = messageOf(cause);
    throw new ParleyError(
      'BAD_FIELD',
      `${folder} contains no certificate authority: ${why}`,
      {},
      { cause },
    );
  }
}

/** Replaces any older certificate. Other CAs listed in ca.pem remain trusted. */
export async function issueTo(
  folder: string,
  { authority, days }: { readonly authority: Authority; readonly days: number },
  clock: Clock,
): Promise<void> {
  const made = await issue(authority, clock, days);
  const caFile = join(folder, 'ca.pem');
  mkdirSync(folder, { recursive: true });
  const known = existsSync(caFile) ? readFileSync(caFile, 'utf8') : '';
  const isKnown = ownFault({ ...made, ca: known }, ANY_NODE, clock.nowMs()) === undefined;
  if (!isKnown) writeWhole(caFile, known + made.ca);
  writeWhole(join(folder, 'cert.pem'), made.cert);
  writeWhole(join(folder, 'key.pem'), made.key);
}
