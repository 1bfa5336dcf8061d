/**
 * Applies a conversation's message timer to a send. The expiry is also written into the body, because clients, push
 * notifications and file retention read it there. The payload hash is unchanged, so retries are still recognized.
 */
import { toDataView } from '../../core/bytes.ts';
import { SEND_FLAG, SEND_OFFSET, SendView } from '../../core/commands/command.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import type { ApplyContext, Rejection } from './apply-context.ts';
import { checkLock } from './locks.ts';
import type { SendContext } from './sent-row.ts';

/** The protobuf tags of `expire_after_ms` in TextMessage and Sealed. */
const EXPIRY_TAG = { message: 7 * 8, sealed: 9 * 8 } as const;

export function applyMessageTimer(context: ApplyContext, sending: SendContext): SendContext {
  const timerS = context.live.header.messageTimerS;
  if (timerS === 0 || context.isImported) return sending;
  const { send } = sending;
  if (!isTimed(send)) return sending;
  if (send.expireAfterS > 0 && send.expireAfterS <= timerS) return sending;
  const tag = send.bodyKind === BODY_KIND.sealed ? EXPIRY_TAG.sealed : EXPIRY_TAG.message;
  const bytes = appendContentField(send, [tag, ...encodeVarint(timerS * 1000)]);
  toDataView(bytes).setUint32(SEND_OFFSET.expireAfterS, timerS, true);
  return { ...sending, send: new SendView(bytes) };
}

/** While the timer is locked, a member cannot make a message expire sooner. */
export function checkOwnExpiry(context: ApplyContext, send: SendView): Rejection | undefined {
  if (send.expireAfterS === 0 || !isTimed(send)) return undefined;
  const isSooner = send.expireAfterS < (context.live.header.messageTimerS || Infinity);
  return isSooner ? checkLock(context, send.caller, 'messageTimerMs') : undefined;
}

/** Other encrypted rows carry keys, reactions or the group's name, which must outlive the timer. */
function isTimed(send: SendView): boolean {
  return send.bodyKind !== BODY_KIND.sealed || send.has(SEND_FLAG.countable) || send.threadRoot > 0;
}

/** Returns a copy of the command with a field added to the body's only message. In protobuf, the last value wins. */
function appendContentField(
  { bytes, bodyAt, bodyKind }: SendView,
  field: readonly number[],
): Uint8Array {
  let start = bodyAt + 1;
  let length = 0;
  for (let scale = 1, byte = 128; byte >= 128; scale *= 128) {
    byte = bytes[start++] ?? 0;
    length += (byte % 128) * scale;
  }
  const end = start + length;
  const isValid = bytes[bodyAt] === bodyKind * 8 + 2 && end <= bytes.length;
  if (!isValid) return Uint8Array.from(bytes);
  const parts = [
    bytes.subarray(0, bodyAt + 1),
    encodeVarint(length + field.length),
    bytes.subarray(start, end),
    field,
    bytes.subarray(end),
  ];
  const result = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    result.set(part, at);
    at += part.length;
  }
  return result;
}

function encodeVarint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...encodeVarint(Math.floor(value / 128))];
}
