/** Stores imported items through the services that own them, which apply their usual checks. */
import { EMPTY } from '../../../../core/bytes.ts';
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import type { Clock } from '../../../../core/clock.ts';
import { COMMAND_KIND } from '../../../../core/commands/command.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import { toParleyError } from '../../../../core/errors.ts';
import { decodeUuid, encodeId, newRawId, parseId } from '../../../../core/ids.ts';
import { type Caller, resolveCaller } from '../../../../api/methods/caller.ts';
import { badField } from '../../../../api/validation/field-errors.ts';
import type { Fields, Plain } from '../../../../proto/codec.ts';
import type * as admin from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { UpdateThreadRequest } from '../../../../proto/gen/parley/client/v1/threads_pb.ts';
import { IMPORT_SESSION } from '../../../team/scheduling/schedule-table.ts';
import type { NewUserGroup, UserGroupStore } from '../../../team/user-groups/contract.ts';
import { EMOJI_BYTES_MAX } from '../../contract.ts';
import { DeletedItems, type DeletionSources } from './deleted-items.ts';
import { ExistingItems } from './existing-items.ts';
import { isTemporary } from '../import-port.ts';
import type { ItemRecords } from './item-records.ts';
import { callWorkspace } from '../../workspace-port.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';

interface ItemDependencies extends DeletionSources {
  readonly broker: Pick<BrokerClient, 'propose'>;
  readonly clock: Clock;
  readonly records: ItemRecords;
}

const ITEMS_MAX = 500;
const FOLLOWS_IN_FLIGHT_MAX = 64;

export async function storeItems(
  deps: ItemDependencies,
  { source, items, dryRun, facts, followsUnrecorded }: Plain<admin.ImportItemsRequest>,
): Promise<Fields<admin.ImportItemsResponse>> {
  if (items.length > ITEMS_MAX) throw badField('items', `must have at most ${ITEMS_MAX} items`);
  if (facts.length > ITEMS_MAX) throw badField('facts', `must have at most ${ITEMS_MAX} items`);
  const refused: Fields<admin.RefusedRow>[] = [];
  const userGroupIds = items.map(() => '');
  const records = items.map((item) => deps.records.toRecord(source, item));
  const earlier = await deps.records.find(records);
  const existing = new ExistingItems(deps.workspace);
  const deleted = followsUnrecorded ? new DeletedItems(deps, source, existing) : undefined;
  const withheld: number[] = [];
  const stored = new Set<number>();
  const differing = new Set<number>();
  const store = async ([row, item]: [number, Plain<admin.ImportedItem>]): Promise<void> => {
    const [content, { userGroup, emoji }] = [earlier[row], item];
    // A dry run does not download the images of emoji.
    const isRecorded =
      (dryRun && emoji?.image.length === 0) || records[row]?.content.equals(content ?? EMPTY);
    try {
      const state =
        content === undefined ? await existing.compare(item) : isRecorded ? 'same' : 'different';
      if (state === 'different') differing.add(row);
      if (state === undefined && (await deleted?.mayInclude(item))) return void withheld.push(row);
      const isDue = state === undefined && !dryRun;
      if (userGroup !== undefined) {
        const groups = deps.workspace.getUserGroups();
        userGroupIds[row] = await (isDue
          ? ensureUserGroup(groups, userGroup)
          : findUserGroup(groups, userGroup));
      } else if (isDue) await storeItem(deps, item);
      if (content === undefined && state !== 'different' && !dryRun) stored.add(row);
    } catch (thrown) {
      if (isTemporary(thrown)) throw thrown;
      const { reason, message } = toParleyError(thrown);
      // A dry run makes up the IDs of new accounts.
      if (!dryRun) refused.push({ row, reason, message });
    }
  };
  // Other items are stored in turn, which keeps their order.
  const atOnce = items.every(({ thread }) => thread !== undefined) ? FOLLOWS_IN_FLIGHT_MAX : 1;
  for (const some of splitIntoChunks([...items.entries()], atOnce))
    await Promise.all(some.map(store));
  const factRecords = facts.map((fact) => deps.records.toFactRecord(source, fact));
  const known = await deps.records.find(factRecords);
  const knownFacts = facts.filter((_, i) => known[i] !== undefined);
  if (!dryRun)
    await deps.records.add([...records.filter((_, row) => stored.has(row)), ...factRecords]);
  return { refused, userGroupIds, differing: [...differing], withheld, knownFacts };
}

/** Returns '' if no group has the handle. */
async function findUserGroup(store: UserGroupStore, { handle }: NewUserGroup): Promise<string> {
  return (await store.list()).find((group) => group.handle === handle)?.userGroupId ?? '';
}

async function ensureUserGroup(store: UserGroupStore, group: NewUserGroup): Promise<string> {
  try {
    return await store.create({ ...group, replace: false });
  } catch (thrown) {
    ignore('USERNAME_TAKEN')(thrown);
    const existing = await findUserGroup(store, group);
    if (existing === '') throw thrown;
    return existing;
  }
}

async function storeItem(deps: ItemDependencies, item: Plain<admin.ImportedItem>): Promise<void> {
  const { workspace, clock } = deps;
  const { userId, thread, userData, scheduled, emoji } = item;
  const caller = resolveCaller(userId, []);
  // A follower may have left, or may be an imported author who was never a member.
  if (thread !== undefined)
    await followThread(deps, thread, caller).catch(ignore('NOT_A_MEMBER', 'CONVERSATION_UNKNOWN'));
  if ((emoji?.image.length ?? 0) > EMOJI_BYTES_MAX)
    throw badField('image', `must have at most ${EMOJI_BYTES_MAX} bytes`);
  if (emoji !== undefined) await workspace.emoji.importOne(emoji, userId);
  if (userData !== undefined)
    await callWorkspace(workspace, 'UserData.Put', { ...userData, ifRevision: 0 }, caller).catch(
      ignore('VERSION_CONFLICT'),
    );
  if (scheduled === undefined) return;
  // The other server may have sent an overdue message. With an unknown session, it fails and keeps its content.
  const nowMs = Math.floor(clock.nowMs());
  const session = scheduled.dueTimeMs > nowMs ? decodeUuid(IMPORT_SESSION) : undefined;
  const sessionId = encodeId('ses', session ?? newRawId(nowMs));
  await callWorkspace(workspace, 'Schedule.Create', scheduled, { ...caller, sessionId });
}

async function followThread(
  { broker }: ItemDependencies,
  { conversationId, root, following }: Plain<UpdateThreadRequest>,
  { user: caller }: Caller,
): Promise<void> {
  if (root < 1) throw badField('root', 'must be at least 1');
  const key = parseId('cnv', conversationId, 'conversationId');
  const header = { kind: COMMAND_KIND.updateThread, timeMs: 0, key, caller };
  const command = encodeCommand({ ...header, root, following, readThrough: 0 });
  await broker.propose(command);
}

function ignore(...reasons: readonly string[]): (thrown: unknown) => void {
  return (thrown) => {
    if (!reasons.includes(toParleyError(thrown).reason)) throw thrown;
  };
}
