/** The notification payload that apps receive, regardless of provider. */
import type { PushMessage } from '../contract.ts';

/** Serializes the payload as a single string for Web Push. Push services must accept at least 4 KiB (RFC 8030 §7.2). */
export function encodePayload(message: PushMessage): string {
  const { kind, badge, title, body, isQuiet, data } = message;
  return JSON.stringify({
    kind,
    ...data,
    ...(badge === undefined ? {} : { badge }),
    ...(title === '' ? {} : { title }),
    ...(body === '' ? {} : { body }),
    ...(isQuiet ? { quiet: true } : {}),
  });
}
