import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import {
  createWebhook,
  MemoryLedger,
  skipContentCheck,
} from '../../../services/backend/webhooks/testing/memory-ledger.ts';
import { WebhookClient } from '../../../services/backend/webhooks/webhook-client.ts';
import { WebhookSender } from '../../../services/backend/webhooks/webhook-sender.ts';
import type { Driver, Scenario } from '../failure-contract.ts';

export function startWebhooks(scenario: Scenario): Driver {
  const { time: clock, badItems } = scenario;
  const [webhook, ledger] = [createWebhook('whk_1'), new MemoryLedger()];
  const post = new WebhookClient({
    clock,
    outside: {
      async fetch({ url, headers }) {
        const status = scenario.isDown
          ? 502
          : badItems.has(headers?.['webhook-id'] ?? '')
            ? 500
            : 200;
        return { url, status, headers: {}, body: Buffer.alloc(0), isCut: false };
      },
    },
  });
  const random = { unit: () => 0.5, bytes: (count: number) => new Uint8Array(count) };
  const sender = new WebhookSender(
    {
      ledger,
      post,
      createContentCheck: skipContentCheck,
      clock,
      random,
      log: NOOP_LOGGER,
      onResult: () => undefined,
    },
    webhook,
  );
  return {
    submit: (eventId) =>
      ledger.add(webhook, [{ eventId, topic: '', type: '', key: 'crew', timeMs: 0, data: {} }], 0),
    async work() {
      while ((await sender.sendDue(webhook)) > 0);
    },
    getState(item) {
      const state = ledger.over.get(item)?.state;
      return state === undefined ? 'pending' : state === 'taken' ? 'done' : 'failed';
    },
    stop: () => undefined,
  };
}
