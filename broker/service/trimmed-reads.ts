/** Reads the fixed fields that trimmed rows keep, so that an import does not store their messages again. */
import { EMPTY } from '../../core/bytes.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type { TrimmedAnswer, TrimmedQuery } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Content } from '../../proto/gen/parley/v1/content_pb.ts';
import { PAGE_MAX } from './message-reads.ts';
import { requireServerCaller } from './mirror-reads.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { renderRow } from './render.ts';

const EMPTY_BODIES: Readonly<Record<number, Fields<Content>>> = {
  [BODY_KIND.message]: { message: {} },
  [BODY_KIND.update]: { update: {} },
};

export async function readTrimmed(
  context: ReadContext,
  { conversation, above }: Plain<TrimmedQuery>,
): Promise<ReadResult<TrimmedAnswer>> {
  requireServerCaller(context);
  const { reads } = context;
  const index = await reads.readIndex(reads.getShard(conversation));
  const through = ((await reads.loadConversation(conversation))?.firstKept ?? 0) - 1;
  const range = { from: above + 1, through, limit: PAGE_MAX, newest: false };
  const rows = (await reads.readRows(conversation, range)).map(({ sequence, row }) => ({
    ...renderRow({ sequence, row, overlay: EMPTY }),
    body: EMPTY_BODIES[new RowView(row).bodyKind],
  }));
  return { response: { rows }, index };
}
