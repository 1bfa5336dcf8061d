/** Verifies Standard Webhooks signatures. */
import { base64Decode, base64Encode } from '@bufbuild/protobuf/wire';
import { ParleyError } from './errors.ts';
import type { ParleyEvent } from './events.ts';

export interface SignedRequest {
  /** The signing secret, which starts with `whsec_`. */
  readonly secret: string | undefined;
  /** The body exactly as it arrived, before any JSON parsing. */
  readonly body: string | Uint8Array;
  /** The headers of a fetch `Request` or of Node's `IncomingMessage`. */
  readonly headers:
    | { get(name: string): string | null }
    | Readonly<Record<string, string | readonly string[] | undefined>>;
}

const TOLERANCE_SECONDS = 300;

/** Returns the event of a webhook request, or throws `BAD_SIGNATURE`. */
export async function verifyWebhook(request: SignedRequest): Promise<ParleyEvent> {
  const { timestamp, ...event } = await verifySignature(request);
  return { ...event, timeMs: Date.parse(String(timestamp)) } as ParleyEvent;
}

/** Returns the JSON body of a send hook request, or throws `BAD_SIGNATURE`. */
export function verifySendHook(request: SignedRequest): Promise<Record<string, unknown>> {
  return verifySignature(request);
}

async function verifySignature(request: SignedRequest): Promise<Record<string, unknown>> {
  const { body, headers } = request;
  const secret = decodeSecret(request.secret);
  if (typeof body !== 'string' && !ArrayBuffer.isView(body))
    throw new ParleyError('BAD_OPTION', 'body must be the raw text or bytes, not parsed JSON');
  const id = readHeader(headers, 'webhook-id');
  const timestamp = readHeader(headers, 'webhook-timestamp');
  const signatures = readHeader(headers, 'webhook-signature').split(' ');
  if (
    !/^\d{1,12}$/.test(timestamp) ||
    Math.abs(Date.now() / 1000 - Number(timestamp)) > TOLERANCE_SECONDS
  )
    throw new ParleyError(
      'BAD_SIGNATURE',
      "webhook-timestamp is more than five minutes from now; check both machines' clocks",
    );
  const text =
    typeof body === 'string' ? body : new TextDecoder('utf-8', { ignoreBOM: true }).decode(body);
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const key = await crypto.subtle.importKey('raw', secret, algorithm, false, ['sign']);
  const content = new TextEncoder().encode(`${id}.${timestamp}.${text}`);
  const mac = new Uint8Array(await crypto.subtle.sign('HMAC', key, content));
  const expected = `v1,${base64Encode(mac)}`;
  if (!signatures.some((signature) => equalsInConstantTime(signature, expected)))
    throw new ParleyError(
      'BAD_SIGNATURE',
      'the signature does not match; check the secret, and pass the body unchanged',
    );
  return JSON.parse(text) as Record<string, unknown>;
}

function decodeSecret(secret = ''): Uint8Array<ArrayBuffer> {
  const encoded = /^whsec_([A-Za-z0-9+/]{16,})={0,2}$/.exec(secret.trim())?.[1];
  if (encoded === undefined || encoded.length % 4 === 1)
    throw new ParleyError('BAD_OPTION', 'secret must be the signing secret: whsec_ and base64');
  return base64Decode(encoded);
}

function readHeader(headers: SignedRequest['headers'], name: string): string {
  const value: unknown =
    typeof headers.get === 'function'
      ? headers.get(name)
      : Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
  if (typeof value === 'string') return value;
  throw new ParleyError('BAD_SIGNATURE', `${name} is missing; pass all of the request's headers`);
}

function equalsInConstantTime(given: string, expected: string): boolean {
  let difference = given.length ^ expected.length;
  for (let i = 0; i < expected.length; i++)
    difference |= given.charCodeAt(i) ^ expected.charCodeAt(i);
  return difference === 0;
}
