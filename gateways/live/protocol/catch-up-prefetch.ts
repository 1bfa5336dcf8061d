/**
 * Reads the first rows of all changed conversations at once. Between regions each read takes up to two round trips, so
 * a resume cannot afford to run them in sequence.
 */
import type { Plain } from '../../../proto/codec.ts';
import type { CatchUpAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import { queryAll, type Query, type Routine } from '../../../api/routines/routine.ts';

export interface ResumeCursor {
  readonly conversation: Uint8Array;
  readonly conversationId: string;
  readonly epoch: number;
  readonly sequence: number;
}

export interface Budget {
  rows: number;
  bytes: number;
}

type Answer = Plain<CatchUpAnswer>;

/** The per-row overhead counted against the byte budget, in addition to the content. */
const ROW_BYTES = 200;
/** The limit per conversation. A larger backlog is read again with the resume's remaining budget. */
const PREFETCH_BUDGET: Readonly<Budget> = { rows: 32, bytes: 16 * 1024 };
/** A quarter of the queries that a store accepts per Link. In a reconnect storm, further resumes read in sequence. */
const IN_FLIGHT_MAX = 1024;
const inFlightByGateway = new WeakMap<GatewayContext, { count: number }>();

export function buildCatchUpQuery(
  caller: Caller,
  cursor: ResumeCursor,
  budget: Budget,
): Query<'Link.CatchUp'> {
  const { conversation, conversationId, epoch, sequence } = cursor;
  return {
    method: 'Link.CatchUp',
    key: conversation,
    caller,
    request: {
      conversationId,
      cursor: { epoch, sequence },
      rowsMax: budget.rows,
      bytesMax: budget.bytes,
    },
  };
}

export function countBytes({ rows }: Answer, context: GatewayContext): number {
  let bytes = 0;
  for (const { body } of rows)
    bytes += ROW_BYTES + (body === undefined ? 0 : context.encodeContent(body).length);
  return bytes;
}

/** Returns one answer per cursor, or none at all. */
export function* prefetch(
  caller: Caller,
  context: GatewayContext,
  cursors: readonly ResumeCursor[],
): Routine<readonly Answer[]> {
  if (cursors.length < 2 || !context.features.includes('regions')) return [];
  const inFlight = inFlightByGateway.get(context) ?? { count: 0 };
  inFlightByGateway.set(context, inFlight);
  if (inFlight.count + cursors.length > IN_FLIGHT_MAX) return [];
  inFlight.count += cursors.length;
  try {
    const queries = cursors.map((cursor) => buildCatchUpQuery(caller, cursor, PREFETCH_BUDGET));
    return yield* queryAll(queries);
  } finally {
    inFlight.count -= cursors.length;
  }
}

/** Adapts a prefetched answer to the remaining budget. Returns undefined if another query could return more rows. */
export function fitToBudget(
  answer: Answer,
  context: GatewayContext,
  { cursor, budget }: { readonly cursor: ResumeCursor; readonly budget: Budget },
): Answer | undefined {
  const missing = answer.head - cursor.sequence;
  if (answer.gapFrom === cursor.sequence + 1 && missing <= budget.rows)
    return missing > PREFETCH_BUDGET.rows || budget.bytes > PREFETCH_BUDGET.bytes
      ? undefined
      : answer;
  const fits = answer.rows.length <= budget.rows && countBytes(answer, context) <= budget.bytes;
  return fits || answer.rows.length === 0
    ? answer
    : { ...answer, rows: [], gapFrom: cursor.sequence + 1 };
}
