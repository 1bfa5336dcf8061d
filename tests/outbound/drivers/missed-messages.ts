/** Each item is a queued user. All of them have missed the same message. */
import { encodeUuid } from '../../../core/ids.ts';
import { MINUTE } from '../../../core/units.ts';
import { DEFAULT_SETTINGS } from '../../../services/push/account-settings.ts';
import { EmailWorker } from '../../notifications/email-worker.ts';
import { createMemoryStore } from '../../notifications/memory-email-store.ts';
import { getProbeDm, getRawId, Scenario as Chat } from '../../notifications/scenario.ts';
import type { Driver, Scenario } from '../failure-contract.ts';
import { startMailRelay } from './mail-relay.ts';

export async function startMissedMessages(scenario: Scenario): Promise<Driver> {
  const mailer = await startMailRelay(scenario);
  const chat = new Chat(1, false);
  await chat.start();
  chat.sendProbes();
  await chat.settle(20);
  const { node } = chat.world;
  const store = createMemoryStore(node.time);
  const message = {
    conversation: encodeUuid(getProbeDm(getRawId(0))),
    epoch: node.store.reads.epoch,
    sequences: [1],
  };
  const worker = new EmailWorker({
    ...{ world: chat.world, mailer, rangesMax: 100, onFault: () => undefined },
    config: {
      mailNotifications: 'on',
      mailNotificationDelayMs: 15 * MINUTE,
      publicUrl: 'https://chat.example',
    },
    people: { getNames: async () => new Map(), areBlocked: async () => [] },
    store: {
      ...store,
      add: async () => undefined,
      list: async (item) =>
        (await store.list(item)).map((one) => ({ ...one, item, user: encodeUuid(getRawId(0)) })),
      remove: (missed) =>
        store.remove(missed.map((one) => ({ ...one, user: String(Reflect.get(one, 'item')) }))),
      findRecipient: async (user) => ({
        ...{ user, address: `${user}@example.org`, language: '', unsubscribeToken: '' },
        ...{
          isSubscribed: true,
          isUnclaimed: false,
          settings: DEFAULT_SETTINGS,
          quietHours: undefined,
        },
      }),
    },
  });
  worker.start();
  let passedMs = 0;
  return {
    submit: (user) => store.add([{ ...message, user }], 0),
    work() {
      node.time.skip(scenario.time.monotonicMs() - passedMs);
      passedMs = scenario.time.monotonicMs();
      return mailer.drain(() => chat.settle(20));
    },
    getState: async (item) =>
      mailer.received.has(item)
        ? 'done'
        : (await store.list(item)).length > 0
          ? 'pending'
          : 'failed',
    stop: () => worker.stop().then(() => mailer.stop()),
  };
}
