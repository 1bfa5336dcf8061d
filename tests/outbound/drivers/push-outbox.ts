/** Runs a push provider behind the real outbox and sender. The driver takes the place of the worker and its table. */
import { setImmediate } from 'node:timers/promises';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { Provider, PushTarget } from '../../../services/push/contract.ts';
import { TEST_MESSAGE } from '../../../services/push/notice-text.ts';
import { Outbox, type OutboxOptions } from '../../../services/push/outbox.ts';
import type { Settlement } from '../../../services/push/push-tables.ts';
import { Sender } from '../../../services/push/sender.ts';
import type { Driver, Scenario } from '../failure-contract.ts';

interface PushService {
  readonly name: PushTarget['provider'];
  readonly provider: Provider;
  /** Sets the mock's response for the item's device, and returns the device's token. */
  prepare(item: string): string;
  stop(): Promise<void>;
}

export function drivePush({ time }: Scenario, service: PushService): Driver {
  const rows = new Map<string, Omit<Settlement, 'said' | 'tried'>>();
  const shared = {
    clock: time,
    random: { unit: () => 0.5, bytes: (count: number) => new Uint8Array(count) },
  };
  const settle = async (outcomes: readonly Settlement[]): Promise<void> => {
    for (const one of outcomes)
      rows.set(one.device, { ...one, tries: (one.tries ?? 0) + Number(one.tried) });
  };
  const outbox = new Outbox({
    ...shared,
    tables: { add: async () => new Set(), settle },
    sender: new Sender({ ...shared, providers: { [service.name]: service.provider } }),
    timers: time,
    log: NOOP_LOGGER,
  } as unknown as OutboxOptions);
  return {
    submit(device) {
      rows.set(device, {
        ...{ device, user: device, conversation: 'crew', sequence: 1, kind: 'message' },
        ...{ timeMs: time.nowMs(), state: 'waiting', dueMs: 0, tries: 0 },
      });
    },
    async work() {
      for (const [device, row] of rows) {
        if ((row.dueMs ?? Infinity) > time.nowMs()) continue;
        const token = service.prepare(device);
        outbox.send(row, { device, provider: service.name, token, preview: 'full' }, TEST_MESSAGE);
      }
      while (outbox.listUnanswered().length > 0) await setImmediate();
      await time.settle();
    },
    getState(item) {
      const state = rows.get(item)?.state;
      return state === 'taken' ? 'done' : state === 'waiting' ? 'pending' : 'failed';
    },
    stop: () => outbox.stop().then(() => service.stop()),
  };
}
