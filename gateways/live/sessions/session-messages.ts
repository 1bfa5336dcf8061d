/**
 * Encodes and decodes SessionService requests and responses, as either JSON (parsed values in, text out) or protobuf
 * bytes. Frames are left encoded so that each one can be validated separately, and an invalid frame produces its own
 * error.
 */
import { getCodec, type Codec, type Plain } from '../../../proto/codec.ts';
import {
  OpenRequestSchema,
  PollRequestSchema,
  PollResponseSchema,
  SubmitRequestSchema,
  SubmitResponseSchema,
  type PollRequest,
} from '../../../proto/gen/parley/client/v1/session_pb.ts';
import {
  checkProtobufBudget,
  decodeRequest,
  requestFromJson,
} from '../../../api/codecs/decode-request.ts';
import { toDecodeError } from '../../../api/codecs/methods.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import type { Format } from '../wire.ts';
import type { FrameBatch } from './frame-buffer.ts';
import type { SessionHello } from './sessions.ts';

/** A message as received: a JSON value or protobuf bytes. */
export interface RawMessage {
  readonly format: Format;
  readonly message: unknown;
}

interface ParsedSubmit {
  readonly connectionId: string;
  readonly frames: readonly unknown[];
}

const NO_HELLO = { token: '', push: '', features: [] };

const openRequestCodec = getCodec(OpenRequestSchema);
const pollRequestCodec = getCodec(PollRequestSchema);
const pollResponseCodec = getCodec(PollResponseSchema);
const submitRequestCodec = getCodec(SubmitRequestSchema);
const submitResponseCodec = getCodec(SubmitResponseSchema);

/** This parser and the next two throw the usual errors for malformed input. */
export function parseOpenRequest(given: RawMessage): SessionHello {
  const { id, hello = NO_HELLO } = parseMessage(openRequestCodec, given);
  return { id, hello };
}

export function parsePollRequest(given: RawMessage): Plain<PollRequest> {
  return parseMessage(pollRequestCodec, given);
}

export function parseSubmitRequest({ format, message }: RawMessage): ParsedSubmit {
  try {
    if (format === 'proto') {
      checkProtobufBudget(message as Uint8Array, submitRequestCodec);
      return submitRequestCodec.open(message as Uint8Array);
    }
    const { frames = [], ...others } = message as { readonly frames?: unknown };
    const { connectionId } = submitRequestCodec.fromJson(others);
    if (!Array.isArray(frames)) throw badField('frames', 'must be an array');
    return { connectionId, frames };
  } catch (error) {
    throw toDecodeError(error);
  }
}

export function encodePollResponse(format: Format, { frames, last }: FrameBatch): Buffer {
  if (format === 'proto') return Buffer.from(pollResponseCodec.encode({ frames, last }));
  return encodeFramesJson(frames, `,"last":${last}`);
}

export function encodeSubmitResponse(format: Format, frames: readonly Buffer[]): Buffer {
  if (format === 'proto') return Buffer.from(submitResponseCodec.encode({ frames }));
  return encodeFramesJson(frames, '');
}

function parseMessage<T>(codec: Codec<T>, { format, message }: RawMessage): Plain<T> {
  return format === 'json'
    ? requestFromJson(codec, message)
    : decodeRequest(codec, message as Uint8Array);
}

const COMMA = Buffer.from(',');

function encodeFramesJson(frames: readonly Buffer[], more: string): Buffer {
  const parts: Buffer[] = [Buffer.from('{"frames":[')];
  for (const [i, frame] of frames.entries()) {
    if (i > 0) parts.push(COMMA);
    parts.push(frame);
  }
  parts.push(Buffer.from(`]${more}}`));
  return Buffer.concat(parts);
}
