/** Reads, on the server, what earlier imports stored in a conversation and what has happened to it since. */
import { badField } from '../../../../api/validation/field-errors.ts';
import { ignoreReason, ParleyError, toParleyError } from '../../../../core/errors.ts';
import { decodeUuid, parseId, SEQUENCE_MAX } from '../../../../core/ids.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';
import type { Fields, Plain } from '../../../../proto/codec.ts';
import type * as pb from '../../../../proto/gen/parley/admin/v1/import_rows_pb.ts';
import type { Conversation, Row } from '../../../../proto/gen/parley/v1/types_pb.ts';
import type { MediaService } from '../../../media/media.ts';
import { PLACEHOLDER_TEXT } from '../store/imported-row.ts';
import { classifyRowName, ROWS_MAX } from '../../row-names.ts';
import { describeWording, digestContent, digestFixedFields } from './content-digest.ts';

export type Log = Plain<Conversation> & { readonly raw: Uint8Array; readonly first: number };

interface StoredRowSources {
  readonly broker: BrokerClient;
  readonly media: Pick<MediaService, 'getRequestId'>;
}

const WITHOUT_ROWS = { through: SEQUENCE_MAX - 1, changesThrough: SEQUENCE_MAX };
const PAGE = 200;
const ROWS_PER_CALL = 2000;

/** Returns undefined if the conversation does not exist. */
export async function openLog(broker: BrokerClient, raw: Uint8Array): Promise<Log | undefined> {
  const state = await broker.journal.readState(raw, WITHOUT_ROWS);
  return state?.conversation && { ...state.conversation, raw, first: Math.max(1, state.first) };
}

/** Trimmed rows have no content (`Link.Trimmed`). Their sequences are below `log.first`. */
export async function* readRows(
  broker: BrokerClient,
  log: Log,
  after: number,
  through: number,
): AsyncGenerator<Plain<Row>> {
  const { raw, conversationId, epoch, first } = log;
  const lastTrimmed = Math.min(through, first - 1);
  try {
    if (Math.max(after, 0) < lastTrimmed)
      for await (const row of broker.listTrimmedRows(raw, Math.max(after, 0))) {
        yield row;
        if (row.sequence >= lastTrimmed) break;
      }
    for (let sequence = Math.max(after, first - 1); sequence < through;) {
      const cursor = { epoch, sequence };
      const limit = Math.min(PAGE, through - sequence);
      const { rows } = await broker.pages.rows(raw, { conversationId, cursor, limit });
      yield* rows;
      sequence = rows.at(-1)?.sequence ?? through;
    }
  } catch (thrown) {
    if (toParleyError(thrown).reason !== 'CURSOR_TRUNCATED') throw thrown;
    throw new ParleyError('OVERLOADED', 'retention is deleting these messages: try again');
  }
}

export async function listImportedRows(
  sources: StoredRowSources,
  { conversationId, tag, afterSequence: after, fileSequences }: Plain<pb.ListImportedRowsRequest>,
): Promise<Fields<pb.ListImportedRowsResponse>> {
  const { broker } = sources;
  if (fileSequences.length > ROWS_MAX)
    throw badField('fileSequences', `must have at most ${ROWS_MAX} items`);
  const log = await openLog(broker, parseId('cnv', conversationId, 'conversationId'));
  if (log === undefined) return {};
  if (fileSequences.length > 0) return { files: await listFiles(sources, log, fileSequences) };
  if (log.closed && (await broker.readDetails(log.raw)).deleted) return { deleted: true };
  const { head, keepMs, keptByOperator, updateTimeMs: lastTimeMs } = log;
  const through = Math.min(head, after + ROWS_PER_CALL);
  const rows: Fields<pb.StoredRow>[] = [];
  for await (const row of readRows(broker, log, after, through)) {
    const stored = toStoredRow(row, tag, row.sequence < log.first);
    if (stored !== undefined) rows.push(stored);
  }
  return {
    ...{ rows, head, lastTimeMs, keepMs, keptByOperator },
    nextAfter: through < head ? through : 0,
    encrypted: log.encryption === 'mls',
    pinCount: log.pins.length,
    sharedFrom:
      after === 0 && (rows.length > 0 || through < head) ? await readSharedFrom(broker, log) : 0,
  };
}

async function readSharedFrom(broker: BrokerClient, { raw }: Log): Promise<number> {
  // Only the first page of the state has the members.
  const state = await broker.journal.readState(raw, { through: 0, changesThrough: 0 });
  return (state?.members ?? []).reduce((most, { historyFrom }) => Math.max(most, historyFrom), 0);
}

function toStoredRow(
  row: Plain<Row>,
  tag: Uint8Array,
  trimmed: boolean,
): Fields<pb.StoredRow> | undefined {
  const { sequence, senderUserId, body } = row;
  const clientMessageId = decodeUuid(row.clientMessageId);
  const origin = row.outboxId === '' ? classifyRowName(tag, clientMessageId) : undefined;
  const { message, edit, reaction, pin, delete: deletion } = body ?? {};
  const change = edit ?? reaction ?? pin ?? deletion;
  if (change !== undefined)
    return {
      ...{ sequence, senderUserId, target: change.target?.sequence ?? 0 },
      kind: edit ? 'edit' : reaction ? 'reaction' : pin ? 'pin' : 'delete',
      imported: origin !== undefined && (origin !== 'unordered' || reaction?.op === 'add'),
      removed: (reaction ?? pin)?.op === 'remove',
      emoji: reaction?.emoji ?? '',
      digest: edit?.message === undefined ? 0 : digestContent(edit.message),
      ...(edit?.message && describeWording(edit.message)),
      hasFiles: (edit?.message?.attachments.length ?? 0) > 0,
    };
  // A deletion erases the body. A trimmed message has an empty one.
  if (clientMessageId === undefined || (message === undefined && (trimmed || body !== undefined)))
    return undefined;
  const removed = trimmed || message === undefined;
  const isPlaceholder = message?.text?.body === PLACEHOLDER_TEXT && message.origin === undefined;
  const fields = { sequence, senderUserId, clientMessageId, removed, trimmed, imported: true };
  if (origin === 'unordered' && (removed || isPlaceholder))
    return { ...fields, kind: 'placeholder' };
  if (origin !== 'position') return undefined;
  if (removed) return { ...fields, kind: 'message' };
  return {
    ...{ ...fields, kind: isPlaceholder ? 'placeholder' : 'message', target: message.replyTo },
    digest: digestContent(message),
    ...describeWording(message),
    fixedDigest: digestFixedFields(message),
    hasFiles: message.attachments.length > 0,
    hasPoll: message.poll !== undefined,
    inThread: message.threadRoot > 0,
  };
}

async function listFiles(
  { broker, media }: StoredRowSources,
  log: Log,
  sequences: readonly number[],
): Promise<Fields<pb.StoredFile>[]> {
  const files: Fields<pb.StoredFile>[] = [];
  for (const sequence of sequences.filter((each) => each >= log.first && each <= log.head))
    for await (const { body } of readRows(broker, log, sequence - 1, sequence)) {
      const content = body?.message?.origin === undefined ? body?.edit?.message : body.message;
      for (const attachment of content?.attachments ?? []) {
        const requestId = await media
          .getRequestId(attachment.mediaId)
          .catch(ignoreReason('MEDIA_UNKNOWN'));
        files.push({
          sequence,
          attachment,
          deleted: requestId === undefined,
          requestId: requestId ?? '',
        });
      }
    }
  return files;
}
