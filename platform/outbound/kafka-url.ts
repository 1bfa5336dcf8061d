/** Parses PARLEY_KAFKA_URL: `kafkas://user:password@host:9093,other:9093/prefix?sasl=plain&ca=/file`. */
import { readFileSync } from 'node:fs';
import { ParleyError } from '../../core/errors.ts';
import { decodeKeyFile } from '../../core/decode-text.ts';

export interface KafkaTarget {
  readonly brokers: readonly string[];
  readonly isTls: boolean;
  /** A PEM file with the CA that signed the brokers' certificates. If empty, the public CAs are used. */
  readonly caFile: string;
  readonly sasl:
    | { readonly mechanism: Mechanism; readonly username: string; readonly password: string }
    | undefined;
  /** The prefix for topic names. */
  readonly prefix: string;
  /** Whether to export `action-events`. */
  readonly withActions?: boolean;
}

export type Mechanism = (typeof MECHANISMS)[number];

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
/** The built-in URL parser does not accept multiple hosts. */
const FORM =
  /^kafka(s?):\/\/(?:([^\s:/?#@]+):([^\s/?#@]*)@)?([^\s/?#@]+)(?:\/([a-zA-Z0-9._-]{0,100}))?(?:\?(\S*))?$/;
const DEFAULT_PORT = 9092;
const DEFAULT_PREFIX = 'parley';

export function isKafkaUrl(url: string): boolean {
  try {
    parseKafkaUrl(url);
    return true;
  } catch {
    return false;
  }
}

/** Throws BAD_FIELD without revealing any part of the URL. */
export function parseKafkaUrl(url: string): KafkaTarget {
  const [whole, tls = '', user, password = '', hosts = '', prefix = '', query = ''] =
    FORM.exec(url) ?? [];
  const options = new URLSearchParams(query);
  const named = (options.get('sasl') ?? 'plain').toUpperCase();
  const mechanism = MECHANISMS.find((one) => one === named);
  const isKnown = [...options].every(
    ([key, value]) => key === 'sasl' || key === 'ca' || (key === 'actions' && value === 'on'),
  );
  const brokers = hosts
    .split(',')
    .map((host) => (/:\d+$/.test(host) ? host : `${host}:${DEFAULT_PORT}`));
  if (whole === undefined || mechanism === undefined || !isKnown || !brokers.every(isBroker))
    throw new ParleyError('BAD_FIELD', 'invalid Kafka URL', { field: 'kafkaUrl' });
  return {
    ...{ brokers, isTls: tls === 's', caFile: options.get('ca') ?? '' },
    sasl:
      user === undefined
        ? undefined
        : { mechanism, username: decodeURIComponent(user), password: decodeURIComponent(password) },
    prefix: prefix === '' ? DEFAULT_PREFIX : prefix,
    ...(options.has('actions') ? { withActions: true } : {}),
  };
}

function isBroker(address: string): boolean {
  return /^([\w.-]+|\[.+\]):\d+$/.test(address) && URL.canParse(`kafka://${address}`);
}

/** Returns the TLS and SASL options for the client library. Throws if the CA file cannot be read. */
export function getSecurityOptions({ isTls, caFile, sasl }: KafkaTarget): {
  tls?: { ca?: string };
  sasl?: NonNullable<KafkaTarget['sasl']>;
} {
  return {
    ...(isTls ? { tls: caFile === '' ? {} : { ca: decodeKeyFile(readFileSync(caFile)) } } : {}),
    ...(sasl === undefined ? {} : { sasl }),
  };
}
