/** Decodes requests and encodes content on behalf of the client protocol, which is encoding-agnostic. */
import { countElements, ELEMENT_BYTES } from '../../proto/count-elements.ts';
import { MessageSchema } from '../../proto/gen/parley/v1/types_pb.ts';
import { getCodec } from '../../proto/codec.ts';
import {
  ContentSchema,
  TextMessageSchema,
  TextSchema,
} from '../../proto/gen/parley/v1/content_pb.ts';
import { decodeTextContent, encodeTextContent } from './hot-frames.ts';
import { getMethod, toDecodeError } from './methods.ts';
import type { MethodName } from '../methods/method-names.ts';
import type { Content } from '../methods/contract.ts';

const contentCodec = getCodec(ContentSchema);

const EMPTY_CONTENT = contentCodec.fromJson({});
const EMPTY_MESSAGE = getCodec(TextMessageSchema).fromJson({});
const EMPTY_TEXT = getCodec(TextSchema).fromJson({});

type Values = Readonly<Record<string, unknown>>;

export function getMessageBytes(message: Uint8Array): number {
  return Math.max(message.length, countElements(MessageSchema, message) * ELEMENT_BYTES);
}

/** Do not modify the result: plain text messages share their empty lists. */
export function decodeContent(bytes: Uint8Array): Content {
  const body = decodeTextContent(bytes);
  return body === undefined
    ? contentCodec.decodeResponse(bytes)
    : { ...EMPTY_CONTENT, message: { ...EMPTY_MESSAGE, text: { ...EMPTY_TEXT, body } } };
}

/** Encodes content. Most messages are plain text, which hot-frames.ts encodes faster. */
export function encodeContent(content: Content): Uint8Array {
  const { message } = content;
  return message?.text?.body &&
    hasOnly('message', content, EMPTY_CONTENT) &&
    hasOnly('text', message, EMPTY_MESSAGE) &&
    hasOnly('body', message.text, EMPTY_TEXT)
    ? encodeTextContent(message.text.body)
    : contentCodec.encode(content);
}

/** Returns true if every other field has its default. No field is listed here, so a new field cannot be forgotten. */
function hasOnly(field: string, message: Values, defaults: Values): boolean {
  for (const name in message) {
    const value = message[name];
    if (value === undefined || name === field) continue;
    if (Array.isArray(value) ? value.length > 0 : value !== defaults[name]) return false;
  }
  return true;
}

/**
 * Decodes a call's request, which is bytes in protobuf frames and a JSON value in JSON frames. The decode budget was
 * applied to the whole frame.
 */
export function readRequest(method: MethodName, request: unknown): unknown {
  const { input } = getMethod(method);
  try {
    if (request instanceof Uint8Array) return input.decode(request);
    return input.fromJson(request ?? {});
  } catch (error) {
    throw toDecodeError(error);
  }
}
