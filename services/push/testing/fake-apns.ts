/**
 * A fake APNs for tests that follows Apple's documentation ("Sending notification requests to APNs", "Handling
 * notification responses from APNs"). It requires HTTP/2, a signed token or a certificate, and valid headers and sizes.
 * https://developer.apple.com/documentation/usernotifications/sending-notification-requests-to-apns
 */
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import { importSPKI, jwtVerify } from 'jose';
import { listen, readBody, type CannedResponse } from './fake-service.ts';

interface FakeApnsOptions {
  /** The PEM certificate used both by the server and by clients that authenticate with a certificate. */
  readonly certificate: string;
  readonly key: string;
  readonly topic: string;
  /** The public key for verifying tokens, in PEM format. */
  readonly publicKey: string;
  readonly keyId: string;
  readonly teamId: string;
}

export interface ReceivedAlert {
  readonly token: string;
  readonly pushType: string;
  readonly priority: string;
  readonly collapseId: string;
  readonly payload: Readonly<Record<string, unknown>>;
  /** Whether the connection presented a certificate. */
  readonly hasCertificate: boolean;
}

const PAYLOAD_BYTES_MAX = 4096;
const COLLAPSE_BYTES_MAX = 64;
const STREAMS = 1000;
const HOUR_S = 3600;

export class FakeApns {
  readonly taken: ReceivedAlert[] = [];
  /** Canned responses and their reasons, keyed by device token. */
  readonly answers: Map<string, CannedResponse> = new Map();
  readonly #authenticated = new WeakSet<object>();
  readonly #options: FakeApnsOptions;
  readonly #server: ReturnType<typeof createSecureServer>;
  url = '';
  /** The number of connections so far. */
  connections = 0;
  /** The number of upcoming requests that are answered by closing all connections. */
  disconnects = 0;
  readonly #sockets = new Set<TLSSocket>();
  /** Successful responses are delayed until this promise resolves. */
  answersAfter: Promise<void> = Promise.resolve();

  constructor(options: FakeApnsOptions) {
    this.#options = options;
    const { certificate: cert, key } = options;
    this.#server = createSecureServer(
      // APNs only allows one stream per connection until it has received a request with a valid token.
      {
        cert,
        key,
        ca: cert,
        requestCert: true,
        rejectUnauthorized: false,
        settings: { maxConcurrentStreams: 1 },
      },
      (request, response) => void this.#answered(request, response),
    );
    this.#server.on('session', () => this.connections++);
    this.#server.on('secureConnection', (socket) => this.#sockets.add(socket));
  }

  async start(): Promise<void> {
    this.url = `https://127.0.0.1:${await listen(this.#server)}`;
  }

  async stop(): Promise<void> {
    await new Promise((done) => this.#server.close(done));
  }

  async #answered(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    const body = await readBody(request);
    if (this.disconnects > 0) {
      this.disconnects--;
      for (const socket of this.#sockets) socket.destroy();
      return;
    }
    const token = /^\/3\/device\/([0-9a-f]+)$/.exec(request.url)?.[1] ?? '';
    const fault = this.answers.get(token) ?? (await this.#validateRequest(request, body, token));
    const headers = { 'apns-id': '00000000-0000-4000-8000-000000000000' };
    if (fault === undefined) {
      await this.answersAfter;
      return void response.writeHead(200, headers).end();
    }
    const { status, reason } = fault;
    const when = status === 410 ? { timestamp: Date.now() } : {};
    response.writeHead(status, { ...headers, ...fault.headers });
    response.end(JSON.stringify({ reason, ...when }));
  }

  async #validateRequest(
    { headers, method, socket, stream }: Http2ServerRequest,
    body: Buffer,
    token: string,
  ): Promise<CannedResponse | undefined> {
    const bad = (reason: string, status = 400): CannedResponse => ({ status, reason });
    const given = (name: string): string => String(headers[`apns-${name}`] ?? '');
    if (method !== 'POST') return bad('MethodNotAllowed', 405);
    const hasCertificate = (socket as TLSSocket).authorized;
    const stranger = hasCertificate
      ? undefined
      : await this.#validateToken(String(headers['authorization']));
    if (stranger !== undefined) return bad(stranger, 403);
    const { session } = stream;
    if (session !== undefined && !this.#authenticated.has(session)) {
      this.#authenticated.add(session);
      session.settings({ maxConcurrentStreams: STREAMS });
    }
    if (token === '') return bad('BadPath', 404);
    if (token.length !== 64) return bad('BadDeviceToken');
    if (given('topic') === '') return bad('MissingTopic');
    if (given('topic') !== this.#options.topic) return bad('DeviceTokenNotForTopic');
    const priority = given('priority') || '10';
    if (!['1', '5', '10'].includes(priority)) return bad('BadPriority');
    const pushType = given('push-type');
    if (pushType !== 'alert' && pushType !== 'background') return bad('InvalidPushType');
    if (!/^\d{0,12}$/.test(given('expiration'))) return bad('BadExpirationDate');
    const collapseId = given('collapse-id');
    if (Buffer.byteLength(collapseId) > COLLAPSE_BYTES_MAX) return bad('BadCollapseId');
    if (body.length === 0) return bad('PayloadEmpty');
    if (body.length > PAYLOAD_BYTES_MAX) return bad('PayloadTooLarge', 413);
    const payload = JSON.parse(body.toString('utf8')) as Record<string, unknown>;
    const aps = payload['aps'] as Record<string, unknown> | undefined;
    // Apple drops background notifications that contain any other keys.
    const isBackground =
      aps?.['content-available'] === 1 && ['alert', 'badge', 'sound'].every((key) => !(key in aps));
    if (aps === undefined || (pushType === 'background' && (!isBackground || priority === '10')))
      return bad('BadPriority');
    this.taken.push({ token, pushType, priority, collapseId, payload, hasCertificate });
    return undefined;
  }

  /** Returns undefined if the token is valid. */
  async #validateToken(authorization: string): Promise<string | undefined> {
    const [, token = ''] = /^bearer (\S+)$/i.exec(authorization) ?? [];
    if (token === '') return 'MissingProviderToken';
    const { publicKey, keyId, teamId } = this.#options;
    try {
      const key = await importSPKI(publicKey, 'ES256');
      const { payload, protectedHeader } = await jwtVerify(token, key, { issuer: teamId });
      if (protectedHeader.kid !== keyId) return 'InvalidProviderToken';
      const isOld = (payload.iat ?? 0) < Date.now() / 1000 - HOUR_S;
      return isOld ? 'ExpiredProviderToken' : undefined;
    } catch {
      return 'InvalidProviderToken';
    }
  }
}
