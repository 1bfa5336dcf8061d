/**
 * Converts messages between the form used in the test cases and the protocol's two encodings. Like a client written in
 * any other language, it depends only on the generated types and a protobuf library (@bufbuild/protobuf). Using the
 * server's own codec would hide bugs in that codec.
 */
import {
  create,
  fromBinary,
  fromJson,
  toBinary,
  type DescMessage,
  type DescMethodUnary,
  type JsonValue,
  type MessageShape,
} from '@bufbuild/protobuf';
import type { Plain } from '../../proto/codec.ts';
import { ChannelsService } from '../../proto/gen/parley/client/v1/channels_pb.ts';
import { BotsService } from '../../proto/gen/parley/client/v1/bots_pb.ts';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { KeysService } from '../../proto/gen/parley/client/v1/keys_pb.ts';
import { UserGroupsService } from '../../proto/gen/parley/client/v1/user_groups_pb.ts';
import { EmojiService } from '../../proto/gen/parley/client/v1/emoji_pb.ts';
import { MediaService } from '../../proto/gen/parley/client/v1/media_pb.ts';
import {
  MessagesService,
  SendRequestSchema,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { NotificationsService } from '../../proto/gen/parley/client/v1/notifications_pb.ts';
import { NotifyService } from '../../proto/gen/parley/client/v1/notify_pb.ts';
import { TopicsService } from '../../proto/gen/parley/events/v1/events_pb.ts';
import { PresenceService } from '../../proto/gen/parley/client/v1/presence_pb.ts';
import {
  CallSchema,
  ClientFrameSchema,
  ServerFrameSchema,
  type ClientFrame,
  type ServerFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { SignInService } from '../../proto/gen/parley/client/v1/sign_in_pb.ts';
import { ThreadsService } from '../../proto/gen/parley/client/v1/threads_pb.ts';
import { SyncService } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import {
  AuthService,
  DevicesService,
  ReportsService,
  UsersService,
} from '../../proto/gen/parley/client/v1/users_pb.ts';
import { UserDataService } from '../../proto/gen/parley/client/v1/user_data_pb.ts';
import { ScheduleService } from '../../proto/gen/parley/client/v1/schedule_pb.ts';
import { CallsService } from '../../proto/gen/parley/client/v1/calls_pb.ts';
import { getMethodName, type DownFrame, type Encoded, type Json } from './transport.ts';

/** A request field that does not exist in any version. In protobuf, it is encoded with an unused field number. */
export const UNKNOWN_FIELD = 'unheardOf';
const UNHEARD_OF_NUMBER = 4000;

const SERVICES = [
  AuthService,
  BotsService,
  ConversationsService,
  ChannelsService,
  DevicesService,
  KeysService,
  MediaService,
  EmojiService,
  UserGroupsService,
  MessagesService,
  NotificationsService,
  NotifyService,
  TopicsService,
  PresenceService,
  UserDataService,
  ScheduleService,
  CallsService,
  ReportsService,
  SignInService,
  ThreadsService,
  SyncService,
  UsersService,
];
const METHODS: ReadonlyMap<string, DescMethodUnary> = new Map(
  SERVICES.flatMap(({ methods }) =>
    (methods as readonly DescMethodUnary[]).map(
      (method) => [getMethodName(method), method] as const,
    ),
  ),
);

/** Clients ignore unknown fields, because a newer server may have added some. */
const LENIENT = { ignoreUnknownFields: true };

export function toMessage<D extends DescMessage>(type: D, value: Json): MessageShape<D> {
  const { [UNKNOWN_FIELD]: unheardOf, ...known } = value;
  const message = fromJson(type, known as JsonValue);
  if (unheardOf !== undefined)
    message.$unknown = [{ no: UNHEARD_OF_NUMBER, wireType: 0, data: Uint8Array.of(1) }];
  return message;
}

export function toClientFrame({ call, send, ...frame }: Json): ClientFrame {
  const message = toMessage(ClientFrameSchema, frame);
  if (send !== undefined) message.send = toMessage(SendRequestSchema, send as Json);
  if (call === undefined) return message;
  const { method: name, request } = call as { method: string; request: Json };
  const method = METHODS.get(name);
  if (method === undefined) throw new TypeError(`unknown method ${name}`);
  const bytes = toBinary(method.input, toMessage(method.input, request));
  message.call = create(CallSchema, { method: name, request: bytes });
  return message;
}

export function toPlainFrame({ result, ...frame }: ServerFrame): DownFrame {
  return { ...toPlain(frame), ...(result && { result: { bytes: result.response } }) };
}

export function parseJsonFrame(value: unknown): DownFrame {
  const { result, ...frame } = value as Json;
  const message = fromJson(ServerFrameSchema, frame as JsonValue, LENIENT);
  const { result: _, ...rest } = toPlain(message);
  return { ...rest, ...(result !== undefined && { result: { json: result } }) };
}

export function decodeResponse<D extends DescMessage>(
  type: D,
  given: Encoded,
): Plain<MessageShape<D>> {
  const message =
    'bytes' in given
      ? fromBinary(type, given.bytes)
      : fromJson(type, given.json as JsonValue, LENIENT);
  return toPlain(message) as Plain<MessageShape<D>>;
}

/** Returns a copy with 64-bit integers converted to numbers. */
export function toPlain<T extends object>(message: T): Plain<T> {
  return toPlainValue(message) as Plain<T>;
}

function toPlainValue(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (Array.isArray(value)) return value.map(toPlainValue);
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  const fields = Object.entries(value).filter(([key]) => !key.startsWith('$'));
  return Object.fromEntries(fields.map(([key, one]) => [key, toPlainValue(one)]));
}
