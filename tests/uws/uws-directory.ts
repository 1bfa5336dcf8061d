import { join } from 'node:path';
import { fetchUws } from '../harness/uws-library.ts';

/** Returns the directory of the tests' copy of uWebSockets.js, for the `--uws` option of the packaging commands. */
export function fetchUwsDirectory(): string {
  return join(fetchUws(), 'uWebSockets.js');
}
