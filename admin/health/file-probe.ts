/** Checks that the files recorded in the database exist in this node's file storage. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { CheckFilesResponse } from '../../proto/gen/parley/admin/v1/troubles_pb.ts';
import type { Database } from '../../platform/database/database.ts';
import { toUuid } from '../../platform/database/rows.ts';
import type { FileStore } from '../../services/media/ports.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { acceptsUploads } from '../../platform/config/media-settings.ts';
import { openFileStore } from '../../services/recovery/ownership/open-file-store.ts';
import {
  type RecordedFile,
  listRecordedFiles,
  findRecordedFiles,
} from '../../services/media/recorded-files.ts';
import { omitAcceptedFiles } from '../../services/media/lost-files.ts';
import { MISSING_FILES_ADVICE, type ProbeResult } from './contract.ts';

type GetData = () => { readonly database: Pick<Database, 'query'>; readonly secret: Uint8Array };

/** The sample has this many of the oldest files, which a move leaves behind, and of the newest, which a stale copy lacks. */
const SAMPLE_FILES = 50;
const PAGE_FILES = 400;
const OBJECTS_AT_ONCE = 16;
/** A deletion removes a file's contents shortly before its row. */
const DELETION_MS = 300;

export class FileProbe {
  readonly #config: Config;
  readonly #getData: GetData;
  #store: FileStore | undefined;
  /** Files that were found missing stay in the sample, so that the check keeps failing until they return. */
  #suspects: readonly string[] = [];

  constructor(config: Config, getData: GetData) {
    this.#config = config;
    this.#getData = getData;
  }

  async checkSample(): Promise<ProbeResult> {
    const { database } = this.#getData();
    const node = this.#config.nodeId;
    const oldest = listIds(await takeFiles(listRecordedFiles(database), SAMPLE_FILES));
    if (oldest.length === 0) return { count: 0 };
    if (!acceptsUploads(this.#config)) {
      const advice =
        this.#config.mediaTypes.length === 0
          ? 'set PARLEY_MEDIA_TYPES to at least one type, and restart the node'
          : 'copy data/media from the first node to a directory that all nodes share, set PARLEY_MEDIA_DIR to it, and restart the nodes';
      return {
        troubles: [
          { node, what: 'cannot serve the recorded files, because uploads are disabled', advice },
        ],
      };
    }
    const newest = listIds(
      await takeFiles(listRecordedFiles(database, { newestFirst: true }), SAMPLE_FILES),
    );
    const suspects = this.#suspects;
    const sample = await this.#lookUp([...oldest, ...newest, ...suspects]);
    const missing = await this.#findMissing(sample);
    this.#suspects = this.#suspects.filter((id) => missing.includes(id) || !suspects.includes(id));
    const count = listIds(sample).length;
    const what = `cannot find ${missing.length} of ${count} checked files in its file storage`;
    return {
      count,
      partial: !newest.some((id) => oldest.includes(id)),
      troubles: missing.length === 0 ? [] : [{ node, what, advice: MISSING_FILES_ADVICE }],
    };
  }

  async checkPage(after: string): Promise<Plain<CheckFilesResponse>> {
    if (after !== '') parseId('med', after, 'after');
    const files = await takeFiles(
      listRecordedFiles(this.#getData().database, { after }),
      PAGE_FILES,
    );
    const missingMediaIds = await this.#findMissing(files);
    this.#suspects = [...new Set([...missingMediaIds, ...this.#suspects])].slice(0, SAMPLE_FILES);
    const ids = listIds(files);
    return { checked: ids.length, missingMediaIds, next: ids[PAGE_FILES - 1] ?? '' };
  }

  async #findMissing(files: readonly RecordedFile[]): Promise<string[]> {
    const absent = await omitAcceptedFiles(this.#getData().database, await this.#listAbsent(files));
    if (absent.length === 0) return [];
    await sleep(DELETION_MS);
    return this.#listAbsent(await this.#lookUp(absent));
  }

  async #listAbsent(files: readonly RecordedFile[]): Promise<string[]> {
    this.#store ??= await openFileStore(this.#config, this.#getData().secret);
    const absent: RecordedFile[] = [];
    for (let at = 0; at < files.length; at += OBJECTS_AT_ONCE) {
      const batch = files.slice(at, at + OBJECTS_AT_ONCE);
      const found = await Promise.all(batch.map(async ({ file }) => this.#store?.has(file)));
      absent.push(...batch.filter((_, i) => found[i] !== true));
    }
    return listIds(absent);
  }

  #lookUp(mediaIds: readonly string[]): Promise<readonly RecordedFile[]> {
    return findRecordedFiles(
      this.#getData().database,
      mediaIds.map((id) => toUuid('med', id)),
    );
  }
}

/** Returns the originals and renditions of the first `count` files. */
async function takeFiles(
  files: AsyncIterable<RecordedFile>,
  count: number,
): Promise<readonly RecordedFile[]> {
  const taken: RecordedFile[] = [];
  const ids = new Set<string>();
  for await (const file of files) {
    if (ids.add(file.mediaId).size > count) break;
    taken.push(file);
  }
  return taken;
}

function listIds(files: readonly RecordedFile[]): string[] {
  return [...new Set(files.map(({ mediaId }) => mediaId))];
}
