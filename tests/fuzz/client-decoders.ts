/** Decoders for client and operator input. They must reject bad input with an error reason that explains the problem. */
import {
  fromJson,
  toBinary,
  type DescMessage,
  type JsonObject,
  type Message,
} from '@bufbuild/protobuf';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, decodeUuid, newRawId } from '../../core/ids.ts';
import { encodePageToken, decodePageToken } from '../../core/paging/page-token.ts';
import { ClientAddresses } from '../../core/client-addresses.ts';
import { RequestState } from '../../gateways/connect/request-state.ts';
import type { HttpExchange } from '../../gateways/http/exchange.ts';
import { detectProtocol } from '../../gateways/http/protocol-detection.ts';
import { parseJson } from '../../api/codecs/decode-request.ts';
import { METHOD_TABLE, getMethod } from '../../api/codecs/methods.ts';
import { parseAddress } from '../../api/methods/address.ts';
import type { MethodName } from '../../api/methods/method-names.ts';
import { decodeSyncToken, encodeSyncToken } from '../../api/sync/sync-token.ts';
import { readRequest } from '../../api/codecs/request-codecs.ts';
import { parseEtags } from '../../api/validation/etags.ts';
import {
  requireConversation,
  readCountField,
  assertKnownFields,
  TARGET_FIELDS,
  readTextField,
} from '../../gateways/rest/plain/fields.ts';
import { readQuery, type Fields } from '../../gateways/rest/request-input.ts';
import { RouteTable } from '../../gateways/rest/routes.ts';
import {
  parseOpenRequest,
  parsePollRequest,
  parseSubmitRequest,
} from '../../gateways/live/sessions/session-messages.ts';
import {
  readFrames,
  readMessage,
  type Format,
  type FrameReader,
} from '../../gateways/live/wire.ts';
import { getCodec, type Codec } from '../../proto/codec.ts';
import {
  ClientFrameSchema,
  OpenRequestSchema,
  PollRequestSchema,
  SubmitRequestSchema,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { listConfigNames, toEnvName, loadConfig } from '../../platform/config/config.ts';
import { RefreshTokens } from '../../services/accounts/identity/sessions/refresh-tokens.ts';
import type { FuzzRandom } from './fuzz-random.ts';
import type { Decoder } from './fuzz.ts';
import { generateMessage, mutateJson } from './messages.ts';

const USER = newRawId(1, (count) => new Uint8Array(count));
const METHODS: readonly MethodName[] = [...METHOD_TABLE.keys()];
const ROUTES = new RouteTable();
const ADDRESSES = new ClientAddresses(['10.0.0.0/8', 'fd00::/8']);
const REFRESH = new RefreshTokens(new Map([[1, new Uint8Array(32)]]));
const FORMATS: readonly Format[] = ['json', 'proto'];

/** Decodes the calls in a frame the same way the client protocol does. */
const READER: FrameReader = {
  isOver: () => false,
  frame: ({ call }) => {
    if (call !== undefined && METHODS.some((name) => name === call.method))
      readRequest(call.method as MethodName, call.request);
  },
  onUnreadable: (error) => {
    throw error;
  },
};

/** Accepts any error reason except the one that indicates a server bug. */
function isRejection(error: unknown): boolean {
  return error instanceof ParleyError && error.reason !== 'INVARIANT';
}

/** Returns a malformed message of this type in one of its encodings. */
function malformMessage(desc: DescMessage, format: Format, random: FuzzRandom): Uint8Array {
  const value =
    desc === ClientFrameSchema ? generateFrame(format, random) : generateMessage(desc, random);
  if (format === 'json') {
    if (random.chance(0.5)) return Buffer.from(JSON.stringify(mutateJson(value, random)));
    return random.mutate(Buffer.from(JSON.stringify(value)));
  }
  return random.mutate(toBinary(desc, fromJson(desc, value as JsonObject)));
}

/** Half of the frames contain a call, whose request is a separate message. */
function generateFrame(format: Format, random: FuzzRandom): JsonObject {
  const frame = generateMessage(ClientFrameSchema, random) as JsonObject;
  if (random.chance(0.5)) return { ...frame, call: {} };
  const method = random.pick(METHODS);
  const { input } = getMethod(method).descriptor;
  const request = generateMessage(input, random) as JsonObject;
  const bytes = (): string =>
    Buffer.from(toBinary(input, fromJson(input, request))).toString('base64');
  return { id: 1, call: { method, request: format === 'json' ? request : bytes() } };
}

function mutateText(sample: string, random: FuzzRandom): string {
  return Buffer.from(random.mutate(Buffer.from(sample))).toString('utf8');
}

function addLengthPrefix(frame: Uint8Array): Buffer {
  // A one-byte length prefix only works for lengths below 128. Longer frames end up with the wrong length, which is
  // fine here.
  return Buffer.concat([Buffer.from([frame.length & 127]), frame]);
}

function toInput(format: Format, bytes: Uint8Array): { format: Format; message: unknown } {
  return { format, message: format === 'json' ? parseJson(bytes) : bytes };
}

async function readConnectRequest(random: FuzzRandom): Promise<void> {
  const codec = getCodec(ClientFrameSchema) as unknown as Codec<Message>;
  const format = random.pick(FORMATS);
  const message = malformMessage(ClientFrameSchema, format, random);
  const head = Buffer.alloc(5);
  head[0] = random.int(3);
  head.writeUInt32BE(random.chance(0.5) ? message.length : random.edgeValue(), 1);
  const kind = random.pick(['application/', 'application/connect+', 'application/grpc+']);
  const isPlain = kind === 'application/';
  const exchange = {
    verb: 'POST',
    requestId: '',
    address: '',
    headers: new Map(),
    request: {
      query: new URLSearchParams(),
      headers: {
        'content-type': `${kind}${format}`,
        'content-encoding': random.pick(['', 'gzip', 'br']),
      },
      body: (async function* body() {
        yield await Promise.resolve(isPlain ? message : Buffer.concat([head, message]));
      })(),
    },
  };
  const state = new RequestState(exchange as unknown as HttpExchange);
  for await (const _ of state.readBody());
  const fault = state.diagnose(codec);
  if (fault !== undefined) throw fault;
}

function readPlainFields(random: FuzzRandom): void {
  const fields: Fields = {};
  for (const name of TARGET_FIELDS)
    if (random.chance(0.3)) fields[name] = mutateJson({ a: 'b' }, random);
  readCountField({ limit: mutateJson({}, random) }, 'limit');
  readTextField({ content: mutateJson({}, random) }, 'content');
  assertKnownFields(fields, TARGET_FIELDS);
  requireConversation(fields);
}

const SETTINGS: readonly string[] = listConfigNames().map(toEnvName);
const SETTING_TEXTS = ['8080', '127.0.0.1:1,[::1]:2', '10.0.0.0/8', 'https://a.example', 'a=b;c'];

function readSettings(random: FuzzRandom): unknown {
  const each = (): [string, string] => [
    random.pick(SETTINGS),
    mutateText(random.pick(SETTING_TEXTS), random),
  ];
  const env = Object.fromEntries([each(), each(), each()]);
  return loadConfig({ flags: [], env, workingDir: '/', readText: () => '' });
}

const READS: Readonly<Record<string, (random: FuzzRandom) => unknown>> = {
  'settings of the server': readSettings,
  'frames of a WebSocket, JSON': (random) =>
    readMessage('json', Buffer.from(malformMessage(ClientFrameSchema, 'json', random)), READER),
  'frames of a WebSocket, protobuf': (random) =>
    readMessage(
      'proto',
      addLengthPrefix(malformMessage(ClientFrameSchema, 'proto', random)),
      READER,
    ),
  'frames that came apart': (random) =>
    readFrames('proto', [malformMessage(ClientFrameSchema, 'proto', random)], READER),
  'requests of all methods': (random) => {
    const method = random.pick(METHODS);
    const desc = getMethod(method).descriptor.input;
    const format = random.pick(FORMATS);
    const { message } = toInput(format, malformMessage(desc, format, random));
    return readRequest(method, message);
  },
  'sessions without a WebSocket': (random) => {
    const format = random.pick(FORMATS);
    const input = (desc: DescMessage) => toInput(format, malformMessage(desc, format, random));
    const reads = [
      () => parseOpenRequest(input(OpenRequestSchema)),
      () => parsePollRequest(input(PollRequestSchema)),
      () => readFrames(format, parseSubmitRequest(input(SubmitRequestSchema)).frames, READER),
    ];
    return random.pick(reads)();
  },
  'messages by Connect and gRPC': readConnectRequest,
  'first bytes of a connection': (random) =>
    detectProtocol(random.mutate(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'))),
  'paths and queries': (random) => {
    const url = mutateText(
      '/v1/conversations/direct:usr_x/messages?cursor.epoch=1&a=1&a=2',
      random,
    );
    const [path = '', query = ''] = url.split('?');
    const match = ROUTES.match(random.pick(['GET', 'POST', 'PATCH', 'DELETE']), path);
    const fields = { ...readQuery(new URLSearchParams(query)), ...match?.path };
    return match?.route.toRequest(fields);
  },
  'fields of the plain API': readPlainFields,
  'etags and forwarded addresses': (random) => {
    parseEtags(mutateText('W/"v1", "v2", *', random));
    return ADDRESSES.resolve('10.0.0.1', mutateText('2001:db8::1, 10.1.1.1', random));
  },
  ids: (random) => {
    const text = mutateText('usr_01maf0stjwe0dte19esd9zsdc9', random);
    decodeId('usr', text);
    decodeUuid(mutateText('e96192a1-0000-4000-8000-000000000000', random));
    return parseAddress(random.chance(0.5) ? text : `direct:${text}`, USER, 'to');
  },
  'sync tokens': (random) => {
    const position = { accountSequence: 7, pairs: [0, 1, 2, 2 ** 40] };
    const token = encodeSyncToken({ epoch: 1, timeMs: 2, position }, USER);
    const bytes = random.mutate(Buffer.from(token, 'base64url'));
    const isText = random.chance(0.2);
    return decodeSyncToken(
      isText ? mutateText(token, random) : Buffer.from(bytes).toString('base64url'),
      USER,
    );
  },
  'page tokens': (random) => {
    const token = encodePageToken(['list', USER], new Uint8Array(8));
    return decodePageToken(mutateText(token, random), ['list', USER], 8);
  },
  'refresh tokens': (random) =>
    REFRESH.parse(
      random.chance(0.1) ? mutateJson({}, random) : mutateText(`prt_${'A'.repeat(70)}`, random),
    ),
};

export const CLIENT_DECODERS: readonly Decoder[] = Object.entries(READS).map(([name, read]) => ({
  name,
  read,
  isRejection,
}));
