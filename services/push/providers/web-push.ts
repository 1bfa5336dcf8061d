/**
 * Web Push (RFC 8030) for browsers and UnifiedPush apps, using this server's keys (RFC 8292) and content that only the
 * device can decrypt (RFC 8291). The library builds the request, but this module sends it because the target hosts are
 * user-supplied.
 */
import { generateRequestDetails, getVapidHeaders } from 'web-push';
import type { Clock } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import type { AddressRules } from '../../../platform/outbound/public-address.ts';
import { PooledHttp, type PooledResponse } from '../../../platform/outbound/pooled-http.ts';
import { parseRetryAfter } from '../../../platform/outbound/public-fetch.ts';
import { classifyError } from '../../../platform/outbound/http-outcome.ts';
import type { Provider, PushResult, PushMessage, PushTarget } from '../contract.ts';
import { encodePayload } from './payload.ts';

export interface VapidKeys {
  readonly publicKey: string;
  readonly privateKey: string;
}

interface WebPushOptions {
  readonly keys: VapidKeys;
  /** The contact address for push service operators: a mailto: or https: URL. */
  readonly contact: string;
  readonly rules: AddressRules;
  readonly clock: Clock;
}

interface Subscription {
  readonly endpoint: string;
  readonly keys: { readonly p256dh: string; readonly auth: string };
}

/** The signature lifetime, which must not exceed one day (RFC 8292 §2). */
const SIGNED_MS = 12 * 3600 * 1000;
const SIGNED_MAX = 1_000;
const DEFAULT_CONTACT = 'mailto:parley@example.org';
const INTERNAL_HOST =
  /^[^.]*$|\.(\d+|arpa|corp|example|home|internal|intranet|invalid|lan|local|localdomain|localhost|private|test)$/;

/**
 * The default VAPID subject, used if the operator has not configured one. Apple rejects a subject with an internal host
 * name (BadJwtToken).
 */
export function defaultContact(publicUrl: string): string {
  const isPublic =
    publicUrl.startsWith('https:') && !INTERNAL_HOST.test(URL.parse(publicUrl)?.hostname ?? '');
  return isPublic ? publicUrl : DEFAULT_CONTACT;
}

export class WebPush implements Provider {
  readonly #options: WebPushOptions;
  readonly #http: PooledHttp;
  /** Keyed by origin. A signature can be reused for many requests. */
  readonly #authHeaders = new Map<string, { readonly header: string; readonly untilMs: number }>();

  constructor(options: WebPushOptions) {
    this.#options = options;
    this.#http = new PooledHttp({ rules: options.rules });
  }

  getFailureDomain({ token }: PushTarget): string {
    return new URL(parseSubscription(token).endpoint).host;
  }

  async send(target: PushTarget, message: PushMessage): Promise<PushResult> {
    const result = await this.#post(target, message, { topic: message.collapseId });
    // Firefox for Android accepts less than 4 KiB: https://github.com/mozilla-services/autopush/issues/748
    if (message.encrypted !== undefined && result.text.startsWith('413')) {
      const { commit, ...row } = message.encrypted;
      return this.send(target, { ...message, encrypted: commit && row });
    }
    // Apple's rules for this optional header are stricter than RFC 8030's: https://github.com/AltanS/collie/pull/90
    return result.text === '400 BadWebPushTopic' ? this.#post(target, message, {}) : result;
  }

  async #post(
    { token, provider }: PushTarget,
    message: PushMessage,
    collapsing: { readonly topic?: string },
  ): Promise<PushResult> {
    const subscription = parseSubscription(token);
    const { endpoint } = subscription;
    const ttl = Math.floor(message.lifeMs / 1000);
    try {
      const payload = encodePayload(message, provider === 'webpush');
      const { headers, body } = generateRequestDetails(subscription, payload, {
        TTL: ttl,
        urgency: message.isQuiet ? 'low' : 'high',
        ...collapsing,
        headers: {
          Authorization: this.#getAuthHeader(new URL(endpoint).origin),
          // Edge's push service rejects a TTL of 0 without this header.
          ...(ttl === 0 ? { 'X-WNS-Cache-Policy': 'no-cache' } : {}),
        },
      });
      return toResult(await this.#http.post(endpoint, stringifyHeaders(headers), body ?? ''));
    } catch (thrown) {
      const { reason, message: text } = toParleyError(thrown);
      return reason === 'BAD_FIELD'
        ? { is: 'refused', text }
        : { is: 'later', failure: classifyError(thrown), text };
    }
  }

  stop(): Promise<void> {
    return this.#http.stop();
  }

  #getAuthHeader(origin: string): string {
    const { keys, contact, clock } = this.#options;
    const nowMs = clock.nowMs();
    const known = this.#authHeaders.get(origin);
    if (known !== undefined && known.untilMs - nowMs > SIGNED_MS / 2) return known.header;
    if (this.#authHeaders.size >= SIGNED_MAX) this.#authHeaders.clear();
    const untilMs = nowMs + SIGNED_MS;
    const { Authorization: header } = getVapidHeaders(
      origin,
      contact,
      keys.publicKey,
      keys.privateKey,
      'aes128gcm',
      Math.floor(untilMs / 1000),
    );
    this.#authHeaders.set(origin, { header, untilMs });
    return header;
  }
}

/** Interprets a push service response: RFC 8030 §5 and §7.3, RFC 8292 §4.2. */
function toResult(answer: PooledResponse): PushResult {
  const { status, headers } = answer;
  if (status >= 200 && status < 300) return { is: 'taken', text: String(status) };
  const text = `${status} ${readReason(answer)}`.trim();
  if (status === 404 || status === 410) return { is: 'gone', text };
  const retryAfterMs = parseRetryAfter(headers['retry-after'] ?? '');
  // Edge's push service throttles with 406: https://github.com/microsoft/WindowsAppSDK/issues/3501
  const isThrottled = status === 406 && headers['x-wns-status'] !== undefined;
  // ntfy returns 507 for a phone that is offline: https://github.com/binwiederhier/ntfy/issues/664
  if (isThrottled || status === 507) return { is: 'later', failure: 'item', text, retryAfterMs };
  // Each device has its own URL, so no status proves an outage.
  if (status === 429)
    return { is: 'later', failure: 'unclear', text, retryAfterMs, isThrottled: true };
  const isLate = status === 408 || status >= 500;
  return isLate ? { is: 'later', failure: 'unclear', text, retryAfterMs } : { is: 'refused', text };
}

/** Apple puts the reason in the body, and Microsoft puts it in a header. The host is user-supplied, so only short plain text is kept. */
function readReason({ headers, body }: PooledResponse): string {
  const reason =
    /^\{\s*"reason":\s*"([A-Za-z]+)"/.exec(body)?.[1] ??
    headers['x-wns-error-description'] ??
    headers['x-wns-status'] ??
    '';
  return /^[\w .-]{1,80}$/.test(reason) ? reason : '';
}

function parseSubscription(token: string): Subscription {
  return JSON.parse(token) as Subscription;
}

/** The library returns the content length as a number. */
function stringifyHeaders(headers: object): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)]));
}
