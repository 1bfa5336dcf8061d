/** Tracks the files of an export that no reader opens and nothing refers to, so that the report can name them. */
import { readText } from '../../../platform/system/file-text.ts';
import { findFile, type Archive } from './archive.ts';
import type { HistorySink } from '../contract.ts';
import { getDepth } from './history-files.ts';

/** Slack writes an empty list for each feature that a workspace did not use. */
const EMPTY_JSON = /^[\s[\]{}]*$/;
const EMPTY_BYTES_MAX = 16;

export class UnusedFiles {
  /** Opening a file through this archive marks it as used. */
  readonly archive: Archive;
  readonly #paths: Set<string>;

  constructor(archive: Archive) {
    this.#paths = new Set(archive.files.keys());
    this.archive = {
      files: archive.files,
      open: (path) => {
        this.#paths.delete(path);
        return archive.open(path);
      },
      close: () => archive.close(),
    };
  }

  markUsed(path: string | undefined): void {
    if (path !== undefined) this.#paths.delete(findFile(this.archive, path) ?? path);
  }

  /** Top-level files come first, because the report limits its list. */
  async report(sink: Pick<HistorySink, 'reportSkipped'>): Promise<void> {
    for (const path of [...this.#paths].sort((a, b) => getDepth(a) - getDepth(b)))
      if (!(await this.#isEmpty(path)))
        sink.reportSkipped('files in the export that the import does not read', path, {
          isExpected: true,
          isListed: true,
        });
  }

  async #isEmpty(path: string): Promise<boolean> {
    if ((this.archive.files.get(path) ?? 0) > EMPTY_BYTES_MAX) return false;
    try {
      return EMPTY_JSON.test((await readText(await this.archive.open(path))) ?? '');
    } catch {
      return false;
    }
  }
}
