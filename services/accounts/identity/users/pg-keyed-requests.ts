/**
 * Stores the responses to requests that have an idempotency key. Keys and requests are stored as keyed hashes, and
 * responses are encrypted. All times come from the database's clock, so that nodes agree on them.
 */
import type { Database, Statement, Value } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { recordLeases } from '../../../../platform/jobs/lease-records.ts';

export interface KeyedRequest {
  readonly caller: string;
  readonly method: string;
  readonly key: string;
  /** Equal for requests with the same content. */
  readonly fingerprint: string;
}

export type KeyClaim =
  | {
      readonly state: 'claimed';
      readonly finish: (response: Uint8Array) => Promise<unknown>;
      readonly release: () => Promise<unknown>;
    }
  | { readonly state: 'done'; readonly response: Uint8Array }
  | { readonly state: 'running' | 'conflict' };

/** Responses contain profiles, which must not outlast an erasure for long. */
const RETENTION = "interval '1 hour'";
/** After this time, a retry takes over from an attempt that never finished. */
const LEASE = {
  table: 'keyed_requests',
  column: 'claimed_at',
  durationMs: 60_000,
  isStartTime: true,
};
const ROW = 'caller = $1 and method = $2 and request_key = $3';
/** Identifies an attempt, so that an attempt that lost its lease cannot change the row. */
const ATTEMPT = 'extract(epoch from claimed_at)::text';
const CLAIM: Statement = {
  name: 'keyed_requests_claim',
  text: `insert into keyed_requests as r (caller, method, request_key, request_hash, claimed_at)
    values ($1, $2, $3, $4, now())
    on conflict (caller, method, request_key) do update
      set request_hash = excluded.request_hash, result = null, claimed_at = now()
      where r.claimed_at < now() - case when r.result is null then interval '${LEASE.durationMs} ms' else ${RETENTION} end
    returning ${ATTEMPT} as attempt, claimed_at as lease_time`,
};
const FIND: Statement = {
  name: 'keyed_requests_find',
  text: `select request_hash, result from keyed_requests where ${ROW}`,
  isRead: true,
};
const FINISH: Statement = {
  name: 'keyed_requests_finish',
  text: `update keyed_requests set result = $5 where ${ROW} and ${ATTEMPT} = $4`,
};
const RELEASE: Statement = {
  name: 'keyed_requests_release',
  text: `delete from keyed_requests where ${ROW} and ${ATTEMPT} = $4`,
};
const PRUNED_AT_ONCE = 1000;
const PRUNE: Statement = {
  name: 'keyed_requests_prune',
  text: `delete from keyed_requests where ctid = any(array(
      select ctid from keyed_requests where claimed_at < now() - ${RETENTION}
      limit ${PRUNED_AT_ONCE} for update skip locked))
    returning 1`,
};

export class PgKeyedRequests {
  readonly #database: Database;
  readonly #cipher: FieldCipher;

  constructor(database: Database, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  /** Among concurrent requests with the same caller, method and key, only one gets `claimed`. */
  async claim({ caller, method, key, fingerprint }: KeyedRequest): Promise<KeyClaim> {
    const id = [caller, method, this.#cipher.hash('idempotency key', key).toString('hex')];
    const requestHash = this.#cipher.hash('keyed request', fingerprint).toString('hex');
    const place = `keyed request ${id.join(' ')}`;
    const claim = { ...CLAIM, text: recordLeases(CLAIM.text, LEASE) };
    const [claimed] = await this.#database.query(claim, [...id, requestHash]);
    if (claimed !== undefined) {
      const attempt: Value[] = [...id, String(claimed['attempt'])];
      return {
        state: 'claimed',
        finish: (response) => {
          const encrypted = this.#cipher.seal(place, Buffer.from(response).toString('base64'));
          return this.#database.query(FINISH, [...attempt, encrypted.toString('base64')]);
        },
        release: () => this.#database.query(RELEASE, attempt),
      };
    }
    const [row] = await this.#database.query(FIND, id);
    if (row !== undefined && row['request_hash'] !== requestHash) return { state: 'conflict' };
    const result = row?.['result'];
    if (typeof result !== 'string') return { state: 'running' };
    const response = String(this.#cipher.open(place, Buffer.from(result, 'base64')));
    return { state: 'done', response: Buffer.from(response, 'base64') };
  }

  async prune(): Promise<void> {
    for (let count = PRUNED_AT_ONCE; count === PRUNED_AT_ONCE;)
      count = (await this.#database.query(PRUNE, [])).length;
  }
}
