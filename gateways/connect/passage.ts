/**
 * The state of one request passing through @connectrpc/connect: the sender, the body read so far, and the original
 * error, because the library only has the error in its own format.
 */
import { gunzipSync } from 'node:zlib';
import { createContextKey, type ConnectError, type ContextKey } from '@connectrpc/connect';
import type { Message } from '@bufbuild/protobuf';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { Codec } from '../../proto/codec.ts';
import { headerOf, type HttpExchange } from '../http/exchange.ts';
import { jsonObjectOf } from '../http/json-body.ts';
import { refusalOf } from '../methods.ts';
import { FRAME_BYTES_MAX } from '../api/limits.ts';
import type { CallerContext } from '../unary-calls.ts';
import { connectErrorOf } from './connect-error.ts';

/** The prefix of each message, except in unary Connect calls: one flags byte and a four-byte length. */
const ENVELOPE_BYTES = 5;

export class Passage {
  static readonly KEY: ContextKey<Passage | undefined> = createContextKey<Passage | undefined>(
    undefined,
  );

  readonly exchange: HttpExchange;
  readonly isJson: boolean;
  /** True for a unary Connect call, where the body is a single message and errors use the REST format. */
  readonly isPlain: boolean;
  context: CallerContext;
  /** True once the library has parsed the request and dispatched it. */
  isReached = false;
  #refusal: ParleyError | undefined;
  readonly #chunks: Uint8Array[] = [];

  constructor(exchange: HttpExchange) {
    this.exchange = exchange;
    const { request, address } = exchange;
    const type = headerOf(request, 'content-type');
    this.isPlain = exchange.verb === 'GET' || /^application\/(json|proto)\b/i.test(type);
    this.isJson =
      exchange.verb === 'GET' ? request.query.get('encoding') === 'json' : /[/+]json\b/i.test(type);
    this.context = { caller: undefined, address };
  }

  get refusal(): ParleyError | undefined {
    return this.#refusal;
  }

  /** Records why the request is rejected, and returns the corresponding library error. */
  refuse(thrown: unknown): ConnectError {
    this.#refusal = toParleyError(thrown);
    return connectErrorOf(this.#refusal, this.exchange.requestId);
  }

  /** Yields the body of a single-message request. Throws PAYLOAD_TOO_LARGE if it exceeds the limit. */
  async *body(): AsyncIterable<Uint8Array> {
    const { request } = this.exchange;
    let size = Number(request.headers['content-length'] ?? 0);
    if (size > FRAME_BYTES_MAX + ENVELOPE_BYTES) throw this.refuse(tooLarge());
    size = 0;
    for await (const chunk of request.body) {
      size += chunk.length;
      if (size > FRAME_BYTES_MAX + ENVELOPE_BYTES) throw this.refuse(tooLarge());
      this.#chunks.push(chunk);
      yield chunk;
    }
  }

  /** Diagnoses a message that the library could not parse. Returns undefined if no problem is found. */
  fault(codec: Codec<Message>): ParleyError | undefined {
    try {
      const bytes = this.#message();
      if (bytes === undefined) return undefined;
      if (this.isJson) codec.fromJson(jsonObjectOf(bytes));
      else codec.decode(bytes);
      return undefined;
    } catch (error) {
      return refusalOf(error);
    }
  }

  /** Returns undefined if the message uses a compression that only the library can identify. */
  #message(): Uint8Array | undefined {
    const { request, verb } = this.exchange;
    if (verb === 'GET') {
      const text = request.query.get('message') ?? '';
      return Buffer.from(text, request.query.get('base64') === '1' ? 'base64url' : 'utf8');
    }
    const bytes = Buffer.concat(this.#chunks);
    if (this.isPlain) return opened(bytes, headerOf(request, 'content-encoding'));
    if (bytes.length < ENVELOPE_BYTES) return bytes;
    if (bytes.readUInt32BE(1) > FRAME_BYTES_MAX) throw tooLarge();
    const message = bytes.subarray(ENVELOPE_BYTES);
    if (bytes[0] === 0) return message;
    const { headers } = request;
    return opened(message, headers['grpc-encoding'] ?? headers['connect-content-encoding'] ?? '');
  }
}

function opened(bytes: Uint8Array, encoding: string): Uint8Array | undefined {
  if (/^(identity)?$/i.test(encoding)) return bytes;
  if (!/^gzip$/i.test(encoding)) return undefined;
  try {
    return gunzipSync(bytes, { maxOutputLength: FRAME_BYTES_MAX });
  } catch (error) {
    throw error instanceof RangeError ? tooLarge() : error;
  }
}

function tooLarge(): ParleyError {
  return new ParleyError('PAYLOAD_TOO_LARGE', 'the body is larger than 256 KiB');
}
