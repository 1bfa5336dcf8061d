/**
 * The files that `parley ca` writes.
 *
 *   CA directory    ca.pem, ca-key.pem
 *   node directory  ca.pem, cert.pem, key.pem (for the PARLEY_NODE_TLS_… settings)
 */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../core/clock.ts';
import { toErrorMessage, ParleyError, wrapError } from '../../core/errors.ts';
import { writeFileAtomic } from '../../platform/system/atomic-write.ts';
import {
  parseAuthority,
  issueCertificate,
  generateAuthority,
  exportPem,
  type Authority,
} from './node-certificates.ts';
import { ANY_NODE, checkOwnCertificate } from './node-trust.ts';
import { decodeKeyFile } from '../../core/decode-text.ts';

/** Creates a CA and returns the path of its key. An existing CA is never overwritten, because nodes may already trust it. */
export async function createAuthority(folder: string, clock: Clock): Promise<string> {
  const keyFile = join(folder, 'ca-key.pem');
  if (existsSync(keyFile))
    throw new ParleyError('BAD_FIELD', `${keyFile} already exists, and nodes may trust it`);
  const { certificate, key } = await generateAuthority(clock);
  mkdirSync(folder, { recursive: true });
  writeFileAtomic(join(folder, 'ca.pem'), `${certificate.toString('pem')}\n`);
  writeFileAtomic(keyFile, await exportPem(key));
  return keyFile;
}

export async function loadAuthority(folder: string): Promise<Authority> {
  const read = (file: string): string => decodeKeyFile(readFileSync(join(folder, file)));
  try {
    return await parseAuthority({ cert: read('ca.pem'), key: read('ca-key.pem') });
  } catch (cause) {
    const why = toErrorMessage(cause);
    throw wrapError('BAD_FIELD', `${folder} contains no certificate authority: ${why}`, cause);
  }
}

/** Replaces any older certificate. Other CAs listed in ca.pem remain trusted. */
export async function writeNodeCertificate(
  folder: string,
  { authority, days }: { readonly authority: Authority; readonly days: number },
  clock: Clock,
): Promise<void> {
  const made = await issueCertificate(authority, clock, days);
  const caFile = join(folder, 'ca.pem');
  mkdirSync(folder, { recursive: true });
  const known = existsSync(caFile) ? decodeKeyFile(readFileSync(caFile)) : '';
  const isKnown =
    checkOwnCertificate({ ...made, ca: known }, ANY_NODE, clock.nowMs()) === undefined;
  if (!isKnown) writeFileAtomic(caFile, known + made.ca);
  writeFileAtomic(join(folder, 'cert.pem'), made.cert);
  writeFileAtomic(join(folder, 'key.pem'), made.key);
}
