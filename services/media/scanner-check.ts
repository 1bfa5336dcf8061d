/** Scans a harmless sample, for `parley doctor` and to detect an outage. */
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Diagnosis } from '../../core/diagnosis.ts';
import { retryError } from '../../core/errors.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';
import { runProgram } from '../../platform/system/launcher-client.ts';

const PROGRAM = fileURLToPath(resolveThreadFile('./scan-sample', import.meta.url));
/** As long as for a small file, because a scanner without a daemon loads its signatures for each scan. */
const SAMPLE_MS = 60_000;

/** Returns undefined if the scanner works. */
export async function checkScanner(command: string): Promise<Diagnosis | undefined> {
  const priority = constants.priority.PRIORITY_NORMAL;
  const { lines } = await runProgram({ path: PROGRAM, input: command, msMax: SAMPLE_MS, priority });
  const [cause = 'the virus scanner did not respond'] = lines;
  const fix = 'start the scanner, and check that the server’s user can run the command';
  return cause === '' ? undefined : { cause, fix };
}

export async function probeScanner(command: string): Promise<void> {
  const found = await checkScanner(command);
  if (found !== undefined) throw retryError('BACKEND_UNAVAILABLE', found.cause);
}
