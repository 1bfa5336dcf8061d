/**
 * A strict fake Web Push service for tests. It validates the request (RFC 8030) and the sender (RFC 8292), and decrypts
 * the content as a browser does (RFC 8188, RFC 8291).
 */
import { createDecipheriv, createECDH, hkdfSync, randomBytes, type ECDH } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { importJWK, jwtVerify } from 'jose';
import { listen, HttpError, readBody, type CannedResponse } from './fake-service.ts';

export interface Subscription {
  readonly endpoint: string;
  readonly keys: { readonly p256dh: string; readonly auth: string };
}

export interface AcceptedPush {
  readonly endpoint: string;
  readonly atMs: number;
  readonly topic: string;
  readonly urgency: string;
  readonly payload: Readonly<Record<string, unknown>>;
}

interface Subscriber {
  readonly ecdh: ECDH;
  readonly auth: Buffer;
  /** The status with which every request fails. */
  failure: number | undefined;
}

const CONTENT_BYTES_MAX = 4096;
const HEADER_BYTES = 86;
const RECORD_SIZE_AT = 16;
const KEY_ID_AT = 21;
const TAG_BYTES = 16;
const DAY_S = 24 * 3600;

export class FakeWebPush {
  readonly taken: AcceptedPush[] = [];
  /** The reasons why requests were rejected. */
  readonly refused: string[] = [];
  /** If set, this response is returned for every request. */
  answer: CannedResponse | undefined;
  requestCount = 0;
  readonly #subscribers = new Map<string, Subscriber>();
  readonly #server = createServer((request, response) => void this.#answered(request, response));
  #url = '';
  /** Notifications are accepted immediately, but the response is delayed until this promise resolves. */
  answersAfter: Promise<unknown> = Promise.resolve();

  async start(port = 0): Promise<void> {
    this.#url = `http://127.0.0.1:${await listen(this.#server, port)}`;
  }

  get url(): string {
    return this.#url;
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((done) => this.#server.close(done));
  }

  subscribe(failure?: number): Subscription {
    const ecdh = createECDH('prime256v1');
    const p256dh = ecdh.generateKeys().toString('base64url');
    const auth = randomBytes(16);
    const path = `/push/${randomBytes(16).toString('base64url')}`;
    this.#subscribers.set(path, { ecdh, auth, failure });
    return { endpoint: this.#url + path, keys: { p256dh, auth: auth.toString('base64url') } };
  }

  unsubscribe({ endpoint }: Subscription): void {
    const subscriber = this.#subscribers.get(new URL(endpoint).pathname);
    if (subscriber !== undefined) subscriber.failure = 410;
  }

  async #answered(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.requestCount++;
    const body = await readBody(request);
    if (this.answer !== undefined) {
      const { status, headers = {} } = this.answer;
      response.writeHead(status, headers).end();
      return;
    }
    const subscriber = this.#subscribers.get(request.url ?? '');
    if (subscriber === undefined) return void response.writeHead(404).end();
    if (subscriber.failure) return void response.writeHead(subscriber.failure).end();
    try {
      const push = await this.#validateRequest(request, body, subscriber);
      this.taken.push(push);
      await this.answersAfter;
      response.writeHead(201, { location: `${this.#url}/message/${this.taken.length}` }).end();
    } catch (fault) {
      const status = fault instanceof HttpError ? fault.status : 400;
      this.refused.push(String(fault));
      response.writeHead(status).end();
    }
  }

  async #validateRequest(
    { method, headers, url = '' }: IncomingMessage,
    body: Buffer,
    subscriber: Subscriber,
  ): Promise<AcceptedPush> {
    if (method !== 'POST') throw new HttpError(405, 'not a POST');
    if (!/^\d+$/.test(String(headers['ttl']))) throw new HttpError(400, 'no TTL');
    const urgency = String(headers['urgency'] ?? 'normal');
    if (!['very-low', 'low', 'normal', 'high'].includes(urgency))
      throw new HttpError(400, 'no such urgency');
    const topic = String(headers['topic'] ?? '');
    if (!/^[A-Za-z0-9_-]{0,32}$/.test(topic)) throw new HttpError(400, 'no such topic');
    if (headers['content-encoding'] !== 'aes128gcm') throw new HttpError(415, 'not sealed');
    if (body.length > CONTENT_BYTES_MAX) throw new HttpError(413, 'too large');
    await this.#validateSender(String(headers['authorization']));
    const payload = JSON.parse(decryptRecord(body, subscriber)) as Record<string, unknown>;
    return { endpoint: this.#url + url, atMs: Date.now(), topic, urgency, payload };
  }

  async #validateSender(authorization: string): Promise<void> {
    const [, token = '', key = ''] = /^vapid t=([^,\s]+), ?k=(\S+)$/.exec(authorization) ?? [];
    const point = Buffer.from(key, 'base64url');
    if (point.length !== 65) throw new HttpError(401, 'no VAPID key');
    const [x, y] = [point.subarray(1, 33), point.subarray(33)].map((n) => n.toString('base64url'));
    const jwk = await importJWK({ kty: 'EC', crv: 'P-256', x: x ?? '', y: y ?? '' }, 'ES256');
    const { payload } = await jwtVerify(token, jwk, { audience: this.#url }).catch(() => {
      throw new HttpError(403, 'the signature is wrong');
    });
    const { exp = 0, sub = '' } = payload;
    if (exp > Date.now() / 1000 + DAY_S) throw new HttpError(403, 'valid for too long');
    if (!/^(mailto:|https:)/.test(sub)) throw new HttpError(403, 'no contact');
  }
}

/** Decrypts a single record, as RFC 8291 §4 requires. */
function decryptRecord(body: Buffer, { ecdh, auth }: Subscriber): string {
  const salt = body.subarray(0, RECORD_SIZE_AT);
  const recordSize = body.readUInt32BE(RECORD_SIZE_AT);
  const sender = body.subarray(KEY_ID_AT, HEADER_BYTES);
  if (body[KEY_ID_AT - 1] !== 65 || body.length - HEADER_BYTES > recordSize)
    throw new HttpError(400, 'no single record with a key of its own');
  const info = Buffer.concat([Buffer.from('WebPush: info\0'), ecdh.getPublicKey(), sender]);
  const secret = Buffer.from(hkdfSync('sha256', ecdh.computeSecret(sender), auth, info, 32));
  const derived = (label: string, bytes: number): Buffer =>
    Buffer.from(hkdfSync('sha256', secret, salt, `Content-Encoding: ${label}\0`, bytes));
  const cipher = createDecipheriv('aes-128-gcm', derived('aes128gcm', 16), derived('nonce', 12));
  cipher.setAuthTag(body.subarray(-TAG_BYTES));
  const padded = Buffer.concat([
    cipher.update(body.subarray(HEADER_BYTES, -TAG_BYTES)),
    cipher.final(),
  ]);
  const end = padded.lastIndexOf(2);
  if (end < 0) throw new HttpError(400, 'the last record has no end');
  return padded.subarray(0, end).toString('utf8');
}
