/**
 * Ends the access that earlier imports granted and the export no longer does, and updates their groups' details, before
 * the import adds anything. It stores no plan, so an interrupted import compares again (docs/decisions/0143-later-imports-narrow-access.md).
 */
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { ParleyError } from '../../../../core/errors.ts';
import type { Fields, Plain } from '../../../../proto/codec.ts';
import type * as pb from '../../../../proto/gen/parley/admin/v1/import_access_pb.ts';
import type { SourceConversation } from '../../contract.ts';
import { ImportReport } from '../import-report.ts';
import { retryCall } from '../import-port.ts';
import { checkMissingMessages } from '../merge/check-missing-messages.ts';
import { AccountPlan } from './account-plan.ts';
import { USER_LISTS, USERS_MAX, type AccessOptions, type Differences } from './contract.ts';
import { applyDetails, compareDetails, type GroupUpdate } from './details-plan.ts';
import { GroupPlan, type Narrowing } from './group-plan.ts';
import { findRenamedChannels, matchPosts, rejectSplitGroups } from './renamed-channels.ts';

interface AccessPlan {
  readonly disable: readonly string[];
  readonly groups: readonly (Narrowing & Record<'conversationId' | 'key', string>)[];
  readonly updates: readonly GroupUpdate[];
  /** The differences that need the operator's choice. */
  readonly unclear: readonly string[];
}

interface FoundGroup {
  readonly key: string;
  readonly conversation: SourceConversation;
  readonly group: Plain<pb.ImportedGroup>;
  /** The request that returned `group`. */
  readonly locator: Fields<pb.GetImportedGroupRequest>;
}

const UNCLEAR_SHOWN = 10;

/** Adds the differences to the report, and changes nothing on the server. Returns the number that stop the import. */
export async function previewAccess(given: AccessOptions): Promise<number> {
  const options = addRetries(given);
  const plan = await planAccess(options, true);
  await applyDetails(options, plan.updates, true);
  return plan.unclear.length;
}

/** Rejects without changing anything if a difference needs the operator's choice. */
export async function narrowAccess(given: AccessOptions): Promise<void> {
  const options = addRetries(given);
  const plan = await planAccess(options, true);
  if (plan.unclear.length === 0) await checkMissingMessages(options);
  await applyPlan(options, plan);
  // Someone may have joined a channel just before it became private.
  if (plan.groups.some(({ settings }) => settings.makePrivate))
    await applyPlan(options, await planAccess(options, false));
  // Former members must not learn a group's new name or topic.
  await applyDetails(options, plan.updates, false);
}

/** Also records in `history` which people and conversations the importer must treat differently. */
async function planAccess(options: AccessOptions, isFirst: boolean): Promise<AccessPlan> {
  const report = isFirst ? options.history.report : new ImportReport();
  const { history, unclearAccess } = options;
  const unclear: string[] = [];
  const differences: Differences = {
    isDamaged: !history.report.isComplete,
    note: (what, where, reason) =>
      report.note(what, where, { isExpected: true, isListed: true, reason }),
    decide: (what, where) => {
      const removes = unclearAccess === 'remove';
      if (removes || unclearAccess === 'keep')
        differences.note(`${what} (access ${removes ? 'removed' : 'kept'}, as you chose)`, where);
      else {
        unclear.push(`${where} (${what})`);
        const hint = '(the import stops unless you pass --unclear-access keep or remove)';
        report.note(`unclear access: ${what} ${hint}`, where, {
          isListed: true,
          reason: 'unclear-access',
        });
      }
      // Without a choice, nothing is applied, and the report must include what a removal would lead to.
      return unclearAccess !== 'keep';
    },
  };
  const accounts = new AccountPlan(options, differences);
  await accounts.load();
  if (isFirst) await findRenamedChannels(options, accounts, differences);
  const groups: AccessPlan['groups'][number][] = [];
  const updates: GroupUpdate[] = [];
  for await (const found of findGroups(options, accounts, differences)) {
    const { key, conversation, group, locator } = found;
    const { conversationId, creatorUserId, tag, conversation: current } = group;
    const existing = { conversationId, creatorUserId, tag, isAnother: false };
    history.existingGroups.set(key, existing);
    if (current === undefined) continue;
    history.isOlder ||= group.messageTimesMs.some((timeMs) => history.predates(timeMs));
    accounts.recordRoles(group);
    const plan = new GroupPlan({ ...options, accounts, differences, conversation, group, locator });
    const narrowing = await plan.compute();
    existing.isAnother = narrowing === undefined;
    if (narrowing === undefined) continue;
    groups.push({ ...narrowing, conversationId, key });
    const isPublic = group.channel && !narrowing.settings.makePrivate;
    const findOwnChanges = (kinds: readonly string[]) => plan.findOwnChanges(kinds);
    const compared = { conversation, current, isPublic, stored: group, accounts, findOwnChanges };
    if (isFirst) updates.push(await compareDetails(options, compared));
  }
  return { disable: await accounts.listAccountsToDisable(), groups, updates, unclear };
}

/** Yields the groups that earlier imports created. */
async function* findGroups(
  options: AccessOptions,
  accounts: AccountPlan,
  differences: Differences,
): AsyncGenerator<FoundGroup> {
  const { admin, history, source } = options;
  const recognized: FoundGroup[] = [];
  for (const [key, conversation] of history.conversations) {
    if (conversation.kind !== 'group' || conversation.remindersOf !== undefined) continue;
    const find = async (creatorUserIds: readonly string[]): Promise<FoundGroup | undefined> => {
      const conversationId = history.renamedChannels.get(key) ?? '';
      const locator = { source, key: history.getGroupKey(key), creatorUserIds, conversationId };
      const group = creatorUserIds.length === 0 ? undefined : await admin.getImportedGroup(locator);
      return group?.conversationId ? { key, conversation, group, locator } : undefined;
    };
    const found = await find(accounts.listCreators(conversation.creator));
    if (found !== undefined) yield found;
    else if (!history.hasNamesAsKeys && history.spool.getCount(key) > 0) {
      // A group's ID derives from its creator. With another creator, only shared posts show that it is the same group.
      const other = await find(accounts.listOtherCreators(conversation));
      if (other && matchPosts(options, accounts, key, [other.group]).length > 0)
        recognized.push(other);
    }
  }
  yield* rejectSplitGroups(options, accounts, recognized, differences);
}

/** Accounts come first, because their memberships are the evidence that an interrupted import needs again. */
async function applyPlan({ admin, source }: AccessOptions, plan: AccessPlan): Promise<void> {
  if (plan.unclear.length > 0) throw unclearAccessError(plan.unclear);
  for (const user of plan.disable) await admin.disableUser({ user });
  for (const { conversationId, key, users, settings } of plan.groups) {
    const group = { conversationId, source, key };
    if (Object.values(settings).includes(true))
      await admin.narrowImportedGroup({ ...group, ...settings });
    for (const list of USER_LISTS)
      for (const some of splitIntoChunks(users[list], USERS_MAX))
        await admin.narrowImportedGroup({ ...group, [list]: some });
  }
}

function unclearAccessError(unclear: readonly string[]): ParleyError {
  const more = unclear.length > UNCLEAR_SHOWN ? `; and ${unclear.length - UNCLEAR_SHOWN} more` : '';
  return new ParleyError(
    'BAD_FIELD',
    `no messages were imported, because you must choose whether to keep or remove this access: ${unclear.slice(0, UNCLEAR_SHOWN).join('; ')}${more} (list it with --dry-run, then pass --unclear-access keep or remove)`,
    { rule: 'unclear-access', count: unclear.length },
  );
}

function addRetries(options: AccessOptions): AccessOptions {
  const { admin, pause } = options;
  return {
    ...options,
    admin: {
      matchImportedPeople: (request) => retryCall(() => admin.matchImportedPeople(request), pause),
      getImportedGroup: (request) => retryCall(() => admin.getImportedGroup(request), pause),
      narrowImportedGroup: (request) => retryCall(() => admin.narrowImportedGroup(request), pause),
      updateImportedGroup: (request) => retryCall(() => admin.updateImportedGroup(request), pause),
      listImportedRows: (request) => retryCall(() => admin.listImportedRows(request), pause),
      getUser: (request) => retryCall(() => admin.getUser(request), pause),
      disableUser: (request) => retryCall(() => admin.disableUser(request), pause),
      listAudit: (request) => retryCall(() => admin.listAudit(request), pause),
    },
  };
}
