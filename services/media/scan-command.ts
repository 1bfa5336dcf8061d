/** Runs the operator's virus scanner. Only child processes call it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setImmediate as nextIteration } from 'node:timers/promises';

interface ScanResult {
  readonly outcome: 'done' | 'rejected' | 'unscanned';
  readonly cause: string;
  /** The start of the scanner's output, on one line. It can quote the content, so log it only for the sample. */
  readonly output: string;
}

const UNREAD_EXIT_CODE = 123;
const OUTPUT_CHARS_MAX = 300;
const CLAMAV_SIGNATURE = /^(?:stream|stdin|fd\[\d+\]): ([\w./-]{1,100}) FOUND\b/;

/** Uses the scanner's exit code, following the convention of clamdscan and others: 0 means that nothing was found. */
export async function runScanner(
  command: string,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<ScanResult> {
  // clamdscan stops reading at its size limit, and reports the part that it has read as clean.
  const script = `(eval "$1") 2>&1 || exit; [ $(wc -c) -eq 0 ] || exit ${UNREAD_EXIT_CODE}`;
  const scanner = spawn('/bin/sh', ['-c', script, 'sh', command], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  const exited = once(scanner, 'exit');
  let printed = '';
  scanner.stdout.on('data', (chunk: Buffer) => {
    printed += chunk.toString('utf8', 0, OUTPUT_CHARS_MAX - printed.length);
  });
  // A scanner may stop reading once it has found a threat.
  scanner.stdin.on('error', () => undefined);
  for await (const chunk of content) {
    if (scanner.stdin.destroyed) break;
    if (!scanner.stdin.write(chunk))
      await Promise.race([once(scanner.stdin, 'drain').catch(() => undefined), exited]);
  }
  scanner.stdin.end();
  const [code] = (await exited) as [number | null];
  // Read the remaining output without waiting for its end, because a background process can keep the pipe open.
  await nextIteration();
  const output = printed.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
  if (code === 0) return { outcome: 'done', cause: '', output };
  if (code === 1) {
    const threat = CLAMAV_SIGNATURE.exec(output)?.[1] ?? 'a threat';
    return { outcome: 'rejected', cause: `the virus scanner found ${threat}`, output };
  }
  const cause =
    code === UNREAD_EXIT_CODE
      ? 'the virus scanner did not read the whole file: raise its size limits (StreamMaxLength, MaxFileSize and MaxScanSize in ClamAV)'
      : `the virus scanner failed with exit code ${String(code)}`;
  return { outcome: 'unscanned', cause, output };
}
