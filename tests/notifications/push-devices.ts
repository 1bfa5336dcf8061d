/** Each user's phone and tablet. They compare what they receive with the reference model and docs/administer/push.md. */
import { applyPush, type PushCounts } from '../../clients/web/src/worker/push-badge.ts';
import type { Clock } from '../../core/clock.ts';
import { encodeId, encodeUuid } from '../../core/ids.ts';
import { testId } from '../../broker/conversation/test-kit.ts';
import { DEFAULT_SETTINGS } from '../../services/push/account-settings.ts';
import type { LiveDevice, PushMessage, PushTarget } from '../../services/push/contract.ts';
import { encodePayload } from '../../services/push/providers/payload.ts';
import type { Delivery, Recipient } from '../../services/push/push-tables.ts';
import { isInTimeline, OBSERVER, type ModelMessage } from './reference-model.ts';
import { getRawId, KEYWORDS, USERS, type Scenario } from './scenario.ts';

/** This user is connected on a computer. The observer's phone is connected too, but sends no receipts. */
export const DESKTOP_USER = 2;

export type Notification = Pick<Delivery, 'device' | 'sequence'>;

/** A request can wait three seconds for the device's earlier ones, and virtual time then jumps. */
const QUEUED_MS_MAX = 5_500;

/** The notifications that are correct for a user from a given time on. */
interface Expectation {
  readonly atMs: number;
  readonly badge: number;
  /** The messages and mentions in the web app's badge. */
  readonly icon: number;
  readonly messages: ReadonlySet<ModelMessage>;
  /** Empty while the conversation is muted. */
  readonly unseen: ReadonlySet<ModelMessage>;
}

interface Device {
  readonly id: string;
  readonly name: string;
  readonly user: number;
  readonly isConnected: boolean;
  /** The sequence numbers of the accepted notifications, and one entry for each repeat that a fault permits. */
  readonly received: number[];
  readonly repeats: number[];
  readonly rejected: number[];
  /** The messages that have called for a notification ever since they were sent. */
  readonly owed: Set<ModelMessage>;
  displayed: ModelMessage | undefined;
  lastProbe: number;
  /** The messages that were read, unreadable or of no concern to the user at some time. */
  readonly released: Set<ModelMessage>;
  /** The replies, keywords and `@here` that Activity has shown as new, either ever since they were sent or for some time. */
  readonly extras: Map<ModelMessage, 'always' | 'once'>;
  readonly expectations: Expectation[];
  /** When the push service answers the device's last slow request. */
  answeredMs: number;
}

export class PushDevices {
  readonly violations: string[] = [];
  /** When the desktop user was last active. */
  usedMs: number = -Infinity;
  /** Set while a recount may have failed. */
  mayOmitBadge = false;
  /** Set while a crash, an error or a handover may cause retries. */
  hadFault = false;
  readonly #scenario: Scenario;
  readonly #clock: Clock;
  readonly #devices: readonly Device[] = [...USERS.keys()].flatMap((user) =>
    ['phone', 'tablet'].map((kind, i) => ({
      ...{ id: encodeUuid(testId(2 * user + i + 1, 7)), name: `${kind} ${user}`, user },
      ...{
        expectations: [],
        answeredMs: -Infinity,
        released: new Set<ModelMessage>(),
        extras: new Map(),
      },
      ...{ isConnected: user === OBSERVER && kind === 'phone', displayed: undefined, lastProbe: 0 },
      ...{ received: [], repeats: [], rejected: [], owed: new Set() },
    })),
  );
  #observedCount = 0;
  /** The workers have had time to decide every message up to this sequence number. */
  #decidedThrough = 0;

  constructor(scenario: Scenario, clock: Clock) {
    this.#scenario = scenario;
    this.#clock = clock;
  }

  getRecipients(wanted: readonly string[]): ReadonlyMap<string, Recipient> {
    const recipients = this.#scenario.model.users.map(
      ({ accountLevel, usesKeyword }, user): Recipient => ({
        user: encodeUuid(getRawId(user)),
        targets: this.#devices
          .filter((one) => one.user === user)
          .map(({ id }) => ({ device: id, provider: 'fcm', token: id, preview: 'full' })),
        settings: {
          ...DEFAULT_SETTINGS,
          level: accountLevel,
          keywords: usesKeyword ? [...KEYWORDS] : [],
        },
        quietHours: undefined,
        hasWorkspaceLayout: hasWorkspaceLayout(user),
      }),
    );
    return new Map(
      recipients.filter(({ user }) => wanted.includes(user)).map((one) => [one.user, one]),
    );
  }

  getConnected(): ReadonlyMap<string, readonly LiveDevice[]> {
    const phone = this.#devices.find(({ isConnected }) => isConnected)?.id ?? '';
    const { usedMs } = this;
    return new Map([
      [encodeUuid(getRawId(OBSERVER)), [{ device: phone, heardMs: 0, usedMs: -Infinity }]],
      [encodeUuid(getRawId(DESKTOP_USER)), [{ device: 'computer', heardMs: usedMs, usedMs }]],
    ]);
  }

  /** Call this after each action. */
  observe(): void {
    const { model } = this.#scenario;
    for (const device of this.#devices) {
      const { user, owed, released, extras } = device;
      for (const message of model.messages.slice(this.#observedCount)) owed.add(message);
      const incoming = new Set(model.listIncoming(user));
      const messages = new Set([...incoming].filter((one) => model.notifies(user, one, 'server')));
      device.expectations.push({
        atMs: this.#clock.nowMs(),
        badge: this.#computeBadge(user),
        icon: this.#computeIcon(user),
        messages,
        unseen: new Set(
          [...incoming].filter(
            (one) => model.getLevel(user) !== 'none' && !model.isRead(user, one),
          ),
        ),
      });
      for (const [i, message] of model.messages.entries()) {
        const isUnread = incoming.has(message) && !model.isRead(user, message);
        const isExtra = isUnread && this.#isExtra(user, message);
        if (!messages.has(message)) owed.delete(message);
        if (!isUnread || (!isExtra && !isInTimeline(message))) released.add(message);
        if (isExtra !== extras.has(message))
          extras.set(message, i < this.#observedCount ? 'once' : 'always');
      }
      this.#dismissLocally(device);
    }
    this.#observedCount = model.messages.length;
  }

  allowRepeat({ device, sequence }: Notification): void {
    const found = this.#devices.find(({ id }) => id === device) as Device;
    found.repeats.push(sequence);
  }

  delayResponse(target: PushTarget, delayMs: number): void {
    const device = this.#devices.find(({ id }) => id === target.device) as Device;
    device.answeredMs = Math.max(device.answeredMs, this.#clock.nowMs() + delayMs);
  }

  receive(target: PushTarget, push: PushMessage, isRejected: boolean): void {
    const { id, history } = this.#scenario;
    const device = this.#devices.find((one) => one.id === target.device) as Device;
    const { kind, badge, collapseId, data } = push;
    const sequence = Number(data['sequence']);
    const isProbe = data['conversationId'] !== encodeId('cnv', id);
    const isRestored = kind === 'message' && push.isQuiet;
    const text = `${isProbe ? 'probe' : isRestored ? 'restored' : kind} ${sequence} with badge ${badge}`;
    if (!isProbe)
      history.push(
        `  ${this.#clock.monotonicMs()} ms, ${device.name}: ${text}${isRejected ? ' (rejected)' : ''}`,
      );
    if (isRejected && !isProbe && kind === 'message') device.rejected.push(sequence);
    if (isRejected) return;
    this.#expect(device, collapseId === data['conversationId'], `${text} has no collapse key`);
    if (kind === 'read') {
      this.#expect(device, this.#mayRemove(device, sequence), `${text} retracts an unread message`);
      const shown = device.displayed?.sequence ?? 0;
      if (sequence >= shown || this.#mayRemove(device, shown)) device.displayed = undefined;
      return;
    }
    // After a crash, a probe can be repeated while a connected user's new count still waits to be stored.
    const mayLag = isProbe && this.hadFault && sequence === device.lastProbe;
    const expected = this.#listExpectations(device, mayLag).map((one) => one.badge);
    const isExact = badge === undefined ? this.mayOmitBadge : expected.includes(badge);
    this.#expect(device, isExact, `${text} should have badge ${expected.join(' or ')}`);
    this.#checkIcon(device, push, isProbe ? 0 : sequence, mayLag);
    if (isProbe) device.lastProbe = sequence;
    else this.#display(device, sequence, isRestored);
  }

  /** Call this once every wait, claim and retry has ended. */
  checkSettled(): void {
    for (const device of this.#devices) {
      const { user, owed, received, displayed, isConnected } = device;
      // A later notification supersedes the earlier ones, but only if it arrives.
      for (const { sequence } of owed)
        this.#expect(
          device,
          received.some((one) => one >= sequence),
          `message ${sequence} was lost`,
        );
      const isOver = displayed !== undefined && this.#scenario.model.isOver(user, displayed);
      this.#expect(device, !isOver, `message ${displayed?.sequence} was not retracted`);
      const reply = [...owed].find((one) => !isInTimeline(one));
      this.#expect(
        device,
        !reply || isConnected || displayed !== undefined,
        `nothing announces the unseen reply ${reply?.sequence}`,
      );
    }
    this.#decidedThrough = this.#scenario.head;
    this.mayOmitBadge = false;
    this.hadFault = false;
  }

  checkProbes(): void {
    for (const device of this.#devices)
      this.#expect(device, device.lastProbe === this.#countProbes(device.user), 'a probe was lost');
  }

  #display(device: Device, sequence: number, isRestored: boolean): void {
    const { model } = this.#scenario;
    const { received, repeats, displayed } = device;
    const message = model.messages.find((one) => one.sequence === sequence) as ModelMessage;
    const expect = (isTrue: boolean, problem: string): void =>
      this.#expect(device, isTrue, `message ${sequence} ${problem}`);
    expect(
      this.#listExpectations(device).some((one) =>
        (isRestored ? one.unseen : one.messages).has(message),
      ),
      'should not notify',
    );
    if (!isRestored) {
      expect(sequence > this.#decidedThrough, 'was decided long ago');
      const count = (list: number[]): number => list.filter((one) => one === sequence).length;
      expect(count(received) <= count(repeats), 'was repeated');
      received.push(sequence);
    }
    const shown = displayed?.sequence ?? 0;
    expect(sequence >= shown || this.#mayRemove(device, shown), 'replaced a newer one');
    device.displayed = message;
    this.#dismissLocally(device);
  }

  /** A connected device learns of reads over its connection. */
  #dismissLocally(device: Device): void {
    const { user, displayed, isConnected, released } = device;
    if (!isConnected || displayed === undefined) return;
    const { model } = this.#scenario;
    const isPassed =
      released.has(displayed) && displayed.sequence <= model.getUser(user).readThrough;
    if (isPassed || model.isRead(user, displayed)) device.displayed = undefined;
  }

  /** Returns only the current expectation, unless the count may lag or the request may have waited behind a slow one. */
  #listExpectations({ expectations, answeredMs }: Device, mayLag = false): readonly Expectation[] {
    const sinceMs = this.#clock.nowMs() - QUEUED_MS_MAX;
    if (answeredMs < sinceMs && !mayLag) return expectations.slice(-1);
    return expectations.filter((_, i) => (expectations[i + 1]?.atMs ?? Infinity) >= sinceMs);
  }

  /** A retry that is no longer wanted also removes its notification. A rejection can retry the messages that it superseded. */
  #mayRemove({ released, rejected, owed }: Device, sequence: number): boolean {
    const mayBeRetried = this.hadFault || rejected.some((one) => one >= sequence);
    const isOwed = [...owed].some((one) => one.sequence === sequence);
    return (mayBeRetried && !isOwed) || [...released].some((one) => one.sequence === sequence);
  }

  #computeBadge(user: number): number {
    const { model } = this.#scenario;
    const { unread, mentions } = model.countUnread(user, 'server');
    return { all: unread, mentions, none: 0 }[model.getLevel(user)] + this.#countProbes(user);
  }

  #computeIcon(user: number): number {
    const { model } = this.#scenario;
    const { unread, mentions } = model.countUnread(user, 'server');
    const countsAll = model.titleCountsAll(user, hasWorkspaceLayout(user));
    const addressed = model.getLevel(user) === 'none' ? 0 : mentions;
    return (countsAll ? unread : addressed) + this.#countProbes(user);
  }

  #isExtra(user: number, message: ModelMessage): boolean {
    const { model } = this.#scenario;
    const reason = model.getReason(user, message, 'server');
    if (reason === undefined || (reason === 'here' && !model.online.has(user))) return false;
    return !isInTimeline(message) || (reason !== 'mention' && !model.isEncrypted);
  }

  #checkIcon(device: Device, push: PushMessage, sequence: number, mayLag: boolean): void {
    const { badge } = applyPush([], JSON.parse(encodePayload(push, true)) as PushCounts);
    if (badge === undefined) return;
    if (sequence === 0 && !mayLag) this.#checkSettledIcon(device, badge);
    const found = push.titleCount ?? -1;
    const expected = this.#listExpectations(device, mayLag).map(({ icon }) => icon);
    this.#expect(
      device,
      expected.includes(found),
      `the icon shows ${found} instead of ${expected.join(' or ')}`,
    );
  }

  /** The count is exact, except after the edits, follows and rejoins that docs/concepts/notifications.md lists. */
  #checkSettledIcon(device: Device, badge: number): void {
    const { model } = this.#scenario;
    const { user, extras } = device;
    const countsAll = model.titleCountsAll(user, hasWorkspaceLayout(user));
    const counted = [...extras].filter(
      ([one]) =>
        model.getLevel(user) !== 'none' &&
        !model.isOver(user, one) &&
        !(countsAll && isInTimeline(one)),
    );
    const added = badge - this.#computeIcon(user);
    const [min, max] = [counted.filter(([, when]) => when === 'always').length, counted.length];
    this.#expect(
      device,
      min <= added && added <= max,
      `the icon adds ${added} instead of ${min} to ${max}`,
    );
  }

  #countProbes(user: number): number {
    const { model, probes } = this.#scenario;
    return model.getUser(user).accountLevel === 'none' ? 0 : probes;
  }

  /** Does not throw, because the worker would catch the error. */
  #expect({ name }: Device, isTrue: boolean, problem: string): void {
    if (!isTrue) this.violations.push(`${name}: ${problem}`);
  }
}

function hasWorkspaceLayout(user: number): boolean {
  return user % 2 === 0;
}
