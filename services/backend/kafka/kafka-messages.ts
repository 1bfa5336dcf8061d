/** Converts events to Kafka messages: CloudEvents 1.0 in binary mode, with the event key as the message key. */
import type { TopicEvent } from '../events/contract.ts';

export interface KafkaMessage {
  readonly topic: string;
  readonly key: string;
  /** JSON. */
  readonly value: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** By default, Kafka limits each batch to 1 MiB. */
const BATCH_CHARS_MAX = 250_000;

export function toKafkaMessage(
  event: TopicEvent,
  { prefix, source }: { readonly prefix: string; readonly source: string },
): KafkaMessage {
  const { eventId, topic, type, key, timeMs, data } = event;
  return {
    topic: `${prefix}.${topic}`,
    key,
    value: JSON.stringify(data),
    headers: {
      ce_specversion: '1.0',
      ce_id: eventId,
      ce_source: source,
      ce_type: `parley.${topic}.${type}`,
      ce_time: new Date(timeMs).toISOString(),
      ce_partitionkey: key,
      'content-type': 'application/json',
    },
  };
}

/** Splits messages, in order, into batches that are guaranteed to fit Kafka's limit, assuming up to four bytes per character. */
export function splitIntoBatches(
  messages: readonly KafkaMessage[],
): readonly (readonly KafkaMessage[])[] {
  const batches: KafkaMessage[][] = [];
  let chars = Infinity;
  for (const message of messages) {
    const size = message.value.length + 500;
    const last = batches.at(-1);
    if (last === undefined || chars + size > BATCH_CHARS_MAX) {
      batches.push([message]);
      chars = size;
    } else {
      last.push(message);
      chars += size;
    }
  }
  return batches;
}
