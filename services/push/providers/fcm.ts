/**
 * The FCM provider, using the HTTP v1 API. Google's libraries hard-code their endpoints, so this module makes the two
 * required requests itself: one exchanges a signed assertion for an access token (RFC 7523), and the other sends the
 * message.
 */
import { importPKCS8, SignJWT } from 'jose';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { parseRetryAfter } from '../../../platform/outbound/public-fetch.ts';
import type { Provider, PushResult, PushMessage, PushTarget } from '../contract.ts';
import { withDefaultText } from './default-text.ts';
import { PooledHttp, type PooledResponse } from '../../../platform/outbound/pooled-http.ts';
import { classifyError, describeError } from '../../../platform/outbound/http-outcome.ts';

/** The fields needed from a service account key file. */
export interface FcmAccount {
  readonly project_id: string;
  readonly client_email: string;
  readonly private_key: string;
  readonly private_key_id?: string;
  readonly token_uri: string;
}

interface FcmOptions {
  readonly account: FcmAccount;
  /** https://fcm.googleapis.com */
  readonly url: string;
  readonly clock: Clock;
}

interface AccessToken {
  readonly text: string;
  readonly untilMs: number;
}

const SCOPE = 'https://www.googleapis.com/auth/firebase.messaging';
const HOUR_S = 3600;
/** Tokens are renewed this long before they expire. */
const EARLY_MS = 60_000;

/** Thrown if Google does not issue an access token. */
class AccessTokenError extends Error {}

export class Fcm implements Provider {
  readonly #options: FcmOptions;
  #token: Promise<AccessToken> | undefined;
  /** The applications with an accepted token, which shows that these credentials belong to their app. */
  readonly #accepted = new Set<PushTarget['application']>();
  readonly #http = new PooledHttp({ followsEnvProxy: true });

  constructor(options: FcmOptions) {
    this.#options = options;
  }

  getFailureDomain(): string {
    return '';
  }

  async send({ token, application }: PushTarget, message: PushMessage): Promise<PushResult> {
    const { url, account } = this.#options;
    try {
      const access = await this.#getAccessToken();
      const response = await this.#http.post(
        `${url}/v1/projects/${account.project_id}/messages:send`,
        { authorization: `Bearer ${access}`, 'content-type': 'application/json' },
        JSON.stringify({
          message: { token, ...toFcmMessage(withDefaultText(message, application)) },
        }),
      );
      if (response.status === 401) this.#token = undefined;
      if (response.status === 200) this.#accepted.add(application);
      return this.#toResult(response, this.#accepted.has(application));
    } catch (thrown) {
      this.#token = undefined;
      const text = thrown instanceof AccessTokenError ? thrown.message : describeError(thrown);
      return { is: 'later', failure: classifyError(thrown), text };
    }
  }

  stop(): Promise<void> {
    return this.#http.stop();
  }

  /** Converts the response to a result, based on Google's documentation for the FCM `ErrorCode`. */
  #toResult({ status, headers, body }: PooledResponse, hasAccepted: boolean): PushResult {
    if (status === 200) return { is: 'taken', text: '200' };
    const { code, isAboutToken } = parseError(body);
    const text = `${status} ${code}`;
    if (code === 'UNREGISTERED') return { is: 'gone', text };
    // These errors can also mean that this server is configured with another project's account.
    const isBadToken = code === 'SENDER_ID_MISMATCH' || (status === 400 && isAboutToken);
    if (isBadToken) return { is: hasAccepted ? 'gone' : 'refused', text };
    // A quota can apply to one device, and a third party's credentials apply only to the devices of its platform.
    const mayBeDevice = status === 429 || status === 500 || code === 'THIRD_PARTY_AUTH_ERROR';
    if (status === 401 || status === 403 || status === 429 || status >= 500)
      return {
        is: 'later',
        failure: mayBeDevice ? 'unclear' : 'outage',
        text,
        retryAfterMs: parseRetryAfter(headers['retry-after'] ?? ''),
      };
    return { is: 'refused', text };
  }

  async #getAccessToken(): Promise<string> {
    const nowMs = this.#options.clock.nowMs();
    const held = this.#token;
    const known = await held;
    if (known !== undefined && known.untilMs - EARLY_MS > nowMs) return known.text;
    // The first caller to get here requests a new token, and the other callers share it.
    if (this.#token === held || this.#token === undefined) this.#token = this.#fetchToken(nowMs);
    return (await this.#token).text;
  }

  async #fetchToken(nowMs: number): Promise<AccessToken> {
    const { client_email, private_key, private_key_id, token_uri } = this.#options.account;
    const assertion = await new SignJWT({ scope: SCOPE })
      .setProtectedHeader({
        alg: 'RS256',
        typ: 'JWT',
        ...(private_key_id === undefined ? {} : { kid: private_key_id }),
      })
      .setIssuer(client_email)
      .setAudience(token_uri)
      .setIssuedAt(Math.floor(nowMs / 1000))
      .setExpirationTime(Math.floor(nowMs / 1000) + HOUR_S)
      .sign(await importPKCS8(private_key, 'RS256'));
    const form = { grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion };
    const response = await this.#http.post(
      token_uri,
      { 'content-type': 'application/x-www-form-urlencoded' },
      String(new URLSearchParams(form)),
    );
    if (response.status !== 200) throw new AccessTokenError(`no access token: ${response.status}`);
    const { access_token: text, expires_in: seconds } = JSON.parse(response.body) as {
      access_token: string;
      expires_in: number;
    };
    return { text, untilMs: nowMs + seconds * 1000 };
  }
}

/**
 * All values in `data` must be strings. `collapse_key` is not used, because FCM retains only four collapse keys per
 * offline device: https://firebase.google.com/docs/cloud-messaging/customize-messages/collapsible-message-types
 */
function toFcmMessage(message: PushMessage): object {
  const { kind, collapseId, lifeMs, isQuiet, title, body, badge, count, data } = message;
  const fields = {
    kind,
    ...data,
    ...(badge === undefined ? {} : { badge }),
    ...(isQuiet ? { quiet: true } : {}),
  };
  const texts = Object.entries(fields).map(([name, value]) => [name, String(value)]);
  const isShown = kind !== 'read';
  return {
    data: Object.fromEntries(texts) as object,
    android: {
      priority: isShown && !isQuiet ? 'HIGH' : 'NORMAL',
      ttl: `${Math.floor(lifeMs / 1000)}s`,
      ...(isShown
        ? {
            notification: {
              ...(title === '' ? {} : { title }),
              body,
              // The conversation's next notification replaces this one.
              tag: collapseId,
              // Since Android 8, the channel controls the sound. The priority below is for older versions.
              channel_id: isQuiet ? 'parley_quiet' : 'parley_messages',
              // Launchers add up the counts of an app's notifications.
              ...(count === undefined ? {} : { notification_count: count }),
              ...(isQuiet
                ? { notification_priority: 'PRIORITY_LOW' }
                : { default_sound: true, notification_priority: 'PRIORITY_HIGH' }),
            },
          }
        : {}),
    },
  };
}

/** According to the documentation, the error response for an invalid token only mentions the token in `message`. */
function parseError(answer: string): { readonly code: string; readonly isAboutToken: boolean } {
  try {
    const { error } = JSON.parse(answer) as {
      error?: {
        status?: string;
        message?: string;
        details?: { errorCode?: string; fieldViolations?: { field?: string }[] }[];
      };
    };
    const details = error?.details ?? [];
    const field = details.flatMap(({ fieldViolations }) => fieldViolations ?? [])[0]?.field;
    return {
      code: details.find(({ errorCode }) => errorCode)?.errorCode ?? error?.status ?? 'UNKNOWN',
      isAboutToken:
        field === 'message.token' ||
        /not a valid FCM registration token/.test(error?.message ?? ''),
    };
  } catch {
    return { code: 'UNREADABLE', isAboutToken: false };
  }
}

/** Parses a key file in the format that Google issues. */
export function parseFcmAccount(text: string): FcmAccount {
  let account: Partial<FcmAccount> = {};
  try {
    account = JSON.parse(text) as Partial<FcmAccount>;
  } catch {
    // Fall through and treat the file as if its fields were missing.
  }
  const { project_id, client_email, private_key, token_uri } = account;
  if (project_id && client_email && private_key && token_uri)
    return { ...account, project_id, client_email, private_key, token_uri };
  throw new ParleyError(
    'BAD_FIELD',
    'PARLEY_FCM_ACCOUNT_FILE is not a service account key file: download the JSON key from Google',
  );
}
