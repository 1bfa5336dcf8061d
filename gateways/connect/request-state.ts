/**
 * The state of one request as it passes through @connectrpc/connect: the sender, the body read so far, and the original
 * error. We keep the original error because the library only has it in its own format.
 */
import { gunzipSync } from 'node:zlib';
import { createContextKey, type ConnectError, type ContextKey } from '@connectrpc/connect';
import type { Message } from '@bufbuild/protobuf';
import { type ParleyError, toParleyError } from '../../core/errors.ts';
import type { Codec } from '../../proto/codec.ts';
import { getHeader, type HttpExchange } from '../http/exchange.ts';
import { decodeRequest, parseJson } from '../../api/codecs/decode-request.ts';
import { toDecodeError } from '../../api/codecs/methods.ts';
import { FRAME_BYTES_MAX } from '../../api/validation/limits.ts';
import { tooLargeError } from '../http/request-body.ts';
import type { Admission } from '../../api/admission/admission.ts';
import { toConnectError } from './connect-error.ts';
import { reserveBody } from '../http/body-memory.ts';
import type { CallerContext } from '../../api/methods/caller.ts';

/**
 * The size of the prefix on each message: one byte of flags and a four-byte length. Unary Connect calls do not have
 * this prefix.
 */
const ENVELOPE_BYTES = 5;

export class RequestState {
  static readonly KEY: ContextKey<RequestState | undefined> = createContextKey<
    RequestState | undefined
  >(undefined);

  readonly exchange: HttpExchange;
  readonly isJson: boolean;
  /** True for a unary Connect call, where the body is a single message and errors use the REST format. */
  readonly isPlain: boolean;
  context: CallerContext;
  /** True once the library has parsed the request and dispatched it. */
  isReached = false;
  /** Set if the request's message is charged to the caller's work budget. */
  admission: Admission | undefined;
  isMetered = false;
  /** A message that bypasses the library, which receives an empty message instead. */
  largeMessage: Uint8Array | undefined;
  /** Replaces the body of a successful unary Connect response, because the library would copy it several times. */
  largeResponse: Uint8Array | undefined;
  #rejection: ParleyError | undefined;
  readonly #chunks: Uint8Array[] = [];
  readonly bytesMax: number;

  constructor(exchange: HttpExchange, bytesMax: number = FRAME_BYTES_MAX) {
    this.bytesMax = bytesMax;
    this.exchange = exchange;
    const { request, address } = exchange;
    const type = getHeader(request, 'content-type');
    this.isPlain = exchange.verb === 'GET' || /^application\/(json|proto)\b/i.test(type);
    this.isJson =
      exchange.verb === 'GET' ? request.query.get('encoding') === 'json' : /[/+]json\b/i.test(type);
    this.context = { caller: undefined, address };
  }

  get refusal(): ParleyError | undefined {
    return this.#rejection;
  }

  meter<T>(bytes: number, decode: () => T): T {
    this.isMetered = true;
    return this.admission === undefined
      ? decode()
      : this.admission.meter(this.context, bytes, decode);
  }

  /** Records why the request was rejected, and returns the equivalent error in the library's format. */
  reject(thrown: unknown): ConnectError {
    this.#rejection = toParleyError(thrown);
    return toConnectError(this.#rejection, this.exchange.requestId);
  }

  /** Yields the body of a single-message request. Throws PAYLOAD_TOO_LARGE if it exceeds the limit. */
  async *readBody(): AsyncIterable<Uint8Array> {
    const { request } = this.exchange;
    let size = Number(request.headers['content-length'] ?? 0);
    if (size > this.bytesMax + ENVELOPE_BYTES) throw this.reject(tooLargeError(this.bytesMax));
    size = 0;
    for await (const chunk of request.body) {
      size += chunk.length;
      if (size > this.bytesMax + ENVELOPE_BYTES) throw this.reject(tooLargeError(this.bytesMax));
      const exhausted = reserveBody(request, size);
      if (exhausted !== undefined) throw this.reject(exhausted);
      this.#chunks.push(chunk);
      yield chunk;
    }
  }

  /** Returns the message of a GET request, unless it is compressed. */
  readQueryMessage(): Uint8Array | undefined {
    const { request, verb } = this.exchange;
    if (verb !== 'GET' || request.query.get('compression') === 'gzip') return undefined;
    return decodeQueryMessage(request.query);
  }

  /** Works out why the library could not parse a message. Returns undefined if it does not find a problem. */
  diagnose(codec: Codec<Message>): ParleyError | undefined {
    if (this.largeMessage !== undefined) return undefined;
    try {
      const bytes = this.#extractMessage();
      if (bytes === undefined) return undefined;
      if (this.isJson) codec.fromJson(parseJson(bytes, codec));
      else decodeRequest(codec, bytes);
      return undefined;
    } catch (error) {
      return toDecodeError(error);
    }
  }

  /** Returns undefined if the message is compressed in a format that only the library recognizes. */
  #extractMessage(): Uint8Array | undefined {
    const { request, verb } = this.exchange;
    if (verb === 'GET')
      return decompress(
        decodeQueryMessage(request.query),
        request.query.get('compression') ?? '',
        this.bytesMax,
      );
    const bytes = Buffer.concat(this.#chunks);
    if (this.isPlain)
      return decompress(bytes, getHeader(request, 'content-encoding'), this.bytesMax);
    if (bytes.length < ENVELOPE_BYTES) return bytes;
    if (bytes.readUInt32BE(1) > this.bytesMax) throw tooLargeError(this.bytesMax);
    const message = bytes.subarray(ENVELOPE_BYTES);
    if (bytes[0] === 0) return message;
    const { headers } = request;
    return decompress(
      message,
      headers['grpc-encoding'] ?? headers['connect-content-encoding'] ?? '',
      this.bytesMax,
    );
  }
}

function decodeQueryMessage(query: URLSearchParams): Uint8Array {
  return Buffer.from(
    query.get('message') ?? '',
    query.get('base64') === '1' ? 'base64url' : 'utf8',
  );
}

function decompress(bytes: Uint8Array, encoding: string, bytesMax: number): Uint8Array | undefined {
  if (/^(identity)?$/i.test(encoding)) return bytes;
  if (!/^gzip$/i.test(encoding)) return undefined;
  try {
    return gunzipSync(bytes, { maxOutputLength: bytesMax });
  } catch (error) {
    throw error instanceof RangeError ? tooLargeError(bytesMax) : error;
  }
}
