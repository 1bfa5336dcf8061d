/**
 * Notices a file store that went back in time, because it lacks this node's latest uploads. An upload is forgotten only
 * after it was found together with a later one, so new uploads to an old copy cannot hide the gap.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeUuid } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Database } from '../../../platform/database/database.ts';
import { listLosses, recordLoss, withdrawLoss, type Loss } from '../inventory/losses.ts';
import type { FileRef, FileStore } from '../../media/ports.ts';
import { listRequiredOriginals } from '../../media/recorded-files.ts';
import type { KnownWrites } from './known-writes.ts';
import { SerialTask } from './serial-task.ts';

interface FileWatchDependencies {
  readonly node: number;
  /** Throws until the database has been opened. */
  readonly database: () => Pick<Database, 'query'>;
  readonly files: () => Pick<FileStore, 'has'> | undefined;
  readonly known: KnownWrites;
  readonly log: Logger;
}

/** Users may delete some of the remembered uploads. */
const KEPT_FILES = 4;
const FILES_MAX = 12;
const PAUSE_MS = 1000;
/** An upload's row changes shortly after its contents. A deletion marks the row first. */
const SETTLE_MS = 300;

export class FileWatch {
  readonly #deps: FileWatchDependencies;
  readonly check: SerialTask<void> = new SerialTask(() => this.#check(), PAUSE_MS);

  constructor(deps: FileWatchDependencies) {
    this.#deps = deps;
  }

  /** Ignores everything but original uploads. */
  onStored(file: FileRef): void {
    if (decodeUuid(file.key) === undefined) return;
    const { known } = this.#deps;
    void known.update({ files: [...known.current.files.slice(0, FILES_MAX - 1), file] }).save();
    this.check.request();
  }

  async #check(): Promise<void> {
    const { known, database, node, log } = this.#deps;
    const loss: Loss = {
      kind: 'files',
      description: `the file store went back in time or lost files: uploads through node ${node} are missing`,
    };
    await this.#reviewLoss(loss);
    const { files } = known.current;
    const absent = await this.#listAbsent(files).catch(async () => {
      // Without `s3:ListBucket`, a bucket rejects the request for a deleted file.
      const required = await this.#listRequired(files);
      const deleted = files.filter(({ key }) => required.every((one) => one.key !== key));
      return [
        ...deleted,
        ...(await this.#listAbsent(files.filter((one) => !deleted.includes(one)))),
      ];
    });
    const missing = await this.#listAbsent(await this.#listRequired(absent));
    if (missing.length > 0) {
      log.error(
        'the file store went back in time or lost files: follow docs/operate/recover-from-a-failure.md',
      );
      await recordLoss(database(), loss);
    }
    const kept = files.filter((file) => !absent.includes(file)).slice(-KEPT_FILES);
    known.update({
      files: known.current.files.filter((file) => kept.includes(file) || !files.includes(file)),
      missingFiles: [...known.current.missingFiles, ...missing].slice(-FILES_MAX),
    });
    await known.save();
  }

  /** Withdraws the loss if the files have returned, for example because a volume was mounted again. */
  async #reviewLoss(loss: Loss): Promise<void> {
    const { known, database } = this.#deps;
    const { missingFiles } = known.current;
    if (missingFiles.length === 0) return;
    if ((await this.#listAbsent(missingFiles)).length === 0) {
      await withdrawLoss(database(), loss);
      known.update({ files: [...missingFiles, ...known.current.files], missingFiles: [] });
    } else if (!(await listLosses(database())).some((one) => one.description === loss.description))
      known.update({ missingFiles: [] });
  }

  async #listAbsent(files: readonly FileRef[]): Promise<readonly FileRef[]> {
    const found = await Promise.all(files.map(async (file) => this.#deps.files()?.has(file)));
    return files.filter((_, i) => found[i] === false);
  }

  async #listRequired(files: readonly FileRef[]): Promise<readonly FileRef[]> {
    if (files.length === 0) return [];
    await sleep(SETTLE_MS);
    return listRequiredOriginals(this.#deps.database(), files);
  }
}
