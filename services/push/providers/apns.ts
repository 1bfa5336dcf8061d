/**
 * The APNs provider. It uses apns2 for the HTTP/2 protocol and for signing. We replace the library's connection pool
 * with our own, which supports deadlines, certificates and non-Apple addresses.
 */
import { generateKeyPairSync } from 'node:crypto';
import { ApnsClient, ApnsError, Notification, Priority, PushType } from 'apns2';
import { PooledHttp } from '../../../platform/outbound/pooled-http.ts';
import { classifyError, describeError } from '../../../platform/outbound/http-outcome.ts';
import type { Provider, PushResult, PushMessage, PushTarget } from '../contract.ts';
import { withDefaultText } from './default-text.ts';

export interface ApnsKeys {
  /** https://api.push.apple.com, or the sandbox URL for development builds. */
  readonly url: string;
  /** The app's bundle id. */
  readonly topic: string;
  /** A token signing key, or a client certificate. */
  readonly proof:
    | { readonly key: string; readonly keyId: string; readonly teamId: string }
    | { readonly certificate: string };
}

interface LibraryRequest {
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The device token is no longer valid (Apple, "Handling notification responses from APNs"). */
const GONE: ReadonlySet<string> = new Set(['Unregistered', 'ExpiredToken']);
/**
 * These errors can mean that the token is invalid, but also that this server is configured with another app's keys or
 * with the URL for the wrong build type.
 */
const MAY_BE_GONE: ReadonlySet<string> = new Set(['BadDeviceToken', 'DeviceTokenNotForTopic']);
/** After one of these errors, Apple can reject every later request on the same connection. */
const BAD_CONNECTION: ReadonlySet<string> = new Set([
  'ExpiredProviderToken',
  'TooManyProviderTokenUpdates',
  'InternalServerError',
]);

export class Apns implements Provider {
  readonly #client: PooledClient;
  /** The applications with an accepted token, which shows that these credentials belong to their app. */
  readonly #accepted = new Set<PushTarget['application']>();

  constructor(keys: ApnsKeys) {
    this.#client = new PooledClient(keys);
  }

  getFailureDomain(): string {
    return '';
  }

  async send({ token, application }: PushTarget, message: PushMessage): Promise<PushResult> {
    try {
      await this.#client.send(toNotification(token, withDefaultText(message, application)));
      this.#accepted.add(application);
      if (message.kind === 'read' && message.badge !== undefined)
        await this.#client.send(createBadgeUpdate(token, message.badge, message.lifeMs));
      return { is: 'taken', text: '200' };
    } catch (thrown) {
      if (!(thrown instanceof ApnsError))
        return { is: 'later', failure: classifyError(thrown), text: describeError(thrown) };
      if (BAD_CONNECTION.has(thrown.reason)) this.#client.http.reconnect();
      return this.#toResult(thrown, this.#accepted.has(application));
    }
  }

  async stop(): Promise<void> {
    await this.#client.destroy();
  }

  #toResult({ statusCode, reason }: ApnsError, hasAccepted: boolean): PushResult {
    const text = `${statusCode} ${reason}`;
    const isGone = GONE.has(reason) || (MAY_BE_GONE.has(reason) && hasAccepted);
    if (isGone) return { is: 'gone', text };
    // This device received too many notifications. Other devices are not affected.
    if (reason === 'TooManyRequests') return { is: 'later', failure: 'item', text };
    // Every 403 indicates a problem with this server's certificate or key. Match on the status because Apple keeps
    // adding new reasons.
    if (
      statusCode >= 500 ||
      statusCode === 429 ||
      statusCode === 403 ||
      reason === 'TopicDisallowed'
    )
      return { is: 'later', failure: statusCode === 500 ? 'unclear' : 'outage', text };
    return { is: 'refused', text };
  }
}

class PooledClient extends ApnsClient {
  readonly http: PooledHttp;

  constructor({ url, topic, proof }: ApnsKeys) {
    const signs = 'key' in proof;
    super({
      team: signs ? proof.teamId : '',
      keyId: signs ? proof.keyId : '',
      // The library always signs a token. Apple ignores the token when a certificate is used.
      signingKey: signs ? proof.key : generateDummyKey(),
      defaultTopic: topic,
      // Our pool sends its own pings.
      keepAlive: false,
    });
    void this.client.destroy();
    const { origin } = new URL(url);
    const http = new PooledHttp({
      usesHttp2: true,
      ...(signs ? {} : { certificate: proof.certificate }),
    });
    this.http = http;
    const pool = {
      request: async ({ path, headers, body }: LibraryRequest) => {
        const response = await http.post(origin + path, headers, body);
        const json = async (): Promise<unknown> => JSON.parse(response.body);
        return { statusCode: response.status, body: { json } };
      },
      destroy: () => http.stop(),
    };
    Object.defineProperty(this, 'client', { value: pool });
  }
}

function toNotification(token: string, message: PushMessage): Notification {
  const { kind, collapseId, title, body, badge, isQuiet, lifeMs, data } = message;
  const isShown = kind !== 'read';
  return new Notification(token, {
    type: isShown ? PushType.alert : PushType.background,
    priority: isShown && !isQuiet ? Priority.immediate : Priority.throttled,
    expiration: computeExpiration(lifeMs),
    collapseId,
    ...(isShown && badge !== undefined ? { badge } : {}),
    data: { kind, ...data },
    ...(isShown
      ? {
          alert: title === '' ? body : { title, body },
          threadId: collapseId,
          // The app may replace this text with its own.
          mutableContent: true,
          ...(isQuiet ? { aps: { 'interruption-level': 'passive' } } : { sound: 'default' }),
        }
      : { contentAvailable: true }),
  });
}

/**
 * Background pushes cannot include a badge and are throttled by Apple, so use an alert without any text, which just
 * sets the badge.
 */
function createBadgeUpdate(token: string, badge: number, lifeMs: number): Notification {
  return new Notification(token, {
    type: PushType.alert,
    expiration: computeExpiration(lifeMs),
    badge,
  });
}

function computeExpiration(lifeMs: number): number {
  return Math.floor((Date.now() + lifeMs) / 1000);
}

function generateDummyKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}
