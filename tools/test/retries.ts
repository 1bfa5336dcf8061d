/** Decides which failed test files may run a second time. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import type { JobResult } from './mocha-process.ts';
import type { TestFile } from './test-files.ts';

const RETRIED_FILES_MAX = 3;
/**
 * Matches a failed assertion, a condition of `waitFor` that never held, and an element that Playwright found twice. Any
 * of these can be a lost or duplicated message, or wrongful access. Such checks appear in most files, so an annotation
 * alone would miss some.
 */
const WRONG_RESULT = /\bAssertionError\b|Timed out after \d+ ms waiting for|strict mode violation/;

export class Retries {
  readonly #flakyFile: string | undefined;
  #used: number;

  /** Commands that use the same `flakyFile` share the limit. It has one line per flaky test file. */
  constructor(flakyFile: string | undefined, used = 0) {
    this.#flakyFile = flakyFile;
    const text =
      flakyFile !== undefined && existsSync(flakyFile) ? readFileSync(flakyFile, 'utf8') : '';
    this.#used = used + text.split('\n').filter(Boolean).length;
  }

  /** Reserves a retry for every failed file of a job, or for none if the job would fail regardless. */
  claim(failed: readonly TestFile[], { failures, hasViolation }: JobResult): boolean {
    const isAllowed =
      !hasViolation &&
      this.#used + failed.length <= RETRIED_FILES_MAX &&
      // A process that crashed has not reported what its tests found.
      failures.every(({ file, detail }) => file !== undefined && !WRONG_RESULT.test(detail)) &&
      failed.every(
        ({ path, isRerunnable }) => isRerunnable && failures.some(({ file }) => file === path),
      );
    if (isAllowed) this.#used += failed.length;
    return isAllowed;
  }

  recordFlaky(line: string): void {
    if (this.#flakyFile !== undefined) appendFileSync(this.#flakyFile, `${line}\n`);
  }
}
