/** Each item is a conversation with one row. */
import { encodeId, newRawId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { classifyStatus } from '../../../platform/outbound/http-outcome.ts';
import { BotLane } from '../../../services/team/bots/bot-lane.ts';
import type { Driver, Scenario } from '../failure-contract.ts';

export function startBot(scenario: Scenario): Driver {
  const { time, badItems } = scenario;
  const items = new Map<string, string>();
  const [received, marked] = [new Set<string>(), new Set<string | undefined>()];
  const getItem = (conversation: Uint8Array): string | undefined =>
    items.get(encodeId('cnv', conversation));
  const lane = new BotLane(
    { user: newRawId(1), url: 'https://bot.example', secret: 's' },
    {
      ...{ clock: time, timers: time, log: NOOP_LOGGER },
      chats: {
        list: async () => [],
        getDeliveryState: async (_, conversation) => ({
          epoch: 1,
          head: 1,
          delivered: Number(marked.has(getItem(conversation))),
        }),
        readRows: async () => ({ rows: [{ sequence: 1 } as never], through: 1 }),
        markRead: async (_, conversation) => void marked.add(getItem(conversation)),
      },
      async post(_, id) {
        const item = items.get(id.replace('.1', '')) ?? '';
        const status = scenario.isDown ? 502 : badItems.has(item) ? 500 : 200;
        if (status === 200) received.add(item);
        return classifyStatus(status);
      },
    },
  );
  return {
    submit(item) {
      const conversation = newRawId(time.nowMs());
      items.set(encodeId('cnv', conversation), item);
      lane.wake(conversation);
    },
    work: () => time.settle(),
    getState: (item) => (received.has(item) ? 'done' : marked.has(item) ? 'failed' : 'pending'),
    stop: () => lane.stop(),
  };
}
