import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Timers } from '../../../core/clock.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { TopicEvent } from '../events/contract.ts';
import { splitIntoBatches, toKafkaMessage, type KafkaMessage } from './kafka-messages.ts';
import { KafkaSink } from './kafka-sink.ts';

const TIMERS: Timers = {
  after: (_, fire) => {
    const immediate = setImmediate(fire);
    return { cancel: () => clearImmediate(immediate) };
  },
  every: () => ({ cancel: () => undefined }),
  soon: (fire) => void setImmediate(fire),
};

function createEvent(number: number, text = ''): TopicEvent {
  const one = { eventId: `evt_${number}`, topic: 'message-events', type: 'sent', key: 'cnv_1' };
  return { ...one, timeMs: number, data: { text } };
}

describe('copying events to Kafka', () => {
  const prefix = 'parley';

  it('resends events that Kafka did not accept, in order, before advancing the topic', async () => {
    const events = [createEvent(1), createEvent(2), createEvent(3)];
    const sent: string[] = [];
    let [committed, failures] = [0, 2];
    const sink = new KafkaSink({
      topics: {
        list: () => ['message-events'],
        read: async () => {
          await new Promise((done) => setImmediate(done));
          const next = events.slice(committed, committed + 2);
          return { events: next, position: String(committed + next.length) };
        },
        commit: async (_, group, position) => {
          assert.equal(group, 'kafka');
          committed = Number(position);
        },
      },
      openProducer: async () => ({
        send: async (messages) => {
          sent.push(messages.map(({ headers }) => headers['ce_id']).join(' '));
          if (failures-- > 0) throw new Error('away');
        },
        stop: async () => undefined,
      }),
      positions: {
        prepare: async () => undefined,
        acquire: async () => [0],
        release: async () => undefined,
      },
      ...{ prefix, source: '/parley', timers: TIMERS, log: NOOP_LOGGER },
    });
    sink.start();
    await waitFor(() => committed >= 3);
    await sink.stop();
    assert.deepEqual(sent, ['evt_1 evt_2', 'evt_1 evt_2', 'evt_1 evt_2', 'evt_3']);
    assert.equal(sink.metrics()[0]?.value, 3);
  });

  it('sends no more at once than Kafka accepts', () => {
    const messages = Array.from({ length: 1_000 }, (_, i) =>
      toKafkaMessage(createEvent(i, 'ü'.repeat(20_000)), { prefix, source: '' }),
    );
    const batches = splitIntoBatches(messages);
    assert.deepEqual(batches.flat(), messages);
    const bytes = (batch: readonly KafkaMessage[]): number =>
      Buffer.byteLength(JSON.stringify(batch));
    assert.ok(Math.max(...batches.map(bytes)) < 1_000_000);
    assert.ok(batches.length < 100);
  });
});
