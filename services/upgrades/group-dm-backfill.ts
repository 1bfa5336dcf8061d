/**
 * Converts the group DMs that earlier releases imported as ordinary groups. It visits each user's conversations once.
 * Every step is idempotent, so nodes may repeat each other's work.
 */
import type { Timers } from '../../core/clock.ts';
import { toParleyError, type ParleyError } from '../../core/errors.ts';
import { GROUP_DM_MEMBERS_MAX } from '../../core/rules/group-dm.ts';
import { encodeUuid, ID_BYTES, parseId, encodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import { isQuarantinedError } from '../../core/quarantine-error.ts';
import { SYSTEM_USER_ID } from '../../core/rules/system-user.ts';
import { MINUTE } from '../../core/units.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Conversation } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readText, readUserId, toUuid } from '../../platform/database/rows.ts';
import { Job } from '../../platform/jobs/job.ts';
import type { IdentityService } from '../accounts/identity/identity.ts';
import { ANONYMOUS_CALLER } from '../accounts/identity/nobody.ts';
import {
  encodeGroupDmAlias,
  encodeImportedGroupDm,
  NAME_SEPARATOR,
  wasGroupDm,
} from '../import-export/imported-group-dms.ts';
import { GROUP_DM_JOB } from './contract.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';

interface GroupDmBackfillOptions {
  readonly database: Pick<Database, 'query'>;
  readonly broker: BrokerClient;
  readonly identity: Pick<IdentityService, 'getUsers'>;
  readonly cluster: { readonly epoch: number };
  readonly timers: Timers;
  readonly log: Logger;
}

const USERS_AT_ONCE = 100;
const VISITED_MAX = 100_000;
const FAILED_MAX = 100;
const ROWS_MAX = 20;
const RETRY_MS = 2000;
const FIRST_KEY: Uint8Array = new Uint8Array(ID_BYTES);
const NEWEST = { through: 2 ** 40 - 2, changesThrough: 2 ** 40 - 1 };

const READ_POSITION: Statement = {
  name: 'group_dms_read_position',
  text: 'select position, finished_at is not null as is_finished from backfills where name = $1',
  isRead: true,
};
const SAVE_POSITION: Statement = {
  name: 'group_dms_save_position',
  text: `insert into backfills (name, position, finished_at) values ($1, $2, case when $3 then now() end)
    on conflict (name) do update set position = excluded.position, finished_at = excluded.finished_at
    where backfills.finished_at is null`,
};
const LIST_USERS: Statement = {
  name: 'group_dms_list_users',
  text: `select user_id from users where user_id > $1 and kind = 'person' and external_key is null
    order by user_id limit ${USERS_AT_ONCE}`,
  isRead: true,
};

export class GroupDmBackfill extends Job {
  readonly #options: GroupDmBackfillOptions;
  readonly #visited = new Set<string>();
  /** The conversations to retry after the scan, by ID. */
  readonly #failed = new Map<string, Uint8Array>();
  #isScanning = true;
  #position: string | undefined;
  /** The position is no longer saved after a skipped conversation, so the next start visits it again. */
  #hasSkipped = false;
  #hasConverted = false;

  constructor(options: GroupDmBackfillOptions) {
    super({ ...options, ...GROUP_DM_JOB, run: () => this.#runTurn() });
    this.#options = options;
  }

  async #runTurn(): Promise<number> {
    try {
      this.#isScanning &&= await this.#visitUsers();
      if (this.#isScanning) return 0;
      this.#visited.clear();
      for (const key of this.#failed.values()) if (!this.isStopped) await this.#visit(key);
      return this.#failed.size > 0 ? MINUTE : Infinity;
    } catch (thrown) {
      const { reason } = toParleyError(thrown);
      if (reason === 'SHARD_UNAVAILABLE') return RETRY_MS;
      throw thrown;
    }
  }

  /** Returns whether more users remain. */
  async #visitUsers(): Promise<boolean> {
    const { database, broker, cluster, log } = this.#options;
    // A restore starts a new epoch, and may bring back conversations from before the conversion.
    const name = `imported group DMs ${cluster.epoch}`;
    if (this.#position === undefined) {
      const [saved] = await database.query(READ_POSITION, [name]);
      if (saved?.['is_finished'] === true) return false;
      this.#position = saved === undefined ? encodeUuid(FIRST_KEY) : readText(saved, 'position');
    }
    const rows = await database.query(LIST_USERS, [this.#position]);
    for (const userId of rows.map((row) => readUserId(row))) {
      for (const key of await broker.listConversations(parseId('usr', userId, 'userId'))) {
        if (this.isStopped) return false;
        this.recordProgress();
        await this.#visit(key);
      }
      this.#position = toUuid('usr', userId);
    }
    const isLast = rows.length < USERS_AT_ONCE;
    if (!this.#hasSkipped) await database.query(SAVE_POSITION, [name, this.#position, isLast]);
    if (isLast && this.#hasConverted) log.info('finished converting imported group DMs');
    return !isLast;
  }

  async #visit(key: Uint8Array): Promise<void> {
    const id = encodeId('cnv', key);
    if (this.#visited.has(id)) return;
    try {
      const state = await this.#options.broker.journal.readState(key, NEWEST);
      const group = state?.conversation;
      if (group?.kind === 'group' && group.key === '' && group.creatorUserId !== SYSTEM_USER_ID)
        await this.#convert(key, group, state?.first ?? 1);
    } catch (thrown) {
      if (isQuarantinedError(thrown)) this.#hasSkipped = true;
      else if (toParleyError(thrown).reason !== 'CONVERSATION_UNKNOWN')
        return this.#postpone(id, key, toParleyError(thrown));
    }
    if (this.#failed.delete(id)) this.succeed(id);
    if (this.#visited.size >= VISITED_MAX) this.#visited.clear();
    this.#visited.add(id);
  }

  /** An outage affects many conversations, so the whole scan waits for it instead. */
  #postpone(id: string, key: Uint8Array, error: ParleyError): void {
    if (error.code === 'unavailable') throw error;
    if (this.#failed.size >= FAILED_MAX && !this.#failed.has(id)) throw error;
    this.#hasSkipped = true;
    this.#failed.set(id, key);
    this.fail(id, error.message);
  }

  async #convert(key: Uint8Array, group: Plain<Conversation>, first: number): Promise<void> {
    const { broker, identity, log } = this.#options;
    const { conversationId, epoch, creatorUserId, description, memberCount } = group;
    const cursor = { epoch, sequence: Math.max(0, first - 1) };
    const { rows } = await broker.pages.rows(key, { conversationId, cursor, limit: ROWS_MAX });
    // Retention may have removed the first row, which keeps the name and members of the import.
    const created = rows[0]?.body?.created;
    const name = created?.name ?? group.name;
    if (!name.includes(NAME_SEPARATOR)) return;
    const founderIds =
      created?.userIds ?? (await broker.listMembers(key)).map(({ userId }) => userId);
    if (founderIds.length > GROUP_DM_MEMBERS_MAX) return;
    const users = await identity.getUsers(ANONYMOUS_CALLER, [creatorUserId, ...founderIds]);
    const isImported =
      rows.some(({ body }) => body?.message?.origin !== undefined) ||
      users.some((user) => user.userId === creatorUserId && user.createTimeMs > group.createTimeMs);
    const founders = users.filter(({ userId }) => founderIds.includes(userId));
    const creator = parseId('usr', creatorUserId, 'creatorUserId');
    if (!isImported || !wasGroupDm({ key, creator, name, founders, description })) return;
    if (memberCount > GROUP_DM_MEMBERS_MAX) {
      const fields = { conversationId, members: memberCount };
      return log.warn(
        'an imported group DM has gained too many members, so it stays a group',
        fields,
      );
    }
    // The time of the newest row keeps the conversation's place in lists.
    await this.#propose(encodeImportedGroupDm(key), group.updateTimeMs);
    this.#hasConverted = true;
    if (!group.groupDm) log.info('converted an imported group to a group DM', { conversationId });
    const raws = founderIds.map((id) => parseId('usr', id, 'userIds'));
    const alias = encodeGroupDmAlias(key, raws);
    // A longer list of names includes deactivated users, whom the import left out.
    const isComplete = name.split(NAME_SEPARATOR).length <= raws.length;
    if (alias !== undefined && isComplete && !group.closed)
      await this.#propose(alias, group.updateTimeMs);
  }

  async #propose(command: Uint8Array, timeMs: number): Promise<void> {
    setOriginTime(command, timeMs);
    await this.#options.broker.propose(command);
  }
}
