/** Helpers for reading JSON frames without making assumptions about their shape. */
import { createHash } from 'node:crypto';
import type { SeenEvent } from '../checker/history.ts';

export type Json = Readonly<Record<string, unknown>>;

export function asObject(value: unknown): Json {
  return typeof value === 'object' && value !== null ? (value as Json) : {};
}

export function asList(value: unknown): readonly Json[] {
  return Array.isArray(value) ? value.map(asObject) : [];
}

export function asStrings(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(asString) : [];
}

export function asString(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

export function asNumber(value: unknown): number {
  return typeof value === 'number' ? value : 0;
}

export function digest(content: string): string {
  return createHash('sha256').update(content).digest('base64url').slice(0, 12);
}

/** The digest shared by all reactions and pins, because row comparison does not need to tell them apart. */
export const MINOR_CHANGE_DIGEST: string = digest('small change');
export const DELETE_DIGEST: string = digest('delete');

/**
 * Returns a digest of the sent content: a message's text, or a control row's action. Returns '' if there is no body or
 * the server created the row.
 */
export function digestContent(body: unknown): string {
  const content = asObject(body);
  const message = asObject(content['message']);
  if ('message' in content) return digest(`message ${asString(asObject(message['text'])['body'])}`);
  if ('edit' in content) {
    const edit = asObject(content['edit']);
    const text = asString(asObject(asObject(edit['message'])['text'])['body']);
    return digest(`edit ${text}`);
  }
  if ('delete' in content) return DELETE_DIGEST;
  if ('reaction' in content || 'pin' in content) return MINOR_CHANGE_DIGEST;
  return '';
}

/** Converts a row, as seen by a reader, to the format used in histories. */
export function toSeenRow(
  row: Json,
): Pick<SeenEvent, 'sequence' | 'clientMessageId' | 'outbox' | 'clientSeq' | 'content' | 'timeMs'> {
  return {
    sequence: asNumber(row['sequence']),
    clientMessageId: asString(row['clientMessageId']),
    outbox: asString(row['outboxId']),
    clientSeq: asNumber(row['clientSeq']),
    content: digestContent(row['body']),
    timeMs: asNumber(row['timeMs']),
  };
}

/** The simulation has no moderator, so only an unavailable history archive may cause MESSAGE_REFUSED. */
export function checkVeto(frame: Json, world: { reportViolation(text: string): void }): void {
  const { reason, metadata } = asObject(frame['error']);
  if (reason === 'MESSAGE_REFUSED' && asObject(metadata)['cause'] !== 'history_unavailable')
    world.reportViolation(`a send was rejected without a cause: ${JSON.stringify(frame)}`);
}
