// @gate
// @group notification-models
// @no-rerun
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, encodeUuid } from '../../core/ids.ts';
import { DAY } from '../../core/units.ts';
import {
  MailError,
  type Email,
  type MailFailure,
} from '../../services/accounts/identity/sign-in/email.ts';
import { DEFAULT_SETTINGS } from '../../services/push/account-settings.ts';
import { EmailWorker } from './email-worker.ts';
import { createMemoryStore } from './memory-email-store.ts';
import { getProbeDm, getRawId, Scenario, USERS } from './scenario.ts';

const FIRST = encodeUuid(getRawId(0));

describe('an email that fails for one of five users', () => {
  let scenario: Scenario;
  let worker: EmailWorker;
  let store: ReturnType<typeof createMemoryStore>;
  let delayMs: number;
  let sent: string[];
  let answer: (email: Email) => MailFailure | undefined;

  async function passDays(days: number, stepMs = DAY): Promise<void> {
    worker.start();
    for (let day = 0; day < days; day++) {
      scenario.world.node.time.skip(stepMs);
      await scenario.settle(10_000);
    }
  }
  function addMissed(user: Uint8Array, conversation: Uint8Array): Promise<void> {
    const { epoch } = scenario.world.node.store.reads;
    return store.add(
      [{ user: encodeUuid(user), conversation: encodeUuid(conversation), epoch, sequences: [1] }],
      0,
    );
  }

  beforeEach(async () => {
    scenario = new Scenario(1, false);
    store = createMemoryStore(scenario.world.node.time);
    sent = [];
    delayMs = DAY;
    await scenario.start();
    scenario.sendProbes();
    await scenario.settle(20);
    for (const user of USERS) await addMissed(user, getProbeDm(user));
    worker = new EmailWorker({
      ...{ world: scenario.world, rangesMax: 100, onFault: () => undefined },
      config: {
        mailNotifications: 'on',
        get mailNotificationDelayMs() {
          return delayMs;
        },
        publicUrl: 'https://chat.example',
      },
      people: { getNames: async () => new Map(), areBlocked: async () => [] },
      store: {
        ...store,
        findRecipient: async (user) => ({
          ...{ user, address: user, language: '', unsubscribeToken: '', quietHours: undefined },
          ...{ isSubscribed: true, isUnclaimed: false, settings: DEFAULT_SETTINGS },
        }),
      },
      mailer: {
        async send(email) {
          const failure = email.to === FIRST && answer(email);
          if (failure) throw new MailError(failure, 'not accepted');
          sent.push(email.to);
        },
      },
    });
  });
  afterEach(() => worker.stop());

  for (const [failure, days, isStalled] of [
    ['rejected', 5, false],
    ['deferred', 5, true],
    ['deferred', 30, false],
    ['unavailable', 32, true],
  ] as const)
    it(`is still sent after day ${days} of "${failure}"`, async () => {
      answer = () => failure;
      await passDays(days);
      assert.deepEqual(
        [sent.length, (await store.list(FIRST)).length > 0, worker.isFailing],
        [4, true, isStalled],
      );
      answer = () => undefined;
      await passDays(1);
      assert.deepEqual(sent.slice(4), [FIRST]);
    });

  for (const [failure, days] of [
    ['rejected', 6],
    ['deferred', 31],
  ] as const)
    it(`is not retried after day ${days} of "${failure}", but a new message is sent`, async () => {
      answer = () => failure;
      await passDays(days);
      answer = () => undefined;
      await passDays(2);
      assert.deepEqual([sent.includes(FIRST), await store.list(FIRST)], [false, []]);
      scenario.sendProbes();
      await passDays(5);
      assert.ok(sent.includes(FIRST));
    });

  it('is still sent after hours of deferrals that end in one rejection', async () => {
    delayMs = DAY / 24;
    let attempts = 0;
    answer = () => (++attempts <= 6 ? 'deferred' : 'rejected');
    await passDays(10, delayMs);
    assert.equal(attempts, 7);
    answer = () => undefined;
    await passDays(2);
    assert.deepEqual(sent.slice(4), [FIRST]);
  });

  it('collects every message of a burst during an outage', async () => {
    answer = () => 'unavailable';
    await passDays(1);
    for (let i = 0; i < 80; i++) scenario.sendProbes();
    await passDays(3);
    assert.equal((await store.list(FIRST))[0]?.sequences.length, 81);
  });

  it('is sent without text if a filter keeps objecting to the text', async () => {
    answer = ({ text }) => (text.includes('probe') ? 'deferred' : undefined);
    await passDays(4);
    assert.equal(sent.length, 5);
  });

  it('is sent without a conversation that cannot be read, which stays queued', async () => {
    const { world, id } = scenario;
    const query = world.query.bind(world);
    world.query = (caller, descriptor, fields) =>
      Reflect.get(fields, 'conversationId') === encodeId('cnv', id)
        ? Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'no leader'))
        : query(caller, descriptor, fields);
    answer = () => undefined;
    await addMissed(getRawId(0), id);
    await passDays(2);
    assert.deepEqual(
      [sent.length, (await store.list(FIRST)).length, worker.isFailing],
      [5, 1, true],
    );
  });
});
