/**
 * Exports the content that a legal hold has preserved, in its original form. Each row is written as one line, in a
 * format that cannot be imported. Only available to operators.
 */
import { ignoreReason } from '../../../core/errors.ts';
import { encodeId, SEQUENCE_MAX } from '../../../core/ids.ts';
import { referenceFile, referenceThumbnail, type ExportReferences } from './conversation-lines.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Cursor, Row } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { MediaReader } from '../../media/media.ts';
import type { HeldScope } from '../../media/media-tables.ts';

const PAGE = 200;
const NO_KEY = new Uint8Array(0);

export async function isOnHold(broker: BrokerClient, raw: Uint8Array): Promise<boolean> {
  const newest = { through: SEQUENCE_MAX - 1, changesThrough: SEQUENCE_MAX };
  return (await broker.journal.readState(raw, newest))?.held === true;
}

/** The deleted rows come last, so that a message that is deleted during the export is not missed. */
export async function* exportHeldRows(
  broker: BrokerClient,
  { raw, withEdits }: { readonly raw: Uint8Array; readonly withEdits: boolean },
  named: ExportReferences,
): AsyncGenerator<string> {
  const conversation = encodeId('cnv', raw);
  for (const rows of [withEdits ? listUnexportedRows(broker, raw) : [], broker.listHeldRows(raw)])
    for await (const { sequence, senderUserId: sender, timeMs, body } of rows) {
      if (sender !== '') named.people.add(sender);
      const message = body?.message ?? body?.edit?.message;
      const { attachments = [], card } = message ?? {};
      const files = [...attachments, ...(card?.picture === undefined ? [] : [card.picture])]
        .flatMap((file) => [
          referenceFile(file, named, true),
          referenceThumbnail(file, named, true),
        ])
        .filter((path) => path !== undefined);
      for (const mediaId of body?.sealed?.mediaIds ?? [])
        files.push(referenceFile({ mediaId, name: '', key: NO_KEY }, named, true));
      const text = message?.text?.body;
      const record = { conversation, sequence, sender, timeMs, text, files, body };
      yield `${JSON.stringify(toJsonValue(record))}\n`;
    }
}

/** References the held files that no exported line names, such as unsent uploads, and yields a line for each. */
export async function* listOtherHeldFiles(
  files: MediaReader,
  scopes: readonly HeldScope[],
  named: ExportReferences,
): AsyncGenerator<string> {
  for (const scope of scopes)
    for await (const file of await files.listHeldMedia(scope)) {
      const { mediaId, uploaderId, createTimeMs, encrypted } = file;
      if (named.paths.has(`files/${mediaId}`) || named.paths.has(`held/files/${mediaId}`)) continue;
      named.people.add(uploaderId);
      const facts = [`uploaded by ${uploaderId} at ${new Date(createTimeMs).toISOString()}`];
      if ('conversation' in scope) facts.push(`used in ${encodeId('cnv', scope.conversation)}`);
      if (encrypted) facts.push('encrypted by the client');
      yield `${referenceFile({ ...file, key: NO_KEY }, named, true)}: ${facts.join(', ')}\n`;
    }
}

/** Yields the rows with content that an ordinary export omits: each version of an edited message, and link preview images. */
async function* listUnexportedRows(
  { pages }: BrokerClient,
  raw: Uint8Array,
): AsyncGenerator<Plain<Row>> {
  const conversationId = encodeId('cnv', raw);
  // Retention can pass a cursor. The rows that it trimmed are then among the deleted rows.
  const read = (cursor: Plain<Cursor> | undefined, limit: number) =>
    pages.rows(raw, { conversationId, cursor, limit }).catch(ignoreReason('CURSOR_TRUNCATED'));
  const yielded = new Set<number>();
  for (let cursor: Plain<Cursor> | undefined; ;) {
    const page = await read(cursor, PAGE);
    cursor = page?.cursor;
    if (page === undefined) continue;
    if (cursor === undefined) return;
    for (const row of page.rows) {
      const target = row.body?.edit?.target?.sequence;
      if (target === undefined && row.body?.message?.card?.picture === undefined) continue;
      if (target !== undefined && !yielded.has(target))
        yield* (await read({ ...cursor, sequence: target - 1 }, 1))?.rows ?? [];
      yielded.add(target ?? row.sequence);
      yield row;
    }
    if (page.rows.length === 0 || cursor.sequence >= page.head) return;
  }
}

/** The content of encrypted conversations is exported as bytes, which only their members' devices can read. */
function toJsonValue(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (Array.isArray(value)) return value.map(toJsonValue);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name, toJsonValue(inner)]),
  );
}
