/** The rule that combines a conversation's retention period with the server's. */

/**
 * Returns 0 if messages are kept forever. A period that the operator set for the conversation takes precedence. Owners
 * can only choose a period that is shorter than the global one.
 */
export function getRetentionMs(
  { keepMs, byOperator }: { readonly keepMs: number; readonly byOperator: boolean },
  historyMs: number,
): number {
  if (keepMs === 0 || (historyMs > 0 && historyMs < keepMs && !byOperator)) return historyMs;
  return keepMs;
}
