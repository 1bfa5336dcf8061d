/** Reads content that was deleted while on hold, so that the operator can export it. */
import { EMPTY } from '../../core/bytes.ts';
import { RowView } from '../../core/commands/row.ts';
import type { Plain } from '../../proto/codec.ts';
import type { HeldAnswer, HeldQuery } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { renderRow } from './render.ts';
import { requireServerCaller } from './mirror-reads.ts';

/** A row can be up to 128 KiB. */
const ROWS_MAX = 32;

export async function readHeld(
  context: ReadContext,
  { conversation, above }: Plain<HeldQuery>,
): Promise<ReadResult<HeldAnswer>> {
  requireServerCaller(context);
  const { reads } = context;
  const index = await reads.readIndex(reads.getShard(conversation));
  const rows = await reads.readHeldRows(conversation, { above, limit: ROWS_MAX });
  const asTheyWere = rows.map((row) =>
    renderRow({ sequence: new RowView(row).sequence, row, overlay: EMPTY }),
  );
  return { response: { rows: asTheyWere }, index };
}
