/** Implements ThreadsService. Replies are ordinary sends (send.ts). */
import { ByteReader, ByteWriter, sameBytes } from '../../core/bytes.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, ID_BYTES, SEQUENCE_MAX } from '../../core/ids.ts';
import { compareThreads, type ThreadPosition } from '../../core/paging/thread-order.ts';
import type { Fields, Plain, Shallow } from '../../proto/codec.ts';
import type { ThreadsAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type {
  GetThreadRequest,
  GetThreadResponse,
  ListThreadsRequest,
  UpdateThreadRequest,
} from '../../proto/gen/parley/client/v1/threads_pb.ts';
import { parseAddress } from '../methods/address.ts';
import { groupByShard } from '../sync/availability.ts';
import type { Caller } from '../methods/caller.ts';
import { joinIds, splitIds } from '../sync/changes.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { readOwnDirectory } from '../sync/directory.ts';
import { badField } from '../validation/field-errors.ts';
import { checkFields } from '../validation/field-rule.ts';
import type { MethodOf, ResponseOf } from '../methods/method-names.ts';
import { repeatAfterSplit } from '../routines/repeat-after-split.ts';
import { REQUEST_RULES } from '../validation/request-rules.ts';
import {
  queryAll,
  query,
  rawQuery,
  runCommand,
  shallowQuery,
  type Routine,
} from '../routines/routine.ts';
import { fromBase64Url, toBase64Url } from '../sync/sync-token.ts';
import { toReply, type Handlers } from '../routines/handler.ts';
import type { RoutineMethod } from '../methods/method-table.ts';

const PAGE_DEFAULT = 30;
const PAGE_MAX = 100;
/** A page ends with the thread that takes its messages past this size. */
const PAGE_BYTES_MAX = 384 * 1024;
/** A page token holds the caller's ID and a position. */
const TOKEN_BYTES = 2 * ID_BYTES + 16;
const LOST_ACCESS: ReadonlySet<string> = new Set(['NOT_A_MEMBER', 'MESSAGE_UNKNOWN']);

export const THREAD_HANDLERS: Handlers<MethodOf<'Threads'> & RoutineMethod> = {
  'Threads.Get': (request, caller) => toReply(getThread(request, caller)),
  'Threads.Update': (request, caller) => toReply(updateThread(request, caller)),
  'Threads.List': (request, caller, context) => toReply(listThreads(request, caller, context)),
};

function* getThread(request: Plain<GetThreadRequest>, caller: Caller): Routine<Uint8Array> {
  const { conversation: key } = parseAddress(request.conversationId, caller.user, 'conversationId');
  checkFields(request, REQUEST_RULES.GetThreadRequest);
  const { before, after, around } = request;
  if ([before, after, around].filter((position) => position !== undefined).length > 1)
    throw badField(
      before === undefined ? 'after' : 'before',
      'cannot be combined with another position: set only one of before, after and around',
    );
  return yield* rawQuery({ method: 'Threads.Get', key, caller, request });
}

function* updateThread(
  request: Plain<UpdateThreadRequest>,
  caller: Caller,
): Routine<Fields<ResponseOf<'Threads.Update'>>> {
  const { conversationId, root, following, readThrough } = request;
  const { conversation: key } = parseAddress(conversationId, caller.user, 'conversationId');
  checkFields(request, REQUEST_RULES.UpdateThreadRequest);
  const header = { kind: COMMAND_KIND.updateThread, timeMs: 0, key, caller: caller.user };
  yield* runCommand(encodeCommand({ ...header, root, following, readThrough }));
  const page = yield* query({
    method: 'Threads.Get',
    key,
    caller,
    // No reply precedes its root, so only the root is read.
    request: { conversationId, root, before: root },
  });
  return page.root?.thread ?? {};
}

function* listThreads(
  { pageSize, pageToken, unreadOnly }: Plain<ListThreadsRequest>,
  caller: Caller,
  context: GatewayContext,
): Routine<Fields<ResponseOf<'Threads.List'>>> {
  const size = pageSize <= 0 ? PAGE_DEFAULT : Math.min(pageSize, PAGE_MAX);
  const after = pageToken === '' ? undefined : decodePageToken(pageToken, caller);
  const answers = yield* repeatAfterSplit(context, () =>
    queryShards({ after, limit: size + 1, unreadOnly }, caller, context),
  );
  const positions = answers.flatMap((answer) => answer.threads).sort(compareThreads);
  const threads = [];
  let reloadAfterReconnect = false;
  let bytes = 0;
  let last: ThreadPosition | undefined;
  for (last of positions.slice(0, size)) {
    const page = yield* readPreview(last, caller);
    reloadAfterReconnect ||= page === undefined;
    if (page === undefined) continue;
    const [root, lastReply] = [page.root, page.replies[0]];
    threads.push({ conversationId: encodeId('cnv', last.conversation), root, lastReply });
    for (const message of [root, lastReply])
      if (message !== undefined) bytes += context.getMessageBytes(message);
    if (bytes > PAGE_BYTES_MAX) break;
  }
  return {
    threads,
    nextPageToken:
      last === undefined || last === positions.at(-1) ? '' : encodePageToken(last, caller),
    unreadThreads: answers.reduce((sum, answer) => sum + answer.unreadThreads, 0),
    reloadAfterReconnect,
  };
}

/** Queries every shard that holds one of the caller's conversations. */
function* queryShards(
  page: {
    readonly after: ThreadPosition | undefined;
    readonly limit: number;
    readonly unreadOnly: boolean;
  },
  caller: Caller,
  context: GatewayContext,
): Routine<readonly Plain<ThreadsAnswer>[]> {
  const { open } = yield* readOwnDirectory(caller, context, SEQUENCE_MAX);
  const byShard = groupByShard(splitIds(open), context);
  if (byShard.size === 0) return [];
  return yield* queryAll(
    [...byShard].map(([shard, raws]) => ({
      method: 'Link.Threads',
      key: raws[0],
      caller,
      request: { shard, conversations: joinIds(raws), ...page },
    })),
  );
}

/** Returns undefined if the caller lost access to the thread after it was listed. */
function* readPreview(
  { conversation: key, root }: ThreadPosition,
  caller: Caller,
): Routine<Shallow<GetThreadResponse> | undefined> {
  const request = { conversationId: encodeId('cnv', key), root, limit: 1 };
  try {
    return yield* shallowQuery({ method: 'Threads.Get', key, caller, request });
  } catch (error) {
    if (error instanceof ParleyError && LOST_ACCESS.has(error.reason)) return undefined;
    // An unavailable history archive must not hide the recent threads.
    if (error instanceof ParleyError && error.reason === 'BACKEND_UNAVAILABLE') return undefined;
    throw error;
  }
}

function encodePageToken({ conversation, root, timeMs }: ThreadPosition, caller: Caller): string {
  const out = new ByteWriter(TOKEN_BYTES).raw(caller.user);
  return toBase64Url(out.raw(conversation).u53(root).u53(timeMs).finish());
}

function decodePageToken(token: string, caller: Caller): ThreadPosition {
  const bytes = fromBase64Url(token);
  if (bytes?.length === TOKEN_BYTES && sameBytes(bytes.subarray(0, ID_BYTES), caller.user)) {
    const input = new ByteReader(bytes, ID_BYTES);
    const position = { conversation: input.raw(ID_BYTES), root: input.u53(), timeMs: input.u53() };
    if ([position.root, position.timeMs].every(Number.isSafeInteger)) return position;
  }
  throw new ParleyError(
    'BAD_PAGE_TOKEN',
    'the page token does not belong to this list: start again from the first page',
    { field: 'pageToken' },
  );
}
