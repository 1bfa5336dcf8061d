/**
 * Turns one conversation's entries into steps. Only the newest state of each user and setting is applied, so the steps
 * are safe to repeat, and members do not see changes that were later reversed.
 */
import { pickRules } from '../../../../broker/conversation/access-rules.ts';
import type { AccessStep } from '../../../../core/commands/access-changes.ts';
import { ROLE } from '../../../../core/commands/facts.ts';
import type { ConversationEntry } from './conversation-entries.ts';

export interface PlannedStep {
  /** The entry that the step applies. */
  readonly entry: ConversationEntry;
  readonly step: AccessStep;
  /** Runs only if this step changed something. */
  readonly followUp?: PlannedStep;
}

/** The phases run in order. The steps of a phase are proposed in order, but need not wait for each other. */
export type ReplayPlan = readonly (readonly PlannedStep[])[];

type Restriction = Pick<ConversationEntry, 'isBanned' | 'mutedUntilMs'>;

/** Keeps the command small. */
const OWNERS_MAX = 100;
/** These rules delete messages. */
const RETENTION_RULES = ['keepMs', 'isKeptByOperator', 'messageTimerMs'];

/** `all` is oldest first. `lastRowMs` is the time of the restored conversation's last row. */
export function planReplay(all: readonly ConversationEntry[], lastRowMs: number): ReplayPlan {
  const deletions = all.filter(({ kind }) => kind === 'conversation.deleted');
  const users = [
    ...Map.groupBy(
      all.filter(({ userId, message }) => userId !== undefined && message === undefined),
      ({ userId = '' }) => userId,
    ),
  ];
  return [
    deletions.map((entry) => ({ entry, step: { is: 'deleteConversation' } })),
    [
      ...planRestrictions(all),
      ...users.flatMap((user) => planUser(...user)),
      ...all.flatMap(planInvites),
    ],
    // Encryption requires that the guests are gone, and the last phase depends on whether the group is closed.
    planRules(all, lastRowMs),
    planOwners(users),
    all.flatMap((entry) =>
      entry.message ? { entry, step: { is: 'deleteMessage', message: entry.message } } : [],
    ),
  ];
}

/** A deletion ends every ban and mute. These are the only steps for a conversation that the restored state lacks. */
export function planRestrictions(all: readonly ConversationEntry[]): PlannedStep[] {
  const current = all.slice(all.findLastIndex(({ kind }) => kind === 'conversation.deleted') + 1);
  return [...Map.groupBy(current, ({ userId = '' }) => userId)].flatMap(([userId, entries]) => {
    const plan = (entry: ConversationEntry, change: Restriction): PlannedStep => ({
      entry,
      step: { is: 'restrict', userId, ...change, ...(entry.origin && { origin: entry.origin }) },
    });
    const ban = entries.findLast(({ isBanned }) => isBanned !== undefined);
    const mute = entries.findLast(({ mutedUntilMs }) => mutedUntilMs !== undefined);
    return [
      ...(ban?.isBanned === true ? [plan(ban, { isBanned: true })] : []),
      ...(mute?.mutedUntilMs ? [plan(mute, { mutedUntilMs: mute.mutedUntilMs })] : []),
    ];
  });
}

function planUser(userId: string, entries: readonly ConversationEntry[]): PlannedStep[] {
  const findNewest = (field: keyof ConversationEntry): ConversationEntry | undefined =>
    entries.findLast((entry) => entry[field] !== undefined);
  const role = findNewest('role');
  const steps: PlannedStep[] = [];
  const membership = findNewest('membership');
  const isAbsent = membership !== undefined && membership.membership !== 'returned';
  // The role comes first, because the user returns with it.
  if (role?.role !== undefined && !isAbsent) {
    const step = { is: 'demote', userId, role: role.role, joinedByMs: role.timeMs } as const;
    steps.push({ entry: findCause(entries, role), step });
  }
  const end = entries.findLast(({ membership: to }) => to === 'left' || to === 'removed');
  if (membership === undefined || end === undefined || membership.readsAll === true) return steps;
  const change = end.membership === 'left' ? 'left' : 'removed';
  if (isAbsent)
    return [
      ...steps,
      { entry: end, step: { is: 'endMembership', userId, change, joinedByMs: end.timeMs } },
    ];
  // The user returned without the earlier messages, so the restored membership must end and begin again.
  const readmit = { is: 'readmit', userId, role: role?.role ?? ROLE.member } as const;
  steps.push({
    entry: end,
    step: { is: 'endMembership', userId, change, joinedByMs: end.timeMs - 1, returns: true },
    followUp: { entry: membership, step: readmit },
  });
  return steps;
}

/** If the newest role came with a return or a promotion, the report names the entry that took the higher role. */
function findCause(
  entries: readonly ConversationEntry[],
  newest: ConversationEntry,
): ConversationEntry {
  const tookRole = ({ kind, membership }: ConversationEntry): boolean =>
    kind === 'member.demoted' || membership === 'left' || membership === 'removed';
  const cause = entries.findLast(tookRole);
  return cause?.createTimeMs === newest.createTimeMs ? cause : newest;
}

function planInvites(entry: ConversationEntry): PlannedStep[] {
  const isRevoked = entry.kind === 'invite.revoked';
  const ids = entry.inviteId === undefined ? (entry.endedInviteIds ?? []) : [entry.inviteId];
  return ids.map((inviteId) => ({ entry, step: { is: 'endInvite', inviteId, isRevoked } }));
}

/**
 * A conversation with a later row keeps its retention, because the log may lack the entry that lengthened it again, and
 * deleted messages cannot return.
 */
function planRules(all: readonly ConversationEntry[], lastRowMs: number): PlannedStep[] {
  const steps: PlannedStep[] = [];
  const later = new Set<string>();
  for (const entry of all.toReversed()) {
    if (entry.rules === undefined) continue;
    if (entry.timeMs < lastRowMs) for (const name of RETENTION_RULES) later.add(name);
    const rules = pickRules(entry.rules, (name) => !later.has(name));
    for (const name of Object.keys(rules)) later.add(name);
    if (Object.keys(rules).length > 0) steps.push({ entry, step: { is: 'tighten', rules } });
  }
  return steps.toReversed();
}

/** Without the later promotions, a group whose owner left or was demoted would have none. */
function planOwners(
  users: readonly (readonly [string, readonly ConversationEntry[]])[],
): PlannedStep[] {
  const former = users.flatMap(([, entries]) => entries).findLast(({ wasOwner }) => wasOwner);
  if (former === undefined) return [];
  const newest = users.flatMap(
    ([, entries]) =>
      entries.findLast(({ role, membership }) => (role ?? membership) !== undefined) ?? [],
  );
  const owners = newest.filter(({ role }) => role === ROLE.owner).slice(0, OWNERS_MAX);
  const userIds = owners.flatMap(({ userId }) => userId ?? []);
  return [{ entry: owners.at(-1) ?? former, step: { is: 'appoint', userIds } }];
}
