/** Scans a harmless sample, for `parley doctor` and to detect an outage. */
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import { retryError } from '../../core/errors.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';
import { runProgram } from '../../platform/system/launcher-client.ts';
import { SAMPLES_REJECTED } from './contract.ts';

const PROGRAM = fileURLToPath(resolveThreadFile('./scan-sample', import.meta.url));
/** As long as for a small file, because a scanner without a daemon loads its signatures for each scan. */
const SAMPLE_MS = 60_000;

/** Returns undefined if the scanner works. */
export async function checkScanner(command: string): Promise<Diagnosis | undefined> {
  const priority = constants.priority.PRIORITY_NORMAL;
  const { lines } = await runProgram({ path: PROGRAM, input: command, msMax: SAMPLE_MS, priority });
  const [cause = 'the virus scanner did not respond'] = lines;
  const fix = cause.startsWith(SAMPLES_REJECTED)
    ? 'start the scanner, or ignore this result if the command accepts only some file types'
    : 'start the scanner, and check that the server’s user can run the command';
  return cause === '' ? undefined : { cause, fix };
}

/** Throws if the scanner fails. Returns its report if it rejects the samples, which a working file type filter also does. */
export async function probeScanner(command: string): Promise<string | undefined> {
  const found = await checkScanner(command);
  if (found === undefined || found.cause.startsWith(SAMPLES_REJECTED)) return found?.cause;
  throw retryError('BACKEND_UNAVAILABLE', found.cause);
}
