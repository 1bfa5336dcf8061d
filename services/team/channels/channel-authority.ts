/** Reserves channel names, and decides and records who manages a channel as a server admin. */
import { createHmac } from 'node:crypto';
import type {
  AdminOverride,
  ChannelOperations,
  NameReservation,
  WantedName,
} from '../../../api/routines/channel-operations.ts';
import { toChannelNameKey } from '../../../core/rules/channel-rules.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError, retryError } from '../../../core/errors.ts';
import type { ShardCount } from '../../../core/shard-count.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';
import { buildAccountState } from '../../accounts/identity/users/account-state.ts';
import type { Database, Statement } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface ChannelAuthorityOptions {
  readonly database: Pick<Database, 'query'>;
  readonly broker: Pick<BrokerClient, 'findChannels'>;
  readonly shards: ShardCount;
  readonly audit: Pick<AuditLog, 'record'>;
  readonly hashKey: Uint8Array;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** The log accepts a claim for this long. The row lasts twice as long, to allow for clock skew and a slow commit. */
const CLAIM_MS = 30_000;
const RETRY_MS = 50;
const ATTEMPTS_MAX = 40;
/** Earlier versions allowed duplicates. */
const DUPLICATES_MAX = 100;
const TARGETS_MAX = 100;

/** Concurrent requests for one conversation share the row, so that a retry after a crash does not have to wait. */
const RESERVE: Statement = {
  name: 'channels_reserve_name',
  text: `insert into channel_name_claims as c (name_hash, conversation_id, holders, expires_at)
    values ($1, $2, 1, now() + interval '${2 * CLAIM_MS} milliseconds')
    on conflict (name_hash) do update
      set conversation_id = $2, expires_at = excluded.expires_at,
        holders = case when c.expires_at < now() then 1 else c.holders + 1 end
      where c.holders = 0 or c.expires_at < now() or c.conversation_id = $2
    returning 1`,
};
const RELEASE: Statement = {
  name: 'channels_release_name',
  text: `update channel_name_claims set holders = holders - 1
    where name_hash = $1 and conversation_id = $2 and holders > 0`,
};
const PRUNE: Statement = {
  name: 'channels_prune_names',
  text: `delete from channel_name_claims where name_hash in
    (select name_hash from channel_name_claims where holders = 0 or expires_at < now() for update skip locked)`,
};
const FIND_ADMIN: Statement = {
  name: 'channels_find_admin',
  text: `select 1 from users where user_id = $1 and role = 'admin' and ${buildAccountState('$1')} <> 'disabled'`,
  isRead: true,
};

export class ChannelAuthority implements ChannelOperations {
  readonly #options: ChannelAuthorityOptions;

  constructor(options: ChannelAuthorityOptions) {
    this.#options = options;
  }

  /** Waits for a competing request, because that request may fail and leave the name free. */
  async reserveName(wanted: WantedName): Promise<NameReservation> {
    const { database, clock, timers } = this.#options;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const reservation = { ...wanted, untilMs: Math.floor(clock.nowMs()) + CLAIM_MS };
      const isHeld = (await database.query(RESERVE, this.#toKey(wanted))).length > 0;
      await this.#requireUnlisted(wanted).catch(async (error: unknown) => {
        if (isHeld) await this.releaseName(reservation);
        throw error;
      });
      if (isHeld) return reservation;
      await new Promise<void>((resume) => timers.after(RETRY_MS, resume));
    }
    throw retryError(
      'OVERLOADED',
      'another request has reserved this channel name: try again in a minute, or choose another name',
      5_000,
    );
  }

  async releaseName(reservation: NameReservation): Promise<void> {
    const { database, clock } = this.#options;
    // The row may belong to a later request by now.
    if (clock.nowMs() > reservation.untilMs) return;
    await database
      .query(RELEASE, this.#toKey(reservation))
      .then(() => database.query(PRUNE, []))
      .catch(() => undefined);
  }

  isServerAdmin(userId: string): Promise<boolean> {
    return isServerAdmin(this.#options.database, userId);
  }

  async recordOverride({ action, targets, ...override }: AdminOverride): Promise<void> {
    await this.#options.audit.record({
      act: 'channel.admin-override',
      by: override.userId,
      from: override.deviceId,
      about: override.conversationId,
      outcome: 'done',
      details: { action, ...(targets.length > 0 && { targets: targets.slice(0, TARGETS_MAX) }) },
    });
  }

  async #requireUnlisted({ conversationId, name }: WantedName): Promise<void> {
    const { broker, shards } = this.#options;
    const search = { query: name, exact: true, limit: DUPLICATES_MAX };
    const listed = await broker.findChannels(shards, search);
    if (listed.length > 0 && !listed.includes(conversationId))
      throw new ParleyError(
        'BAD_FIELD',
        'a channel with this name already exists: choose another name',
        { field: 'name', rule: 'taken' },
      );
  }

  #toKey({ conversationId, name }: WantedName): readonly [Uint8Array, string] {
    const hmac = createHmac('sha256', this.#options.hashKey);
    return [hmac.update(`channel name ${toChannelNameKey(name)}`).digest(), conversationId];
  }
}

export async function isServerAdmin(
  database: Pick<Database, 'query'>,
  userId: string,
): Promise<boolean> {
  return (await database.query(FIND_ADMIN, [toUuid('usr', userId)])).length > 0;
}
