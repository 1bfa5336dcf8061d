/** Finds the message that a notification is about. */
import { isId } from '../protocol/ids.ts';

export interface MessageTarget {
  readonly conversationId: string;
  readonly sequence?: number;
}

/** APNs delivers `sequence` as a number, and FCM as a string. */
export function parseTarget(fields: unknown): MessageTarget | undefined {
  const { conversationId, sequence } = (fields ?? {}) as Record<string, unknown>;
  if (typeof conversationId !== 'string' || !isId('cnv', conversationId)) return undefined;
  const number =
    typeof sequence === 'string' || typeof sequence === 'number' ? Number(sequence) : 0;
  return Number.isSafeInteger(number) && number > 0
    ? { conversationId, sequence: number }
    : { conversationId };
}
