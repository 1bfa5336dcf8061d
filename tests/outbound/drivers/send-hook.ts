/** The hook has no queue, so the driver retries as a client does. A bad item makes the hook time out. */
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { SendHook, type HookRequest } from '../../../services/backend/webhooks/send-hook.ts';
import type { Driver, ItemState, Scenario } from '../failure-contract.ts';

export function startSendHook(scenario: Scenario): Driver {
  const states = new Map<string, ItemState>();
  const hook = new SendHook({
    ...{ name: 'the hook', url: 'https://rules.example', secret: new Secret('a secret') },
    ...{ unanswered: 'refuse', deadlineMs: 300, pauseMs: 60_000, inFlightMax: 64 },
    ...{ counts: new Map(), clock: scenario.time, log: NOOP_LOGGER },
    async fetch({ url, body }) {
      if (scenario.isDown) throw new ParleyError('BACKEND_UNAVAILABLE', 'ECONNREFUSED');
      const { senderUserId } = JSON.parse(String(body)) as HookRequest;
      if (scenario.badItems.has(senderUserId)) throw new ParleyError('DEADLINE', 'no response');
      return { url, status: 200, headers: {}, body: Buffer.alloc(0), isCut: false };
    },
  });
  return {
    submit: (item) => void states.set(item, 'pending'),
    async work() {
      for (const [senderUserId, state] of states) {
        if (state !== 'pending') continue;
        const { is } = await hook.moderate({ senderUserId, body: {} } as HookRequest);
        if (is !== 'later') states.set(senderUserId, is === 'allow' ? 'done' : 'failed');
      }
    },
    getState: (item) => states.get(item) ?? 'failed',
    stop: () => undefined,
  };
}
