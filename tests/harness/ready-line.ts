/** Waits for the line with which a server reports that it is ready. */
import type { ChildProcess } from 'node:child_process';

const READY_DEADLINE_MS = 180_000;

/** Returns the URL from the ready line. Rejects if the process exits first. */
export async function waitForReadyUrl(
  child: ChildProcess,
  deadlineMs: number = READY_DEADLINE_MS,
): Promise<string> {
  let text = '';
  return new Promise((done, fail) => {
    const timer = setTimeout(
      () => fail(new TypeError(`no ready line in ${deadlineMs} ms: ${text}`)),
      deadlineMs,
    );
    child.stdout?.on('data', (bytes: Buffer) => {
      text += bytes.toString();
      const url = /open (http\S+)/.exec(text)?.[1];
      if (url === undefined) return;
      clearTimeout(timer);
      done(url);
    });
    child.once('exit', (code) => {
      clearTimeout(timer);
      fail(new TypeError(`the server exited with code ${code} before it was ready`));
    });
  });
}
