/** Parses PARLEY_SEARCH_URL: `https://user:password@host:9200/prefix?shards=4&replicas=1&ca=/file`. */
import { ParleyError } from '../../core/errors.ts';

export interface SearchTarget {
  readonly origin: string;
  /** The prefix for index names. */
  readonly prefix: string;
  /** The Authorization header, or an empty string. */
  readonly authorization: string;
  /** A PEM file with the CA that signed the server's certificate. If empty, the public CAs are used. */
  readonly caFile: string;
  /** The number of primary shards of a new index. */
  readonly shards: number;
  /** The maximum number of replicas per shard of a new index. A smaller cluster has fewer. */
  readonly replicas: number;
}

const PREFIX = /^[a-z\d][a-z\d_-]{0,99}$/;
const API_KEY = /^[\w+/-]+={0,2}$/;
const REPLICAS = /^\d$/;
const SHARDS_DEFAULT = 4;
const SHARDS_MAX = 1_024;

export function isSearchUrl(text: string): boolean {
  try {
    parseSearchUrl(text);
    return true;
  } catch {
    return false;
  }
}

/** Throws without revealing any part of the URL. */
export function parseSearchUrl(text: string): SearchTarget {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.hash !== '') throw invalidUrlError();
  const { origin, username, password, searchParams } = url;
  const prefix = url.pathname.slice(1) || 'parley';
  const shards = Number(searchParams.get('shards') ?? SHARDS_DEFAULT);
  const replicas = searchParams.get('replicas') ?? '1';
  const allowed = ['shards', 'replicas', 'api_key', ...(url.protocol === 'https:' ? ['ca'] : [])];
  // A key is Base64, and a query string decodes its plus signs as spaces.
  const apiKey = searchParams.get('api_key')?.replaceAll(' ', '+');
  const login = decodeURIComponent(`${username}:${password}`);
  const isValid =
    (apiKey === undefined || (API_KEY.test(apiKey) && login === ':')) &&
    PREFIX.test(prefix) &&
    REPLICAS.test(replicas) &&
    Number.isInteger(shards) &&
    shards >= 1 &&
    shards <= SHARDS_MAX &&
    [...searchParams.keys()].every((key) => allowed.includes(key));
  if (!isValid) throw invalidUrlError();
  const basic = login === ':' ? '' : `Basic ${Buffer.from(login).toString('base64')}`;
  const authorization = apiKey === undefined ? basic : `ApiKey ${apiKey}`;
  const caFile = searchParams.get('ca') ?? '';
  return { origin, prefix, authorization, caFile, shards, replicas: Number(replicas) };
}

function invalidUrlError(): ParleyError {
  return new ParleyError('BAD_FIELD', 'invalid search URL', { field: 'searchUrl' });
}
