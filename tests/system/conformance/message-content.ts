/** Helpers for building message content and checking what a reader sees. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { directConversationRaw, encodeId, parseId } from '../../../core/ids.ts';
import { textContent, type ApiClient } from './transports.ts';

export function getDirectId(a: ApiClient, b: ApiClient): string {
  const [x, y] = [a, b].map(({ userId }) => parseId('usr', userId, 'user'));
  assert.ok(x !== undefined && y !== undefined);
  return encodeId('cnv', directConversationRaw(x, y));
}

export function buildOutboxSend(
  to: string,
  outboxId: string,
  clientSeq: number,
): {
  to: string;
  outboxId: string;
  clientSeq: number;
  after: number;
  clientMessageId: string;
  body: object;
} {
  return {
    to,
    outboxId,
    clientSeq,
    after: clientSeq - 1,
    clientMessageId: randomUUID(),
    body: textContent(String(clientSeq)),
  };
}

export async function listRows(
  reader: ApiClient,
  conversationId: string,
): Promise<readonly object[]> {
  return (await reader.callOk('Messages.ListRows', { conversationId, limit: 200 })).rows;
}

export async function listBodies(
  reader: ApiClient,
  conversationId: string,
): Promise<(string | undefined)[]> {
  const { messages } = await reader.callOk('Messages.List', { conversationId, limit: 200 });
  return messages
    .filter((message) => message.content?.message !== undefined)
    .map((message) => message.content?.message?.text?.body);
}
