/**
 * Decides a round's notifications, stores what stays unread, and sends. The order of the writes makes a crash harmless:
 * a delivery is in the outbox before the member's state says that it is decided, and the state is stored before the
 * member's waits release the journal position.
 */
import { isDeepStrictEqual } from 'node:util';
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import type { Clock } from '../../core/clock.ts';
import { isQuietTime } from '../../core/portable/messages/quiet-time.ts';
import { LEASE_MS, RENEW_MS } from '../../platform/journal/contract.ts';
import { loadApplicationIds, toSubject, type PushIds } from './application-ids.ts';
import {
  decideCandidates,
  findCandidates,
  getDisplayKey,
  getShownSender,
  type Addressed,
  type DecidedCandidate,
} from './candidates.ts';
import type { LiveUsers, PushMessage, UserLookup } from './contract.ts';
import { loadEncryptedContent } from './encrypted-content.ts';
import { addExtras } from './extras.ts';
import { getGroupTitle, listTitleUsers } from './group-dm-title.ts';
import { getNotified, removeShown, type MemberUpdate } from './member-update.ts';
import type { NoticeFetcher } from './notice-fetcher.ts';
import type { Outbox } from './outbox.ts';
import { buildPushMessage, buildReadPush } from './push-content.ts';
import { getDeliveryKey, SUPERSEDED, type Delivery, type Ledger } from './push-tables.ts';
import { countNotifyingMessages } from './relevance.ts';
import { isReminder, loadReminderText } from './reminders.ts';
import { findRetractions, restoreEarlier } from './retractions.ts';
import { DELETED, type Round } from './round.ts';
import { addSuperseded, takeSuperseded } from './superseded.ts';
import { hasSameCount, toPushMarkers, toUnreadState, type UnreadCounts } from './unread-counts.ts';
import {
  getMemberKey,
  isEmptyState,
  NOT_NOTIFIED,
  SHOWN_MAX,
  type Member,
  type UnreadState,
  type UnreadStore,
} from './unread-store.ts';
import type { Waits } from './waits.ts';

interface NotifierDependencies {
  readonly tables: Ledger;
  readonly unread: UnreadStore;
  readonly counts: UnreadCounts;
  readonly notices: NoticeFetcher;
  readonly waits: Waits;
  readonly outbox: Outbox;
  readonly people: UserLookup;
  readonly ids: PushIds;
  readonly live: LiveUsers;
  readonly clock: Clock;
  readonly namesEncryptedSender?: boolean;
}

interface Plan {
  /** At most one for each device and conversation, by `getDisplayKey`. */
  readonly sends: Map<string, Addressed | DecidedCandidate>;
  readonly deferred: { delivery: Delivery; why: string; untilMs: number }[];
  /** The superseded deliveries whose replacements were dropped. */
  readonly reopened: Delivery[];
  readonly skipped: [Delivery, 'dropped' | 'joined', string][];
  /** The display keys of the requests that are in flight. */
  readonly busy: ReadonlySet<string>;
  /** The number of waits that still fit in memory. */
  room: number;
}

/** A longer wait gets a row, because a takeover replays the journal from the oldest wait in memory. */
const MEMORY_WAIT_MS_MAX = 60_000;
const RETRACTION_WAIT_MS = 500;
const RESTORED_AT_ONCE = 64;
const UNANSWERED_SHOWN_MAX = 64;

export class Notifier {
  readonly #deps: NotifierDependencies;
  /** The states of the last round that took long enough for a lease to expire. */
  #savedLate: readonly UnreadState[] = [];
  /** The deliveries to devices that may display an earlier message or attempt, which only their retraction removes. */
  readonly #replacements = new WeakSet<Delivery>();
  /** The retractions that display an earlier message. */
  readonly #restorations = new WeakSet<Delivery>();

  constructor(deps: NotifierDependencies) {
    this.#deps = deps;
  }

  /** `retries` are claimed retractions. */
  async run(round: Round, retries: readonly Addressed[] = []): Promise<void> {
    const { unread, outbox, waits, clock } = this.#deps;
    const updates = [...round.updates.values()];
    await this.#load(updates);
    const busy = new Set(
      outbox
        .listUnanswered()
        .filter((one) => one.kind === 'message' || this.#restorations.has(one))
        .map(getDisplayKey),
    );
    const plan: Plan = {
      sends: new Map(),
      deferred: [],
      reopened: [],
      skipped: [],
      busy,
      room: waits.room,
    };
    const decided = await decideCandidates(this.#deps, updates.flatMap(findCandidates));
    const byMember = Map.groupBy(decided, ({ delivery }) => getMemberKey(delivery));
    for (const update of updates)
      addExtras(update, byMember.get(getMemberKey(update)) ?? [], clock.nowMs());
    const retractions = await findRetractions(this.#deps, updates, decided);
    const states = updates.flatMap((update) => {
      const own = byMember.get(getMemberKey(update)) ?? [];
      for (const { delivery } of own)
        if (
          getNotified(update).shown[delivery.device] ||
          update.extras.some((one) => one.isThreadOnly && one.sequence < delivery.sequence)
        )
          this.#replacements.add(delivery);
      const deferredBefore = plan.deferred.length;
      planMessages(plan, update, own);
      return planState(plan, update, own, plan.deferred.length > deferredBefore) ?? [];
    });
    await this.#planRetractions(plan, round, retractions, retries);
    await outbox.defer(plan.deferred);
    await outbox.reopen(plan.reopened);
    const reserved = await outbox.reserve([...plan.sends.values()].map(({ delivery }) => delivery));
    try {
      if (states.length > 0) await unread.save(states);
      if (clock.monotonicMs() - round.startedMs > LEASE_MS - RENEW_MS && states.length > 0)
        this.#savedLate = states;
      const sends = [...plan.sends.values()].filter(({ delivery }) => reserved.has(delivery));
      for (const [{ delivery, target }, message] of await this.#buildMessages(sends))
        outbox.send(delivery, target, message);
    } catch (thrown) {
      for (const one of reserved)
        outbox.finish(one, 'waiting', 'the notification could not be prepared');
      throw thrown;
    }
    for (const outcome of plan.skipped) outbox.finish(...outcome);
    for (const update of updates) waits.set(update, update.waits);
  }

  /** Call this when leases may have been lost. Corrects the counts that this worker saved after a takeover. */
  async verifyLateStates(): Promise<void> {
    const { unread, counts } = this.#deps;
    const states = this.#savedLate;
    if (states.length > 0) await unread.markStale(await counts.verify(states));
    if (this.#savedLate === states) this.#savedLate = [];
  }

  /** Removes failed notifications from the members' states, so that they are not retracted and supersede nothing. */
  async forgetUndelivered(): Promise<void> {
    const { outbox, unread } = this.#deps;
    const undelivered = [...outbox.undelivered];
    if (undelivered.length === 0) return;
    const failed = undelivered.flatMap(([, { delivery, isRetried }]) =>
      isRetried && this.#replacements.has(delivery) ? [] : delivery,
    );
    const keys = new Set(failed.map(getDeliveryKey));
    const states = [...(await this.#loadStates(failed)).values()].map((state) => {
      const { conversation, notified = NOT_NOTIFIED } = state;
      const shown = removeShown(notified.shown, (device, sequence) =>
        keys.has(getDeliveryKey({ device, conversation, sequence, kind: 'message' })),
      );
      return { ...state, notified: { ...notified, shown } };
    });
    await unread.save(states);
    for (const [key] of undelivered) outbox.undelivered.delete(key);
  }

  /** Loads the stored states, and then the devices of only those members who have a state or may need one. */
  async #load(updates: readonly MemberUpdate[]): Promise<void> {
    const { tables, unread } = this.#deps;
    const states = await this.#loadStates(updates);
    for (const update of updates) update.stored = states.get(getMemberKey(update));
    const wanted = updates.filter(({ member, person, stored, messages }) => {
      if (person !== undefined) return false;
      if (member === undefined) return Object.keys(stored?.notified?.shown ?? {}).length > 0;
      return (
        messages.length + member.unreadCount + member.mentionCount > 0 ||
        (stored !== undefined && !isEmptyState(stored))
      );
    });
    const users = [...new Set(wanted.map(({ user }) => user))];
    const people = await tables.people(users);
    for (const update of wanted) update.person = people.get(update.user);
    // Users without a device have no counts, and are recounted if they register one.
    if (people.size < users.length)
      await unread.markStale(users.filter((user) => !people.has(user)));
    for (const update of updates) {
      const targets = update.person?.targets ?? [];
      update.extras = (update.person && getNotified(update).extras) ?? [];
      update.superseded = getNotified(update).superseded ?? {};
      update.shown = removeShown(getNotified(update).shown, (device) =>
        targets.every((one) => one.device !== device),
      );
    }
  }

  async #loadStates(members: readonly Member[]): Promise<ReadonlyMap<string, UnreadState>> {
    if (members.length === 0) return new Map();
    const unique = new Map(members.map((member) => [getMemberKey(member), member]));
    const states = await this.#deps.unread.load([...unique.values()]);
    return new Map(states.map((state) => [getMemberKey(state), state]));
  }

  async #planRetractions(
    plan: Plan,
    round: Round,
    fresh: readonly Addressed[],
    retries: readonly Addressed[],
  ): Promise<void> {
    const states = await this.#loadStates(retries.map(({ delivery }) => delivery));
    const untilMs = this.#deps.clock.nowMs() + RETRACTION_WAIT_MS;
    for (const one of [...fresh, ...retries].sort(byNewest)) {
      const { delivery } = one;
      const key = getDisplayKey(delivery);
      const newest =
        states.get(getMemberKey(delivery))?.notified?.shown[delivery.device]?.at(-1) ?? 0;
      const replacement = plan.sends.get(key);
      if (replacement) this.#replacements.add(replacement.delivery);
      if (replacement || (newest > delivery.sequence && !plan.busy.has(key)))
        plan.skipped.push([delivery, 'joined', SUPERSEDED]);
      // A retraction must not overtake its notification.
      else if (plan.busy.has(key))
        plan.deferred.push({ delivery, untilMs, why: 'the notification is in flight' });
      else plan.sends.set(key, one);
    }
    const restore = async ([key, one]: [string, Addressed]): Promise<void> => {
      const { delivery } = one;
      const member = getMemberKey(delivery);
      const notified = round.updates.get(member) ?? states.get(member)?.notified ?? NOT_NOTIFIED;
      try {
        const restored = await restoreEarlier(this.#deps, one, notified);
        if (restored !== one) this.#restorations.add(delivery);
        // A retry has no update, and a connected member's new count may still wait to be stored.
        if ('decision' in restored && !round.updates.has(member))
          await this.#deps.unread.save([
            toUnreadState(delivery.user, restored.found, restored.member),
          ]);
        plan.sends.set(key, restored);
      } catch {
        plan.sends.delete(key);
        plan.deferred.push({ delivery, untilMs, why: 'an earlier reply could not be fetched' });
      }
    };
    const planned = [...plan.sends].filter(([, { delivery }]) => delivery.kind === 'read');
    for (const some of splitIntoChunks(planned, RESTORED_AT_ONCE))
      await Promise.all(some.map(restore));
  }

  async #buildMessages(
    sends: readonly (Addressed | DecidedCandidate)[],
  ): Promise<readonly (readonly [Addressed, PushMessage])[]> {
    if (sends.length === 0) return [];
    const { people, counts, ids, clock, namesEncryptedSender } = this.#deps;
    const messages = sends.filter((one) => 'decision' in one);
    const named = messages.flatMap((one) => [
      getShownSender(one),
      ...listTitleUsers(one.found.notice),
    ]);
    const [names, addIds, reminders, encrypted] = await Promise.all([
      people.getNames([...new Set(named)]),
      loadApplicationIds(ids, messages.map(toSubject)),
      this.#loadReminders(messages),
      loadEncryptedContent(this.#deps.notices, messages),
    ]);
    // Sum last, so that another worker's newer badge is unlikely to be sent before this one.
    const badges = await counts.sumBadges(
      new Map(sends.map(({ person }) => [person.user, person])),
    );
    const nowMs = clock.nowMs();
    return sends.map((one) => {
      const { conversation, sequence, kind, user, device } = one.delivery;
      const { badge, titleCount, extras, states } = badges.get(user) ?? {};
      const icon = {
        titleCount,
        extraCount: extras?.length,
        listMarkers: states && (() => toPushMarkers(states, device)),
      };
      if (!('decision' in one))
        return [one, { ...buildReadPush(conversation, sequence, badge), ...icon }];
      const { found, message, member, person, target, isMention } = one;
      const context = {
        ...{ conversation, message, isMention, badge, nowMs, namesEncryptedSender },
        isGroup: found.notice.kind === 'group',
        name: getGroupTitle(found.notice, user, names),
        sender: names.get(getShownSender(one)) ?? '',
        reminderText: reminders.get(message),
        language: person.language,
        isQuiet: kind === 'read' || isQuietTime(person, nowMs),
        count: countNotifyingMessages(found.notice, { member, settings: person.settings }, nowMs),
      };
      const push = {
        ...buildPushMessage(context, target),
        ...icon,
        encrypted: encrypted.get(one),
      };
      return [one, addIds(push, toSubject(one), target)];
    });
  }

  /** Returns the text of each message that is a reminder. All of a user's devices share one query. */
  async #loadReminders(sends: readonly DecidedCandidate[]): Promise<ReadonlyMap<object, string>> {
    const texts = new Map<object, Promise<readonly [object, string]>>();
    for (const { found, member, message, person } of sends) {
      const received = { conversation: found.notice.conversation, user: member.user, message };
      if (isReminder(received) && !texts.has(message))
        texts.set(
          message,
          loadReminderText(this.#deps.notices, received, person.language).then((text) => [
            message,
            text,
          ]),
        );
    }
    return new Map(await Promise.all(texts.values()));
  }
}

function planMessages(
  plan: Plan,
  update: MemberUpdate,
  decided: readonly DecidedCandidate[],
): void {
  const dropped = [...update.deletedRetries];
  for (const delivery of dropped) plan.skipped.push([delivery, 'dropped', DELETED]);
  for (const one of decided.toSorted(byNewest)) {
    const { delivery, decision, wait } = one;
    const { device, sequence, timeMs } = delivery;
    const [key, shown] = [getDisplayKey(delivery), update.shown[device] ?? []];
    const newest = shown.at(-1) ?? 0;
    if (decision.is === 'drop') {
      if (wait === undefined) dropped.push(delivery);
      // The read marker already explains a message that was read in time.
      if (decision.why !== 'read' || wait === undefined)
        plan.skipped.push([delivery, 'dropped', decision.why]);
    } else if (sequence < newest) {
      plan.skipped.push([delivery, 'joined', SUPERSEDED]);
      addSuperseded(update, one, newest);
    } else if (decision.is === 'push') {
      const kept = [...new Set([...shown, sequence])].slice(
        plan.busy.has(key) ? -UNANSWERED_SHOWN_MAX : -SHOWN_MAX,
      );
      update.shown = { ...update.shown, [device]: kept };
      plan.sends.set(key, one);
    } else if (wait && decision.untilMs - timeMs <= MEMORY_WAIT_MS_MAX && plan.room-- > 0)
      update.waits = [...update.waits, { ...wait, dueMs: decision.untilMs, devices: [device] }];
    else plan.deferred.push({ delivery, ...decision });
  }
  plan.reopened.push(...takeSuperseded(update, dropped));
}

/** Returns the state to store, if it has changed. */
function planState(
  plan: Plan,
  update: MemberUpdate,
  decided: readonly DecidedCandidate[],
  hasDeferred: boolean,
): UnreadState | undefined {
  const { user, found, member, person, stored, shown, extras, superseded, waits, countWait } =
    update;
  const before = getNotified(update);
  const newest = decided.reduce((max, { wait }) => Math.max(max, wait?.sequence ?? 0), 0);
  const decidedThrough = waits.reduce((min, { sequence }) => Math.min(min, sequence - 1), newest);
  const notified = {
    through: Math.max(before.through, decidedThrough),
    read: member?.readThrough ?? 0,
    shown,
    ...(extras.length > 0 && { extras }),
    ...(Object.keys(superseded).length > 0 && { superseded }),
  };
  const state = { ...toUnreadState(user, found, person && member), notified };
  // A replay must skip a message that waits in a row, or both could send it.
  if (hasDeferred && notified.through > before.through) return state;
  if (stored !== undefined && !isEmptyState(stored))
    return hasSameCount(stored, state) &&
      isDeepStrictEqual(
        [shown, extras, superseded],
        [before.shown, before.extras ?? [], before.superseded ?? {}],
      )
      ? undefined
      : state;
  if (isEmptyState(state)) return undefined;
  // A connected member gets time to read, even if a mention or a missing route caused an early decision.
  const isConnected = member?.hasRoute === true || decided.some(({ isOnline }) => isOnline);
  if (!countWait || !isConnected || Object.keys(shown).length + extras.length > 0 || plan.room <= 0)
    return state;
  if (waits.every(({ dueMs }) => dueMs > countWait.dueMs)) {
    update.waits = [...waits, countWait];
    plan.room--;
  }
  return undefined;
}

function byNewest(a: Addressed, b: Addressed): number {
  return b.delivery.sequence - a.delivery.sequence;
}
