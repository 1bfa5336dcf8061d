/** Stores service tokens in PostgreSQL, and derives their suspension from their creator's account. */
import type { UserId } from '../../../../core/ids.ts';
import type { Database, Row, Statement } from '../../../../platform/database/database.ts';
import {
  readNumber,
  readOptionalTime,
  readText,
  readTime,
  readUserId,
} from '../../../../platform/database/rows.ts';
import { CREATOR_HAS_LEFT, SUSPENDED_AT } from '../users/account-state.ts';
import { SERVICE_SCOPES, type ServiceToken } from '../contract.ts';
import { PASSIVE_SCOPES } from './token-reach.ts';
import { toOptionalUuid } from '../invitations/pg-invite-queue.ts';

/** A named application's backend and the edges serve customers, so they keep working when an admin leaves. */
const FOLLOWS_CREATOR = `(created_by is not null and application_id = 0 and revoked_at is null
  and not string_to_array(scopes, ' ') <@ '{${PASSIVE_SCOPES.join(',')}}')`;
const IS_SUSPENDED = `(${FOLLOWS_CREATOR} and ${CREATOR_HAS_LEFT})`;
/** A subquery with one row for each suspended token. */
export const SUSPENSIONS: string = `(select ${SUSPENDED_AT} as suspended_at from service_tokens where ${IS_SUSPENDED}) suspensions`;

export const TOKEN_COLUMNS: string = `token_id, name, scopes, application_id, created_at, revoked_at, created_by,
  attributed_at, last_used_at, ${FOLLOWS_CREATOR} as follows_creator, ${IS_SUSPENDED} as is_suspended`;

/** Takes an application's number and the time, and returns the `token_id` of each token that was active. */
export const REVOKE_APPLICATION_TOKENS: Statement = {
  name: 'applications_revoke_tokens',
  text: `update service_tokens set revoked_at = $2 where application_id = $1 and revoked_at is null
    returning token_id`,
};
export const LAST_TOKEN_REVOCATION = 'select max(revoked_at) from service_tokens';
export const ACTIVE_TOKENS = 'service_tokens where revoked_at is null';

function select(name: string, condition: string): Statement {
  const text = `select ${TOKEN_COLUMNS} from service_tokens where ${condition}`;
  return { name: `service_tokens_${name}`, text, isRead: true };
}

const FIND = select('find', 'token_hash = $1');
const GET = select('get', 'token_id = $1');
const LIST = select('list', 'true order by created_at, token_id');
const LIST_UNATTRIBUTED = select('unattributed', 'attributed_at is null order by token_id');
const INSERT_INTO = `insert into service_tokens
  (token_id, token_hash, created_at, attributed_at, created_by, name, scopes, application_id)`;
const INSERT: Statement = {
  name: 'service_tokens_insert',
  text: `${INSERT_INTO} values ($1, $2, $3, $3, $4, $5, $6, $7) returning ${TOKEN_COLUMNS}`,
};
const REPLACE: Statement = {
  name: 'service_tokens_replace',
  text: `with replaced as (update service_tokens set revoked_at = $3 where token_id = $5 and revoked_at is null
      returning name, scopes, application_id)
    ${INSERT_INTO} select $1, $2, $3, $3, $4, name, scopes, application_id from replaced
    returning ${TOKEN_COLUMNS}`,
};
const REVOKE: Statement = {
  name: 'service_tokens_revoke',
  text: `update service_tokens set revoked_at = coalesce(revoked_at, $2)
    where token_id = $1 returning ${TOKEN_COLUMNS}`,
};
const ATTRIBUTE: Statement = {
  name: 'service_tokens_attribute',
  text: `update service_tokens set created_by = $2, attributed_at = now()
    where token_id = $1 and attributed_at is null`,
};
const RECORD_USE: Statement = {
  name: 'service_tokens_record_use',
  text: 'update service_tokens set last_used_at = greatest(last_used_at, $2) where token_id = $1',
};

export interface NewSecret {
  readonly tokenId: string;
  readonly hash: Uint8Array;
  readonly timeMs: number;
  readonly creatorId: UserId | undefined;
}

export class PgServiceTokens {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  async insert(
    secret: NewSecret,
    { name, scopes, application }: Pick<ServiceToken, 'name' | 'scopes' | 'application'>,
  ): Promise<ServiceToken> {
    const values = [...toValues(secret), name, scopes.join(' '), application];
    const [row = {}] = await this.#database.query(INSERT, values);
    return toServiceToken(row);
  }

  /** Revokes a token and returns its copy with the new secret. Returns undefined if the token is unknown or revoked. */
  replace(tokenId: string, secret: NewSecret): Promise<ServiceToken | undefined> {
    return this.#queryOne(REPLACE, [...toValues(secret), tokenId]);
  }

  find(hash: Uint8Array): Promise<ServiceToken | undefined> {
    return this.#queryOne(FIND, [Buffer.from(hash)]);
  }

  get(tokenId: string): Promise<ServiceToken | undefined> {
    return this.#queryOne(GET, [tokenId]);
  }

  async list(): Promise<readonly ServiceToken[]> {
    return (await this.#database.query(LIST, [])).map(toServiceToken);
  }

  async listUnattributed(): Promise<readonly ServiceToken[]> {
    return (await this.#database.query(LIST_UNATTRIBUTED, [])).map(toServiceToken);
  }

  revoke(tokenId: string, timeMs: number): Promise<ServiceToken | undefined> {
    return this.#queryOne(REVOKE, [tokenId, new Date(timeMs)]);
  }

  async attribute(tokenId: string, creatorId: UserId | undefined): Promise<void> {
    await this.#database.query(ATTRIBUTE, [tokenId, toOptionalUuid(creatorId)]);
  }

  async recordUse(tokenId: string, timeMs: number): Promise<void> {
    await this.#database.query(RECORD_USE, [tokenId, new Date(timeMs)]);
  }

  async #queryOne(...query: Parameters<Database['query']>): Promise<ServiceToken | undefined> {
    const [row] = await this.#database.query(...query);
    return row === undefined ? undefined : toServiceToken(row);
  }
}

function toValues({ tokenId, hash, timeMs, creatorId }: NewSecret) {
  return [tokenId, Buffer.from(hash), new Date(timeMs), toOptionalUuid(creatorId)];
}

export function toServiceToken(row: Row): ServiceToken {
  const scopes = readText(row, 'scopes').split(' ');
  const revokeTimeMs = readOptionalTime(row, 'revoked_at');
  const lastUseTimeMs = readOptionalTime(row, 'last_used_at');
  return {
    tokenId: readText(row, 'token_id'),
    name: readText(row, 'name'),
    scopes: SERVICE_SCOPES.filter((scope) => scopes.includes(scope)),
    application: readNumber(row, 'application_id'),
    createTimeMs: readTime(row, 'created_at'),
    ...(revokeTimeMs === undefined ? {} : { revokeTimeMs }),
    ...(lastUseTimeMs === undefined ? {} : { lastUseTimeMs }),
    ...(row['created_by'] !== null && { creatorId: readUserId(row, 'created_by') }),
    ...(row['attributed_at'] === null && { isUnattributed: true }),
    ...(row['follows_creator'] === true && { followsCreator: true }),
    ...(row['is_suspended'] === true && { suspended: true }),
  };
}
