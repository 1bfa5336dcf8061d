/** A standalone program that scans harmless samples with the command on its standard input. It prints the problem, or an empty line. */
import { hash } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { SAMPLES_REJECTED } from './contract.ts';
import { runScanner } from './scan-command.ts';

const SAMPLE = Buffer.from('Parley checks its scanner with this harmless text.\n');
/** A command may accept only some file types. These samples are bytes that resemble an encrypted file, and a PNG image. */
const OTHER_SAMPLES = [
  hash('sha512', SAMPLE, 'buffer'),
  Buffer.from(
    'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNgAAAAAgABSK+kcQAAAABJRU5ErkJggg==',
    'base64',
  ),
];

const command = await text(process.stdin);
let result = await runScanner(command, [SAMPLE]);
for (const sample of OTHER_SAMPLES)
  if (result.outcome === 'rejected') result = await runScanner(command, [sample]);
const { outcome, cause, output } = result;
const problem = outcome === 'rejected' ? SAMPLES_REJECTED : cause;
const line = problem === '' || output === '' ? problem : `${problem} (${output})`;
process.stdout.write(`${line}\n`, () => process.exit(0));
