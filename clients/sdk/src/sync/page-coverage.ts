/**
 * Determines which sequence numbers a Messages.List response covers. A response has no gaps between its first and last
 * messages. A page with fewer messages than requested has reached the end of the history, unless it was truncated
 * because of its size.
 */
import type { ListMessagesAnswer, Sequence } from '../protocol/contract.ts';

export interface PageRequest {
  readonly before?: Sequence;
  readonly after?: Sequence;
  readonly around?: Sequence;
  readonly atTimeMs?: number;
  readonly sequence?: Sequence;
  readonly limit?: number;
  /** The page may then omit the replies that the main timeline hides. */
  readonly omitThreadReplies?: boolean;
  /** A page without replies may then omit earlier messages, because they are cached. */
  readonly notBefore?: Sequence;
}

const LIMIT_DEFAULT = 50;

export function getCoveredRange(
  request: PageRequest,
  answer: ListMessagesAnswer,
): { readonly from?: Sequence; readonly through?: Sequence } {
  if (answer.coveredFrom) return { from: answer.coveredFrom, through: answer.coveredThrough ?? 0 };
  const isShort = isAtEdge(request, answer);
  if (request.sequence !== undefined) return { from: request.sequence, through: request.sequence };
  if (request.before !== undefined) {
    const through = request.before - 1;
    return isShort ? { from: 1, through } : { through };
  }
  if (request.after !== undefined) {
    const from = request.after + 1;
    return isShort ? { from, through: answer.asOf ?? answer.head ?? from } : { from };
  }
  // When a page is centered on a position, either half may come up short, so only the range between the first and last
  // messages is known to be complete.
  if (request.around !== undefined || request.atTimeMs !== undefined) return {};
  const through = answer.asOf ?? answer.head ?? 0;
  return isShort ? { from: 1, through } : { through };
}

/** Returns true if the response reaches the end of the history in the direction being read. */
export function isAtEdge(request: PageRequest, answer: ListMessagesAnswer): boolean {
  const count = answer.messages?.length ?? 0;
  return answer.cut !== true && count < (request.limit ?? LIMIT_DEFAULT);
}
