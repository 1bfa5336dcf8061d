/** Compares the name, topic, description, archive state and settings of imported groups with a later export. */
import { toParleyError } from '../../../../core/errors.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type { ImportedGroup } from '../../../../proto/gen/parley/admin/v1/import_access_pb.ts';
import type { Conversation } from '../../../../proto/gen/parley/v1/types_pb.ts';
import type { SkipInfo, SourceConversation } from '../../contract.ts';
import { DIFFERENCE } from '../conversation-tally.ts';
import { getGroupTexts } from '../group-texts.ts';
import { hasSlackGroupDmPurpose } from '../../imported-group-dms.ts';
import type { AccountPlan } from './account-plan.ts';
import type { AccessOptions } from './contract.ts';

const OLDER =
  'the export is older than an earlier one: if it is in fact newer, run "parley import" with --older-export apply';
const FIELDS = {
  name: 'name',
  topic: 'topic',
  description: 'description',
  archived: 'archive state',
} as const;
type Field = keyof typeof FIELDS;
type Details = Pick<Plain<Conversation>, Field>;

interface Group {
  readonly conversation: SourceConversation;
  readonly current: Plain<Conversation>;
  /** Whether the group is a public channel once its access has been narrowed. */
  readonly isPublic: boolean;
}

interface ComparedGroup extends Group {
  readonly stored: Plain<ImportedGroup>;
  readonly accounts: AccountPlan;
  /** Returns the changes of these kinds that people made in Parley. */
  readonly findOwnChanges: (kinds: readonly string[]) => Promise<readonly unknown[]>;
}

export interface GroupUpdate {
  readonly group: Group;
  readonly fields: { readonly [F in Field]?: Details[F] | undefined };
}

/** Reports the differences that stay because of the group's own state, and returns the others. */
export async function compareDetails(
  options: AccessOptions,
  compared: ComparedGroup,
): Promise<GroupUpdate> {
  const { conversation, current, isPublic } = compared;
  const group = { conversation, current, isPublic };
  if (hasOtherOrigin(options, compared) || (await hasOtherSettings(compared))) {
    const what = 'groups with other settings in the export (kept: change them in Parley)';
    options.history.report.note(what, getPlace(group), { ...DIFFERENCE, reason: 'task' });
  }
  return { group, fields: await compareFields(options, compared) };
}

/** Returns the updates that can be applied, ordered so that each name is free when a channel takes it. */
async function orderUpdates(
  options: AccessOptions,
  updates: readonly GroupUpdate[],
): Promise<readonly GroupUpdate[]> {
  const { releasedChannels: released, claimedNames: claimed } = options.history;
  const ordered: GroupUpdate[] = [];
  let waiting: (GroupUpdate & { readonly holder: string })[] = [];
  for (const update of updates) {
    if (!update.group.isPublic) released.add(update.group.current.conversationId);
    if (options.history.isOlder) noteKept(options, update, OLDER, options.history.olderDifference);
    else waiting.push({ ...update, holder: await findNameHolder(options, update) });
  }
  for (let count = Infinity; waiting.length < count;) {
    count = waiting.length;
    waiting = waiting.filter((update) => {
      const { group, fields, holder } = update;
      const name = getClaimedName(update)?.toLowerCase();
      if ((holder !== '' && !released.has(holder)) || (name !== undefined && claimed.has(name)))
        return true;
      if (name !== undefined) claimed.add(name);
      if (fields.name !== undefined || fields.archived) released.add(group.current.conversationId);
      ordered.push(update);
      return false;
    });
  }
  for (const { group, fields } of waiting) {
    const { name, archived, ...others } = fields;
    noteKept(options, { group, fields: { name, archived } }, 'another channel has the name');
    ordered.push({ group, fields: others });
  }
  return ordered.filter(({ fields }) => listFields(fields).length > 0);
}

/** Applies the updates unless this is a dry run, and reports them. */
export async function applyDetails(
  options: AccessOptions,
  updates: readonly GroupUpdate[],
  isDryRun: boolean,
): Promise<void> {
  const { admin, history, source } = options;
  for (const update of await orderUpdates(options, updates)) {
    const { group, fields } = update;
    const { key } = group.conversation;
    const request = { conversationId: group.current.conversationId, source, key, ...fields };
    try {
      if (!isDryRun) await admin.updateImportedGroup(request);
    } catch (thrown) {
      const { reason, message, details } = toParleyError(thrown);
      if (reason !== 'FEATURE_DISABLED' && details['rule'] !== 'taken') throw thrown;
      noteKept(options, update, message);
      continue;
    }
    history.updatedGroups.add(key);
    for (const field of listFields(fields)) note(options, group, field, { outcome: 'applied' });
  }
}

/** Returns a test that predicts whether a new channel's name will be taken. Call it once for each channel. */
export function createNameCheck({
  admin,
  history,
  source,
}: Pick<AccessOptions, 'admin' | 'history' | 'source'>): (
  key: string,
  name: string,
) => Promise<boolean> {
  return async (key, wantedName) => {
    if (history.existingGroups.has(key)) return false;
    const { claimedNames, releasedChannels } = history;
    const isClaimed = claimedNames.has(wantedName.toLowerCase());
    claimedNames.add(wantedName.toLowerCase());
    const holder = (await admin.getImportedGroup({ source, wantedName })).namesakeConversationId;
    return isClaimed || (holder !== '' && !releasedChannels.has(holder));
  };
}

async function compareFields(
  options: AccessOptions,
  group: ComparedGroup,
): Promise<Partial<Details>> {
  const { conversation, current } = group;
  const texts = getGroupTexts(conversation);
  const isGenerated = current.groupDm && hasSlackGroupDmPurpose(texts.description);
  const wanted: Details = {
    ...texts,
    ...(isGenerated && { description: current.description }),
    // Earlier releases closed a group instead of archiving it.
    archived:
      current.closed || current.groupDm ? current.archived : conversation.isArchived === true,
  };
  const fields: Partial<Details> = {};
  for (const field of listFields(wanted).filter((each) => wanted[each] !== current[each])) {
    const obstacle = await findObstacle(group, field);
    if (obstacle === undefined) Object.assign(fields, { [field]: wanted[field] });
    else noteKept(options, { group, fields: { [field]: wanted[field] } }, obstacle);
  }
  return fields;
}

async function findObstacle(
  { current, findOwnChanges }: ComparedGroup,
  field: Field,
): Promise<string | undefined> {
  const hasChanges = async (kind: string): Promise<boolean> =>
    (await findOwnChanges([kind])).length > 0;
  if (current.groupDm || current.closed || current.encryption === 'mls')
    return 'they are group DMs, closed or encrypted';
  if (await hasChanges(field)) return 'it was changed in Parley';
  if (await hasChanges('update')) return 'it may have been changed in Parley';
  const isInUse = field === 'archived' && !current.archived && (await hasChanges('post'));
  return isInUse ? 'people have posted there in Parley' : undefined;
}

/** Returns the name that the update adds to the directory of channels, if any. */
function getClaimedName({ group: { current, isPublic }, fields }: GroupUpdate): string | undefined {
  const isListed = isPublic && !(fields.archived ?? current.archived);
  return isListed && (fields.name ?? fields.archived) !== undefined
    ? (fields.name ?? current.name)
    : undefined;
}

async function findNameHolder(
  { admin, source }: AccessOptions,
  update: GroupUpdate,
): Promise<string> {
  const wantedName = getClaimedName(update);
  if (wantedName === undefined) return '';
  const holder = (await admin.getImportedGroup({ source, wantedName })).namesakeConversationId;
  return holder === update.group.current.conversationId ? '' : holder;
}

/** Mattermost exports have no creators, creation times, bans or default channels. */
function hasOtherOrigin({ history }: AccessOptions, group: ComparedGroup): boolean {
  const { stored, accounts } = group;
  const { key, timeMs, creator, isDefault = false, restrictions = [] } = group.conversation;
  const restricted = new Set(restrictions.map(({ person }) => accounts.getUserId(person)));
  if (history.hasNamesAsKeys) return false;
  const createdMs = Math.min(timeMs, history.spool.getFirstTimeUs(key) / 1000 || Infinity);
  return (
    !accounts.listCreators(creator).includes(stored.creatorUserId) ||
    (!history.isSlack && stored.restrictedUserIds.some((userId) => !restricted.has(userId))) ||
    (timeMs > 0 && Math.floor(createdMs) !== group.current.createTimeMs) ||
    (stored.isDefault && group.isPublic && !isDefault)
  );
}

/** Omits the differences that the import applies: stricter access, closing, and the first message timer. */
async function hasOtherSettings({
  conversation,
  current,
  isPublic,
  findOwnChanges,
}: ComparedGroup): Promise<boolean> {
  const { settings, messageTimerMs = 0, membersCanPin, membersCanSetTopic } = conversation;
  const here = current.settings;
  const hasOtherRights =
    (membersCanPin ?? current.membersCanPin) !== current.membersCanPin ||
    (membersCanSetTopic ?? current.membersCanSetTopic) !== current.membersCanSetTopic;
  const differs =
    settings !== undefined &&
    (settings.sendAdminsOnly !== (here?.send === 'admins') ||
      settings.slowModeMs !== here?.slowModeMs ||
      settings.keepMs !== current.keepMs ||
      (!settings.historyFromJoin && here.history === 'from_join') ||
      (settings.membersCanAdd && here.add !== 'all'));
  return (
    (differs && !current.groupDm) ||
    (isPublic && hasOtherRights) ||
    (conversation.isChannel === true && !current.channel) ||
    (current.closed && !conversation.isClosed && conversation.isArchived !== true) ||
    (messageTimerMs !== current.messageTimerMs &&
      (current.messageTimerMs > 0 || (await findOwnChanges(['post', 'messageTimerMs'])).length > 0))
  );
}

function listFields(fields: GroupUpdate['fields']): readonly Field[] {
  return (['name', 'topic', 'description', 'archived'] as const).filter(
    (field) => fields[field] !== undefined,
  );
}

function noteKept(
  options: AccessOptions,
  { group, fields }: GroupUpdate,
  reason: string,
  loss: SkipInfo = DIFFERENCE,
): void {
  for (const field of listFields(fields))
    note(options, group, field, { outcome: `kept, because ${reason}`, loss });
  if (fields.archived === true) options.history.unarchivedGroups.add(group.conversation.key);
}

function note(
  { history }: AccessOptions,
  group: Group,
  field: Field,
  { outcome, loss = DIFFERENCE }: { readonly outcome: string; readonly loss?: SkipInfo },
): void {
  const what = `groups with another ${FIELDS[field]} in the export (${outcome})`;
  history.report.note(what, getPlace(group), loss);
}

function getPlace({ conversation }: Group): string {
  return conversation.name || conversation.key;
}
