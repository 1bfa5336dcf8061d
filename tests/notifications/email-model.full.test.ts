// @gate
// @group notification-models
// @no-rerun
/**
 * Compares email notifications with the reference model. A message may be emailed only while it is missed, and only once.
 * It must be emailed if it has always been missed. `EMAIL_MODEL_SEEDS` overrides the number of seeds.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeUuid } from '../../core/ids.ts';
import { deriveSeeds } from '../../core/testing/test-seed.ts';
import {
  MailError,
  type Email,
  type MailFailure,
} from '../../services/accounts/identity/sign-in/email.ts';
import type { EmailRecipient, MissedMessages } from '../../services/push/email/contract.ts';
import { EmailWorker } from './email-worker.ts';
import { createMemoryStore } from './memory-email-store.ts';
import { KEYWORDS, Scenario, USERS } from './scenario.ts';

const SEEDS = Number(process.env['EMAIL_MODEL_SEEDS'] || 6);
const DELAY_MS = 3_000;
/** Covers a replay, a claim and the gap between two emails. */
const SETTLE_MS = 15_000;
const UUIDS = USERS.map((raw) => encodeUuid(raw));
const ALWAYS_QUIET = { from: '00:00', to: '24:00', timeZone: 'UTC' };

class EmailRun {
  readonly #scenario: Scenario;
  readonly #worker: EmailWorker;
  readonly #includesText: boolean;
  readonly #overflows: boolean;
  readonly #blocked: readonly number[];
  readonly #violations: string[] = [];
  readonly #sentMs = new Map<number, number>();
  readonly #lastEmailMs = new Map<number, number>();
  /** These sets hold a user and a sequence number. */
  readonly #owed = new Set<string>();
  readonly #emailed = new Set<string>();
  /** Accepted by the mail server, but not recorded yet. */
  readonly #inFlight = new Set<string>();
  readonly #repeatable = new Set<string>();
  /** The worker may have read the store just before the latest action. */
  #missedBefore = new Set<string>();
  #seenBefore: readonly (readonly number[])[] = [];
  #away: readonly ('quiet' | 'snooze' | undefined)[] = [];
  #failure: MailFailure | undefined;

  constructor(seed: number) {
    const scenario = new Scenario(seed, false);
    const store = createMemoryStore(scenario.world.node.time);
    this.#scenario = scenario;
    this.#includesText = scenario.chance(0.7);
    this.#overflows = scenario.chance(0.15);
    this.#blocked = scenario.chance(0.3) ? [0, 2] : [];
    this.#worker = new EmailWorker({
      world: scenario.world,
      rangesMax: this.#overflows ? 1 : 1_000,
      config: {
        mailNotifications: this.#includesText ? 'on' : 'no-text',
        mailNotificationDelayMs: DELAY_MS,
        publicUrl: 'https://chat.example',
      },
      store: {
        ...store,
        findRecipient: async (user) => this.#getRecipient(user),
        add: (missed, waitMs) => {
          for (const one of missed) this.#checkWrite(one);
          return store.add(missed, waitMs);
        },
        remove: (missed) => {
          for (const { user, sequences } of missed)
            for (const sequence of sequences)
              this.#inFlight.delete(`${UUIDS.indexOf(user)} ${sequence}`);
          return store.remove(missed);
        },
      },
      mailer: { send: async (email) => this.#receive(email) },
      people: {
        getNames: async (users) => new Map(users.map((user) => [user, 'Sender'])),
        areBlocked: async (pairs) =>
          pairs.map((pair) => pair.every((user) => this.#blocked.includes(UUIDS.indexOf(user)))),
      },
      onFault: (description) => {
        scenario.history.push(description);
        for (const key of this.#inFlight) this.#repeatable.add(key);
        this.#lastEmailMs.clear();
      },
    });
  }

  async run(): Promise<void> {
    const scenario = this.#scenario;
    try {
      await scenario.start();
      await this.#pass(500);
      assert.ok(this.#worker.position);
      for (let phase = 0; phase < 3; phase++) await this.#runPhase();
    } catch (error) {
      throw new Error(`${String(error)}\n${scenario.history.join('\n')}`, { cause: error });
    } finally {
      await this.#worker.stop();
    }
  }

  get #nowMs(): number {
    return this.#scenario.world.node.time.nowMs();
  }

  async #runPhase(): Promise<void> {
    const [scenario, worker] = [this.#scenario, this.#worker];
    const faultShare = scenario.pick([0, 0.1, 0.3]);
    // A burst has more rows than a notice.
    const [actions, pauseShare] = scenario.chance(0.2) ? [100, 0] : [20, 0.5];
    this.#away = USERS.map(() =>
      scenario.pick([undefined, undefined, undefined, 'quiet', 'snooze'] as const),
    );
    this.#failure = scenario.chance(0.4)
      ? scenario.pick(['unavailable', 'deferred', 'throttled'] as const)
      : undefined;
    for (let i = 0; i < actions; i++) {
      await this.#act();
      if (scenario.chance(faultShare))
        worker.fault = {
          kind: scenario.pick(['crash', 'error'] as const),
          countdown: scenario.pick([...Array(12).keys()]),
        };
      if (scenario.chance(pauseShare)) await this.#pass(scenario.pick([500, 500, 1_500, 4_000]));
    }
    [worker.fault, this.#failure, this.#away] = [undefined, undefined, []];
    await this.#pass(SETTLE_MS);
    // An outage pauses the sender for up to a minute.
    for (let i = 0; i < 5 && (worker.isFailing || this.#owed.size > 0); i++)
      await this.#pass(SETTLE_MS);
    assert.equal([...this.#owed].join(), '', 'these messages were never emailed');
    assert.ok(!worker.isFailing, 'a job still reports a failure');
  }

  async #act(): Promise<void> {
    const scenario = this.#scenario;
    const sent = [scenario.act() ?? [], scenario.chance(0.01) ? scenario.sendBurst() : []];
    for (const message of sent.flat()) {
      this.#sentMs.set(message.sequence, this.#nowMs);
      for (const user of USERS.keys()) this.#owed.add(`${user} ${message.sequence}`);
    }
    const missed = this.#listMissed();
    for (const key of this.#owed) if (!missed.has(key)) this.#owed.delete(key);
    await this.#scenario.settle(20);
    this.#missedBefore = missed;
    this.#seenBefore = this.#scenario.model.users.map(({ seenInTimeline }) =>
      [...seenInTimeline].map(({ sequence }) => sequence),
    );
  }

  async #pass(ms: number): Promise<void> {
    this.#worker.start();
    await this.#scenario.settle(ms);
    assert.equal(this.#violations.length, 0, this.#violations.join('; '));
  }

  #listMissed(): Set<string> {
    const { model } = this.#scenario;
    return new Set(
      [...USERS.keys()].flatMap((user) =>
        model
          .listMissed(user)
          .filter(({ sender }) => !this.#blocked.includes(user) || !this.#blocked.includes(sender))
          .map(({ sequence }) => `${user} ${sequence}`),
      ),
    );
  }

  #getRecipient(user: string): EmailRecipient {
    const index = UUIDS.indexOf(user);
    const { accountLevel: level } = this.#scenario.model.getUser(index);
    const away = this.#away[index];
    return {
      ...{ user, address: String(index), language: '', unsubscribeToken: '' },
      ...{ isSubscribed: true, isUnclaimed: false },
      quietHours: away === 'quiet' ? ALWAYS_QUIET : undefined,
      settings: { level, keywords: KEYWORDS, snoozeUntilMs: away === 'snooze' ? Infinity : 0 },
    };
  }

  #checkWrite({ user, sequences }: MissedMessages): void {
    for (const sequence of sequences) {
      const ageMs = this.#nowMs - (this.#sentMs.get(sequence) ?? 0);
      this.#expect(
        this.#overflows || ageMs >= DELAY_MS,
        `${sequence} was stored before the delay ended`,
      );
      this.#expect(
        !this.#seenBefore[UUIDS.indexOf(user)]?.includes(sequence),
        `${sequence} was stored after it was read`,
      );
    }
  }

  #receive({ to, subject, text }: Email): void {
    if (this.#failure !== undefined) throw new MailError(this.#failure, 'try again later');
    const { model, history } = this.#scenario;
    const [user, missed] = [Number(to), this.#listMissed()];
    const keys = [...text.matchAll(/\/(\d+)$/gm)].map(([, sequence]) => `${user} ${sequence}`);
    history.push(`email ${keys.join()}`);
    this.#expect(keys.length > 0, 'an email is empty');
    this.#expect(this.#away[user] === undefined, `${user} was disturbed`);
    this.#expect(
      this.#nowMs - (this.#lastEmailMs.get(user) ?? 0) >= DELAY_MS,
      `${user} got two emails within the delay`,
    );
    this.#expect(this.#includesText || !text.includes('Sender:'), 'an email has message text');
    this.#expect(
      !model.isEncrypted || !/Sender|>/.test(subject + text),
      'an email reveals an encrypted chat',
    );
    this.#lastEmailMs.set(user, this.#nowMs);
    for (const key of keys) {
      this.#expect(missed.has(key) || this.#missedBefore.has(key), `${key} is not missed`);
      this.#expect(!this.#emailed.has(key) || this.#repeatable.delete(key), `${key} was repeated`);
      this.#emailed.add(key);
      this.#inFlight.add(key);
      this.#owed.delete(key);
    }
  }

  /** The job runner would catch a failed assertion. */
  #expect(isTrue: boolean, violation: string): void {
    if (!isTrue) this.#violations.push(violation);
  }
}

describe('email for missed messages', () => {
  for (const seed of deriveSeeds(SEEDS))
    it(`matches the reference model (seed ${seed})`, () => new EmailRun(seed).run());
});
