/** The part of the configuration table (config-table.ts) for events sent to other systems. */
import { isKafkaUrl } from '../../services/kafka/kafka-url.ts';
import { choice, type EntryOf } from './config-entry.ts';
import type { Secret } from '../../services/system/secret.ts';

export interface EventConfig {
  readonly webhookPrivate: 'off' | 'on';
  readonly kafkaUrl: Secret;
}

export const EVENT_SETTINGS: {
  readonly [N in keyof EventConfig]: EntryOf<EventConfig[N]>;
} = {
  webhookPrivate: choice(
    ['off', 'on'],
    'Whether webhooks (`parley webhook`) may use loopback addresses, private network addresses and unencrypted HTTP.',
  ),
  kafkaUrl: {
    type: 'secret',
    default: '',
    unit: 'kafka:// URL',
    pattern: { test: (text) => text === '' || isKafkaUrl(text) },
    reloadable: false,
    doc: 'URL of a Kafka cluster that receives all events as CloudEvents, such as kafkas://parley:secret@one.example:9093,two.example:9093/parley?sasl=scram-sha-512&ca=/etc/parley/kafka-ca.pem. `kafkas` enables TLS, the path is the topic prefix (`parley.message-events`), `sasl` is plain, scram-sha-256 or scram-sha-512, and `ca` is the certificate of a private CA. If empty, no events are sent to Kafka.',
  },
};
