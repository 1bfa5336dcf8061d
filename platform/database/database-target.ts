/**
 * The location of the accounts database and its TLS settings. `sslmode` values have the same meaning as in psql
 * (libpq), although the client library interprets them differently: `prefer` and `require` encrypt without verifying
 * the server's identity. Limitation: `prefer` fails where psql would fall back to cleartext.
 */
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import type pg from 'pg';
import { getErrorCode, ParleyError, wrapError } from '../../core/errors.ts';
import { parseHostUrls } from '../../core/postgres-hosts.ts';
import { decodeKeyFile } from '../../core/decode-text.ts';

/** A URL, or separate connection parameters for the embedded server. The password is never exposed. */
export type DatabaseTarget =
  | {
      readonly url: string;
      /** While this returns false, every query fails as it does during an outage. */
      readonly isReady?: (() => boolean) | undefined;
    }
  | {
      readonly host: string;
      readonly port: number;
      readonly user: string;
      readonly password: string;
      readonly database: string;
    };

/**
 * Placeholders that mean "no value" in the embedded server's target. If an option is empty, the library falls back to
 * environment variables (PGSSLMODE, PGOPTIONS and so on), which may be meant for other databases. Using a space
 * prevents that.
 */
const OWN = { ssl: false, sslnegotiation: 'postgres', options: ' ', replication: 'false' } as const;
const TLS_PARAMETERS = [
  ...['sslmode', 'ssl', 'sslnegotiation', 'uselibpqcompat'],
  ...['sslrootcert', 'sslcert', 'sslkey'],
] as const;

/** Returns one target for each host. Throws BAD_FIELD if the URL has an invalid host list. */
export function splitTarget(target: DatabaseTarget): readonly DatabaseTarget[] {
  if (!('url' in target)) return [target];
  const parsed = parseHostUrls(target.url);
  if ('problem' in parsed) throw new ParleyError('BAD_FIELD', parsed.problem);
  return parsed.urls.map((url) => ({ url }));
}

/** Returns the host and port of a single-host target, without credentials. */
export function describeHost(target: DatabaseTarget): string {
  return 'url' in target ? new URL(target.url).host : `${target.host}:${target.port}`;
}

/**
 * Builds the client library's config for a single host. `setting` is named in the error message if a file referenced by
 * the URL cannot be read.
 */
export function buildClientConfig(
  target: DatabaseTarget,
  setting = 'PARLEY_POSTGRES_URL',
): pg.ClientConfig {
  if (!('url' in target)) return { ...target, ...OWN };
  const { address, parameters } = splitUrl(target.url);
  const ssl = parseTlsOptions(parameters, setting);
  if (ssl === undefined) return { connectionString: target.url };
  const isDirect = parameters.get('sslnegotiation') === 'direct';
  for (const name of TLS_PARAMETERS) parameters.delete(name);
  const connectionString = `${address}?${parameters.toString()}`;
  return { connectionString, ssl, ...(isDirect ? { sslnegotiation: 'direct' } : {}) };
}

function splitUrl(url: string): { readonly address: string; readonly parameters: URLSearchParams } {
  const [address = '', query = ''] = url.split(/\?(.*)/s);
  return { address, parameters: new URLSearchParams(query) };
}

/** Returns undefined if the URL has no TLS parameters. */
function parseTlsOptions(
  parameters: URLSearchParams,
  setting: string,
): boolean | ConnectionOptions | undefined {
  const ssl = parameters.get('ssl');
  const files = readTlsFiles(parameters, setting);
  switch (parameters.get('sslmode')) {
    case 'disable':
      return false;
    case 'allow':
    case 'prefer':
    case 'no-verify':
      return { ...files, rejectUnauthorized: false };
    case 'require':
      return files.ca === undefined
        ? { ...files, rejectUnauthorized: false }
        : withoutHostCheck(files);
    case 'verify-ca':
      // Public CAs issue certificates to anyone, so without a custom CA the host name is verified too.
      return files.ca === undefined ? files : withoutHostCheck(files);
    case null:
      if (ssl === '0' || ssl === 'false') return false;
      if (ssl === 'no-verify') return { ...files, rejectUnauthorized: false };
      return ssl === null && Object.keys(files).length === 0 ? undefined : files;
    default:
      return files;
  }
}

/** Accepts any host name in a certificate issued by the given CA. */
function withoutHostCheck(files: ConnectionOptions): ConnectionOptions {
  return { ...files, checkServerIdentity: () => undefined };
}

function readTlsFiles(parameters: URLSearchParams, setting: string): ConnectionOptions {
  const read = (name: string): string | undefined => {
    const path = parameters.get(name) ?? '';
    // In libpq, `system` selects the system's trusted CAs, which is also the default without a file.
    if (path === '' || (name === 'sslrootcert' && path === 'system')) return undefined;
    try {
      return decodeKeyFile(readFileSync(path));
    } catch (cause) {
      const code = getErrorCode(cause) ?? 'error';
      throw wrapError(
        'BACKEND_UNAVAILABLE',
        `cannot read ${path}, set by ${name} in ${setting} (${code})`,
        cause,
      );
    }
  };
  const [ca, cert, key] = [read('sslrootcert'), read('sslcert'), read('sslkey')];
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
  };
}
