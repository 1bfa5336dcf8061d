/** Diagnoses errors from Kafka and its client library. */
import {
  causeChain,
  diagnoseNetworkError,
  diagnoseTimeout,
  type Diagnosis,
} from '../../../core/monitoring/diagnosis.ts';

const CHECK_PROTOCOL =
  'check that PARLEY_KAFKA_URL matches the listener: kafkas:// for TLS, and a user and password for SASL';

/** Matched against Kafka's error name or the library's message. */
const FIXES: readonly (readonly [RegExp, string])[] = [
  [/SASL|AUTHENTICATION/i, 'check the user, password and sasl= mechanism in PARLEY_KAFKA_URL'],
  [/AUTHORIZATION/, 'grant the user Describe and Write on the topic, and Create if it is missing'],
  [/Unknown topic|POLICY_VIOLATION|REPLICATION_FACTOR/, 'create the topic yourself'],
  [/NOT_ENOUGH_REPLICAS/, 'start the missing brokers, or lower min.insync.replicas'],
  [/TOO_LARGE/, 'raise max.message.bytes of the topic'],
  [/TLS|Connection closed/, CHECK_PROTOCOL],
  [/^ENOENT|^EACCES/, 'check the ca= file in PARLEY_KAFKA_URL'],
];

export function diagnoseKafkaError(thrown: unknown): Diagnosis {
  const chain = causeChain(thrown);
  const network = diagnoseNetworkError(thrown, 'add ca=<CA file> to PARLEY_KAFKA_URL');
  // The address may be one that a broker advertises rather than one from the URL.
  const address = chain
    .map(({ message }) => /^Connection to (\S+)/.exec(message)?.[1])
    .find(Boolean);
  if (network !== undefined)
    return address === undefined ? network : { ...network, cause: `${address}: ${network.cause}` };
  const last = chain.at(-1);
  if (last === undefined) return { cause: String(thrown), fix: 'read the broker’s log' };
  if (/timed out/.test(last.message)) return diagnoseTimeout();
  const { apiId, serverErrorMessage } = last as { apiId?: string; serverErrorMessage?: string };
  const cause = `${serverErrorMessage || last.message}${apiId === undefined ? '' : ` (${apiId})`}`;
  const fix = FIXES.find(([pattern]) => pattern.test(cause))?.[1];
  return { cause, fix: fix ?? 'read the broker’s log' };
}
