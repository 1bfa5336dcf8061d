/** Finds the notifications to remove from devices, because their messages were read elsewhere, were deleted or have expired. */
import { groupBy } from '../../core/chunks.ts';
import type { Clock } from '../../core/clock.ts';
import {
  supportsSilentPush,
  toRawId,
  type Addressed,
  type DecidedCandidate,
} from './candidates.ts';
import type { LiveUsers } from './contract.ts';
import { removeShown, type MemberUpdate } from './member-update.ts';
import type { FetchedNotice, NoticeFetcher } from './notice-fetcher.ts';
import { getDeliveryKey } from './push-tables.ts';
import { getThreadPosition } from './relevance.ts';
import type { UnreadStore } from './unread-store.ts';

interface RetractionDependencies {
  readonly unread: UnreadStore;
  readonly notices: NoticeFetcher;
  readonly live: LiveUsers;
  readonly clock: Clock;
}

/** By conversation and sequence number. A notice has every member's thread marker, so a group needs only one query. */
type MessageQueries = Map<string, Promise<FetchedNotice | undefined>>;

/** Also removes the notifications from each update's `shown`. */
export async function findRetractions(
  { unread, notices, live, clock }: RetractionDependencies,
  updates: readonly MemberUpdate[],
  decided: readonly DecidedCandidate[],
): Promise<readonly Addressed[]> {
  // If a retry is no longer wanted, the device may still display the deleted message that it was meant to replace.
  const abandoned = new Set(
    decided
      .filter(({ decision, wait }) => !wait && decision.is === 'drop')
      .map(({ delivery }) => getDeliveryKey(delivery)),
  );
  const showing = updates.filter(({ shown }) => Object.keys(shown).length > 0);
  const queries: MessageQueries = new Map();
  const replies = await Promise.all(
    showing.map((update) =>
      findReadReplies(notices, queries, update).catch((thrown: unknown): readonly number[] => {
        // An unavailable shard must not delay other notifications, so a wait repeats the check.
        const [{ since, found }, timeMs] = [update, clock.nowMs()];
        // A claimed row has no journal position to hold, so its claim must expire instead.
        if (since === undefined) throw thrown;
        update.waits = [
          ...update.waits,
          { sequence: found.notice.head, timeMs, since, dueMs: timeMs, devices: [] },
        ];
        return [];
      }),
    ),
  );
  const [read, deleted]: [Addressed[], Addressed[]] = [[], []];
  for (const [i, update] of showing.entries()) {
    const { user, conversation, member, person, shown } = update;
    if (member === undefined || person === undefined) continue;
    const isRead = (sequence: number): boolean =>
      sequence <= member.readThrough || replies[i]?.includes(sequence) === true;
    const isWithdrawn = (device: string, sequence: number): boolean =>
      update.deleted.includes(sequence) ||
      (!isRead(sequence) &&
        abandoned.has(getDeliveryKey({ device, conversation, sequence, kind: 'message' })));
    const isDismissed = (device: string, sequence: number): boolean =>
      isRead(sequence) || isWithdrawn(device, sequence);
    // Older messages stay listed, because the device still displays one of them if the newest fails.
    update.shown = removeShown(
      shown,
      (device, one) =>
        isWithdrawn(device, one) ||
        (isRead(one) && isDismissed(device, shown[device]?.at(-1) ?? one)),
    );
    for (const target of person.targets.filter(supportsSilentPush)) {
      const { device } = target;
      // A device displays only the newest notification of a conversation.
      const sequence = shown[device]?.at(-1);
      if (sequence === undefined || !isDismissed(device, sequence)) continue;
      const delivery = {
        device,
        conversation,
        sequence,
        kind: 'read',
        user,
        timeMs: clock.nowMs(),
      } as const;
      (isWithdrawn(device, sequence) ? deleted : read).push({ delivery, person, target });
    }
  }
  if (read.length === 0) return deleted;
  // Skip connected clients, which are notified of the read over their connection.
  const connected = await live.getDevices(read.map(({ delivery }) => delivery));
  const offline = read.filter(
    ({ delivery }) =>
      connected.get(delivery.user)?.some(({ device }) => device === delivery.device) !== true,
  );
  // If a push does not result in a visible notification, Chrome counts it against a small budget, and shows its own
  // notification once the budget runs out (push_messaging_notification_manager.cc in Chromium). That is only worth it
  // for removing deleted text.
  const browsers = offline.filter(({ target }) => target.provider === 'webpush');
  const stored = await unread.loadUsers(
    [...new Set(browsers.map(({ person }) => person.user))],
    notices.epoch,
  );
  const updated = groupBy(showing, ({ user }) => user);
  const hasOthers = ({ delivery: { user, device, conversation } }: Addressed): boolean => {
    const shown = new Map(
      stored.get(user)?.states.map((one) => [one.conversation, one.notified?.shown]),
    );
    for (const one of updated.get(user) ?? []) shown.set(one.conversation, one.shown);
    return [...shown].some(
      ([id, devices]) => id !== conversation && devices?.[device] !== undefined,
    );
  };
  return [
    ...offline.filter((one) => one.target.provider !== 'webpush' || hasOthers(one)),
    ...deleted,
  ];
}

/** Returns the notified replies that were read in their threads, provided that a device displays one of them. */
async function findReadReplies(
  notices: NoticeFetcher,
  queries: MessageQueries,
  { conversation, member, shown }: MemberUpdate,
): Promise<readonly number[]> {
  if (member?.mayHaveReadThread !== true) return [];
  const selectRead = async (sequences: readonly number[]): Promise<readonly number[]> => {
    const unread = [...new Set(sequences)].filter((sequence) => sequence > member.readThrough);
    const checks = unread.map(async (sequence) => {
      const key = `${conversation} ${sequence}`;
      if (!queries.has(key))
        queries.set(key, notices.fetchMessage(toRawId(conversation), sequence, member.user));
      const found = await queries.get(key);
      const message = found?.notice.messages[0];
      return found &&
        message &&
        getThreadPosition(found.notice, message, member.user).readThrough >= sequence
        ? [sequence]
        : [];
    });
    return (await Promise.all(checks)).flat();
  };
  const lists = Object.values(shown);
  const newest = await selectRead(lists.flatMap((list) => list.slice(-1)));
  return newest.length === 0
    ? []
    : [...newest, ...(await selectRead(lists.flatMap((list) => list.slice(0, -1))))];
}
