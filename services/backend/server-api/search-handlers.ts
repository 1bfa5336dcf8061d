/** Implements SearchMessages by running the clients' search over the conversations that a backend can reach. */
import { decodeContent } from '../../../api/codecs/request-codecs.ts';
import { ANONYMOUS } from '../../../api/methods/caller.ts';
import { checkFields } from '../../../api/validation/field-rule.ts';
import { REQUEST_RULES } from '../../../api/validation/request-rules.ts';
import type { SearchPort } from '../../../api/routines/ports.ts';
import { searchWithin } from '../../../api/search/search-calls.ts';
import { joinIds } from '../../../api/sync/changes.ts';
import { BUILT_IN, getApplication } from '../../../core/rules/application.ts';
import { sameBytes } from '../../../core/bytes.ts';
import { retryError } from '../../../core/errors.ts';
import { encodeId, parseId, splitRawIds } from '../../../core/ids.ts';
import { getSystemUser } from '../../../core/rules/system-user.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type { SearchHit } from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { isReminderGroup } from '../../indexes/queries/conversation-source.ts';
import type { ServerCallContext, ServerHandlers } from './contract.ts';
import type { QueryDependencies } from './query-handlers.ts';
import { formatConversation, formatUsers, loadUser } from './request-targets.ts';
import { runRoutine } from '../../../platform/broker-client/routine-runner.ts';

interface SearchDependencies extends QueryDependencies {
  readonly search: SearchPort;
}

interface SearchScope {
  readonly conversations: readonly Uint8Array[];
  readonly epoch: number;
  readonly incomplete: boolean;
}

const CONVERSATIONS_MAX = 10_000;
const SEARCHES_PER_APPLICATION_MAX = 8;

export function createSearchHandlers(
  deps: SearchDependencies,
): Pick<ServerHandlers, 'searchMessages'> {
  const running = new Set<ServerCallContext>();
  return {
    async searchMessages(request, call) {
      checkFields(request, REQUEST_RULES.ServerSearchMessagesRequest);
      const own = [...running].filter(({ application }) => application.id === call.application.id);
      if (own.length >= SEARCHES_PER_APPLICATION_MAX)
        throw retryError(
          'OVERLOADED',
          `the application has ${own.length} searches in flight: retry when one has finished`,
          100,
        );
      running.add(call);
      return searchMessages(deps, request, call).finally(() => running.delete(call));
    },
  };
}

async function searchMessages(
  deps: SearchDependencies,
  { conversation, user, sender, ...filters }: Plain<pb.SearchMessagesRequest>,
  call: ServerCallContext,
): Promise<Fields<pb.SearchMessagesResponse>> {
  const named = conversation === '' ? undefined : await deps.access.resolve(conversation, call);
  const member = user === '' ? undefined : (await loadUser(deps.users, user, call)).raw;
  const request = {
    ...filters,
    order: 'newest',
    includeChannels: false,
    conversationId: named === undefined ? '' : encodeId('cnv', named),
    senderUserId: sender === '' ? '' : (await loadUser(deps.users, sender, call)).userId,
  };
  const scope = await findScope(deps, { named, member }, call);
  const { id } = call.application;
  const reader = member ?? getSystemUser(id);
  const directory = { open: joinIds(scope.conversations), epoch: scope.epoch };
  const { response } = await runRoutine(
    searchWithin(
      request,
      { ...ANONYMOUS, user: reader, userId: encodeId('usr', reader) },
      { ...directory, decodeContent, shardCount: deps.store.shardCount },
    ),
    { broker: deps.store, search: deps.search },
  );
  return {
    hits: await describeHits(deps, response.hits, call),
    nextPageToken: response.nextPageToken,
    incomplete: response.incomplete || scope.incomplete,
  };
}

async function findScope(
  { store, index }: SearchDependencies,
  { named, member }: Readonly<Record<'named' | 'member', Uint8Array | undefined>>,
  { application: { id: application } }: ServerCallContext,
): Promise<SearchScope> {
  // The system user's directory is empty, and only provides the epoch.
  const owner = member ?? getSystemUser(application);
  const { open, epoch } = await store.query('Link.Directory', owner, {}, owner);
  const among = member && splitRawIds(open);
  if (named !== undefined)
    return {
      conversations: among?.filter((id) => sameBytes(id, named)) ?? [named],
      epoch,
      incomplete: false,
    };
  // Unlike staff, a named application's user has no conversations outside it.
  if (among !== undefined && getApplication(owner) !== BUILT_IN)
    return { conversations: among, epoch, incomplete: false };
  const { candidates, next, incomplete } = await index.find({
    application,
    among,
    terms: [],
    activeFromMs: 0,
    activeUntilMs: Number.MAX_SAFE_INTEGER,
    isByActivity: true,
    limit: CONVERSATIONS_MAX,
  });
  return { conversations: candidates, epoch, incomplete: incomplete || next !== undefined };
}

async function describeHits(
  { access, users }: SearchDependencies,
  hits: readonly Plain<SearchHit>[],
  call: ServerCallContext,
): Promise<Fields<pb.MessageHit>[]> {
  const references = new Map<string, string>();
  const describe = async (conversationId: string): Promise<void> => {
    const details = await access.find(
      parseId('cnv', conversationId, 'conversation'),
      call.application,
    );
    if (details === undefined || isReminderGroup(details)) return;
    call.addTarget(conversationId);
    references.set(conversationId, formatConversation({ key: details.key, conversationId }));
  };
  await Promise.all(Array.from(new Set(hits.map((hit) => hit.conversationId)), describe));
  const senders = await formatUsers(
    users,
    hits.map((hit) => hit.senderUserId),
    call,
  );
  return hits.flatMap(({ conversationId, sequence, senderUserId, timeMs, snippet, highlights }) => {
    const conversation = references.get(conversationId);
    const hit = { conversationId, sequence, senderUserId, timeMs, snippet, highlights };
    return conversation === undefined
      ? []
      : [{ ...hit, conversation, sender: senders[senderUserId] }];
  });
}
