/** Reads a password from stdin. The password can be piped in or typed at a terminal, in which case it is not echoed. */
import { createInterface } from 'node:readline';
import { Readable, Writable } from 'node:stream';
import type { ReadStream } from 'node:tty';
import { ParleyError } from '../core/errors.ts';
import { readLines } from '../platform/system/file-text.ts';

export async function readPassword(
  input: NodeJS.ReadableStream & Partial<Pick<ReadStream, 'isTTY'>>,
  prompt: (text: string) => void,
): Promise<string> {
  if (input.isTTY !== true) {
    for await (const { text } of readLines(Readable.from(input), 'standard input'))
      if (text) return text;
    throw missingPasswordError();
  }
  // In terminal mode, readline turns off echo and writes the typed text to `output` instead.
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input, output, terminal: true });
  prompt('New password (input is hidden): ');
  try {
    for await (const line of lines) if (line !== '') return line;
  } finally {
    lines.close();
    prompt('\n');
  }
  throw missingPasswordError();
}

function missingPasswordError(): ParleyError {
  return new ParleyError('BAD_FIELD', 'no password on standard input: provide it as a single line');
}
