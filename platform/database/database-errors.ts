/** Converts errors from PostgreSQL, connection poolers and the client library, and explains their causes. */
import {
  diagnoseNetworkError,
  diagnoseTimeout,
  type Diagnosis,
} from '../../core/monitoring/diagnosis.ts';
import { getErrorCode, ParleyError, wrapError } from '../../core/errors.ts';

const URL_SETTING = 'PARLEY_POSTGRES_URL';
const TIMED_OUT = /timeout exceeded when trying to connect|connection timeout|Query read timeout/;
const CHECK_LOGIN = `check the user and password in ${URL_SETTING}`;
const POOLER: Diagnosis = {
  cause: 'a connection pooler does not support prepared statements',
  fix: `use session pooling, set max_prepared_statements in PgBouncer 1.21 or newer, or point ${URL_SETTING} at PostgreSQL itself`,
};

/** Keyed by SQLSTATE. PostgreSQL's own messages are not included, because they can quote values and clients see these errors. */
const SQL_STATES: Readonly<Partial<Record<string, Diagnosis>>> = {
  '25006': { cause: 'the server is read-only', fix: `point ${URL_SETTING} at the primary` },
  '26000': POOLER,
  '28000': {
    cause: 'the server does not allow this user from this host',
    fix: `check pg_hba.conf, and the user and sslmode in ${URL_SETTING}`,
  },
  '28P01': { cause: 'password authentication failed', fix: CHECK_LOGIN },
  '3D000': {
    cause: 'the database does not exist',
    fix: `create it, or correct its name in ${URL_SETTING}`,
  },
  '3F000': {
    cause: 'a schema is missing or not accessible',
    fix: `run GRANT USAGE, CREATE ON SCHEMA public for the user in ${URL_SETTING}, and check its search_path`,
  },
  '42501': {
    cause: 'permission denied',
    fix: `make the user in ${URL_SETTING} the owner of the database and its tables; since PostgreSQL 15, GRANT ALL ON DATABASE also needs GRANT CREATE ON SCHEMA public`,
  },
  '42P05': POOLER,
  '53100': { cause: 'its disk is full', fix: 'free disk space on the database server' },
  '53300': {
    cause: 'it has too many connections',
    fix: 'raise max_connections, or lower PARLEY_POSTGRES_POOL_MAX',
  },
  '57P03': { cause: 'it is starting or shutting down', fix: 'wait, or read its log' },
};

/** These errors are visible to clients, so the pooler's own message is only shown by `parley doctor`. */
const POOLER_ERROR: Diagnosis = {
  cause: 'the server or its pooler rejected the request (08P01)',
  fix: 'run parley doctor for its message',
};

/** Converts any database failure other than a unique violation to a ParleyError. */
export function toDatabaseError(cause: unknown): ParleyError {
  const code = getErrorCode(cause) ?? '';
  const tls = describeTlsError(cause, code);
  if (tls !== undefined)
    return new ParleyError('BACKEND_UNAVAILABLE', tls, {}, { cause, retryAfterMs: 1_000 });
  const isTransient = isConnectionLoss(cause) || isPassing(code);
  const known = code === '08P01' ? POOLER_ERROR : diagnoseServerError(cause);
  if (known === undefined && !isTransient)
    return wrapError(
      'INVARIANT',
      `the accounts database rejected a statement (${code}); see PostgreSQL's log`,
      cause,
    );
  const reason =
    known === undefined ? diagnoseDatabaseError(cause).cause : `${known.cause}; ${known.fix}`;
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    `the accounts database cannot be used: ${reason}`,
    {},
    { cause, ...(isTransient ? { retryAfterMs: 1_000 } : {}) },
  );
}

/** Diagnoses an error from the client library. */
export function diagnoseDatabaseError(error: unknown): Diagnosis {
  if (error instanceof Error && TIMED_OUT.test(error.message)) return diagnoseTimeout();
  if (error instanceof Error && /does not support SSL/.test(error.message))
    return {
      cause: 'it does not support TLS',
      fix: 'enable TLS on the server, or use sslmode=disable',
    };
  return (
    diagnoseServerError(error) ??
    diagnoseNetworkError(error, `add sslrootcert=<CA file> to ${URL_SETTING}`) ?? {
      cause:
        getErrorCode(error) === undefined
          ? 'the connection was lost'
          : `error ${getErrorCode(error)}`,
      fix: 'read the log of the database server',
    }
  );
}

function diagnoseServerError(error: unknown): Diagnosis | undefined {
  if (!(error instanceof Error)) return undefined;
  const code = getErrorCode(error) ?? '';
  // PgBouncer reports all of its own errors under this code.
  if (code === '08P01')
    return {
      cause: `the server or its pooler reported "${error.message.slice(0, 100)}" (${code})`,
      fix: `check ${URL_SETTING} against the pooler's configuration`,
    };
  // The library does not have an error code for this.
  if (/password must be a/.test(error.message))
    return { cause: 'the server requires a password', fix: CHECK_LOGIN };
  return diagnoseSqlState(code);
}

export function diagnoseSqlState(code: string): Diagnosis | undefined {
  const known = SQL_STATES[code];
  return known && { cause: `${known.cause} (${code})`, fix: known.fix };
}

/** Matches OpenSSL verification codes and Node's own codes. pg does not have an error code for a server without TLS. */
function describeTlsError(cause: unknown, code: string): string | undefined {
  if (/CERT|^UNABLE_TO_|^INVALID_(CA|PURPOSE)$|^HOSTNAME_MISMATCH$/.test(code))
    return `the certificate of the accounts database was rejected (${code}): add sslrootcert=<CA file> to PARLEY_POSTGRES_URL, and use the host name in the certificate`;
  if (/^ERR_SSL_|^EPROTO$/.test(code))
    return `cannot establish a TLS connection to the accounts database (${code})`;
  return cause instanceof Error && /does not support SSL/.test(cause.message)
    ? 'the accounts database does not support TLS, which PARLEY_POSTGRES_URL or PGSSLMODE requires: enable TLS, or use sslmode=disable'
    : undefined;
}

/**
 * Transient SQLSTATE classes: 08 (connection), 25006 (read-only, as on a standby), 28 and 3D (seen while the database
 * is being set up), 40 (conflicts), 53 (resources), 55 (object in use), 57 (operator intervention) and 58 (system
 * error).
 */
function isPassing(code: string): boolean {
  return /^(08|28|3D|40|53|55|57|58)...$|^25006$/.test(code);
}

/** Matches the connection limits of PostgreSQL and of PgBouncer, which uses one code for all of its errors. */
export function isConnectionLimit(cause: unknown): boolean {
  const code = getErrorCode(cause);
  if (code !== '08P01') return code === '53300';
  return (
    cause instanceof Error &&
    /no more connections allowed|client connections exceeded/.test(cause.message)
  );
}

export function isConnectionLoss(cause: unknown): boolean {
  const code = getErrorCode(cause) ?? '';
  if (/^(ECONN|ENOENT$|EPIPE$|ETIMEDOUT$|EHOSTUNREACH$|ENETUNREACH$|ENOTFOUND$|EAI_)/.test(code))
    return true;
  if (/^57P0[123]$|^25P03$|^08/.test(code)) return true;
  // pg does not have error codes for these.
  return (
    cause instanceof Error &&
    /Connection terminated|timeout exceeded when trying to connect|Query read timeout|Client has encountered a connection error/.test(
      cause.message,
    )
  );
}
