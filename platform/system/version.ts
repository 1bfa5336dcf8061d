/** The version of this program. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { invariant } from '../../core/invariant.ts';

/** Reads the version from the package manifest. */
export function readProgramVersion(): string {
  const path = fileURLToPath(new URL('../../package.json', import.meta.url));
  const read: unknown = JSON.parse(readFileSync(path, 'utf8'));
  const version =
    typeof read === 'object' && read !== null && 'version' in read ? read.version : undefined;
  invariant(typeof version === 'string', 'version.in-package');
  return version;
}
