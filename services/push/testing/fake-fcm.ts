/**
 * A fake of FCM's HTTP v1 API and Google's token endpoint, for tests. It accepts only what the API reference allows,
 * and returns errors in Google's format: https://firebase.google.com/docs/reference/fcm/rest/v1/projects.messages
 */
import { randomBytes } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { importSPKI, jwtVerify } from 'jose';
import { listen, readBody, type CannedResponse } from './fake-service.ts';

interface FakeFcmOptions {
  readonly project: string;
  readonly clientEmail: string;
  /** The service account's public key, in PEM format. */
  readonly publicKey: string;
}

interface FcmMessage {
  readonly token: string;
  readonly data?: Readonly<Record<string, string>>;
  readonly android?: Readonly<Record<string, unknown>>;
}

const SCOPE = 'https://www.googleapis.com/auth/firebase.messaging';
const GRANT = 'urn:ietf:params:oauth:grant-type:jwt-bearer';
const MESSAGE_FIELDS: ReadonlySet<string> = new Set(['token', 'data', 'android']);
const ANDROID_FIELDS: ReadonlySet<string> = new Set([
  'collapse_key',
  'priority',
  'ttl',
  'notification',
]);
const NOTIFICATION_FIELDS: ReadonlySet<string> = new Set([
  'title',
  'body',
  'tag',
  'channel_id',
  'notification_count',
  'notification_priority',
  'default_sound',
]);
const BYTES_MAX = 4096;
const HOUR_S = 3600;

export class FakeFcm {
  readonly taken: FcmMessage[] = [];
  /** Canned responses by registration token. `reason` is FCM's error code. */
  readonly answers: Map<string, CannedResponse> = new Map();
  /** The valid access tokens. Clear the set to expire them all. */
  readonly accessTokens: Set<string> = new Set();
  tokensGiven = 0;
  url = '';
  readonly #options: FakeFcmOptions;
  readonly #server = createServer((request, response) => void this.#answered(request, response));

  constructor(options: FakeFcmOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    this.url = `http://127.0.0.1:${await listen(this.#server)}`;
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((done) => this.#server.close(done));
  }

  get tokenUri(): string {
    return `${this.url}/token`;
  }

  async #answered(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = (await readBody(request)).toString('utf8');
    const { status, json, headers } =
      request.url === '/token' ? await this.#token(body) : this.#send(request, body);
    response.writeHead(status, { 'content-type': 'application/json', ...headers });
    response.end(JSON.stringify(json));
  }

  async #token(body: string): Promise<FcmResponse> {
    const form = new URLSearchParams(body);
    const { clientEmail, publicKey } = this.#options;
    try {
      if (form.get('grant_type') !== GRANT) throw new TypeError('grant_type');
      const { payload } = await jwtVerify(
        form.get('assertion') ?? '',
        await importSPKI(publicKey, 'RS256'),
        { issuer: clientEmail, audience: this.tokenUri, maxTokenAge: HOUR_S },
      );
      if (payload['scope'] !== SCOPE || (payload.exp ?? 0) - (payload.iat ?? 0) > HOUR_S)
        throw new TypeError('scope or life');
    } catch {
      return { status: 400, json: { error: 'invalid_grant' } };
    }
    const text = randomBytes(12).toString('hex');
    this.accessTokens.add(text);
    this.tokensGiven++;
    return {
      status: 200,
      json: { access_token: text, expires_in: HOUR_S, token_type: 'Bearer' },
    };
  }

  #send({ headers, url, method }: IncomingMessage, body: string): FcmResponse {
    const [, access = ''] = /^Bearer (\S+)$/.exec(headers['authorization'] ?? '') ?? [];
    if (!this.accessTokens.has(access)) return buildError(401, 'UNAUTHENTICATED');
    if (method !== 'POST' || url !== `/v1/projects/${this.#options.project}/messages:send`)
      return buildError(404, 'NOT_FOUND');
    const { message } = JSON.parse(body) as { message?: FcmMessage };
    const field = message === undefined ? 'message' : findInvalidField(message);
    if (field === 'message.token') return INVALID_TOKEN;
    if (message === undefined || field !== undefined)
      return buildError(400, 'INVALID_ARGUMENT', undefined, field);
    const answer = this.answers.get(message.token);
    if (answer !== undefined)
      return {
        ...buildError(answer.status, 'ERROR', answer.reason),
        headers: answer.headers ?? {},
      };
    this.taken.push(message);
    return { status: 200, json: { name: `projects/${this.#options.project}/messages/1` } };
  }
}

interface FcmResponse {
  readonly status: number;
  readonly json: object;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Example 2 of https://firebase.google.com/docs/cloud-messaging/error-codes */
const INVALID_TOKEN: FcmResponse = {
  status: 400,
  json: {
    error: {
      code: 400,
      message: 'The registration token is not a valid FCM registration token',
      status: 'INVALID_ARGUMENT',
      details: [
        {
          '@type': 'type.googleapis.com/google.firebase.fcm.v1.FcmError',
          errorCode: 'INVALID_ARGUMENT',
        },
      ],
    },
  },
};

/** Returns the first field that the API would reject. */
function findInvalidField(message: FcmMessage): string | undefined {
  const { token, data = {}, android = {} } = message;
  const notification = (android['notification'] ?? {}) as object;
  const unknown = [
    ...findUnknownFields(message, MESSAGE_FIELDS, 'message'),
    ...findUnknownFields(android, ANDROID_FIELDS, 'message.android'),
    ...findUnknownFields(notification, NOTIFICATION_FIELDS, 'message.android.notification'),
  ];
  if (unknown.length > 0) return unknown[0];
  if (token.length < 20) return 'message.token';
  if (Object.values(data).some((value) => typeof value !== 'string')) return 'message.data';
  if (Object.keys(data).some((key) => /^(from$|message_type$|google|gcm)/.test(key)))
    return 'message.data';
  if (!['HIGH', 'NORMAL'].includes(String(android['priority']))) return 'message.android.priority';
  if (!/^\d+(\.\d+)?s$/.test(String(android['ttl']))) return 'message.android.ttl';
  // The size limit applies to the payload only, not to the token or the delivery options.
  return Buffer.byteLength(JSON.stringify({ ...data, ...notification })) > BYTES_MAX
    ? 'message'
    : undefined;
}

function findUnknownFields(given: object, known: ReadonlySet<string>, path: string): string[] {
  return Object.keys(given)
    .filter((name) => !known.has(name))
    .map((name) => `${path}.${name}`);
}

function buildError(status: number, name: string, errorCode?: string, field?: string): FcmResponse {
  const type = 'type.googleapis.com/google.firebase.fcm.v1.FcmError';
  const details = [
    ...(errorCode === undefined ? [] : [{ '@type': type, errorCode }]),
    ...(field === undefined ? [] : [{ fieldViolations: [{ field }] }]),
  ];
  return { status, json: { error: { code: status, status: name, details } } };
}
