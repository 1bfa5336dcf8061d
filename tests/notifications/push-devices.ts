/** Each user's phone and tablet. They compare what they receive with the reference model and docs/administer/push.md. */
import {
  applyPush,
  type HeldCount,
  type PushCounts,
} from '../../clients/web/src/worker/push-badge.ts';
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
  readonly head: number;
  readonly badge: number;
  /** The server's part of the web app's badge. The device adds the `uncounted` sequence numbers that are pushed. */
  readonly icon: number;
  readonly uncounted: readonly number[];
  readonly messages: readonly ModelMessage[];
  /** The messages in threads that the user follows. */
  readonly followed: readonly ModelMessage[];
  readonly isMember: boolean;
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
  /** The newest message that the push service was asked to display or remove, even if it rejected the request. */
  newest: number;
  /** The messages that have called for a notification ever since they were sent. */
  readonly owed: Set<ModelMessage>;
  displayed: ModelMessage | undefined;
  /** A new follow also moves a thread's marker, but dismisses nothing. */
  isFollowed: boolean;
  lastProbe: number;
  /** The state of a service worker that, as in Safari, receives no retractions. */
  held: readonly HeldCount[];
  /** The pushed messages that the server's count omits. */
  readonly uncounted: Set<number>;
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
      ...{ expectations: [], answeredMs: -Infinity, held: [], uncounted: new Set<number>() },
      ...{ isConnected: user === OBSERVER && kind === 'phone', displayed: undefined, lastProbe: 0 },
      ...{ received: [], repeats: [], rejected: [], newest: 0, isFollowed: false, owed: new Set() },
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
      const { user, owed } = device;
      for (const message of model.messages.slice(this.#observedCount)) owed.add(message);
      const messages = this.#listNotifying(user);
      device.expectations.push({
        atMs: this.#clock.nowMs(),
        head: this.#scenario.head,
        badge: this.#computeBadge(user),
        ...this.#computeIcon(user),
        messages,
        followed: model.messages.filter(({ root }) => model.isFollowing(user, root)),
        isMember: model.getUser(user).isMember,
      });
      for (const message of owed) if (!messages.includes(message)) owed.delete(message);
      device.isFollowed &&= model.isFollowing(user, device.displayed?.root ?? 0);
      this.#dismissLocally(device);
    }
    this.#observedCount = model.messages.length;
  }

  allowRepeat({ device, sequence }: Notification): void {
    const found = this.#devices.find(({ id }) => id === device) as Device;
    found.repeats.push(sequence);
    // If the message is read before its retry, no retraction tells a connected device that it superseded others.
    if (found.isConnected) found.newest = Math.max(found.newest, sequence);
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
    const text = `${isProbe ? 'probe' : kind} ${sequence} with badge ${badge}`;
    if (!isProbe)
      history.push(
        `  ${this.#clock.monotonicMs()} ms, ${device.name}: ${text}${isRejected ? ' (rejected)' : ''}`,
      );
    if (!isProbe) device.newest = Math.max(device.newest, sequence);
    if (isRejected && !isProbe && kind === 'message') device.rejected.push(sequence);
    if (isRejected) return;
    this.#expect(device, collapseId === data['conversationId'], `${text} has no collapse key`);
    if (kind === 'read') {
      this.#expect(device, this.#mayRemove(device, sequence), `${text} retracts an unread message`);
      if (sequence >= (device.displayed?.sequence ?? 0)) device.displayed = undefined;
      return;
    }
    // After a crash, a probe can be repeated while a connected user's new count still waits to be stored.
    const mayLag = isProbe && this.hadFault && sequence === device.lastProbe;
    const expected = this.#listExpectations(device, mayLag).map((one) => one.badge);
    const isExact = badge === undefined ? this.mayOmitBadge : expected.includes(badge);
    this.#expect(device, isExact, `${text} should have badge ${expected.join(' or ')}`);
    this.#checkIcon(device, push, isProbe ? 0 : sequence, mayLag);
    if (isProbe) device.lastProbe = sequence;
    else this.#display(device, sequence);
  }

  /** Call this once every wait, claim and retry has ended. */
  checkSettled(): void {
    for (const device of this.#devices) {
      const { user, owed, newest, received, displayed, isFollowed } = device;
      // A later notification supersedes the earlier ones.
      for (const { sequence } of owed)
        this.#expect(
          device,
          sequence < newest || received.includes(sequence),
          `message ${sequence} was lost`,
        );
      if (displayed === undefined) continue;
      const { sequence, isDeleted } = displayed;
      const isRead = isFollowed
        ? this.#isDismissed(user, sequence)
        : sequence <= this.#scenario.model.getUser(user).readThrough;
      this.#expect(device, !isDeleted && !isRead, `message ${sequence} was not retracted`);
    }
    this.#decidedThrough = this.#scenario.head;
    this.mayOmitBadge = false;
    this.hadFault = false;
  }

  checkProbes(): void {
    for (const device of this.#devices)
      this.#expect(device, device.lastProbe === this.#countProbes(device.user), 'a probe was lost');
  }

  #display(device: Device, sequence: number): void {
    const { model } = this.#scenario;
    const { user, received, repeats, displayed } = device;
    const message = model.messages.find((one) => one.sequence === sequence) as ModelMessage;
    const expect = (isTrue: boolean, problem: string): void =>
      this.#expect(device, isTrue, `message ${sequence} ${problem}`);
    // A user hides a message only after seeing it, which is too late for its push.
    expect(
      this.#listExpectations(device).some(({ messages }) => messages.includes(message)) ||
        model.getUser(user).hidden.has(sequence),
      'should not notify',
    );
    expect(sequence > this.#decidedThrough, 'was decided long ago');
    const count = (list: number[]): number => list.filter((one) => one === sequence).length;
    expect(count(received) <= count(repeats), 'was repeated');
    const shown = displayed?.sequence ?? 0;
    expect(sequence >= shown || this.#mayRemove(device, shown), 'replaced a newer one');
    received.push(sequence);
    const sinceDecision = this.#listExpectations(device).filter(({ head }) => head >= sequence);
    device.isFollowed = sinceDecision.every(({ followed }) => followed.includes(message));
    device.displayed = sinceDecision.every(({ isMember }) => isMember) ? message : undefined;
    this.#dismissLocally(device);
  }

  /** A connected device learns of reads over its connection. The manual promises no retraction to a former member. */
  #dismissLocally(device: Device): void {
    const { user, displayed, isConnected } = device;
    const isRead = isConnected && displayed !== undefined && this.#isRead(user, displayed);
    if (isRead || !this.#scenario.model.getUser(user).isMember) device.displayed = undefined;
  }

  /** Returns only the current expectation, unless the count may lag or the request may have waited behind a slow one. */
  #listExpectations({ expectations, answeredMs }: Device, mayLag = false): readonly Expectation[] {
    const sinceMs = this.#clock.nowMs() - QUEUED_MS_MAX;
    if (answeredMs < sinceMs && !mayLag) return expectations.slice(-1);
    return expectations.filter((_, i) => (expectations[i + 1]?.atMs ?? Infinity) >= sinceMs);
  }

  /** Reading the conversation past a reply dismisses the reply's push. */
  #listNotifying(user: number): ModelMessage[] {
    const { model } = this.#scenario;
    const { readThrough } = model.getUser(user);
    return model
      .listIncoming(user)
      .filter((one) => one.sequence > readThrough && model.notifies(user, one, 'server'));
  }

  /** A retry that is no longer wanted also removes its notification. */
  #mayRemove({ user, rejected, owed }: Device, sequence: number): boolean {
    const mayBeRetried = this.hadFault || rejected.includes(sequence);
    const isOwed = [...owed].some((one) => one.sequence === sequence);
    return (mayBeRetried && !isOwed) || this.#isDismissed(user, sequence);
  }

  #isDismissed(user: number, sequence: number): boolean {
    const message = this.#scenario.model.messages.find((one) => one.sequence === sequence);
    return message !== undefined && (message.isDeleted || this.#isRead(user, message));
  }

  #isRead(user: number, { sequence, root }: ModelMessage): boolean {
    const { readThrough, markers } = this.#scenario.model.getUser(user);
    return sequence <= Math.max(readThrough, markers.get(root) ?? 0);
  }

  #computeBadge(user: number): number {
    const { model } = this.#scenario;
    const { unread, mentions } = model.countUnread(user, 'server');
    return { all: unread, mentions, none: 0 }[model.getLevel(user)] + this.#countProbes(user);
  }

  #computeIcon(user: number): Pick<Expectation, 'icon' | 'uncounted'> {
    const { model } = this.#scenario;
    const { unread, mentions } = model.countUnread(user, 'server');
    const countsAll = model.titleCountsAll(user, hasWorkspaceLayout(user));
    const addressed = model.getLevel(user) === 'none' ? 0 : mentions;
    const uncounted = model.messages.filter((message) => {
      const reason = model.getReason(user, message, 'server');
      if (!isInTimeline(message)) return true;
      if (countsAll || reason === undefined || reason === 'mention') return false;
      return reason !== 'here' || model.online.has(user);
    });
    return {
      icon: (countsAll ? unread : addressed) + this.#countProbes(user),
      uncounted: uncounted.map(({ sequence }) => sequence),
    };
  }

  #checkIcon(device: Device, push: PushMessage, sequence: number, mayLag: boolean): void {
    const payload = JSON.parse(encodePayload(push, true)) as PushCounts;
    const { held, badge } = applyPush(device.held, payload);
    device.held = held;
    if (payload.uncounted) device.uncounted.add(sequence);
    if (badge === undefined) return;
    if (sequence === 0 && !mayLag) this.#checkSettledIcon(device, badge);
    const found = applyPush([], payload).badge ?? -1;
    const expected = this.#listExpectations(device, mayLag).map(
      ({ icon, uncounted }) => icon + Number(uncounted.includes(sequence)),
    );
    this.#expect(
      device,
      expected.includes(found),
      `the icon shows ${found} instead of ${expected.join(' or ')}`,
    );
  }

  /** The range covers the cases that docs/concepts/notifications.md lists as unknown to a closed app. */
  #checkSettledIcon(device: Device, badge: number): void {
    const { model } = this.#scenario;
    const { user, uncounted, owed, received, rejected } = device;
    const pushed = model.messages.filter(({ sequence }) => uncounted.has(sequence));
    const hasAll =
      rejected.length === 0 &&
      [...received, device.newest].every((sequence) =>
        [...owed].some((one) => one.sequence === sequence),
      );
    const certain = pushed.filter((one) => owed.has(one) && (isInTimeline(one) || hasAll));
    const isAllRead =
      model.getUser(user).readThrough >= device.newest &&
      model.countUnread(user, 'server').unread === 0;
    const added = badge - this.#computeIcon(user).icon;
    const [min, max] = [certain.length, isAllRead ? 0 : pushed.length];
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
