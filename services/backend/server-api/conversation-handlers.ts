/** The handlers for conversations and their members. */
import { badField } from '../../../api/validation/field-errors.ts';
import { COMMAND_KIND, type NameClaim } from '../../../core/commands/command.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { ROLE } from '../../../core/commands/facts.ts';
import { decodeId, directConversationRaw, encodeId } from '../../../core/ids.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type {
  Conversation,
  ConversationResult,
  UpsertConversationRequest,
} from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { ServerCallContext, ServerHandlers } from './contract.ts';
import { unknownConversationError, type ConversationStore } from './conversation-store.ts';
import { resolveCreateTime } from './create-time.ts';
import { parseGroupFields } from './group-fields.ts';
import { parseMember, type GroupMembers } from './group-members.ts';
import { checkBatch, decodeReference, PARLEY_PREFIX, toFailedItem } from './request-rules.ts';
import { formatUsers, loadUsers, requireAccount, type UserLookup } from './request-targets.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import type { BackendFiles } from './backend-files.ts';
import {
  parseReference,
  resolveCondition,
  type ChangeTarget,
  type ConversationAccess,
  isDm,
} from './conversation-access.ts';
import { toServerConversation } from './conversation-resource.ts';
import type { NameReservations } from '../../../api/conversations/channel-names.ts';
import { proposeWithName } from '../../../api/runtime/propose-with-name.ts';
import {
  EMPTY_CLAIM,
  findNewName,
  type ListingChange,
} from '../../../api/routines/channel-operations.ts';
import type { DetailsAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { mapChunks } from '../../../platform/system/time-slices.ts';
import type { UserDirectory } from './user-directory.ts';

interface ConversationDependencies {
  readonly access: ConversationAccess;
  readonly context: Pick<GatewayContext, 'features'>;
  readonly files: Pick<BackendFiles, 'retainGroupImage'>;
  /** Schedules the removal of the files that a deleted conversation referenced. */
  readonly releaseFiles: (conversation: Uint8Array) => Promise<void>;
  readonly store: ConversationStore;
  readonly channelNames: NameReservations;
  readonly members: GroupMembers;
  readonly users: UserDirectory;
}

type Details = Plain<DetailsAnswer> | undefined;

export function createConversationHandlers(deps: ConversationDependencies) {
  const { access, store, users } = deps;
  return {
    async upsertConversation(request, call) {
      checkBatch(request.members, 'members');
      const lookUp = await loadUsers(
        users,
        request.members.map(({ user }) => user),
        call,
      );
      return upsertGroup(deps, request, lookUp, call);
    },
    async batchUpsertConversations({ conversations }, call) {
      checkBatch(conversations, 'conversations');
      for (const [i, { members }] of conversations.entries())
        checkBatch(members, `conversations[${i}].members`);
      return {
        results: await mapChunks(conversations, (chunk) => upsertGroups(deps, chunk, call), {
          isLastStep: true,
        }),
      };
    },
    async getConversation(request, call) {
      return toServerConversation((await access.open(request.conversation, call)).details);
    },
    async createDirectConversation(request, call) {
      if (request.users.length !== 2) throw badField('users', 'must list exactly two users');
      const [one = '', other = ''] = request.users;
      const lookUp = await loadUsers(users, request.users, call);
      const [a, b] = [requireAccount(lookUp(one), 'users'), requireAccount(lookUp(other), 'users')];
      if (!a.isAppUser && !b.isAppUser)
        throw badField('users', "must include one of your application's own users");
      const raw = directConversationRaw(a.raw, b.raw);
      call.addTarget(encodeId('cnv', raw));
      const originTimeMs = await resolveCreateTime(store, raw, request, call);
      await store.change(
        raw,
        { kind: COMMAND_KIND.createDirect, users: [a.raw, b.raw], originTimeMs },
        call.application.id,
      );
      return readConversation(store, raw);
    },
  } satisfies Partial<ServerHandlers>;
}

export function createLifecycleHandlers({
  access,
  store,
  members,
  releaseFiles,
  channelNames,
}: ConversationDependencies) {
  const kind = COMMAND_KIND.setLifecycle;
  return {
    async closeConversation(request, call) {
      const { raw, application, ifVersion } = await access.openForChange(request, call);
      await store.change(raw, { kind, state: 'closed', ifVersion }, application);
      return readConversation(store, raw);
    },
    async reopenConversation(request, call) {
      const { raw, application, ifVersion, details } = await access.openForChange(request, call);
      await access.requireOwned(details);
      await changeListing(channelNames, details, { closed: false }, (nameClaim) =>
        store.change(raw, { kind, state: 'open', ifVersion, nameClaim }, application),
      );
      return readConversation(store, raw);
    },
    async deleteConversation(request, call) {
      const raw = parseReference(request.conversation, call);
      const details = await access.find(raw, call.application);
      if (details === undefined) await access.rejectBareId(request.conversation, call);
      const ifVersion = resolveCondition(details, request.ifMatch);
      if (details === undefined) return {};
      await access.requireOwned(details);
      await members.disband({ raw, application: call.application.id, ifVersion });
      // If this fails, a periodic scan releases the files.
      await releaseFiles(raw).catch(() => undefined);
      return {};
    },
  } satisfies Partial<ServerHandlers>;
}

export function createMemberHandlers(
  deps: ConversationDependencies,
): Pick<ServerHandlers, 'listMembers' | 'upsertMembers' | 'removeMembers'> {
  const { access, store, members, users } = deps;
  return {
    async listMembers({ conversation, pageSize, pageToken }, call) {
      const raw = await access.resolve(conversation, call);
      const request = { conversationId: encodeId('cnv', raw), pageSize, pageToken };
      const page = await store.query('Conversations.ListMembers', raw, request);
      const references = await formatUsers(
        users,
        page.members.map(({ userId }) => userId),
        call,
      );
      return {
        members: page.members.map(({ userId, role, joinTimeMs }) => ({
          user: references[userId],
          userId,
          role,
          joinTimeMs,
        })),
        nextPageToken: page.nextPageToken,
      };
    },
    async upsertMembers(request, call) {
      checkBatch(request.members, 'members');
      const group = await access.openForChange(request, call);
      const lookUp = await loadUsers(
        users,
        request.members.map(({ user }) => user),
        call,
      );
      const items = request.members.map((member) => catchError(() => parseMember(member, lookUp)));
      const errors = await members.upsert(
        group,
        items.flatMap((item) => (item instanceof ParleyError ? [] : [item])),
      );
      const outcomes = items.map((item) =>
        item instanceof ParleyError ? item : errors.get(item.userId),
      );
      return { results: outcomes.map((error) => (error === undefined ? {} : toFailedItem(error))) };
    },
    async removeMembers(request, call) {
      checkBatch(request.users, 'users');
      const group = await access.openForChange(request, call);
      const lookUp = await loadUsers(users, request.users, call);
      const listed = await members.findListed(group.raw, request.users, call);
      const items = request.users.map(
        (user) => listed.get(user) ?? catchError(() => lookUp(user).raw),
      );
      await members.remove(
        group,
        items.filter((item) => item instanceof Uint8Array),
      );
      return {
        results: items.map((item) => (item instanceof ParleyError ? toFailedItem(item) : {})),
      };
    },
  };
}

/** Runs the requests concurrently, except that those with the same key run in order. */
async function upsertGroups(
  deps: ConversationDependencies,
  requests: readonly Plain<UpsertConversationRequest>[],
  call: ServerCallContext,
): Promise<Fields<ConversationResult>[]> {
  const references = requests.flatMap(({ members }) => members.map(({ user }) => user));
  const lookUp = await loadUsers(deps.users, references, call);
  const latest = new Map<string, Promise<unknown>>();
  const upsert = async (
    request: Plain<UpsertConversationRequest>,
  ): Promise<Fields<ConversationResult>> => {
    await latest.get(request.key);
    const conversation = await upsertGroup(deps, request, lookUp, call);
    // With these two fields, a full batch could exceed the 4 MiB that gRPC clients accept by default.
    return { conversation: { ...conversation, custom: undefined, description: '' } };
  };
  return Promise.all(
    requests.map((request) => {
      const result = upsert(request).catch(toFailedItem);
      latest.set(request.key, result);
      return result;
    }),
  );
}

/** An invalid request changes nothing. If a user cannot be added, the call fails but its other changes remain. */
async function upsertGroup(
  { access, context, files, store, members, channelNames }: ConversationDependencies,
  request: Plain<UpsertConversationRequest>,
  lookUp: UserLookup,
  call: ServerCallContext,
): Promise<Fields<Conversation>> {
  const fields = parseGroupFields(request, context);
  // A retention period deletes messages.
  if (request.keepMs !== undefined) call.requireScope('moderate');
  const target = await resolveUpsert(access, request, fields.extension !== undefined, call);
  const { raw: group, application, ifVersion } = target;
  const originTimeMs = await resolveCreateTime(store, group, request, call);
  const listed = request.members.map((member, i) => {
    const parsed = catchError(() => parseMember(member, lookUp));
    if (parsed instanceof ParleyError) throw toMemberError(parsed, i);
    return parsed;
  });
  // The first row does not record roles, so owners and admins join in rows of their own.
  const regular = listed
    .filter(({ role = ROLE.member }) => role === ROLE.member)
    .map(({ raw }) => raw);
  if (request.pictureMediaId) await files.retainGroupImage(group, request.pictureMediaId, call);
  const listing = { ...fields.extension?.properties, name: fields.name };
  const commit = await changeListing(channelNames, target.details, listing, (nameClaim) =>
    store.change(
      group,
      {
        kind: COMMAND_KIND.upsertGroup,
        ...fields,
        members: regular,
        ifVersion,
        nameClaim,
        originTimeMs,
      },
      application,
    ),
  );
  const joinedCount = commit.sequence === 1 && !commit.replayed ? regular.length : 0;
  if (joinedCount < listed.length) {
    const errors = await members.upsert({ ...target, ifVersion: 0 }, listed, originTimeMs);
    for (const [i, { userId }] of listed.entries()) {
      const error = errors.get(userId);
      if (error !== undefined) throw toMemberError(error, i);
    }
  }
  return readConversation(store, group);
}

/** Only a key can name a group that does not exist yet. */
async function resolveUpsert(
  access: ConversationAccess,
  { key, ifMatch }: Plain<UpsertConversationRequest>,
  needsOwnership: boolean,
  call: ServerCallContext,
): Promise<ChangeTarget & { readonly details: Details }> {
  const { application } = call;
  const raw = parseReference(key, call, 'key');
  const isOrdinaryKey = decodeId('cnv', key) === undefined && !key.startsWith(PARLEY_PREFIX);
  const details = isOrdinaryKey && ifMatch === '' ? undefined : await access.find(raw, application);
  if (details === undefined) await access.rejectBareId(key, call, 'key');
  const ifVersion = resolveCondition(details, ifMatch);
  if (details === undefined && decodeReference('cnv', key)) throw unknownConversationError();
  if (details !== undefined && (needsOwnership || isDm(details)))
    await access.requireOwned(details);
  return { raw, application: application.id, ifVersion, details };
}

/** A group that was found by its key has no `details`, and is never a channel. */
function changeListing<T>(
  names: NameReservations,
  details: Details,
  change: ListingChange,
  propose: (claim?: NameClaim) => Promise<T>,
): Promise<T> {
  if (details?.conversation === undefined) return propose();
  const { conversationId } = details.conversation;
  const name = findNewName(details.conversation, change);
  return name === undefined
    ? propose(EMPTY_CLAIM)
    : proposeWithName(names, { conversationId, name }, propose);
}

async function readConversation(
  store: ConversationStore,
  raw: Uint8Array,
): Promise<Fields<Conversation>> {
  return toServerConversation(await store.readDetails(raw));
}

function catchError<T>(parse: () => T): T | ParleyError {
  try {
    return parse();
  } catch (thrown) {
    return toParleyError(thrown);
  }
}

/** Names the member by position, because errors can be logged and the member's ID can be an email address. */
function toMemberError(
  { reason, message, details, retryAfterMs }: ParleyError,
  index: number,
): ParleyError {
  const field = `members[${index}]`;
  return new ParleyError(
    reason,
    `${field}: ${message}`,
    { ...details, field },
    retryAfterMs === undefined ? {} : { retryAfterMs },
  );
}
