/** A standalone program that scans a harmless text with the command on its standard input. It prints the problem, or an empty line. */
import { text } from 'node:stream/consumers';
import { runScanner } from './scan-command.ts';

const SAMPLE = Buffer.from('Parley checks its scanner with this harmless text.\n');

const { outcome, cause, output } = await runScanner(await text(process.stdin), [SAMPLE]);
const problem = outcome === 'rejected' ? 'the virus scanner rejected a harmless sample' : cause;
const line = problem === '' || output === '' ? problem : `${problem} (${output})`;
process.stdout.write(`${line}\n`, () => process.exit(0));
