/** Finds the notifications to remove from devices, because their messages were read elsewhere or are no longer readable. */
import type { Clock } from '../../core/clock.ts';
import {
  decideCandidates,
  supportsSilentPush,
  toRawId,
  type Addressed,
  type DecidedCandidate,
} from './candidates.ts';
import type { LiveUsers, UserLookup } from './contract.ts';
import { MENTIONS_ONLY } from './decision.ts';
import { findReplyBefore } from './extras.ts';
import { removeShown, type MemberUpdate } from './member-update.ts';
import type { NoticeFetcher } from './notice-fetcher.ts';
import { NotifiedStatus } from './notified-status.ts';
import { getDeliveryKey } from './push-tables.ts';
import type { Notified, UnreadStore } from './unread-store.ts';

interface RetractionDependencies {
  readonly unread: UnreadStore;
  readonly notices: NoticeFetcher;
  readonly live: LiveUsers;
  readonly people: UserLookup;
  readonly clock: Clock;
}

/** Also removes those messages from each update's `shown` and `extras`. */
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
  const showing = updates.filter(
    ({ shown, extras }) => Object.keys(shown).length + extras.length > 0,
  );
  const status = new NotifiedStatus(notices, clock);
  await status.load(showing);
  const [read, withdrawn]: [Addressed[], Addressed[]] = [[], []];
  const restoring = new Set<Addressed>();
  const timeMs = clock.nowMs();
  for (const update of showing) {
    const { user, conversation, person, shown } = update;
    if (person === undefined) continue;
    const extras = update.extras.filter(({ sequence }) => status.isStillExtra(update, sequence));
    const getStatus = (device: string, sequence: number): ReturnType<NotifiedStatus['get']> => {
      const current = status.get(update, sequence);
      const key = getDeliveryKey({ device, conversation, sequence, kind: 'message' });
      return current === 'unread' && abandoned.has(key) ? 'gone' : current;
    };
    // Older messages stay listed, because the device still displays one of them if the newest fails.
    update.shown = removeShown(shown, (device, one) => {
      const own = getStatus(device, one);
      return own === 'read'
        ? getStatus(device, shown[device]?.at(-1) ?? one) !== 'unread'
        : own === 'gone';
    });
    for (const target of person.targets.filter(supportsSilentPush)) {
      const { device } = target;
      // A device displays only the newest notification of a conversation.
      const sequence = shown[device]?.at(-1);
      if (sequence === undefined || getStatus(device, sequence) === 'unread') continue;
      const delivery = { device, conversation, sequence, kind: 'read', user, timeMs } as const;
      const retraction = { delivery, person, target };
      (getStatus(device, sequence) === 'gone' ? withdrawn : read).push(retraction);
      const reply = findReplyBefore(extras, sequence, person, timeMs);
      if (reply === undefined) continue;
      restoring.add(retraction);
      const kept = update.shown[device] ?? [];
      if (reply > (kept.at(-1) ?? 0))
        update.shown = { ...update.shown, [device]: [...kept, reply] };
    }
    update.extras = extras;
  }
  if (read.length === 0) return withdrawn;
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
  const updated = Map.groupBy(showing, ({ user }) => user);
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
    ...offline.filter(
      (one) => one.target.provider !== 'webpush' || restoring.has(one) || hasOthers(one),
    ),
    ...withdrawn,
  ];
}

/**
 * A retraction would also remove the only sign of an unread reply that the notification had replaced. In that case, returns
 * the retraction with the device's newest remaining message as its content: that reply, or a later unread message.
 */
export async function restoreEarlier(
  deps: RetractionDependencies,
  retraction: Addressed,
  { shown, extras = [] }: Pick<Notified, 'shown' | 'extras'>,
): Promise<Addressed | DecidedCandidate> {
  const { delivery, person } = retraction;
  const { user, conversation, device, sequence } = delivery;
  const earlier = shown[device]?.at(-1) ?? sequence;
  if (earlier >= sequence || !findReplyBefore(extras, earlier + 1, person, deps.clock.nowMs()))
    return retraction;
  const found = await deps.notices.fetchMessage(toRawId(conversation), earlier, toRawId(user));
  const [message, member] = [found?.notice.messages[0], found?.notice.members[0]];
  if (!found || !message || !member) return retraction;
  const [decided] = await decideCandidates(deps, [
    { ...retraction, found, message, member, wait: undefined },
  ]);
  if (decided === undefined) return retraction;
  // The reply still notifies at the level `mentions`.
  return decided.decision.is !== 'drop' || decided.decision.why === MENTIONS_ONLY
    ? decided
    : retraction;
}
