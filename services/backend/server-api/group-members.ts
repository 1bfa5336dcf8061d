/** Changes a group's members with one command per kind of change, however many users the request lists. */
import { bannedError } from '../../../broker/conversation/restrictions.ts';
import { COMMAND_KIND } from '../../../core/commands/command.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { ROLE } from '../../../core/commands/facts.ts';
import { encodeId, parseId } from '../../../core/ids.ts';
import { oneOf } from '../../../api/validation/field-errors.ts';
import { PAGE_MAX, ROLES } from '../../../api/validation/limits.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { MemberRole } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { ServerCallContext } from './contract.ts';
import { decodeReference, PARLEY_PREFIX } from './request-rules.ts';
import type { ConversationStore } from './conversation-store.ts';
import { requireAccount, type TargetUser, type UserLookup } from './request-targets.ts';
import type { ChangeTarget } from './conversation-access.ts';

export interface RequestedMember extends TargetUser {
  /** Undefined if an existing member keeps their role. */
  readonly role: number | undefined;
}

interface GroupMembersOptions {
  readonly store: ConversationStore;
  readonly revokeGuests: (users: readonly Uint8Array[]) => Promise<void>;
}

const ROLE_NAMES = ROLES.toReversed();

export function parseMember(
  { user, role }: Plain<MemberRole>,
  lookUp: UserLookup,
): RequestedMember {
  return {
    ...requireAccount(lookUp(user), 'members.user'),
    role: role === '' ? undefined : ROLE[oneOf(role, ROLES, 'members.role')],
  };
}

export class GroupMembers {
  readonly #options: GroupMembersOptions;

  constructor(options: GroupMembersOptions) {
    this.#options = options;
  }

  /** Returns an error for each user ID that failed. If a user is listed twice, the last entry applies. */
  async upsert(
    { raw: group, application, ifVersion }: ChangeTarget,
    listed: readonly RequestedMember[],
    originTimeMs?: number,
  ): Promise<ReadonlyMap<string, ParleyError>> {
    const { store } = this.#options;
    const wanted = new Map(listed.map((member) => [member.userId as string, member]));
    const [{ restrictions }, current] = await Promise.all([
      store.readDetails(group, { withRestrictions: true }),
      this.#readRoles(group, [...wanted.keys()]),
    ]);
    const errors = new Map<string, ParleyError>();
    for (const { user, isBanned } of restrictions) {
      const userId = encodeId('usr', user);
      if (!isBanned || !wanted.delete(userId)) continue;
      const { reason, message, details } = bannedError(user);
      errors.set(userId, new ParleyError(reason, message, details));
    }
    const propose = async (
      change: 'added' | 'role',
      role: number,
      members: RequestedMember[],
    ): Promise<void> => {
      if (members.length === 0) return;
      const users = members.map(({ raw }) => raw);
      await store
        .change(
          group,
          { kind: COMMAND_KIND.manageMembers, change, role, users, ifVersion, originTimeMs },
          application,
        )
        .catch((thrown: unknown) => {
          for (const { userId } of members) errors.set(userId, toParleyError(thrown));
        });
    };
    for (const name of ROLE_NAMES) {
      const role = ROLE[name];
      const members = [...wanted.values()].filter(
        (member) => (member.role ?? ROLE.member) === role && current.get(member.userId) !== name,
      );
      await propose(
        'added',
        role,
        members.filter(({ userId }) => !current.has(userId)),
      );
      // This includes the new members, because a concurrent call may have added them with another role.
      await propose(
        'role',
        role,
        members.filter((member) => member.role !== undefined && !errors.has(member.userId)),
      );
    }
    return errors;
  }

  /**
   * Resolves the `parley:usr_…` references that name a member or a restricted user. A backend can moderate them even if
   * it cannot look them up, such as staff who joined before tightening.
   */
  async findListed(
    group: Uint8Array,
    references: readonly string[],
    call: ServerCallContext,
  ): Promise<ReadonlyMap<string, Uint8Array>> {
    const userIds = references
      .filter((reference) => decodeReference('usr', reference))
      .map((reference) => reference.slice(PARLEY_PREFIX.length));
    if (userIds.length === 0 || !call.application.isConfined) return new Map();
    const [{ restrictions }, roles] = await Promise.all([
      this.#options.store.readDetails(group, { withRestrictions: true }),
      this.#readRoles(group, userIds),
    ]);
    const restricted = new Set<string>(restrictions.map(({ user }) => encodeId('usr', user)));
    const listed = userIds.filter((id) => roles.has(id) || restricted.has(id));
    for (const id of listed) call.addTarget(id);
    return new Map(listed.map((id) => [PARLEY_PREFIX + id, parseId('usr', id, 'user')]));
  }

  remove(target: ChangeTarget, users: readonly Uint8Array[]): Promise<void> {
    const kind = COMMAND_KIND.manageMembers;
    return this.#endMemberships(target, users, {
      kind,
      change: 'removed',
      role: ROLE.member,
      users,
    });
  }

  ban(target: ChangeTarget, user: Uint8Array): Promise<void> {
    return this.#endMemberships(target, [user], {
      kind: COMMAND_KIND.restrictUser,
      user,
      isBanned: true,
    });
  }

  /** Deletes the conversation and signs out its guests. */
  async disband({ raw, application, ifVersion }: ChangeTarget): Promise<void> {
    const { store, revokeGuests } = this.#options;
    const guests: Uint8Array[] = [];
    const request = { conversationId: encodeId('cnv', raw), pageSize: PAGE_MAX, pageToken: '' };
    do {
      const page = await store.query('Conversations.ListMembers', raw, request);
      for (const { userId, role } of page.members)
        if (role === 'guest') guests.push(parseId('usr', userId, 'user'));
      request.pageToken = page.nextPageToken;
    } while (request.pageToken !== '');
    await store.delete(raw, application, ifVersion);
    if (guests.length > 0) await revokeGuests(guests);
  }

  async #endMemberships(
    { raw: group, application, ifVersion }: ChangeTarget,
    users: readonly Uint8Array[],
    change: Parameters<ConversationStore['change']>[1],
  ): Promise<void> {
    const { store, revokeGuests } = this.#options;
    const roles = await this.#readRoles(
      group,
      users.map((user) => encodeId('usr', user)),
    );
    const guests = [...roles.keys()].filter((userId) => roles.get(userId) === 'guest');
    // Revoke first, because a retry cannot tell that a removed member was a guest. However, a guest cannot sign in
    // again, so a change with a condition must succeed first.
    const isConditional = ifVersion !== 0;
    if (isConditional) await store.change(group, { ...change, ifVersion }, application);
    if (guests.length > 0) await revokeGuests(guests.map((id) => parseId('usr', id, 'user')));
    if (!isConditional) await store.change(group, change, application);
  }

  async #readRoles(group: Uint8Array, userIds: readonly string[]): Promise<Map<string, string>> {
    const request = { conversationId: encodeId('cnv', group), userIds };
    const { members } = await this.#options.store.query('Link.Members', group, request);
    return new Map(members.map(({ userId, role }) => [userId, role]));
  }
}
