/** Opens the engine at PARLEY_LOG_URL. Drivers and their libraries are loaded on demand. */
import { ParleyError } from '../../core/errors.ts';
import { splitPostgresUrl } from '../../core/postgres-hosts.ts';
import { isKafkaUrl, parseKafkaUrl, getSecurityOptions } from '../outbound/kafka-url.ts';
import type { LogEngine } from '../../storage-engine/log-engines/contract.ts';
import { configError } from '../../storage-engine/log-engines/engine-errors.ts';
import type { LogDriver } from '../../storage-engine/log-engines/log-driver.ts';
import { RemoteLogEngine } from '../../storage-engine/log-engines/remote-log-engine.ts';
import { getErrno } from '../../storage-engine/storage-error.ts';

const SCHEMA = /^[a-z_][a-z0-9_]{0,62}$/;
const DEFAULT_SCHEMA = 'parley_log';

export function isLogUrl(url: string): boolean {
  return isKafkaUrl(url) || parsePostgresUrl(url) !== undefined;
}

/** Returns the URL without the user, password and options, for logs and display. */
export function toDisplayUrl(url: string): string {
  if (!isLogUrl(url)) return 'an invalid URL';
  return url.replace(/\?.*/s, '').replace(/\/\/.*@/s, '//');
}

/** Does not connect until `open` is called. Rejects with BAD_FIELD, without including the URL in the error. */
export async function openLogEngine(url: string): Promise<LogEngine> {
  return new RemoteLogEngine(
    await (isKafkaUrl(url) ? loadKafkaDriver(url) : loadPostgresDriver(url)),
  );
}

async function loadKafkaDriver(url: string): Promise<LogDriver> {
  const target = parseKafkaUrl(url);
  const { KafkaDriver } = await import('../../storage-engine/log-engines/kafka-driver.ts');
  try {
    return new KafkaDriver({ ...target, security: getSecurityOptions(target) });
  } catch (cause) {
    throw configError(
      `cannot read ${target.caFile}, the ca file in the log engine URL (${getErrno(cause)})`,
    );
  }
}

async function loadPostgresDriver(url: string): Promise<LogDriver> {
  const target = parsePostgresUrl(url);
  if (target === undefined)
    throw configError(
      'PARLEY_LOG_URL must be postgres://user:password@host,other/database?schema=name or kafka://user:password@host,other/prefix; in a password, encode / ? # @ % as %2F %3F %23 %40 %25',
    );
  const { buildClientConfig } = await import('../database/database-target.ts');
  const { PostgresDriver } = await import('../../storage-engine/log-engines/postgres-driver.ts');
  try {
    const hosts = target.urls.map((one) => buildClientConfig({ url: one }, 'the log engine URL'));
    return new PostgresDriver({ hosts, schema: target.schema });
  } catch (cause) {
    throw cause instanceof ParleyError ? configError(cause.message) : cause;
  }
}

/** Returns one URL per host, or undefined if the URL is malformed. */
export function parsePostgresUrl(url: string): { urls: string[]; schema: string } | undefined {
  const split = splitPostgresUrl(url);
  if (split === undefined) return undefined;
  const { addresses, options } = split;
  const schema = options.get('schema') ?? DEFAULT_SCHEMA;
  options.delete('schema');
  const urls = addresses.map((address) => `${address}?${options.toString()}`);
  return SCHEMA.test(schema) ? { urls, schema } : undefined;
}
