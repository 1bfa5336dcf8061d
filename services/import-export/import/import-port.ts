/** The server's import methods, with retries. */
import { ParleyError, getReasonRule } from '../../../core/errors.ts';
import { computeBackoffMs } from '../../../core/portable/backoff.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type * as admin from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type {
  ListImportedRowsRequest,
  ListImportedRowsResponse,
} from '../../../proto/gen/parley/admin/v1/import_rows_pb.ts';

type Call<Req, Res> = (request: Fields<Req>) => Promise<Plain<Res>>;

/** Every call is idempotent. */
export interface ImportPort {
  /** True if the port stores nothing, so linked files need not be downloaded. */
  readonly isDryRun?: boolean;
  readonly importPeople: Call<admin.ImportPeopleRequest, admin.ImportPeopleResponse>;
  readonly importConversation: Call<
    admin.ImportConversationRequest,
    admin.ImportConversationResponse
  >;
  readonly importRows: Call<admin.ImportRowsRequest, admin.ImportRowsResponse>;
  readonly listImportedRows: Call<ListImportedRowsRequest, ListImportedRowsResponse>;
  readonly importFile: Call<admin.ImportFileRequest, admin.ImportFileResponse>;
  readonly importItems: Call<admin.ImportItemsRequest, admin.ImportItemsResponse>;
  readonly endImport: Call<admin.EndImportRequest, admin.EndImportResponse>;
}

const TRIES_MAX = 12;
/**
 * Enough retries for about 16 minutes. A shard that has run out of room for message IDs frees some within twelve
 * minutes, and a busy machine can take several minutes to process an image.
 */
const BUSY_TRIES_MAX = 200;
const BUSY_REASONS: ReadonlySet<string> = new Set(['OVERLOADED', 'MEDIA_NOT_READY']);
const WAIT_MS_MAX = 5_000;

/** Retries temporary failures, such as a server restart. */
export async function retryCall<T>(
  call: () => Promise<T>,
  pause: (ms: number) => Promise<void>,
): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await call();
    } catch (thrown) {
      const isBusy = thrown instanceof ParleyError && BUSY_REASONS.has(thrown.reason);
      if (!isTemporary(thrown) || tries >= (isBusy ? BUSY_TRIES_MAX : TRIES_MAX)) throw thrown;
      await pause(computeBackoffMs(tries, 100, WAIT_MS_MAX));
    }
  }
}

export function withRetries(port: ImportPort, pause: (ms: number) => Promise<void>): ImportPort {
  const retry = <T>(call: () => Promise<T>): Promise<T> => retryCall(call, pause);
  return {
    isDryRun: port.isDryRun === true,
    importPeople: (request) => retry(() => port.importPeople(request)),
    importConversation: (request) => retry(() => port.importConversation(request)),
    importRows: (request) => retry(() => port.importRows(request)),
    listImportedRows: (request) => retry(() => port.listImportedRows(request)),
    importFile: (request) => retry(() => port.importFile(request)),
    importItems: (request) => retry(() => port.importItems(request)),
    endImport: (request) => retry(() => port.endImport(request)),
  };
}

export function isTemporary(thrown: unknown): boolean {
  if (!(thrown instanceof ParleyError)) return false;
  const { retry } = getReasonRule(thrown.reason);
  return retry === 'backoff' || retry === 'wait';
}
