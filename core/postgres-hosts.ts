/**
 * Parses PostgreSQL URLs that list several hosts, and finds the primary among them. The accounts database and the log
 * engine share this file and supply their own connections.
 */

interface SqlClient {
  query(text: string): Promise<{ readonly rows: readonly Readonly<Record<string, unknown>>[] }>;
}

export interface HostFailure<Client> {
  readonly client: Client;
  readonly cause: unknown;
}

export interface PrimarySearch<Client> {
  readonly hostCount: number;
  /** The index of the host to try first. */
  readonly first: number;
  readonly create: (host: number) => Client;
  /** Connects, and rejects if the server cannot be used. It must have a deadline. */
  readonly open: (client: Client) => Promise<void>;
  /** Closes the connection immediately. It must be idempotent. */
  readonly drop: (client: Client) => void;
  readonly isStopped: () => boolean;
  /** Resolves when the next host should be tried in parallel. By default, each attempt must fail before the next starts. */
  readonly waitHeadStart?: () => Promise<void>;
  /** Resolves when a failed host should be tried again, while the search waits for others. By default, it is not. */
  readonly waitRetry?: () => Promise<void>;
}

interface Primary<Client> {
  readonly client: Client;
  readonly host: number;
}

/** The SQLSTATE read_only_sql_transaction. */
export const READ_ONLY = '25006';

/** The platform's URL parser does not accept multiple hosts. */
const POSTGRES =
  /^(postgres(?:ql)?:\/\/(?:[^\s/?#]*@)?)([^\s/?#@]*)(\/[^\s?#@]*)?(?:\?([^\s#]*))?$/;
const HOST = /^(\[[\da-f:.]+\]|[\w.%-]+)(:\d{1,5})?$/i;
const HOST_LIST = /^[^/]*\/\/(?:[^/?#]*@)?[^/?#@,]*,[^/?#@]*(?:[/?#]|$)/;
/** libpq also accepts lists in these parameters, which the client library would misread. */
const LIST_PARAMETER = /[?&](?:host|port)=[\w.:-]*,/;
const INVALID_HOSTS =
  'has an invalid host list: use postgresql://user:password@host:5432,other:5432/database; in a password, encode spaces and / ? # @ % as %20 %2F %3F %23 %40 %25';
const PRIMARY_ATTRIBUTES = new Set(['any', 'read-write', 'primary']);

/**
 * Splits a URL in libpq's syntax into one address per host, without the query, and the options that they share. Returns
 * undefined if the URL is malformed. If the URL does not have a host, `?host=` specifies the socket directory.
 */
export function splitPostgresUrl(
  url: string,
): { readonly addresses: readonly string[]; readonly options: URLSearchParams } | undefined {
  const [whole, head = '', named = '', path = '/', query = ''] = POSTGRES.exec(url) ?? [];
  const options = new URLSearchParams(query);
  const hosts = named === '' && options.has('host') ? ['localhost'] : named.split(',');
  // An unescaped ? in a password would cause the password to be parsed as a port and an option, and that port would
  // then be displayed.
  if ([...options.keys()].some((key) => key.includes('@'))) return undefined;
  const addresses = hosts.map((host) => `${head}${host}${path}`);
  const isValid =
    hosts.every((host) => HOST.test(host)) && addresses.every((one) => URL.canParse(one));
  return whole !== undefined && isValid && isDecodable(head + named + path)
    ? { addresses, options }
    : undefined;
}

/**
 * Returns one URL per host of the accounts database, or a problem that does not quote the URL. A URL with a single host
 * is returned unchanged, because the client library accepts more forms than `splitPostgresUrl` does.
 */
export function parseHostUrls(
  url: string,
): { readonly urls: readonly string[] } | { readonly problem: string } {
  const hasListParameter = LIST_PARAMETER.test(url);
  if (!HOST_LIST.test(url) && !hasListParameter) return { urls: [url] };
  const split = splitPostgresUrl(url);
  if (split === undefined || split.options.has('host') || hasListParameter)
    return { problem: `PARLEY_POSTGRES_URL ${INVALID_HOSTS}` };
  const { addresses, options } = split;
  if (!PRIMARY_ATTRIBUTES.has(options.get('target_session_attrs') ?? 'any'))
    return {
      problem:
        'PARLEY_POSTGRES_URL must select the primary: set target_session_attrs to read-write or primary, or remove it',
    };
  return { urls: addresses.map((address) => `${address}?${options.toString()}`) };
}

/** Like `parseHostUrls`, for the standbys of the accounts database. */
export function parseStandbyUrls(url: string): ReturnType<typeof parseHostUrls> {
  const split = splitPostgresUrl(url);
  if (
    split === undefined ||
    LIST_PARAMETER.test(url) ||
    (HOST_LIST.test(url) && split.options.has('host'))
  )
    return { problem: `PARLEY_POSTGRES_STANDBY_URL ${INVALID_HOSTS}` };
  return { urls: split.addresses.map((address) => `${address}?${split.options.toString()}`) };
}

/** Rejects with the code `READ_ONLY` on a standby, and on a server where `default_transaction_read_only` is on. */
export async function requireWritable(client: SqlClient): Promise<void> {
  const { rows } = await client.query('show transaction_read_only');
  if (rows[0]?.['transaction_read_only'] !== 'off')
    throw Object.assign(new Error('the server is read-only'), { code: READ_ONLY });
}

/** Returns the first connection that opens, or the failures once every host has failed. All other connections are dropped. */
export async function findPrimary<Client>(
  search: PrimarySearch<Client>,
): Promise<Primary<Client> | { readonly failures: readonly HostFailure<Client>[] }> {
  const { hostCount, first, create, open, drop, isStopped, waitHeadStart, waitRetry } = search;
  const clients: Client[] = [];
  const opened: Primary<Client>[] = [];
  const failures: HostFailure<Client>[] = [];
  const attempts: Promise<void>[] = [];
  let notifyOpened = (): void => undefined;
  const anyOpened = new Promise<void>((resolve) => (notifyOpened = resolve));
  let isOver = false;
  const tryHost = async (host: number): Promise<void> => {
    const client = create(host);
    clients.push(client);
    try {
      await open(client);
      opened.push({ client, host });
      notifyOpened();
    } catch (cause) {
      drop(client);
      failures.push({ client, cause });
      void waitRetry?.().then(() => (isOver || isStopped() ? undefined : tryHost(host)));
    }
  };
  for (let tried = 0; tried < hostCount && opened.length === 0 && !isStopped(); tried++) {
    const attempt = tryHost((first + tried) % hostCount);
    attempts.push(attempt);
    await Promise.race([attempt, anyOpened, waitHeadStart?.() ?? attempt]);
  }
  await Promise.race([anyOpened, Promise.all(attempts)]);
  isOver = true;
  const [primary] = opened;
  for (const client of clients) if (client !== primary?.client) drop(client);
  return primary ?? { failures };
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
