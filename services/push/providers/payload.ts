/** The notification payload that apps receive, regardless of provider. */
import type { PushMessage } from '../contract.ts';

/**
 * The maximum size of the title, body and data as JSON. APNs and FCM accept 4,096 bytes, and Web Push accepts 3,993
 * (RFC 8291 §4). The remainder is reserved for the fields that Parley adds.
 */
export const CONTENT_BYTES_MAX = 3_800;

/** Serializes the payload as a single string for Web Push. Push services must accept at least 4 KiB (RFC 8030 §7.2). */
export function encodePayload(message: PushMessage, isBrowser = false): string {
  const { kind, badge, titleCount, title, body, isQuiet, data } = message;
  const payload = {
    kind,
    ...data,
    ...(badge === undefined ? {} : { badge }),
    ...(titleCount === undefined || titleCount === badge ? {} : { titleCount }),
    ...(message.extraCount ? { extraCount: message.extraCount } : {}),
    ...(title === '' ? {} : { title }),
    ...(body === '' ? {} : { body }),
    ...(isQuiet ? { quiet: true } : {}),
  };
  if (!isBrowser) return JSON.stringify(payload);
  const [markers, { encrypted, senderName }] = [message.listMarkers?.(), message];
  // The markers come first, because the device discards its own counts if they are missing.
  const choices = encrypted
    ? [{ encrypted }, { encrypted: { ...encrypted, commit: undefined } }, {}]
    : [{}];
  for (const choice of choices) {
    const text = JSON.stringify({ markers, ...payload, senderName, ...choice });
    if (Buffer.byteLength(text) <= CONTENT_BYTES_MAX) return text;
  }
  return JSON.stringify({ ...payload, senderName });
}
