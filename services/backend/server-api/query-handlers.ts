/** Implements ListConversations. The index selects candidates, and the broker's current state decides. */
import { badField, oneOf } from '../../../api/validation/field-errors.ts';
import { checkFields } from '../../../api/validation/field-rule.ts';
import { CONVERSATION_ORDERS } from '../../../api/validation/limits.ts';
import { REQUEST_RULES } from '../../../api/validation/request-rules.ts';
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import { encodeId, ID_BYTES, splitRawIds } from '../../../core/ids.ts';
import {
  decodePageToken,
  encodePageToken,
  type TokenScope,
} from '../../../core/paging/page-token.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type {
  ConversationEntry,
  ConversationFinder,
  ConversationQuery,
  ListPosition,
} from '../../indexes/queries/contract.ts';
import { toEntry } from '../../indexes/queries/conversation-source.ts';
import { parseFilterTerms } from '../../indexes/queries/terms.ts';
import type { ServerCallContext, ServerHandlers } from './contract.ts';
import type { ConversationAccess } from './conversation-access.ts';
import { toServerConversation } from './conversation-resource.ts';
import type { ConversationStore } from './conversation-store.ts';
import { loadUser } from './request-targets.ts';
import { mapChunks } from '../../../platform/system/time-slices.ts';
import type { UserDirectory } from './user-directory.ts';

export interface QueryDependencies {
  readonly store: ConversationStore;
  readonly access: ConversationAccess;
  readonly users: UserDirectory;
  readonly index: ConversationFinder;
}

const PAGE_DEFAULT = 20;
const POSITION_BYTES = 8 + ID_BYTES;

export function createQueryHandlers(
  deps: QueryDependencies,
): Pick<ServerHandlers, 'listConversations'> {
  return {
    async listConversations(request, call) {
      const { member, pageToken } = request;
      const query = parseQuery(request, call);
      const scope = ['conversations', member, JSON.stringify({ ...query, limit: 0 })];
      const after = pageToken === '' ? undefined : decodePosition(pageToken, scope);
      const among = member === '' ? undefined : await listJoined(deps, member, call);
      const { candidates, next, incomplete } = await deps.index.find({ ...query, after, among });
      const matches = await mapChunks(candidates, (ids) =>
        Promise.all(ids.map((id) => readMatch(deps, id, query, call))),
      );
      return {
        conversations: matches.filter((match) => match !== undefined),
        nextPageToken: next === undefined ? '' : encodePosition(next, scope),
        incomplete,
      };
    },
  };
}

function parseQuery(
  request: Plain<pb.ListConversationsRequest>,
  call: ServerCallContext,
): ConversationQuery {
  checkFields(request, REQUEST_RULES.ServerListConversationsRequest);
  const { activeFromMs } = request;
  const activeUntilMs = request.activeUntilMs || Number.MAX_SAFE_INTEGER;
  if (activeFromMs > activeUntilMs)
    throw badField('activeFromMs', 'must not be later than activeUntilMs');
  return {
    application: call.application.id,
    terms: parseFilterTerms(request),
    activeFromMs,
    activeUntilMs,
    isByActivity: oneOf(request.order, CONVERSATION_ORDERS, 'order') === 'activity',
    limit: request.pageSize || PAGE_DEFAULT,
  };
}

async function listJoined(
  { users, store }: QueryDependencies,
  member: string,
  call: ServerCallContext,
): Promise<readonly Uint8Array[]> {
  const { raw } = await loadUser(users, member, call);
  return splitRawIds((await store.query('Link.Directory', raw, {}, raw)).open);
}

async function readMatch(
  { access, index }: QueryDependencies,
  id: Uint8Array,
  query: ConversationQuery,
  call: ServerCallContext,
): Promise<Fields<pb.Conversation> | undefined> {
  // A query never lists the workspace's conversations, even for a token that can read them by ID.
  const details = await access.find(id, { id: query.application, isConfined: true });
  if (details === undefined) index.markChanged(id);
  if (details === undefined || !matchesQuery(toEntry(id, details), query)) return undefined;
  call.addTarget(encodeId('cnv', id));
  return toServerConversation(details);
}

function matchesQuery(
  { terms, activeTimeMs }: ConversationEntry,
  query: ConversationQuery,
): boolean {
  return (
    query.terms.every((term) => terms.includes(term)) &&
    activeTimeMs >= query.activeFromMs &&
    activeTimeMs <= query.activeUntilMs
  );
}

function encodePosition({ timeMs, conversation }: ListPosition, scope: TokenScope): string {
  return encodePageToken(
    scope,
    new ByteWriter(POSITION_BYTES).u53(timeMs).raw(conversation).finish(),
  );
}

function decodePosition(token: string, scope: TokenScope): ListPosition {
  const input = new ByteReader(decodePageToken(token, scope, POSITION_BYTES));
  return {
    timeMs: Math.min(input.u53(), Number.MAX_SAFE_INTEGER),
    conversation: input.raw(ID_BYTES),
  };
}
