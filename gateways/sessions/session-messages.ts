/**
 * Requests and responses of SessionService in both encodings: JSON (values in, text out) or protobuf bytes. Frames stay
 * encoded so that each is validated separately and an invalid frame gets its own error.
 */
import { codecOf, type Codec, type Plain } from '../../proto/codec.ts';
import {
  OpenRequestSchema,
  PollRequestSchema,
  PollResponseSchema,
  SubmitRequestSchema,
  SubmitResponseSchema,
  type PollRequest,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { refusalOf } from '../methods.ts';
import { badField } from '../api/refusals.ts';
import type { Format } from '../wire.ts';
import type { Fetched } from './held-frames.ts';
import type { SessionHello } from './sessions.ts';

/** A message as received: a JSON value or protobuf bytes. */
export interface Given {
  readonly format: Format;
  readonly message: unknown;
}

interface Submitted {
  readonly connectionId: string;
  readonly frames: readonly unknown[];
}

const NO_HELLO = { token: '', push: '', features: [] };

const openRequests = codecOf(OpenRequestSchema);
const pollRequests = codecOf(PollRequestSchema);
const pollResponses = codecOf(PollResponseSchema);
const submitRequests = codecOf(SubmitRequestSchema);
const submitResponses = codecOf(SubmitResponseSchema);

/** This parser and the next two throw the usual errors for malformed input. */
export function openRequestIn(given: Given): SessionHello {
  const { id, hello = NO_HELLO } = read(openRequests, given);
  return { id, hello };
}

export function pollRequestIn(given: Given): Plain<PollRequest> {
  return read(pollRequests, given);
}

export function submitRequestIn({ format, message }: Given): Submitted {
  try {
    if (format === 'proto') return submitRequests.open(message as Uint8Array);
    const { frames = [], ...others } = message as { readonly frames?: unknown };
    const { connectionId } = submitRequests.fromJson(others);
    if (!Array.isArray(frames)) throw badField('frames', 'must be an array');
    return { connectionId, frames };
  } catch (error) {
    throw refusalOf(error);
  }
}

export function pollResponse(format: Format, { frames, last }: Fetched): Buffer {
  if (format === 'proto') return Buffer.from(pollResponses.encode({ frames, last }));
  return framesJson(frames, `,"last":${last}`);
}

export function submitResponse(format: Format, frames: readonly Buffer[]): Buffer {
  if (format === 'proto') return Buffer.from(submitResponses.encode({ frames }));
  return framesJson(frames, '');
}

function read<T>(codec: Codec<T>, { format, message }: Given): Plain<T> {
  try {
    return format === 'json' ? codec.fromJson(message) : codec.decode(message as Uint8Array);
  } catch (error) {
    throw refusalOf(error);
  }
}

const COMMA = Buffer.from(',');

function framesJson(frames: readonly Buffer[], more: string): Buffer {
  const parts: Buffer[] = [Buffer.from('{"frames":[')];
  for (const [i, frame] of frames.entries()) {
    if (i > 0) parts.push(COMMA);
    parts.push(frame);
  }
  parts.push(Buffer.from(`]${more}}`));
  return Buffer.concat(parts);
}
