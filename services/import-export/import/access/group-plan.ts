/**
 * Compares one imported group with its description in a later export. The group's log shows which access an import
 * granted, so this also works for the imports of earlier releases.
 */
import { SYSTEM_USER_ID } from '../../../../core/rules/system-user.ts';
import type { Fields, Plain } from '../../../../proto/codec.ts';
import type * as pb from '../../../../proto/gen/parley/admin/v1/import_access_pb.ts';
import { IMPORT_BOT, type SourceConversation, type SourceMember } from '../../contract.ts';
import { StoredHistory } from '../merge/stored-history.ts';
import { hasImportedId, type AccountPlan } from './account-plan.ts';
import type { AccessOptions, Differences, USER_LISTS } from './contract.ts';

type Member = Plain<pb.ImportedGroupMember>;

interface GroupPlanOptions extends AccessOptions {
  readonly accounts: AccountPlan;
  readonly differences: Differences;
  readonly conversation: SourceConversation;
  readonly group: Plain<pb.ImportedGroup>;
  /** The request that returned `group`. */
  readonly locator: Fields<pb.GetImportedGroupRequest>;
}

export interface Narrowing {
  readonly users: Record<(typeof USER_LISTS)[number], string[]>;
  readonly settings: Record<'makePrivate' | 'historyFromJoin' | 'addAdminsOnly', boolean>;
}

const RANKS = ['guest', 'member', 'admin', 'owner'];

export class GroupPlan {
  readonly #options: GroupPlanOptions;
  readonly #name: string;
  /** The members in the export by user ID. The key '' means that some have no account yet. */
  readonly #listed = new Map<string, SourceMember>();
  readonly #users: Narrowing['users'] = {
    ...{ ownerUserIds: [], adminUserIds: [], memberUserIds: [], guestUserIds: [] },
    ...{ removeUserIds: [], leaveUserIds: [] },
  };
  #changes: Promise<readonly Plain<pb.AccessChange>[]> | undefined;
  #firstNewMs: Promise<number> | undefined;

  constructor(options: GroupPlanOptions) {
    this.#options = options;
    const { history, conversation, accounts, addAuthors } = options;
    this.#name = conversation.name || conversation.key;
    for (const member of history.listMembers(conversation, addAuthors))
      this.#listed.set(accounts.getUserId(member.person), member);
  }

  /** Returns undefined if the conversation must not be imported into this group. */
  async compute(): Promise<Narrowing | undefined> {
    const { group, accounts, differences } = this.#options;
    const reused = 'private channels with new members and none of their earlier messages';
    if (this.#mayBeAnotherChannel() && differences.decide(reused, this.#name)) return undefined;
    const makePrivate = await this.#shouldMakePrivate();
    const staysPublic = group.channel && !makePrivate;
    for (const member of group.members) {
      const listed = this.#listed.get(member.userId);
      if (listed !== undefined) await this.#compareListed(member, listed, staysPublic);
      else if (member.userId !== accounts.getUserId(IMPORT_BOT))
        await this.#compareUnlisted(member, staysPublic);
    }
    for (const userId of group.removedUserIds.filter((id) => this.#listed.has(id)))
      differences.note(
        'members in the export who were removed on this server (not added again)',
        await this.#locate(userId),
      );
    const settings = { makePrivate, ...(await this.#compareSettings(staysPublic)) };
    return { users: this.#users, settings };
  }

  /** The members of a channel that took over a name must not get the history of the name's former channel. */
  #mayBeAnotherChannel(): boolean {
    const { history, group, conversation } = this.#options;
    const times = new Set(group.messageTimesMs);
    if (!history.hasNamesAsKeys || group.channel || conversation.isGroupDm || times.size === 0)
      return false;
    const known = new Set([...group.members.map(({ userId }) => userId), ...group.removedUserIds]);
    if ([...this.#listed.keys()].every((userId) => known.has(userId))) return false;
    for (const { timeUs } of history.spool.messages(conversation.key))
      if (times.has(Math.floor(timeUs / 1000))) return false;
    return true;
  }

  async #shouldMakePrivate(): Promise<boolean> {
    const { group, conversation, differences } = this.#options;
    if (!group.channel || conversation.isChannel === true) return false;
    const what = 'public channels that are private in the export';
    const [first] = await this.findOwnChanges(['public', 'private']);
    if (first?.kind === 'public' && !group.trimmed) {
      differences.note(`${what} (kept, because they were made public in Parley)`, this.#name);
      return false;
    }
    if (first !== undefined || group.trimmed || this.#findExportDoubt() !== undefined)
      return differences.decide(what, this.#name);
    differences.note(`${what} (made private)`, this.#name);
    return true;
  }

  async #compareSettings(staysPublic: boolean) {
    const { group, conversation, differences } = this.#options;
    const { settings } = conversation;
    const historyFromJoin =
      settings?.historyFromJoin === true && !group.historyFromJoin && !staysPublic;
    const addAdminsOnly = settings?.membersCanAdd === false && group.membersCanAdd;
    const differs = (historyFromJoin || addAdminsOnly) && !group.groupDm;
    const what = 'groups with stricter settings for new members in the export';
    const unchanged = { historyFromJoin: false, addAdminsOnly: false };
    if (!differs) return unchanged;
    if ((await this.findOwnChanges(['settings', 'public'])).length > 0) {
      differences.note(`${what} (kept, because they were changed in Parley)`, this.#name);
      return unchanged;
    }
    if (!group.trimmed) differences.note(`${what} (applied)`, this.#name);
    else if (!differences.decide(what, this.#name)) return unchanged;
    return { historyFromJoin, addAdminsOnly };
  }

  async #compareListed(member: Member, listed: SourceMember, staysPublic: boolean): Promise<void> {
    const { conversation, group, differences } = this.#options;
    const { userId } = member;
    const hasGap = !staysPublic && (await this.#hasGap(member, listed));
    if (hasGap && (await this.#findOrigin(member)) !== 'added') {
      const what = 'members whose history starts later in the export';
      if (differences.decide(what, await this.#locate(userId)))
        return void this.#users.removeUserIds.push(userId);
    }
    if (!group.groupDm && conversation.isGroupDm !== true) await this.#compareRole(member, listed);
  }

  /** A membership cannot have a gap, so only a removal hides the messages from before the member's return. */
  async #hasGap({ joinTimeMs }: Member, { historyFromMs = 0 }: SourceMember): Promise<boolean> {
    const { history, conversation } = this.#options;
    const firstMs = Math.floor(history.spool.getFirstTimeUs(conversation.key) / 1000);
    if (firstMs === 0 || firstMs > historyFromMs) return false;
    // Even an old message is appended to the log, where every current member can read it.
    return (
      joinTimeMs < historyFromMs ||
      (await (this.#firstNewMs ??= this.#findFirstNewMs())) <= historyFromMs
    );
  }

  /** Returns the time of the oldest message that this import may add. */
  async #findFirstNewMs(): Promise<number> {
    const { admin, history, conversation, group } = this.#options;
    const stored = await StoredHistory.load(admin, group.conversationId, group.tag);
    const isExpired = history.createExpiryCheck(conversation.key, stored);
    let count = 0;
    for (const message of history.spool.messages(conversation.key)) {
      const { timeUs, order } = message.place;
      if (message.duplicate !== undefined) continue;
      if (order === 0) count = stored.findAt(timeUs).length;
      if (order >= count && !isExpired(message)) return Math.floor(timeUs / 1000);
    }
    return Infinity;
  }

  async #compareRole(member: Member, listed: SourceMember): Promise<void> {
    const { history, group, differences } = this.#options;
    const { userId } = member;
    const role = history.people.get(listed.person)?.isGuest === true ? 'guest' : listed.role;
    const isLower = RANKS.indexOf(role) < RANKS.indexOf(member.role);
    if (role === member.role) return;
    if (!isLower && role !== 'owner') {
      const what = 'members with a higher role in the export (kept: change it in Parley)';
      const where = `${await this.#locate(userId)} (${member.role} → ${role})`;
      return differences.note(what, where, 'task');
    }
    if (member.role === 'owner' && role !== 'guest' && !this.#isOutranked(listed)) return;
    const changes = await this.findOwnChanges(['role']);
    if (changes.some(({ userIds }) => userIds.includes(userId))) return;
    if ((await this.#findOrigin(member)) === 'added') return;
    const where = `${await this.#locate(userId)} (${member.role} → ${role})`;
    const what = 'members with another role in the export';
    if (!group.trimmed && this.#findExportDoubt() === undefined)
      differences.note(`${what} (applied)`, where);
    else if (!isLower || !differences.decide(what, where)) return;
    this.#users[`${role}UserIds`].push(userId);
  }

  /** If the export names no owner, an import appoints the creator, or else a member with the highest role. */
  #isOutranked({ person, role }: SourceMember): boolean {
    const rank = RANKS.indexOf(person === this.#options.conversation.creator ? 'admin' : role);
    return this.#options.history
      .listMembers(this.#options.conversation)
      .some((other) => RANKS.indexOf(other.role) > rank);
  }

  async #compareUnlisted(member: Member, staysPublic: boolean): Promise<void> {
    const { conversation, accounts, differences, operatorIds = [] } = this.#options;
    const { userId } = member;
    const person = accounts.getPerson(userId);
    if (person === undefined && operatorIds.includes(userId) && this.#listed.has('')) return;
    const origin = await this.#findOrigin(member);
    if (origin === 'imported') accounts.recordUnlisted(userId);
    const isExcluded = (conversation.restrictions ?? []).some(
      (each) => (each.removed || each.banned) && accounts.getUserId(each.person) === userId,
    );
    const isOpen = staysPublic && !isExcluded;
    const doubt = {
      imported: this.#findExportDoubt() ?? this.#findPersonDoubt(userId),
      added: undefined,
      joined: 'members who joined a public channel in Parley, and cannot read it in the export',
      unknown: 'members whom the export omits, and whose join notice has been deleted',
    }[origin];
    // Everyone can read a public channel, so an unclear membership need not stop the import.
    if (isOpen && (origin !== 'imported' || doubt !== undefined)) return;
    const where = await this.#locate(userId);
    const what = 'members whom the export omits';
    if (origin === 'added')
      return differences.note(`${what} (kept, because they were added in Parley)`, where);
    if (doubt === undefined) differences.note(`${what} (removed)`, where);
    else if (!differences.decide(doubt, where)) return;
    this.#users[isOpen ? 'leaveUserIds' : 'removeUserIds'].push(userId);
  }

  #findExportDoubt(): string | undefined {
    const { history, conversation, group } = this.#options;
    if ((conversation.members?.length ?? 0) === 0)
      return 'members of groups for which the export lists no members';
    const { newestTimeMs } = history;
    return newestTimeMs > 0 && group.messageTimesMs.some((timeMs) => timeMs > newestTimeMs)
      ? 'members who are missing from an export that is older than an earlier one'
      : undefined;
  }

  #findPersonDoubt(userId: string): string | undefined {
    const { accounts, differences, conversation } = this.#options;
    const person = accounts.getPerson(userId);
    const isListed = conversation.members?.some(
      (each) => each.person === person?.key || accounts.getUserId(each.person) === userId,
    );
    if (person === undefined && (differences.isDamaged || isListed))
      return 'members who are missing from the people of an incomplete export';
    const isUnmatched =
      person === undefined
        ? !hasImportedId(userId) && this.#listed.has('')
        : isListed && accounts.isActive(person);
    return isUnmatched
      ? 'members whose existing accounts no longer match a person in the export'
      : undefined;
  }

  /** `added` and `joined` happened in Parley, while the group was private or public respectively. */
  async #findOrigin(member: Member): Promise<'imported' | 'added' | 'joined' | 'unknown'> {
    const { joinSequence, invitedBy } = member;
    const { group } = this.#options;
    // Only its original members can return to a group DM.
    if (joinSequence <= 1 || (group.groupDm && invitedBy === '')) return 'imported';
    const changes = await this.#listChanges();
    const row = changes.find(({ sequence }) => sequence === joinSequence);
    if (invitedBy === '' && row === undefined) return 'unknown';
    // A user who adds a member is recorded as the inviter, except in an import.
    if (invitedBy === '' && row?.kind === 'added' && row.by !== SYSTEM_USER_ID) return 'imported';
    const next = changes.find(
      ({ kind, sequence }) => sequence > joinSequence && (kind === 'public' || kind === 'private'),
    );
    // An owner who makes a channel private accepts its members.
    const wasPublic = next ? next.kind === 'private' && next.backdated : group.channel;
    return wasPublic ? 'joined' : 'added';
  }

  /** Returns the changes that people made in Parley. */
  async findOwnChanges(kinds: readonly string[]): Promise<readonly Plain<pb.AccessChange>[]> {
    const changes = await this.#listChanges();
    return changes.filter(({ kind, backdated }) => !backdated && kinds.includes(kind));
  }

  /** Reads the whole log, so call it only for a difference. */
  #listChanges(): Promise<readonly Plain<pb.AccessChange>[]> {
    const { admin, locator } = this.#options;
    const read = async (changesAfter: number): Promise<readonly Plain<pb.AccessChange>[]> => {
      const page = await admin.getImportedGroup({ ...locator, changesAfter });
      return page.changes.concat(
        page.nextChangesAfter > 0 ? await read(page.nextChangesAfter) : [],
      );
    };
    return (this.#changes ??= read(0));
  }

  async #locate(userId: string): Promise<string> {
    return `${this.#name}: ${await this.#options.accounts.getName(userId)}`;
  }
}
