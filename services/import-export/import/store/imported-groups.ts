/** Creates imported groups with their settings, roles and per-member history visibility. */
import { hex, sameBytes } from '../../../../core/bytes.ts';
import { COMMAND_KIND, NO_ID, type CreateGroupCommand } from '../../../../core/commands/command.ts';
import { REMINDER_KEY_PREFIX } from '../../../../core/rules/conversation-owner.ts';
import { SYSTEM_USER } from '../../../../core/rules/system-user.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import { toParleyError } from '../../../../core/errors.ts';
import { ROLE, ROLES } from '../../../../core/commands/facts.ts';
import { decodeId, encodeId, groupConversationRaw, parseId } from '../../../../core/ids.ts';
import type { ShardCount } from '../../../../core/shard-count.ts';
import {
  EXPIRE_AFTER_MS_MAX,
  RETENTION_MS_MAX,
  SLOW_MODE_MS_MAX,
} from '../../../../api/validation/limits.ts';
import { badField } from '../../../../api/validation/field-errors.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type * as admin from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';
import {
  encodeGroupDmAlias,
  encodeImportedGroupDm,
  hasSlackGroupDmPurpose,
} from '../../imported-group-dms.ts';
import type { StandingAnswer } from '../../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Member } from '../../../../proto/gen/parley/v1/types_pb.ts';
import { DEFAULTS_MAX } from '../../../team/channels/default-channels.ts';
import { deriveImportedUserId } from '../../../accounts/identity/users/imported-users.ts';
import { IMPORT_BOT } from '../../contract.ts';
import { deriveGroupRequestId } from '../../row-names.ts';
import type { NameReservations } from '../../../../api/conversations/channel-names.ts';
import { createChannel } from './imported-channels.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';

type GroupRequest = Plain<admin.ImportConversationRequest>;

interface ImportedGroupsOptions {
  readonly broker: Pick<BrokerClient, 'journal' | 'pages' | 'findChannels' | 'listMembers'>;
  readonly shards: ShardCount;
  readonly channelNames: NameReservations;
  readonly hasFeature: (feature: 'channels' | 'expiry') => boolean;
  /** Commits a command with `timeMs` as its original time. */
  readonly propose: (command: Uint8Array, timeMs: number) => Promise<unknown>;
}

export class ImportedGroups {
  readonly #options: ImportedGroupsOptions;

  constructor(options: ImportedGroupsOptions) {
    this.#options = options;
  }

  /**
   * Creates the group, or adds any new members if it already exists. If the group already has messages, its current
   * settings and roles are left unchanged. If it does not, the setup is repeated, because it may have been interrupted.
   * Returns true if a new channel was renamed because its name was taken.
   */
  async open(key: Uint8Array, request: GroupRequest, hasImportedRows: boolean): Promise<boolean> {
    const { broker, propose, hasFeature, channelNames } = this.#options;
    checkGroupSettings(request);
    const { name, timeMs, slowModeMs, sendAdminsOnly, membersCanAdd: addMembersToo } = request;
    const members = request.members.map(({ userId }) => parseId('usr', userId, 'members'));
    const before = await broker.journal.readState(key, WITH_MEMBERS);
    const isNew = !hasImportedRows && (before?.conversation?.messageCount ?? 0) === 0;
    if (before?.conversation?.groupDm === true && !isNew) return false;
    // An existing group first gains its missing members. `finish` then converts it.
    const isGroup = before?.conversation?.groupDm === false;
    if (request.groupDm && !isGroup) {
      const caller = parseId('usr', request.creatorUserId, 'creatorUserId');
      await propose(encodeImportedGroupDm(key, { caller, users: members, name }), timeMs);
      const description = hasSlackGroupDmPurpose(request.description) ? '' : request.description;
      if (isNew) await this.#applyDetails(key, { ...request, description, channel: false }, NO_ID);
      return false;
    }
    const create = {
      ...{ kind: COMMAND_KIND.createGroup, timeMs: 0, key, name, members },
      caller: parseId('usr', request.creatorUserId, 'creatorUserId'),
      requestId: deriveGroupRequestId(request.source, request.key),
      settings: { historyAll: !request.historyFromJoin, sendAdminsOnly, addMembersToo, slowModeMs },
    };
    const commit = (command: CreateGroupCommand): Promise<unknown> =>
      propose(encodeCommand(command), timeMs);
    let isRenamed = false;
    if (before?.conversation === undefined && request.channel && hasFeature('channels'))
      isRenamed = await createChannel(create, request, channelNames, commit);
    else await commit(create);
    const after = await broker.journal.readState(key, WITH_MEMBERS);
    if (after?.conversation?.closed !== false) return isRenamed;
    const owner =
      after.members.find(({ role }) => role === 'owner')?.user ??
      (await this.#appointOwner(key, request, after));
    if (after.conversation.archived && !isNew) return isRenamed;
    if (isNew) await this.#applyDetails(key, request, owner ?? NO_ID);
    if (owner === undefined) return isRenamed;
    const unassigned = new Set(
      after.members.filter(({ role }) => role === 'member').map(({ user }) => hex(user)),
    );
    unassigned.delete(hex(owner));
    if (!isNew) for (const { user } of before?.members ?? []) unassigned.delete(hex(user));
    for (const [i, user] of members.entries()) {
      const role = parseRole(request.members[i]?.role);
      if (role === ROLE.member || !unassigned.has(hex(user))) continue;
      const header = { timeMs: 0, key, caller: owner };
      await propose(encodeCommand({ kind: COMMAND_KIND.setRole, ...header, user, role }), timeMs);
    }
    return isRenamed;
  }

  /** Replaces an owner whom a later export omits. The request lists the members by rank. */
  async #appointOwner(
    key: Uint8Array,
    { members }: GroupRequest,
    state: Plain<StandingAnswer>,
  ): Promise<Uint8Array | undefined> {
    if (members[0]?.role !== 'owner' || state.conversation?.groupDm === true) return undefined;
    const present = new Set(state.members.map(({ user }) => encodeId('usr', user)));
    const next = members.find(({ userId, role }) => role !== 'guest' && present.has(userId));
    if (next === undefined) return undefined;
    const user = parseId('usr', next.userId, 'members');
    const header = { kind: COMMAND_KIND.manageMembers, timeMs: 0, key, caller: SYSTEM_USER };
    const command = encodeCommand({ ...header, change: 'role', users: [user], role: ROLE.owner });
    await this.#options.propose(command, LATEST_ROW_TIME);
    return user;
  }

  /** Creates the group that later reminders also use. */
  async openReminders(key: Uint8Array, request: GroupRequest): Promise<void> {
    const { broker, propose } = this.#options;
    if ((await broker.journal.readState(key, WITH_MEMBERS)) !== undefined) return;
    const user = parseId('usr', request.remindersUserId, 'remindersUserId');
    const create = encodeCommand({
      ...{ kind: COMMAND_KIND.upsertGroup, timeMs: 0, key, caller: SYSTEM_USER },
      ...{ applicationKey: REMINDER_KEY_PREFIX + request.remindersUserId, name: 'Reminders' },
      ...{ settings: {}, members: request.members.length === 0 ? [] : [user] },
    });
    await propose(create, request.timeMs);
  }

  /** Removes, bans and mutes users. Fails if the group was not created by an import. */
  async restrictUsers(key: Uint8Array, request: Plain<admin.ImportRowsRequest>): Promise<void> {
    const { broker, propose } = this.#options;
    if (request.restricted.length === 0) return;
    const state = await broker.journal.readState(key, WITH_MEMBERS);
    checkImported(key, request, state, 'restricted');
    // Nobody can join a group DM.
    if (state?.conversation?.groupDm === true) return;
    const members = new Map((await broker.listMembers(key)).map((each) => [each.userId, each]));
    for (const { userId, removed, banned, mutedUntilMs } of request.restricted) {
      const user = parseId('usr', userId, 'restricted');
      const member = members.get(userId);
      const mayExclude = member === undefined || (await this.#isImportedJoin(key, member));
      const needsBan = mayExclude && removed && !(await this.#remove(key, user));
      const isBanned = needsBan || (mayExclude && banned);
      if (!isBanned && mutedUntilMs === 0) continue;
      const restriction = {
        ...(isBanned && { isBanned }),
        ...(mutedUntilMs > 0 && { mutedUntilMs }),
      };
      const header = { timeMs: 0, key, caller: SYSTEM_USER };
      const command = encodeCommand({
        kind: COMMAND_KIND.restrictUser,
        ...header,
        user,
        ...restriction,
      });
      await propose(command, LATEST_ROW_TIME);
    }
  }

  /** Only a member can be removed, so the user first joins without any history. Returns false if the group is full. */
  async #remove(key: Uint8Array, user: Uint8Array): Promise<boolean> {
    const { propose } = this.#options;
    const change = { timeMs: 0, key, users: [user], role: ROLE.member };
    try {
      await propose(
        encodeCommand({ kind: COMMAND_KIND.addMembers, ...change, caller: user }),
        LATEST_ROW_TIME,
      );
    } catch (thrown) {
      if (toParleyError(thrown).reason === 'GROUP_FULL') return false;
      throw thrown;
    }
    const removal = { ...change, caller: SYSTEM_USER, change: 'removed' } as const;
    await propose(encodeCommand({ kind: COMMAND_KIND.manageMembers, ...removal }), LATEST_ROW_TIME);
    return true;
  }

  /** Only in an import do users add themselves. This recognizes a removal that was interrupted after its join. */
  async #isImportedJoin(
    key: Uint8Array,
    { userId, joinSequence }: Plain<Member>,
  ): Promise<boolean> {
    const request = { conversationId: encodeId('cnv', key), sequence: joinSequence };
    const { messages } = await this.#options.broker.pages.messages(key, request);
    const { change, by } = messages[0]?.content?.member ?? {};
    return change === 'added' && by === userId;
  }

  /** Adds members without giving them access to the existing rows. Fails if the group was not created by an import. */
  async addLateMembers(key: Uint8Array, request: Plain<admin.ImportRowsRequest>): Promise<void> {
    const { broker, propose } = this.#options;
    const { joined: members } = request;
    if (members.length === 0) return;
    const before = await broker.journal.readState(key, WITH_MEMBERS);
    checkImported(key, request, before, 'joined');
    const hadOwner = before?.members.some(({ role }) => role === 'owner') === true;
    for (const { userId, role, joinTimeMs, keepMs } of members) {
      checkGroupSettings({ slowModeMs: 0, keepMs });
      const caller = parseId('usr', userId, 'joined');
      const added = { timeMs: 0, key, caller, users: [caller], role: parseRole(role) };
      await propose(encodeCommand({ kind: COMMAND_KIND.addMembers, ...added }), joinTimeMs);
      if (keepMs > 0 && !hadOwner)
        await propose(encodeCommand({ ...UPDATE, key, caller, keepMs }), joinTimeMs);
    }
  }

  /** Applies the state that would have rejected or expired the imported messages. */
  async finish(key: Uint8Array, request: Plain<admin.EndImportRequest>): Promise<void> {
    const { broker, propose, hasFeature } = this.#options;
    const isGroupDm = request.groupDm;
    if (isGroupDm) await this.#finishGroupDm(key, request.timeMs);
    const wanted = (['messageTimerMs', 'archived'] as const).filter(
      (field) => Boolean(request[field]) && !(isGroupDm && field === 'archived'),
    );
    if (wanted.length === 0 && !request.closed) return;
    const state = await broker.journal.readState(key, WITH_MEMBERS);
    if (state?.conversation?.closed !== false || (state.conversation.archived && !request.archived))
      return;
    const { kind, epoch, head } = state.conversation;
    const fields = await this.#filterUntouched(key, wanted, { epoch, head, first: state.first });
    const caller =
      state.members.find(({ role }) => kind === 'direct' || role === 'owner')?.user ?? NO_ID;
    const { timeMs } = request;
    const update = { ...UPDATE, key, caller };
    if (fields.has('messageTimerMs') && hasFeature('expiry')) {
      const properties = { messageTimerMs: Math.min(request.messageTimerMs, EXPIRE_AFTER_MS_MAX) };
      await propose(encodeCommand({ ...update, properties }), timeMs);
    }
    if (kind === 'direct' || isGroupDm || !(request.closed || fields.has('archived'))) return;
    if (!request.closed && hasFeature('channels'))
      await propose(encodeCommand({ ...update, properties: { archived: true } }), timeMs);
    else if (caller !== NO_ID)
      await propose(
        encodeCommand({ kind: COMMAND_KIND.closeConversation, timeMs: 0, key, caller }),
        timeMs,
      );
  }

  async #finishGroupDm(key: Uint8Array, timeMs: number): Promise<void> {
    const { broker, propose } = this.#options;
    await propose(encodeImportedGroupDm(key), timeMs);
    const state = await broker.journal.readState(key, WITH_MEMBERS);
    const alias = encodeGroupDmAlias(key, state?.members.map(({ user }) => user) ?? []);
    const isOpen = state?.conversation?.closed === false;
    if (alias !== undefined && isOpen) await propose(alias, timeMs);
  }

  /**
   * Returns the fields that no row has set, or no fields if users have posted in the conversation. Repeating an import
   * therefore does not override their later choices.
   */
  async #filterUntouched(
    key: Uint8Array,
    fields: readonly string[],
    { epoch, first, head }: Readonly<Record<'epoch' | 'first' | 'head', number>>,
  ): Promise<ReadonlySet<string>> {
    const untouched = new Set(fields);
    const conversationId = encodeId('cnv', key);
    for (let sequence = Math.max(0, first - 1); sequence < head && untouched.size > 0;) {
      const request = { conversationId, cursor: { epoch, sequence }, limit: PAGE };
      const { rows } = await this.#options.broker.pages.rows(key, request);
      for (const { body } of rows) {
        const { message, sealed, update } = body ?? {};
        if ((message ?? sealed) !== undefined && message?.origin === undefined) return new Set();
        for (const field of update?.fields ?? []) untouched.delete(field);
      }
      sequence = rows.at(-1)?.sequence ?? head;
    }
    return untouched;
  }

  /** Call this after the messages, because an automatic join would move later messages to the current time. */
  async setDefault(
    key: Uint8Array,
    { timeMs, addsDefault }: Plain<admin.EndImportRequest>,
  ): Promise<void> {
    const { broker, shards, propose } = this.#options;
    const group = (await broker.journal.readState(key, WITH_MEMBERS))?.conversation;
    if (group?.channel !== true || group.archived || group.closed) return;
    const limit = addsDefault ? DEFAULTS_MAX : 1;
    if ((await broker.findChannels(shards, { defaultsOnly: true, limit })).length >= limit) return;
    const properties = { isDefault: true };
    await propose(encodeCommand({ ...UPDATE, key, caller: NO_ID, properties }), timeMs);
  }

  async #applyDetails(key: Uint8Array, request: GroupRequest, owner: Uint8Array): Promise<void> {
    const { propose } = this.#options;
    const { topic, keepMs, keptByOperator, timeMs } = request;
    const hasProperties = topic !== '' && this.#options.hasFeature('channels');
    const description = request.description || (hasProperties ? '' : topic);
    const update = { ...UPDATE, key };
    if (description !== '')
      await propose(encodeCommand({ ...update, caller: owner, description }), timeMs);
    if (hasProperties)
      await propose(encodeCommand({ ...update, caller: owner, properties: { topic } }), timeMs);
    const caller = keptByOperator ? NO_ID : owner;
    // If the owner has not joined yet, wait until they do before setting retention. Setting it without a caller would
    // make it an operator setting.
    const hasAuthor = keptByOperator || owner !== NO_ID;
    if (keepMs > 0 && hasAuthor)
      await propose(encodeCommand({ ...update, caller, keepMs }), timeMs);
  }
}

const PAGE = 200;
/** An imported row is never dated before the row that precedes it. */
export const LATEST_ROW_TIME = 1;
const UPDATE = { kind: COMMAND_KIND.updateConversation, timeMs: 0, ifVersion: 0 };
const WITH_MEMBERS = { through: 0, changesThrough: 0 };

export function checkGroupSettings(group: Pick<GroupRequest, 'slowModeMs' | 'keepMs'>): void {
  if (group.slowModeMs < 0 || group.slowModeMs > SLOW_MODE_MS_MAX)
    throw badField('slowModeMs', 'must be between 0 and 24 hours');
  if (group.keepMs < 0 || group.keepMs > RETENTION_MS_MAX)
    throw badField('keepMs', 'is not between 0 and 100 years');
}

export function checkImported(
  raw: Uint8Array,
  { source, key }: Pick<GroupRequest, 'source' | 'key'>,
  state: Pick<Plain<StandingAnswer>, 'conversation'> | undefined,
  field: string,
): void {
  const creatorUserId = state?.conversation?.creatorUserId ?? '';
  // Nobody can act as the import bot, and a renamed channel has another key.
  if (creatorUserId === deriveImportedUserId(source, IMPORT_BOT)) return;
  const creator = decodeId('usr', creatorUserId) ?? NO_ID;
  if (!sameBytes(groupConversationRaw(creator, deriveGroupRequestId(source, key)), raw))
    throw badField(field, 'is allowed only for a group that was imported with this source and key');
}

function parseRole(name: string | undefined): number {
  return ROLE[ROLES.find((role) => role === name) ?? 'member'];
}
