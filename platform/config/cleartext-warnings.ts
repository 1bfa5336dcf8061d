/** Warnings about Kafka, search, log engine and gRPC connections that are not protected by TLS. The warnings never contain a password. */
import { ParleyError } from '../../core/errors.ts';
import { isKafkaUrl, parseKafkaUrl } from '../outbound/kafka-url.ts';
import { hasRole } from './config.ts';
import type { Config } from './config-table.ts';
import { parseHost } from './node-address.ts';
import { parsePostgresUrl } from '../data-directory/open-log-engine.ts';
import { parseCassandraUrl } from '../../storage-engine/archive/cassandra-url.ts';

const LOOPBACK = /^(localhost|127(\.\d+){3}|::1)$/;

export async function getCleartextWarnings(config: Config): Promise<readonly string[]> {
  return [
    await getCleartextWarning(config.kafkaUrl.reveal(), 'PARLEY_KAFKA_URL'),
    await getCleartextWarning(config.logUrl.reveal(), 'PARLEY_LOG_URL'),
    getGrpcWarning(config),
    ...config.pushRedisUrl.reveal().split(',').map(getPushRedisWarning),
    getHttpWarning(config.searchUrl.reveal(), 'PARLEY_SEARCH_URL'),
    getHttpWarning(config.searchPreviousUrl.reveal(), 'PARLEY_SEARCH_PREVIOUS_URL'),
    getHttpWarning(config.assistantUrl, 'PARLEY_ASSISTANT_URL'),
    getCassandraWarning(config.historyUrl.reveal()),
    ...config.edgeUpstreams.map(getUpstreamWarning),
  ].filter((warning) => warning !== undefined);
}

/** `setting` is the name used for the URL in the warning. Returns undefined if the URL is empty or invalid. */
export async function getCleartextWarning(
  url: string,
  setting: string,
): Promise<string | undefined> {
  return isKafkaUrl(url) ? getKafkaWarning(url, setting) : getPostgresWarning(url, setting);
}

function getGrpcWarning(config: Config): string | undefined {
  const { grpcHost, grpcTlsCertFile } = config;
  if (!hasRole(config, 'gateway') || grpcTlsCertFile !== '' || LOOPBACK.test(grpcHost))
    return undefined;
  return `the gRPC port accepts tokens and messages in cleartext on ${grpcHost}: set PARLEY_GRPC_TLS_CERT_FILE and PARLEY_GRPC_TLS_KEY_FILE, or keep the port on a private network`;
}

function getHttpWarning(url: string, setting: string): string | undefined {
  const parsed = URL.parse(url);
  if (parsed?.protocol !== 'http:' || LOOPBACK.test(parsed.hostname.replaceAll(/[[\]]/g, '')))
    return undefined;
  return `${setting} connects in cleartext to ${parsed.host}: use https:// to connect with TLS`;
}

function getPushRedisWarning(url: string): string | undefined {
  const parsed = URL.parse(url);
  if (parsed?.protocol !== 'redis:' || LOOPBACK.test(parsed.hostname.replaceAll(/[[\]]/g, '')))
    return undefined;
  return `PARLEY_PUSH_REDIS_URL connects in cleartext to ${parsed.host}: use rediss:// to connect with TLS`;
}

function getUpstreamWarning(url: string): string | undefined {
  const { protocol, host } = new URL(url);
  if (protocol === 'grpcs:' || LOOPBACK.test(parseHost(host))) return undefined;
  return `PARLEY_EDGE_UPSTREAMS sends passwords and messages in cleartext to ${host}: use grpcs:// to connect with TLS`;
}

function getCassandraWarning(url: string): string | undefined {
  const target = parseCassandraUrl(url);
  if (target === undefined || target.isTls) return undefined;
  const remote = target.hosts.find((host) => !LOOPBACK.test(parseHost(host)));
  return (
    remote &&
    `PARLEY_HISTORY_URL connects in cleartext to Cassandra at ${remote}: use cassandras:// to connect with TLS`
  );
}

function getKafkaWarning(url: string, setting: string): string | undefined {
  const { isTls, caFile, brokers } = parseKafkaUrl(url);
  if (isTls) return undefined;
  const advice = 'use kafkas:// to connect with TLS';
  if (caFile !== '')
    return `ca= in ${setting} has no effect, because kafka:// connects in cleartext: ${advice}`;
  const remote = brokers.find((broker) => !LOOPBACK.test(parseHost(broker)));
  return remote && `${setting} connects in cleartext to Kafka at ${remote}: ${advice}`;
}

async function getPostgresWarning(url: string, setting: string): Promise<string | undefined> {
  const target = parsePostgresUrl(url);
  if (target === undefined) return undefined;
  // Imported on demand, because a broker-only node does not otherwise load the PostgreSQL library.
  const { describeTlsRisk } = await import('../database/database-target.ts');
  const about = { setting, traffic: 'message log requests' };
  try {
    return target.urls
      .map((one) => describeTlsRisk({ url: one }, about))
      .find((risk) => risk !== undefined);
  } catch (error) {
    // If a certificate file cannot be read, the error is reported later, when the engine is opened.
    if (error instanceof ParleyError) return undefined;
    throw error;
  }
}
