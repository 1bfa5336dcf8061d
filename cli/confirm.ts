/** Asks a yes-or-no question in the terminal. */
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

/** Ctrl-C, the end of the input and an empty answer all mean no. */
export async function confirm(
  question: string,
  { stdin, stderr }: { readonly stdin: Readable; readonly stderr: Writable } = process,
): Promise<boolean> {
  const lines = createInterface({ input: stdin, output: stderr, prompt: `${question} [y/N] ` });
  lines.prompt();
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim());
    stderr.write('\n');
    return false;
  } finally {
    lines.close();
  }
}
