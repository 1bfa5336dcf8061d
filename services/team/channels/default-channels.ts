/** Lets server admins choose the default channels, and adds each new user to them once. */
import type { Timers } from '../../../core/clock.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { ParleyError } from '../../../core/errors.ts';
import { parseId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { ShardCount } from '../../../core/shard-count.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { SetDefaultChannelRequest } from '../../../proto/gen/parley/client/v1/channels_pb.ts';
import type { Database, Statement } from '../../../platform/database/database.ts';
import { readUserId, toUuid } from '../../../platform/database/rows.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import {
  type WorkspaceHandlers,
  type WorkspaceService,
  DEFAULT_CHANNELS_JOB,
} from '../contract.ts';
import { isQuarantinedError } from '../../../core/quarantine-error.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../platform/jobs/triggered-job.ts';
import { runEach } from '../../../platform/jobs/run-each.ts';
import { isServerAdmin } from './channel-authority.ts';
import {
  clearSkipped,
  countSkipped,
  listSkipped,
  markSkipped,
  SKIPPED_USERS,
} from './skipped-users.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface DefaultChannelsOptions {
  readonly database: Database;
  readonly broker: BrokerClient;
  readonly shards: ShardCount;
  readonly isEnabled: () => boolean;
  readonly probe: WorkProbe;
  readonly timers: Timers;
  readonly log: Logger;
}

export const DEFAULTS_MAX = 20;
const USERS_AT_ONCE = 100;
const RETRY_MS = 3_000;
/** A position past the end of any log, so that the response has no members. */
const END = { through: 2 ** 40, changesThrough: 2 ** 40 };
/** Retrying would not help after these errors: the channel is private or archived, or the user is banned. */
const FINAL_REASONS: ReadonlySet<string> = new Set([
  'CONVERSATION_UNKNOWN',
  'CONVERSATION_CLOSED',
  'MESSAGE_REFUSED',
  'NOT_A_MEMBER',
]);

const NEW_USERS = `users where awaits_channels and kind = 'person' and external_key is null and suspended_at is null`;
const LIST_NEW: Statement = {
  name: 'channels_new_users',
  text: `select user_id from ${NEW_USERS} limit ${USERS_AT_ONCE}`,
  isRead: true,
};
const MARK_JOINED: Statement = {
  name: 'channels_mark_joined',
  text: `update users set awaits_channels = false where user_id in
    (select user_id from users where user_id = any($1::uuid[]) for no key update skip locked) returning 1`,
};

export class DefaultChannels implements WorkspaceService {
  readonly handlers: WorkspaceHandlers<'Channels'> = {
    'Channels.SetDefault': (request, caller) => this.#setDefault(request, caller),
  };
  readonly #options: DefaultChannelsOptions;
  readonly #jobs: readonly Job[];

  constructor(options: DefaultChannelsOptions) {
    const { probe, timers, log } = options;
    this.#options = options;
    const shared = { ...DEFAULT_CHANNELS_JOB, timers, log, firstWait: 0 };
    this.#jobs = [
      new TriggeredJob(probe.whenExists(NEW_USERS), { ...shared, run: () => this.#addNewUsers() }),
      new TriggeredJob(probe.whenExists(SKIPPED_USERS), {
        ...shared,
        run: () => this.#addSkippedUsers(),
      }),
    ];
  }

  start(): void {
    for (const job of this.#jobs) job.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.stop()));
  }

  async #setDefault(
    { conversationId, isDefault }: Plain<SetDefaultChannelRequest>,
    caller: Caller,
  ): Promise<object> {
    const { database, broker } = this.#options;
    const key = parseId('cnv', conversationId, 'conversationId');
    if (!(await isServerAdmin(database, caller.userId)))
      throw new ParleyError('ROLE_REQUIRED', 'only server admins can choose default channels');
    const defaults = isDefault ? await this.#listDefaults() : [];
    if (defaults.length >= DEFAULTS_MAX && !defaults.includes(conversationId))
      throw new ParleyError(
        'QUOTA_EXCEEDED',
        `a server can have at most ${DEFAULTS_MAX} default channels: remove one first`,
      );
    const header = { timeMs: 0, key, caller: NO_ID, ifVersion: 0 };
    await broker.propose(
      encodeCommand({
        kind: COMMAND_KIND.updateConversation,
        ...header,
        properties: { isDefault },
      }),
    );
    return {};
  }

  /** Returns 0 if more users wait. Nodes may repeat each other's work, because an automatic join skips former members. */
  async #addNewUsers(): Promise<number | undefined> {
    const { database, isEnabled, log } = this.#options;
    const users = (await database.query(LIST_NEW, [])).map((row) => readUserId(row));
    if (users.length === 0) return undefined;
    await runEach(isEnabled() ? await this.#listDefaults() : [], async (conversationId) => {
      // The other job repeats and reports failed joins. Throwing here would block the users after this batch.
      const done = await this.#joinAll(conversationId, users, []);
      const skipped = users.filter((userId) => !done.includes(userId));
      if (skipped.length === 0) return;
      await markSkipped(database, conversationId, skipped);
      log.warn(
        'a default channel is full, quarantined or unavailable, so new users will join it later: run parley doctor',
        { conversationId, users: skipped.length },
      );
    });
    const marked = await database.query(MARK_JOINED, [
      users.map((userId) => toUuid('usr', userId)),
    ]);
    // Every row is locked, so the next turn would list the same users.
    if (marked.length === 0 && users.length === USERS_AT_ONCE) return RETRY_MS;
    return users.length === USERS_AT_ONCE ? 0 : undefined;
  }

  /** Returns the delay until the next attempt, or undefined if nobody is waiting. */
  async #addSkippedUsers(): Promise<number | undefined> {
    const { database, isEnabled, log } = this.#options;
    const channels = await countSkipped(database);
    if (channels.length === 0) return undefined;
    const defaults = isEnabled() ? await this.#listDefaults() : [];
    let delayMs = RETRY_MS;
    const errors: unknown[] = [];
    await runEach(channels, async ({ conversationId }) => {
      const isDefault = defaults.includes(conversationId);
      const limit = isDefault ? await this.#countFreePlaces(conversationId) : USERS_AT_ONCE;
      if (limit <= 0) return;
      const users = await listSkipped(database, conversationId, Math.min(limit, USERS_AT_ONCE));
      const done = isDefault ? await this.#joinAll(conversationId, users, errors) : users;
      if (done.length === 0) return;
      await clearSkipped(database, conversationId, done);
      if (isDefault)
        log.info('added waiting users to a default channel', {
          conversationId,
          users: done.length,
        });
      delayMs = 0;
    });
    if (errors.length > 0) throw errors[0];
    return delayMs;
  }

  /** Every rejected join would add an entry to the shard's log. */
  async #countFreePlaces(conversationId: string): Promise<number> {
    const { broker } = this.#options;
    const key = parseId('cnv', conversationId, 'conversationId');
    if (await broker.isQuarantined(key)) return 0;
    const { membersMax = 0, memberCount = 0 } =
      (await broker.journal.readState(key, END))?.conversation ?? {};
    return membersMax - memberCount;
  }

  /** Returns the users who need no further attempt, and adds unexpected failures to `errors`. */
  async #joinAll(
    conversationId: string,
    users: readonly string[],
    errors: unknown[],
  ): Promise<readonly string[]> {
    const key = parseId('cnv', conversationId, 'conversationId');
    const isDone = await Promise.all(
      users.map((userId) =>
        this.#join(key, userId).catch((error: unknown) => void errors.push(error)),
      ),
    );
    return users.filter((_, i) => isDone[i] === true);
  }

  async #join(key: Uint8Array, userId: string): Promise<boolean> {
    const header = { timeMs: 0, key, caller: parseId('usr', userId, 'userId') };
    try {
      await this.#options.broker.propose(
        encodeCommand({ kind: COMMAND_KIND.joinChannel, ...header, isAutomatic: true }),
      );
    } catch (error) {
      if (!(error instanceof ParleyError)) throw error;
      if (isQuarantinedError(error) || error.reason === 'GROUP_FULL') return false;
      if (!FINAL_REASONS.has(error.reason)) throw error;
    }
    return true;
  }

  #listDefaults(): Promise<readonly string[]> {
    const { broker, shards } = this.#options;
    return broker.findChannels(shards, { defaultsOnly: true, limit: DEFAULTS_MAX });
  }
}
