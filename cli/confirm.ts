/** Asks a yes-or-no question in the terminal. */
import { createInterface } from 'node:readline';

/** Ctrl-C, the end of the input and an empty answer all mean no. */
export async function confirm(question: string): Promise<boolean> {
  const prompt = `${question} [y/N] `;
  const lines = createInterface({ input: process.stdin, output: process.stderr, prompt });
  lines.prompt();
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim());
    process.stderr.write('\n');
    return false;
  } finally {
    lines.close();
  }
}
