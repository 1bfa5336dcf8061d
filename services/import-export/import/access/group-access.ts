/** Reads and changes an imported group, on the server. group-plan.ts and details-plan.ts decide what to change. */
import type { NameReservations } from '../../../../api/conversations/channel-names.ts';
import { proposeWithName } from '../../../../api/runtime/propose-with-name.ts';
import { badField } from '../../../../api/validation/field-errors.ts';
import { EMPTY } from '../../../../core/bytes.ts';
import {
  COMMAND_KIND,
  NO_ID,
  type Command,
  type NameClaim,
  type SendCommand,
} from '../../../../core/commands/command.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import { ignoreReason } from '../../../../core/errors.ts';
import { ROLE } from '../../../../core/commands/facts.ts';
import { decodeUuid, encodeId, groupConversationRaw, parseId } from '../../../../core/ids.ts';
import { isImportedName, setOriginTime } from '../../../../core/commands/origin-time.ts';
import type { ShardCount } from '../../../../core/shard-count.ts';
import { SYSTEM_USER } from '../../../../core/rules/system-user.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';
import type { Fields, Plain } from '../../../../proto/codec.ts';
import type * as pb from '../../../../proto/gen/parley/admin/v1/import_access_pb.ts';
import { deriveImportedUserId } from '../../../accounts/identity/users/imported-users.ts';
import { IMPORT_BOT } from '../../contract.ts';
import { checkImported, LATEST_ROW_TIME } from '../store/imported-groups.ts';
import { digestText } from '../merge/content-digest.ts';
import { openLog, readRows, type Log } from '../merge/stored-rows.ts';
import {
  classifyRowName,
  deriveConversationTag,
  deriveGroupRequestId,
  parseRowName,
  ROWS_MAX,
} from '../../row-names.ts';
import { CREATORS_MAX, USER_LISTS, USERS_MAX } from './contract.ts';

interface GroupSources {
  readonly broker: BrokerClient;
  readonly shards: ShardCount;
  readonly channelNames: NameReservations;
}

const PAGE = 200;
const ROWS_PER_CALL_MAX = 20_000;
const DETAILS: ReadonlySet<string> = new Set([
  ...['settings', 'name', 'topic', 'description', 'archived', 'messageTimerMs'],
]);

export async function readImportedGroup(
  { broker, shards }: GroupSources,
  request: Plain<pb.GetImportedGroupRequest>,
): Promise<Fields<pb.ImportedGroup>> {
  const { source, key, changesAfter, memberUserId, wantedName } = request;
  if (memberUserId !== '') {
    const all = await broker.listConversations(parseId('usr', memberUserId, 'memberUserId'));
    return {
      conversationIds: all.map((raw) => encodeId('cnv', raw)),
    };
  }
  if (wantedName !== '') {
    const [id = ''] = await broker.findChannels(shards, {
      query: wantedName,
      exact: true,
      limit: 1,
    });
    return { namesakeConversationId: id };
  }
  const log = await findGroup(broker, request);
  if (log === undefined) return {};
  const { raw, first, ...conversation } = log;
  const { conversationId, creatorUserId, channel, groupDm, settings } = log;
  if (changesAfter !== undefined)
    return { conversationId, ...(await readChanges(broker, log, changesAfter)) };
  const tag =
    request.conversationId === '' ? deriveConversationTag(source, key) : await findTag(broker, log);
  const wanted = { withRemoved: true, withRestrictions: true };
  const { removedUserIds, restrictions, deleted } = await broker.readDetails(raw, wanted);
  const group = {
    conversationId,
    creatorUserId,
    groupDm,
    deleted,
    tag,
    ...(await readPosts(broker, log, tag)),
  };
  if (deleted) return group;
  return {
    ...{
      ...group,
      channel,
      removedUserIds,
      conversation: { ...conversation, lastMessage: undefined },
    },
    historyFromJoin: settings?.history === 'from_join',
    membersCanAdd: settings?.add === 'all',
    members: await broker.listMembers(raw),
    trimmed: first > 1,
    restrictedUserIds: restrictions.map(({ user }) => encodeId('usr', user)),
    isDefault: channel && (await broker.isDefaultChannel(raw)),
  };
}

async function findGroup(
  broker: BrokerClient,
  { source, key, creatorUserIds, conversationId }: Plain<pb.GetImportedGroupRequest>,
): Promise<Log | undefined> {
  if (conversationId !== '') {
    const log = await openLog(broker, parseId('cnv', conversationId, 'conversationId'));
    return log?.creatorUserId === deriveImportedUserId(source, IMPORT_BOT) ? log : undefined;
  }
  if (creatorUserIds.length > CREATORS_MAX)
    throw badField('creatorUserIds', `must have at most ${CREATORS_MAX} items`);
  for (const creatorUserId of creatorUserIds) {
    const creator = parseId('usr', creatorUserId, 'creatorUserIds');
    const log = await openLog(
      broker,
      groupConversationRaw(creator, deriveGroupRequestId(source, key)),
    );
    if (log !== undefined) return log;
  }
  return undefined;
}

/** Reads the tag from the name of the first imported message. */
async function findTag(broker: BrokerClient, log: Log): Promise<Uint8Array> {
  for await (const { clientMessageId, timeMs } of readRows(
    broker,
    log,
    0,
    Math.min(log.head, ROWS_PER_CALL_MAX),
  )) {
    const name = decodeUuid(clientMessageId);
    if (name === undefined || !isImportedName(name)) continue;
    const { tag, index, timeUs } = parseRowName(name);
    if (index === 0 && Math.floor(timeUs / 1000) <= timeMs) return tag;
  }
  return EMPTY;
}

/** Reads the times from the names, which deleted and trimmed messages keep. */
async function readPosts(broker: BrokerClient, log: Log, tag: Uint8Array) {
  const [messageTimesMs, messageSenderIds]: [number[], string[]] = [[], []];
  const messageDigests: number[] = [];
  const oldest = Math.max(1, log.head - ROWS_PER_CALL_MAX);
  for (
    let through = log.head;
    through >= oldest && messageTimesMs.length < ROWS_MAX;
    through -= PAGE
  )
    for await (const row of readRows(broker, log, through - PAGE, through)) {
      const name = decodeUuid(row.clientMessageId);
      if (name === undefined || classifyRowName(tag, name) !== 'position') continue;
      const { index, timeUs } = parseRowName(name);
      if (index > 0) continue;
      messageTimesMs.push(Math.floor(timeUs / 1000));
      messageSenderIds.push(row.senderUserId);
      const text = row.body?.message?.text;
      messageDigests.push(text === undefined ? 0 : digestText(text.body));
    }
  return { messageTimesMs, messageSenderIds, messageDigests };
}

async function readChanges(broker: BrokerClient, log: Log, after: number) {
  const changes: Fields<pb.AccessChange>[] = [];
  const through = Math.min(log.head, after + ROWS_PER_CALL_MAX);
  let previousMs = 0;
  let hasPost = false;
  for await (const row of readRows(broker, log, after - 1, through)) {
    const { sequence, timeMs } = row;
    const backdated = timeMs === previousMs;
    previousMs = timeMs;
    if (sequence <= after) continue;
    const { member, update, message, sealed } = row.body ?? {};
    if (member !== undefined) {
      const { change: kind, userIds, by } = member;
      changes.push({ sequence, backdated, kind, userIds, by });
    }
    if (update?.fields.includes('channel') === true)
      changes.push({ sequence, backdated, kind: update.channel ? 'public' : 'private' });
    for (const kind of update?.fields.filter((field) => DETAILS.has(field)) ?? [])
      changes.push({ sequence, backdated, kind });
    if (update !== undefined && sequence < log.first)
      changes.push({ sequence, backdated, kind: 'update' });
    if (hasPost || (message ?? sealed) === undefined || message?.origin !== undefined) continue;
    hasPost = !isImportedName(decodeUuid(row.clientMessageId) ?? EMPTY);
    if (hasPost) changes.push({ sequence, kind: 'post' });
  }
  return { changes, nextChangesAfter: through < log.head ? through : 0 };
}

/** The row is backdated, which marks it as an import's change. */
export async function updateImportedGroup(
  { broker, channelNames }: GroupSources,
  request: Plain<pb.UpdateImportedGroupRequest>,
): Promise<Fields<pb.UpdateImportedGroupResponse>> {
  const { conversationId, name, topic, description, archived } = request;
  const key = parseId('cnv', conversationId, 'conversationId');
  const conversation = await openLog(broker, key);
  checkImported(key, request, { conversation }, 'conversationId');
  const propose = (nameClaim?: NameClaim): Promise<unknown> => {
    const command = encodeCommand({
      ...{ kind: COMMAND_KIND.updateConversation, timeMs: 0, key, caller: NO_ID, ifVersion: 0 },
      ...(name !== undefined && { name }),
      ...(description !== undefined && { description }),
      ...(nameClaim && { nameClaim }),
      properties: {
        ...(topic !== undefined && { topic }),
        ...(archived !== undefined && { archived }),
      },
    });
    setOriginTime(command, LATEST_ROW_TIME);
    return broker.propose(command);
  };
  const isListed = conversation?.channel === true && !(archived ?? conversation.archived);
  if (isListed && (name ?? archived) !== undefined)
    await proposeWithName(
      channelNames,
      { conversationId, name: name ?? conversation.name },
      propose,
    );
  else await propose();
  return {};
}

/** The rows are backdated, so that the messages that follow keep their original times. */
export async function narrowImportedGroup(
  broker: BrokerClient,
  request: Plain<pb.NarrowImportedGroupRequest>,
): Promise<Fields<pb.NarrowImportedGroupResponse>> {
  for (const list of USER_LISTS)
    if (request[list].length > USERS_MAX)
      throw badField(list, `must have at most ${USERS_MAX} items`);
  const key = parseId('cnv', request.conversationId, 'conversationId');
  const state = { conversation: await openLog(broker, key) };
  checkImported(key, request, state, 'conversationId');
  const header = { timeMs: 0, key, caller: SYSTEM_USER };
  const propose = (fields: Exclude<Command, SendCommand>): Promise<unknown> => {
    const command = encodeCommand(fields);
    setOriginTime(command, LATEST_ROW_TIME);
    return broker.propose(command);
  };
  const manage = async (list: (typeof USER_LISTS)[number], role?: number): Promise<void> => {
    const users = request[list].map((id) => parseId('usr', id, list));
    const change = role === undefined ? 'removed' : 'role';
    const kind = COMMAND_KIND.manageMembers;
    if (users.length > 0)
      await propose({ ...header, kind, change, users, role: role ?? ROLE.member });
  };
  for (const role of ['owner', 'admin', 'member', 'guest'] as const)
    await manage(`${role}UserIds`, ROLE[role]);
  await manage('removeUserIds');
  // A last owner cannot leave, and a former owner could reclaim the channel.
  await manage('leaveUserIds', ROLE.member);
  for (const user of request.leaveUserIds.map((id) => parseId('usr', id, 'leaveUserIds')))
    await propose({ ...header, kind: COMMAND_KIND.removeMember, caller: user, user }).catch(
      ignoreReason('CONVERSATION_UNKNOWN'),
    );
  const { makePrivate, historyFromJoin, addAdminsOnly } = request;
  const current = state.conversation?.settings;
  if (makePrivate || historyFromJoin || addAdminsOnly)
    await propose({
      ...{ ...header, kind: COMMAND_KIND.updateConversation, caller: NO_ID, ifVersion: 0 },
      ...(makePrivate && { properties: { channel: false } }),
      settings: {
        historyAll: current?.history !== 'from_join' && !historyFromJoin,
        addMembersToo: current?.add === 'all' && !addAdminsOnly && !makePrivate,
        sendAdminsOnly: current?.send === 'admins',
        slowModeMs: current?.slowModeMs ?? 0,
      },
    });
  return {};
}
