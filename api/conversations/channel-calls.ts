/** Implements Channels.List, Channels.Preview and Channels.Join. */
import { utf8 } from '../../core/bytes.ts';
import { COMMAND_KIND, markServerAdmin } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type * as api from '../../proto/gen/parley/client/v1/channels_pb.ts';
import type { Caller, Commit } from '../methods/caller.ts';
import { requireDirectoryAccess, searchDirectory } from './channel-directory.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { commandHeader, getConversation } from './conversation-calls.ts';
import { badField, checkCount } from '../validation/field-errors.ts';
import { NAME_CODE_POINTS_MAX } from '../validation/limits.ts';
import { callChannels, queryAll, rawQuery, runCommand, type Routine } from '../routines/routine.ts';
import { fromBase64Url, toBase64Url } from '../sync/sync-token.ts';
import { checkText } from '../validation/text-rules.ts';
import { toReply, type Handlers, type Reply } from '../routines/handler.ts';
import { recordOverride } from '../roles/server-admins.ts';

const PAGE_DEFAULT = 50;
const PAGE_MAX = 100;
const POSITION = /^[01][^\t]{0,2000}\tcnv_\w{26}$/;

export const CHANNEL_HANDLERS = {
  'Channels.List': (request, caller, context) => toReply(listChannels(request, caller, context)),
  'Channels.Preview': previewChannel,
  'Channels.Join': joinChannel,
} satisfies Partial<Handlers>;

/** Returns the channel's raw ID. Throws if the caller cannot use channels. */
function* resolveChannel(conversationId: string, caller: Caller): Routine<Uint8Array> {
  yield* requireDirectoryAccess(caller);
  return parseId('cnv', conversationId, 'conversationId');
}

function* previewChannel(
  request: Plain<api.PreviewChannelRequest>,
  caller: Caller,
): Routine<Reply<'Channels.Preview'>> {
  const key = yield* resolveChannel(request.conversationId, caller);
  checkCount(request.around, 'around');
  return yield* toReply(rawQuery({ method: 'Channels.Preview', key, caller, request }));
}

function* joinChannel(
  request: Plain<api.JoinChannelRequest>,
  caller: Caller,
): Routine<Reply<'Channels.Join'>> {
  const key = yield* resolveChannel(request.conversationId, caller);
  const { replayed } = yield* commitJoin(key, caller);
  return { response: yield* getConversation(key, caller), replayed };
}

/** A server admin can also join an archived channel, or one that removed them, in order to manage it. */
function* commitJoin(key: Uint8Array, caller: Caller): Routine<Commit> {
  const header = { kind: COMMAND_KIND.joinChannel, ...commandHeader(key, caller) };
  const encode = (): Uint8Array => encodeCommand({ ...header, isAutomatic: false });
  try {
    return yield* runCommand(encode());
  } catch (error) {
    const { reason } = error instanceof ParleyError ? error : {};
    if (reason !== 'CONVERSATION_CLOSED' && reason !== 'NOT_A_MEMBER') throw error;
    if (!(yield* callChannels('isServerAdmin', caller.userId))) throw error;
  }
  yield* recordOverride(encodeId('cnv', key), caller, 'join');
  return yield* runCommand(markServerAdmin(encode(), true));
}

function* listChannels(
  { query, includeArchived, pageSize, pageToken }: Plain<api.ListChannelsRequest>,
  caller: Caller,
  context: GatewayContext,
): Routine<Plain<api.ListChannelsResponse>> {
  yield* requireDirectoryAccess(caller);
  checkText(query, { field: 'query', max: NAME_CODE_POINTS_MAX, mayBeEmpty: true });
  const size = pageSize <= 0 ? PAGE_DEFAULT : Math.min(pageSize, PAGE_MAX);
  const after = new TextDecoder().decode(fromBase64Url(pageToken));
  if (pageToken !== '' && !POSITION.test(after))
    throw badField('pageToken', 'is not valid: start again from the first page');
  const { matches, partial } = yield* searchDirectory(
    { query, includeArchived, after, limit: size + 1 },
    caller,
    context,
  );
  const answers = yield* queryAll(
    matches.slice(0, size).map(({ conversationId }) => {
      const key = parseId('cnv', conversationId, 'conversationId');
      return { method: 'Link.Channel', key, caller, request: { conversationId } };
    }),
  );
  const last = matches.length > size ? matches[size - 1] : undefined;
  return {
    channels: answers.flatMap(({ channel }) => channel ?? []),
    nextPageToken: toBase64Url(utf8(last?.position ?? '')),
    partial,
  };
}
