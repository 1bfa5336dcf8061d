/** Stores file metadata and references in the accounts database (PostgreSQL). */
import type { ListedMedia } from '../../api/routines/ports.ts';
import type { Database, Row, Statement, Value } from '../../platform/database/database.ts';
import {
  readId,
  readNumber,
  readOptionalTime,
  readText,
  readTime,
  toUuid,
  orderFromPosition,
  toPositionValues,
} from '../../platform/database/rows.ts';
import { HAS_UNACCEPTED_ROLLBACK } from '../../platform/database/unaccepted-rollback.ts';
import type { Queue } from '../../platform/jobs/queue-job.ts';
import { createTableQueue, type QueueTable } from '../../platform/jobs/table-queue.ts';
import { WALK_PAGE_ROWS } from '../../platform/jobs/table-walk.ts';
import { decodeUuid, encodeUuid } from '../../core/ids.ts';
import type { NameEncryption } from './name-encryption.ts';
import type { Part } from './ports.ts';
import type { TimePosition } from '../../core/paging/time-pages.ts';
import type { StorageLimits } from './storage-limits.ts';
import { buildUnreferenced, type DeclaredTables } from '../../platform/service/table-rules.ts';
import { recordLeases } from '../../platform/jobs/lease-records.ts';

export type MediaState = 'uploading' | 'processing' | 'ready' | 'failed' | 'gone';

/** The rendition that is served in place of the uploaded file: the image with its camera metadata removed. */
export const ORIGINAL = 'original';

/** A smaller version of a file, stored next to the original. */
export interface StoredRendition {
  readonly name: string;
  readonly mimeType: string;
  readonly sizeBytes: number;
  readonly width: number;
  readonly height: number;
}

export interface MediaRow {
  readonly mediaId: string;
  readonly uploaderId: string;
  /** A UUID, or '' if there is none. */
  readonly requestId: string;
  readonly kind: string;
  /** True if the uploader gave no `kind`. */
  readonly isKindInferred?: boolean;
  readonly mimeType: string;
  readonly name: string;
  readonly sizeBytes: number;
  readonly sha256: Uint8Array | undefined;
  readonly encrypted: boolean;
  readonly state: MediaState;
  readonly uploadId: string;
  readonly renditions: readonly StoredRendition[];
  readonly createTimeMs: number;
}

export type QueuedState = 'processing' | 'ready';

/** The methods throw LeaseLostError if the file was deleted, or another node has taken over. */
export interface MediaClaim {
  readonly row: MediaRow;
  /** How many earlier attempts were interrupted. */
  readonly interruptions: number;
  setInterruptions(count: number): Promise<void>;
  /** Returns the file to its queue without counting the attempt. */
  postpone(): Promise<void>;
  /** Marks the file as ready and queues it for rendition generation. */
  queueRenditions(renditions: readonly StoredRendition[]): Promise<void>;
  markProcessed(
    state: MediaState,
    renditions: readonly StoredRendition[],
    isPlainFile?: boolean,
  ): Promise<void>;
}

interface UploaderTurns {
  /** Their files are skipped. */
  readonly busy: Iterable<string>;
  /** They come after all other uploaders, in this order. */
  readonly served: Iterable<string>;
}

/** The files that a conversation references, or the uploads of held users. An empty `userId` selects every held user. */
export type HeldScope = { readonly conversation: Uint8Array } | { readonly userId: string };

export interface ReferenceRow {
  readonly mediaId: string;
  readonly conversation: Uint8Array;
  readonly namedBy: Uint8Array;
  /** The message's sequence number is greater than this value. */
  readonly after: number;
  /** 0 if not yet known. */
  readonly sequence: number;
  readonly createTimeMs: number;
}

const COLUMNS = `media_id, uploader_id, request_id, kind, mime_type, name, size_bytes, sha256, encrypted, state,
  upload_id, renditions, created_at, encrypted_name, is_kind_inferred`;
const USE_COLUMNS = 'media_id, conversation_id, named_by, after_sequence, sequence, created_at';
export const CLAIMED_AT_ONCE = 200;
/** Used in place of a message ID when a file is used as a group's image. */
export const GROUP_IMAGE: Uint8Array = new Uint8Array(16);
/**
 * The sequence number recorded for a group image that was replaced but is retained under a legal hold. These images are
 * not served.
 */
export const REPLACED_IMAGE = 1;

/**
 * The `worked_at` value of a queued file. Claims are recorded in `claimed_at`. The index
 * `media_queued` uses the same value.
 */
const QUEUED = `'9999-01-01T00:00:00Z'::timestamptz`;
const LEASE_MS = 180_000;
const PROCESSED = `state = $1, renditions = $2, kind = case when $3 then 'file' else kind end,
  mime_type = case when $3 then 'application/octet-stream' else mime_type end,
  worked_at = claimed_at, interruptions = 0`;

/** Checks of references are timed by the database's clock. */
const fromNow = (delayMs: string): string => `now() + ${delayMs} * interval '1 ms'`;
const read = (name: string, text: string): Statement => ({ name, text, isRead: true });
const write = (name: string, text: string): Statement => ({ name, text });

/** Deleting an unfinished upload clears its hash. */
const listStored = (name: string, condition: string): Statement =>
  read(
    name,
    `select ${COLUMNS} from media where ${condition} and ($2::uuid is null or media_id > $2)
       and state <> 'uploading' and (state <> 'gone' or sha256 is not null)
     order by media_id limit ${CLAIMED_AT_ONCE}`,
  );

const SQL = {
  insert: write(
    'media_insert',
    `insert into media (${COLUMNS}, worked_at)
     select $1::uuid, $2::uuid, $3::uuid, $4, $5, $6, $7::bigint, $8::bytea, $9::boolean, $10, $11, '[]',
       $12::timestamptz, $15::bytea, $16::boolean, $14::timestamptz
     where (select coalesce(sum(size_bytes), 0) from media where uploader_id = $2::uuid) + $7::bigint
       <= coalesce((select bytes_max from media_quotas where user_id = $2::uuid), $13::bigint)
     on conflict (uploader_id, request_id) do nothing returning media_id`,
  ),
  ownQuota: read('media_own_quota', 'select bytes_max from media_quotas where user_id = $1'),
  find: read('media_find', `select ${COLUMNS} from media where media_id = $1 and state <> 'gone'`),
  findRequest: read(
    'media_find_request',
    `select ${COLUMNS} from media where uploader_id = $1 and request_id = $2 and state <> 'gone'`,
  ),
  partHashes: read(
    'media_part_hashes',
    'select key, value from media, jsonb_each_text(part_hashes) where media_id = $1',
  ),
  addPartHashes: write(
    'media_add_part_hashes',
    `update media set part_hashes = coalesce(part_hashes, '{}') || $2::text::jsonb
     where media_id = $1 and state = 'uploading'`,
  ),
  restartUpload: write(
    'media_restart_upload',
    `update media set upload_id = $2, part_hashes = null where media_id = $1 and state = 'uploading'`,
  ),
  arrived: write(
    'media_arrived',
    `update media set state = $2, sha256 = $3, part_hashes = null,
       worked_at = case when encrypted then worked_at else ${QUEUED} end
     where media_id = $1 and state = 'uploading'`,
  ),
  requeue: write(
    'media_requeue',
    `update media set state = 'processing', worked_at = ${QUEUED}, claimed_at = null
     where media_id = $1 and state = 'failed' and worked_at < ${fromNow('$2')} returning media_id`,
  ),
  // Each new reference updates the timestamp, so that a concurrent garbage collection notices it.
  name: write(
    'media_name',
    `with named as (
       update media set named_at = $2::timestamptz where media_id = any($1::uuid[]) and state = 'ready'
       returning media_id)
     insert into media_uses (media_id, conversation_id, named_by, after_sequence, sequence, created_at, check_at)
     select media_id, $3::uuid, $4::uuid, $5::bigint, $6::bigint, $2, ${fromNow('$7')} from named
     on conflict (media_id, conversation_id, named_by) do update
     set (after_sequence, sequence, message_id, created_at, check_at) = row(excluded.after_sequence,
       excluded.sequence, null, excluded.created_at, excluded.check_at)`,
  ),
  places: read(
    'media_places',
    `select ${USE_COLUMNS} from media_uses where media_id = $1 order by created_at desc limit 50`,
  ),
  placed: write(
    'media_placed',
    `update media_uses set sequence = $4, message_id = $5,
       check_at = case when check_at < ${fromNow('$7')} then least(check_at, ${fromNow('$6')}) else ${fromNow('$6')} end
     where media_id = $1 and conversation_id = $2 and named_by = $3`,
  ),
  changed: write(
    'media_changed',
    `update media_uses set check_at = ${fromNow('$3')}
     where conversation_id = $1 and (sequence = $2 or sequence is null or $2 = 0) and check_at > ${fromNow('$3')}`,
  ),
  due: write(
    'media_due',
    `update media_uses set check_at = ${fromNow('$1')} where (media_id, conversation_id, named_by) in (
       select media_id, conversation_id, named_by from media_uses where check_at <= now()
       order by check_at limit ${CLAIMED_AT_ONCE} for update skip locked)
     returning ${USE_COLUMNS}, check_at as lease_time`,
  ),
  dropUse: write(
    'media_drop_use',
    'delete from media_uses where media_id = $1 and conversation_id = $2 and named_by = $3',
  ),
  page: {
    ...read(
      'media_page',
      `select media_id from media where media_id > $1 order by media_id limit ${WALK_PAGE_ROWS}`,
    ),
    isReplanned: true,
  },
  gone: {
    ...read(
      'media_gone',
      `select media_id, named_at from media where state = 'gone' and not held
       order by created_at limit ${CLAIMED_AT_ONCE}`,
    ),
    isReplanned: true,
  },
  old: read(
    'media_old',
    `select media_id, named_at from media where created_at < $1 and not held
     order by created_at limit ${CLAIMED_AT_ONCE}`,
  ),
  // An expired file may have come under a hold since the last marking, so it waits for the next one, as in `hide`.
  abandon: write(
    'media_abandon',
    `update media set state = 'gone', held = $3 and state <> 'gone' and exists (select 1 from holds),
       sha256 = case when state <> 'uploading' then sha256 end
     where media_id = $1 and named_at is not distinct from $2 and not held and not ${HAS_UNACCEPTED_ROLLBACK}
     returning ${COLUMNS}, held`,
  ),
  // Hides the file from everyone. Held contents are deleted when the hold ends. Files are only marked as held once an
  // hour, so a newer file may be under a hold without being marked yet.
  hide: write(
    'media_hide',
    `update media set state = 'gone', held = held or exists (select 1 from holds), deleted_at = now(),
       sha256 = case when state <> 'uploading' then sha256 end
     where media_id = $1 returning held or ${HAS_UNACCEPTED_ROLLBACK} as is_kept`,
  ),
  findEvenIfDeleted: read('media_find_any', `select ${COLUMNS} from media where media_id = $1`),
  heldInConversation: listStored(
    'media_held_in_conversation',
    'media_id in (select media_id from media_uses where conversation_id = $1)',
  ),
  // The redundant conditions select the two partial indexes.
  justDeleted: listStored(
    'media_just_deleted',
    `(held or (state = 'gone' and not held)) and state = 'gone' and deleted_at > now() - $1::interval`,
  ),
  heldUploads: listStored(
    'media_held_uploads',
    'uploader_id in (select held_id from holds where $1::uuid is null or held_id = $1)',
  ),
  uploads: listStored('media_uploads', `uploader_id = $1 and state <> 'gone'`),
  fit: write(
    'media_fit',
    `update media set size_bytes = $2 where media_id = $1 and state = 'uploading'`,
  ),
  listOf: read(
    'media_list_of',
    `select media_id, uploader_id, kind, created_at,
       (select u.message_id from media_uses u where u.media_id = m.media_id
        order by u.created_at limit 1) as message_id
     from media m where uploader_id = $1 and state <> 'gone'
     ${orderFromPosition('created_at', 'media_id', 3)} limit $2`,
  ),
  // A user cannot expose another user's file by referencing it in a profile.
  isPicture: read(
    'media_is_picture',
    `select 1 from media m where media_id = $1 and (
       exists (select 1 from users p where p.picture_media_id = m.media_id and p.user_id = m.uploader_id)
       or exists (select 1 from media_uses u where u.media_id = m.media_id and u.named_by = $2
         and u.sequence is distinct from ${REPLACED_IMAGE}))`,
  ),
  scanVerdict: read(
    'media_scan_verdict',
    `select coalesce(scan_verdict, '') as verdict from media where media_id = $1`,
  ),
  setScanVerdict: write(
    'media_set_scan_verdict',
    'update media set scan_verdict = $2 where media_id = $1 and coalesce(scan_verdict = $3, true)',
  ),
  remove: write('media_remove', 'delete from media where media_id = $1'),
} as const;

/** The lateral subquery keeps the planner from scanning a table. */
function buildUnusedScan(tables: DeclaredTables): Statement {
  const text = `select media_id, named_at from unnest($2::uuid[]) id, lateral (select media_id, named_at from media m
    where media_id = id and not held and state <> 'gone' and (created_at < $1 or named_at is not null)
      and not exists (select 1 from media_uses u where u.media_id = m.media_id offset 0)
      and ${buildUnreferenced(tables, 'keepsFile', 'm')} offset 0) m`;
  return { ...read('media_unnamed', text), isReplanned: true };
}

export class MediaTables {
  readonly #database: Database;
  readonly #names: NameEncryption;
  readonly #limits: StorageLimits | undefined;
  readonly #unusedScan: Statement;

  constructor(
    database: Database,
    names: NameEncryption,
    tables: DeclaredTables,
    limits?: StorageLimits,
  ) {
    this.#unusedScan = buildUnusedScan(tables);
    this.#limits = limits;
    this.#database = database;
    this.#names = names;
  }

  /**
   * Returns false if the request is a duplicate or the user is over quota (their custom quota if they have one,
   * otherwise `userBytesMax`). If `workedMs` is given, the file skips processing. Rejects with QUOTA_EXCEEDED if the
   * shared storage has no room for this user.
   */
  async insert(
    row: Omit<MediaRow, 'renditions'>,
    userBytesMax: number,
    workedMs?: number,
  ): Promise<boolean> {
    const uuid = toUuid('med', row.mediaId);
    const [name, encryptedName] = this.#names.encode(uuid, row.name);
    const values = [
      uuid,
      toUuid('usr', row.uploaderId),
      row.requestId === '' ? null : row.requestId,
      row.kind,
      row.mimeType,
      name,
      row.sizeBytes,
      row.sha256 ?? null,
      row.encrypted,
      row.state,
      row.uploadId,
      new Date(row.createTimeMs),
      userBytesMax,
      workedMs === undefined ? null : new Date(workedMs),
      encryptedName,
      row.isKindInferred === true,
    ];
    const insert = async (): Promise<boolean> =>
      (await this.#database.query(SQL.insert, values)).length > 0;
    const remove = (): Promise<void> => this.remove(row.mediaId);
    return this.#limits?.admit({ ...row, insert, remove }) ?? insert();
  }

  /** Returns undefined if the operator has not set a custom quota for this user. */
  async getCustomQuota(userId: string): Promise<number | undefined> {
    const [row] = await this.#database.query(SQL.ownQuota, [toUuid('usr', userId)]);
    return row === undefined ? undefined : readNumber(row, 'bytes_max');
  }

  find(mediaId: string): Promise<MediaRow | undefined> {
    return this.#queryOne(SQL.find, [toUuid('med', mediaId)]);
  }

  findRequest(uploaderId: string, requestId: string): Promise<MediaRow | undefined> {
    return this.#queryOne(SQL.findRequest, [toUuid('usr', uploaderId), requestId]);
  }

  /** Returns the hashes that the uploader declared, keyed by part number. */
  async getPartHashes(mediaId: string): Promise<ReadonlyMap<number, Uint8Array>> {
    const rows = await this.#database.query(SQL.partHashes, [toUuid('med', mediaId)]);
    return new Map(
      rows.map((row) => [
        Number(readText(row, 'key')),
        Buffer.from(readText(row, 'value'), 'base64'),
      ]),
    );
  }

  async addPartHashes(mediaId: string, parts: readonly Part[]): Promise<void> {
    const hashes = parts.map(({ number, sha256 }) => [
      number,
      Buffer.from(sha256).toString('base64'),
    ]);
    const json = JSON.stringify(Object.fromEntries(hashes));
    await this.#database.query(SQL.addPartHashes, [toUuid('med', mediaId), json]);
  }

  async restartUpload(mediaId: string, uploadId: string): Promise<void> {
    await this.#database.query(SQL.restartUpload, [toUuid('med', mediaId), uploadId]);
  }

  async markUploaded(mediaId: string, state: MediaState, sha256: Uint8Array): Promise<void> {
    await this.#database.query(SQL.arrived, [toUuid('med', mediaId), state, sha256]);
  }

  /** Returns false unless the file failed more than `ageMs` ago. */
  async requeueFailed(mediaId: string, ageMs: number): Promise<boolean> {
    return (await this.#database.query(SQL.requeue, [toUuid('med', mediaId), -ageMs])).length > 0;
  }

  async isPublicImage(mediaId: string): Promise<boolean> {
    const values = [toUuid('med', mediaId), encodeUuid(GROUP_IMAGE)];
    return (await this.#database.query(SQL.isPicture, values)).length > 0;
  }

  /** The queue yields the next uploader's oldest file. */
  getQueue(state: QueuedState, { busy, served }: UploaderTurns): Queue<MediaClaim> {
    const isValid = `state = '${state}'`;
    const queue: QueueTable = {
      table: 'media',
      key: ['media_id'],
      lease: { column: 'claimed_at', durationMs: LEASE_MS, isStartTime: true, isValid },
      // Also takes over files that version 0.2.0 left queued or abandoned. A `ready` file is claimed only once.
      isDue: `not encrypted and ${isValid} and (worked_at is null or (worked_at = ${QUEUED} and claimed_at is null)
        or (state = 'processing' and coalesce(claimed_at, worked_at) < now() - interval '${LEASE_MS} ms'))`,
      isPending: `not encrypted and ${isValid} and (worked_at is null or worked_at = ${QUEUED} or state = 'processing')`,
      filter: {
        condition: 'uploader_id <> all($3::uuid[])',
        getValues: () => [busy, served].map((users) => [...users].map((id) => toUuid('usr', id))),
      },
      orderBy:
        'array_position($4::uuid[], uploader_id) nulls first, claimed_at nulls first, created_at',
      onClaim: `worked_at = ${state === 'processing' ? QUEUED : 'now()'}`,
      columns: `${COLUMNS}, interruptions`,
    };
    return createTableQueue(this.#database, queue, (row, lease) => ({
      row: toMediaRow(row, this.#names.decode(row)),
      interruptions: readNumber(row, 'interruptions'),
      setInterruptions: (count) => lease.update('interruptions = $1', [count]),
      postpone: () =>
        lease.release(`worked_at = ${QUEUED}, claimed_at = null, interruptions = $1`, [
          readNumber(row, 'interruptions'),
        ]),
      async queueRenditions(renditions) {
        // Use two statements. A single one would record the `media_processed` event, which must not happen until the
        // renditions have been created.
        await lease.update('renditions = $1', [JSON.stringify(renditions)]);
        await lease.release(`state = 'ready', claimed_at = null`);
      },
      markProcessed: (outcome, renditions, isPlainFile = false) =>
        lease.release(PROCESSED, [outcome, JSON.stringify(renditions), isPlainFile]),
    }));
  }

  /** Returns '' if there is none. */
  async getScanVerdict(mediaId: string): Promise<string> {
    const [row] = await this.#database.query(SQL.scanVerdict, [toUuid('med', mediaId)]);
    return row === undefined ? '' : readText(row, 'verdict');
  }

  /** If `replaces` is given, any other stored verdict is kept. */
  async setScanVerdict(mediaId: string, verdict: string, replaces?: string): Promise<void> {
    await this.#database.query(SQL.setScanVerdict, [
      toUuid('med', mediaId),
      verdict,
      replaces ?? null,
    ]);
  }

  async setSize(mediaId: string, sizeBytes: number): Promise<void> {
    await this.#database.query(SQL.fit, [toUuid('med', mediaId), sizeBytes]);
  }

  async listByUploader(
    uploaderId: string,
    limit: number,
    after?: TimePosition,
  ): Promise<readonly ListedMedia[]> {
    const rows = await this.#database.query(SQL.listOf, [
      toUuid('usr', uploaderId),
      limit,
      ...toPositionValues('med', after),
    ]);
    return rows.map((row) => ({
      mediaId: readId('med', row, 'media_id'),
      uploaderId: readId('usr', row, 'uploader_id'),
      kind: readText(row, 'kind'),
      messageId: row['message_id'] === null ? '' : readId('msg', row, 'message_id'),
      createTimeMs: readTime(row, 'created_at'),
    }));
  }

  /** Records that a message references these files, so that they are retained. Only applies to files that are ready. */
  async addReferences(
    mediaIds: readonly string[],
    use: Omit<ReferenceRow, 'mediaId'>,
    delayMs: number,
  ): Promise<void> {
    await this.#database.query(SQL.name, [
      mediaIds.map((id) => toUuid('med', id)),
      new Date(use.createTimeMs),
      encodeUuid(use.conversation),
      encodeUuid(use.namedBy),
      use.after,
      use.sequence === 0 ? null : use.sequence,
      delayMs,
    ]);
  }

  async listReferences(mediaId: string): Promise<readonly ReferenceRow[]> {
    return (await this.#database.query(SQL.places, [toUuid('med', mediaId)])).map(toReferenceRow);
  }

  /**
   * Records which message holds the reference and when to check it next. A check that is already due within
   * `keepWithinMs` is never postponed.
   */
  async resolveReference(
    use: ReferenceRow,
    at: { readonly sequence: number; readonly messageId: string },
    delayMs: number,
    keepWithinMs: number,
  ): Promise<void> {
    const messageId = at.messageId === '' ? null : toUuid('msg', at.messageId);
    const values = [at.sequence, messageId, delayMs, keepWithinMs];
    await this.#database.query(SQL.placed, [...toReferenceKey(use), ...values]);
  }

  async scheduleCheck(conversation: Uint8Array, sequence: number, delayMs: number): Promise<void> {
    const values = [encodeUuid(conversation), sequence, delayMs];
    await this.#database.query(SQL.changed, values);
  }

  /** Returns the references that are due to be checked. They are not returned to any other caller for `leaseMs`. */
  async claimDue(leaseMs: number): Promise<readonly ReferenceRow[]> {
    const lease = { table: 'media_uses', column: 'check_at', durationMs: leaseMs };
    const claim = { ...SQL.due, text: recordLeases(SQL.due.text, lease) };
    return (await this.#database.query(claim, [leaseMs])).map(toReferenceRow);
  }

  async dropReference(use: ReferenceRow): Promise<void> {
    await this.#database.query(SQL.dropUse, toReferenceKey(use));
  }

  /** Returns the UUIDs of one page of files. */
  async listPage(after: string): Promise<readonly string[]> {
    return (await this.#database.query(SQL.page, [after])).map((row) => readText(row, 'media_id'));
  }

  /**
   * Marks the unreferenced files among these UUIDs as `gone`. A file that gains a reference in the meantime is kept. The
   * caller must delete each file's contents and then its row.
   */
  async abandonUnused(uuids: readonly string[], beforeMs: number): Promise<readonly MediaRow[]> {
    if (uuids.length === 0) return [];
    return this.#abandon(
      await this.#database.query(this.#unusedScan, [new Date(beforeMs), uuids]),
      false,
    );
  }

  /** Like `abandonUnused`, for a batch of files that are already `gone`, as after an erasure or a failed removal. */
  async abandonDeleted(): Promise<readonly MediaRow[]> {
    return this.#abandon(await this.#database.query(SQL.gone, []), false);
  }

  /** Like `abandonUnused`, for a batch of expired files, even if they are referenced. */
  async abandonExpired(beforeMs: number): Promise<readonly MediaRow[]> {
    return this.#abandon(await this.#database.query(SQL.old, [new Date(beforeMs)]), true);
  }

  async #abandon(candidates: readonly Row[], evenIfNamed: boolean): Promise<readonly MediaRow[]> {
    const gone: MediaRow[] = [];
    for (const row of candidates) {
      const namedAt = readOptionalTime(row, 'named_at');
      const values = [readText(row, 'media_id'), namedAt === undefined ? null : new Date(namedAt)];
      const [found] = await this.#database.query(SQL.abandon, [...values, evenIfNamed]);
      if (found?.['held'] === false) gone.push(toMediaRow(found, this.#names.decode(found)));
    }
    return gone;
  }

  /** Marks the file as deleted. Returns false if no hold, not even a lost one, can cover the file. */
  async hide(mediaId: string): Promise<boolean> {
    const [row] = await this.#database.query(SQL.hide, [toUuid('med', mediaId)]);
    return row?.['is_kept'] === true;
  }

  findEvenIfDeleted(mediaId: string): Promise<MediaRow | undefined> {
    return this.#queryOne(SQL.findEvenIfDeleted, [toUuid('med', mediaId)]);
  }

  /** Ignores the `held` flag, which is set only once an hour. */
  listHeld(scope: HeldScope): AsyncGenerator<MediaRow> {
    const [statement, id] =
      'conversation' in scope
        ? [SQL.heldInConversation, encodeUuid(scope.conversation)]
        : [SQL.heldUploads, scope.userId === '' ? null : toUuid('usr', scope.userId)];
    return this.#listAll(statement, id);
  }

  /** Yields the files that their owners deleted within this time, and that are still stored. */
  listDeletedWithin(ms: number): AsyncGenerator<MediaRow> {
    return this.#listAll(SQL.justDeleted, `${ms} milliseconds`);
  }

  /** Omits deleted files, even if a hold preserves them. */
  listUploads(uploaderId: string): AsyncGenerator<MediaRow> {
    return this.#listAll(SQL.uploads, toUuid('usr', uploaderId));
  }

  async *#listAll(statement: Statement, id: string | null): AsyncGenerator<MediaRow> {
    for (let after: string | null = null; ;) {
      const rows: readonly Row[] = await this.#database.query(statement, [id, after]);
      for (const row of rows) {
        yield toMediaRow(row, this.#names.decode(row));
        after = readText(row, 'media_id');
      }
      if (rows.length < CLAIMED_AT_ONCE) return;
    }
  }

  async remove(mediaId: string): Promise<void> {
    await this.#database.query(SQL.remove, [toUuid('med', mediaId)]);
  }

  async #queryOne(statement: Statement, values: readonly Value[]): Promise<MediaRow | undefined> {
    const [row] = await this.#database.query(statement, values);
    return row === undefined ? undefined : toMediaRow(row, this.#names.decode(row));
  }
}

function toReferenceKey({ mediaId, conversation, namedBy }: ReferenceRow): readonly Value[] {
  return [toUuid('med', mediaId), encodeUuid(conversation), encodeUuid(namedBy)];
}

function toMediaRow(row: Row, name: string): MediaRow {
  const sha256 = row['sha256'];
  const requestId = row['request_id'];
  return {
    mediaId: readId('med', row, 'media_id'),
    uploaderId: readId('usr', row, 'uploader_id'),
    requestId: typeof requestId === 'string' ? requestId : '',
    kind: readText(row, 'kind'),
    isKindInferred: row['is_kind_inferred'] === true,
    mimeType: readText(row, 'mime_type'),
    name,
    sizeBytes: readNumber(row, 'size_bytes'),
    sha256: sha256 instanceof Uint8Array ? sha256 : undefined,
    encrypted: row['encrypted'] === true,
    // The casts are safe because only this service writes states and renditions.
    state: readText(row, 'state') as MediaState,
    uploadId: readText(row, 'upload_id'),
    renditions: JSON.parse(readText(row, 'renditions')) as readonly StoredRendition[],
    createTimeMs: readTime(row, 'created_at'),
  };
}

function toReferenceRow(row: Row): ReferenceRow {
  return {
    mediaId: readId('med', row, 'media_id'),
    conversation: readRawId(row, 'conversation_id'),
    namedBy: readRawId(row, 'named_by'),
    after: readNumber(row, 'after_sequence'),
    sequence: row['sequence'] === null ? 0 : readNumber(row, 'sequence'),
    createTimeMs: readTime(row, 'created_at'),
  };
}

function readRawId(row: Row, column: string): Uint8Array {
  return decodeUuid(readText(row, column)) ?? new Uint8Array(16);
}
