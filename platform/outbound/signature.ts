/**
 * Signs requests in the Standard Webhooks format (standardwebhooks.com), for which libraries exist in most languages.
 * The signature is an HMAC-SHA256 over the ID, timestamp and body, computed once for each secret that is currently
 * valid.
 */
import { createHmac, randomBytes } from 'node:crypto';

export interface SignedMessage {
  readonly id: string;
  /** The send time, not the event time, because receivers reject old timestamps. */
  readonly timeMs: number;
  readonly body: string;
}

const SECRET_BYTES = 32;

export function generateSecret(): Uint8Array {
  return randomBytes(SECRET_BYTES);
}

/** Formats a secret so that the operator can share it with the receiver. */
export function formatSecret(secret: Uint8Array): string {
  return `whsec_${Buffer.from(secret).toString('base64')}`;
}

/** Decodes a formatted secret. Any other text is used as the secret verbatim. */
export function parseSecret(text: string): Uint8Array {
  const [, encoded] = /^whsec_(.+)$/.exec(text) ?? [];
  return Buffer.from(encoded ?? text, encoded === undefined ? 'utf8' : 'base64');
}

export function buildSignedHeaders(
  { id, timeMs, body }: SignedMessage,
  secrets: readonly Uint8Array[],
): Readonly<Record<string, string>> {
  const timestamp = String(Math.floor(timeMs / 1000));
  const signatures = secrets.map((secret) => {
    const mac = createHmac('sha256', secret).update(`${id}.${timestamp}.${body}`);
    return `v1,${mac.digest('base64')}`;
  });
  return {
    'webhook-id': id,
    'webhook-timestamp': timestamp,
    'webhook-signature': signatures.join(' '),
  };
}
