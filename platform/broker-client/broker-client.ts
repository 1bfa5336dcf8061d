/** The typed client through which services query the broker and propose commands. */
import { getSettingsKey } from '../../broker/placement/shard-settings.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError, ignoreReason } from '../../core/errors.ts';
import { encodeId, getSlot, splitRawIds } from '../../core/ids.ts';
import { AS_STORED, LOGGED_ALL_ROWS, QUERY, type QueryMethod } from '../../core/wire/query.ts';
import { countShards, listShardBatches, type ShardCount } from '../../core/shard-count.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import { getCodec, type Fields, type Plain } from '../../proto/codec.ts';
import type { Member, Row } from '../../proto/gen/parley/v1/types_pb.ts';
import type * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ChannelsQuery } from '../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type { Journal } from '../journal/contract.ts';
import type {
  BrokerJournal,
  ConversationPages,
  SearchQueries,
  Conversations,
} from './broker-queries.ts';
import type { QuarantineItem } from '../../proto/gen/parley/broker/v1/quarantine_link_pb.ts';
import { getWorkContext } from '../system/work-context.ts';
import { decodeInSlices } from '../system/time-slices.ts';
import { QUERY_SCHEMAS, type Queries } from '../../proto/queries.ts';
import type { Caller, Commit } from '../../api/methods/caller.ts';
import type { Query, QueryResponse } from '../../api/routines/routine.ts';

type BrokerStores = Stores & Pick<Journal, 'listen'>;

interface BrokerQuery<M extends QueryMethod> extends Omit<Query<M>, 'caller'> {
  readonly caller: Pick<Caller, 'user' | 'device'>;
}

interface BrokerClientOptions {
  /** Rewords the broker's errors for the client's own callers. */
  readonly explainError?: (error: ParleyError) => ParleyError;
  /** Receives the cost of decoding each response. */
  readonly chargeResponse?: (cost: number) => void;
}

export class BrokerClient {
  readonly #stores: BrokerStores;
  readonly #options: BrokerClientOptions;

  constructor(stores: BrokerStores, options: BrokerClientOptions = {}) {
    this.#stores = stores;
    this.#options = options;
  }

  get shardCount(): number {
    return this.#stores.shardCount;
  }

  getShard(key: Uint8Array): number {
    return getSlot(key) % this.shardCount;
  }

  /** Returns the store that leads the shard, or a negative number if no leader is known. */
  getShardLeader(shard: number): number {
    return this.#stores.getShardLeader(shard);
  }

  /** Proposes the command before it returns, so commands for one conversation commit in call order. */
  propose(command: Uint8Array): Promise<Commit> {
    return this.#request((done) => this.#stores.command(command, done));
  }

  /** Without a user, a query can read every conversation. */
  query<M extends QueryMethod>(
    method: M,
    key: Uint8Array,
    request: Query<M>['request'],
    user: Uint8Array = NO_ID,
  ): Promise<QueryResponse<M>> {
    return this.queryAs({ method, key, request, caller: { user, device: NO_ID } });
  }

  /** Also reads the overdue messages that the store has not deleted yet. */
  queryStored<M extends QueryMethod>(
    method: M,
    key: Uint8Array,
    request: Query<M>['request'],
  ): Promise<QueryResponse<M>> {
    return this.queryAs({ method, key, request, caller: { user: NO_ID, device: AS_STORED } });
  }

  async queryAs<M extends QueryMethod>(query: BrokerQuery<M>): Promise<QueryResponse<M>> {
    // Decode outside the callback: data written by a newer node may be unreadable here, and that is not a Link
    // failure.
    const bytes = await this.queryBytes(query);
    const codec = getCodec<Queries[M]['response']>(QUERY_SCHEMAS[query.method].output);
    return decodeInSlices(codec, bytes, this.#options.chargeResponse);
  }

  queryBytes<M extends QueryMethod>(query: BrokerQuery<M>): Promise<Uint8Array> {
    const { method, key, request, caller } = query;
    const header = { number: QUERY[method], key, user: caller.user, device: caller.device };
    const codec = getCodec<Queries[M]['request']>(QUERY_SCHEMAS[method].input);
    const owner = getWorkContext();
    return this.#request((done) =>
      this.#stores.query(header, codec.encode(request), (outcome) => {
        if (outcome instanceof ParleyError) return done(outcome);
        owner.chargeQuery?.(outcome.costUs);
        done(outcome.bytes);
      }),
    );
  }

  /** Reads pages of a conversation as seen by a given user, or whole for `NO_ID`. Without a user, they also have overdue messages. */
  get pages(): ConversationPages {
    return {
      messages: this.#createPageQuery('Messages.List'),
      rows: this.#createPageQuery('Messages.ListRows'),
      reactions: this.#createPageQuery('Messages.ListReactions'),
    };
  }

  /** Rejects with FEATURE_DISABLED until a shard has reached the feature level. `key` is any ID in that shard. */
  async requireLevel(key: Uint8Array, level: number): Promise<void> {
    const conversation = Uint8Array.from(key);
    conversation[6] = 0x80;
    conversation[8] = 0x80;
    await this.query('Link.Level', key, { conversationId: encodeId('cnv', conversation), level });
  }

  /** Returns the conversations that the user is or was a member of. */
  async listConversations(user: Uint8Array): Promise<readonly Uint8Array[]> {
    const { open, left } = await this.query(
      'Link.Directory',
      user,
      { allowQuarantined: true },
      user,
    );
    return [...splitRawIds(open), ...splitRawIds(left)];
  }

  /** Returns the conversations that the user is currently in. */
  async listOpenConversations(user: Uint8Array): Promise<readonly Uint8Array[]> {
    return splitRawIds((await this.query('Link.Directory', user, {}, user)).open);
  }

  readDetails(
    conversation: Uint8Array,
    wanted: Fields<link.DetailsQuery> = {},
  ): Promise<Plain<link.DetailsAnswer>> {
    return this.query('Link.Details', conversation, { ...wanted, conversation });
  }

  /** Whether the user is currently a member of the conversation. */
  async isMember(conversation: Uint8Array, userId: string): Promise<boolean> {
    const conversationId = encodeId('cnv', conversation);
    return (
      (await this.query('Link.Members', conversation, { conversationId, userIds: [userId] }))
        .members.length > 0
    );
  }

  /** Returns the current members. */
  async listMembers(conversation: Uint8Array): Promise<readonly Plain<Member>[]> {
    const members: Plain<Member>[] = [];
    const conversationId = encodeId('cnv', conversation);
    for (let pageToken = ''; ;) {
      const page = await this.query('Conversations.ListMembers', conversation, {
        conversationId,
        pageSize: 200,
        pageToken,
      });
      members.push(...page.members);
      pageToken = page.nextPageToken;
      if (pageToken === '') return members;
    }
  }

  /** Returns the IDs of the matching channels, up to `search.limit` from each shard. */
  async findChannels(
    shards: ShardCount,
    search: Fields<ChannelsQuery>,
  ): Promise<readonly string[]> {
    const length = countShards(shards);
    const lists = Array.from({ length }, (_, shard) => this.#findChannelsInShard(shard, search));
    const found = (await Promise.all(lists)).flat();
    return length === countShards(shards) ? found : this.findChannels(shards, search);
  }

  async isDefaultChannel(conversation: Uint8Array): Promise<boolean> {
    const { channel } = await this.query('Link.Channel', conversation, {
      conversationId: encodeId('cnv', conversation),
    });
    return channel?.isDefault === true;
  }

  async #findChannelsInShard(
    shard: number,
    search: Fields<ChannelsQuery>,
  ): Promise<readonly string[]> {
    const { matches } = await this.query('Link.Channels', getSettingsKey(shard), {
      ...search,
      shard,
    });
    return matches.map(({ conversationId }) => conversationId);
  }

  async isQuarantined(conversation: Uint8Array): Promise<boolean> {
    const { shardCount } = this.#stores;
    const items = await this.listQuarantines(getSlot(conversation) % shardCount, conversation);
    if (shardCount !== this.#stores.shardCount) return this.isQuarantined(conversation);
    return items.some(({ quarantine }) => quarantine?.id === encodeId('cnv', conversation));
  }

  /** Whether a quarantine in any shard keeps a command by or about the user. */
  async hasQuarantinedCommands(user: Uint8Array): Promise<boolean> {
    const { shardCount } = this;
    for (const batch of listShardBatches(shardCount)) {
      const found = await Promise.all(batch.map((shard) => this.listQuarantines(shard, user)));
      if (found.some((items) => items.length > 0)) return true;
    }
    return shardCount !== this.shardCount && this.hasQuarantinedCommands(user);
  }

  async listQuarantines(
    shard: number,
    involving: Uint8Array = new Uint8Array(0),
  ): Promise<readonly Plain<QuarantineItem>[]> {
    return (await this.query('Link.Quarantine', getSettingsKey(shard), { shard, involving })).items;
  }

  /** Yields the rows that were erased while the conversation was on hold, page by page. */
  async *listHeldRows(conversation: Uint8Array): AsyncGenerator<Plain<Row>> {
    for (let above = 0; ;) {
      const { rows } = await this.query('Link.Held', conversation, { conversation, above });
      yield* rows;
      const last = rows.at(-1);
      if (last === undefined) return;
      above = last.sequence;
    }
  }

  /** Yields the rows that were trimmed, without their content. */
  async *listTrimmedRows(conversation: Uint8Array, after: number): AsyncGenerator<Plain<Row>> {
    for (let above = after; ;) {
      const { rows } = await this.queryStored('Link.Trimmed', conversation, {
        conversation,
        above,
      });
      yield* rows;
      const last = rows.at(-1);
      if (last === undefined) return;
      above = last.sequence;
    }
  }

  get search(): SearchQueries {
    const journal = this.#createJournal({ withHeads: true });
    return {
      readChanges: (shard, after) => journal.readChanges(shard, after),
      readLog: (shard, after) =>
        this.queryStored('Link.Logged', getSettingsKey(shard), {
          shard,
          after,
          kinds: LOGGED_ALL_ROWS,
        }),
      readChanged: this.#createQuery('Link.Changed'),
      readTail: this.#createQuery('Link.Tail'),
      getShardCount: () => this.#stores.shardCount,
      isUnavailable: (conversation) => this.#stores.isKeyUnavailable(conversation),
    };
  }

  /** The current state of conversations, for readers that keep their own copy. */
  get journal(): BrokerJournal {
    return {
      ...this.#createJournal({}),
      readState: (conversation, reached) =>
        this.query('Link.Standing', conversation, { conversation, ...reached }).catch(
          ignoreReason('CONVERSATION_UNKNOWN'),
        ),
    };
  }

  /** Used by the components that notify users of new rows. */
  createEventSource(shards: ShardCount): Journal & Conversations {
    return {
      ...this.#createJournal({ withRows: true }),
      queryNotices: (shard, conversations, user) =>
        this.query('Link.Notices', getSettingsKey(shard), {
          conversations,
          user: user ?? new Uint8Array(0),
        }),
      getConversation: (raw, user) =>
        this.query('Conversations.Get', raw, { conversationId: encodeId('cnv', raw) }, user),
      getRow: async (raw, sequence) =>
        (await this.query('Messages.List', raw, { conversationId: encodeId('cnv', raw), sequence }))
          .messages[0],
      getShard: (conversation) => getSlot(conversation) % countShards(shards),
      listConversations: (user) => this.listOpenConversations(user),
    };
  }

  #createJournal(wanted: { readonly withRows?: boolean; readonly withHeads?: boolean }): Journal {
    const listen = this.#stores.listen?.bind(this.#stores);
    return {
      ...(listen && { listen }),
      readChanges: (shard, after) =>
        this.query('Link.Journal', getSettingsKey(shard), { shard, after, ...wanted }),
      stored: (shard, after) => this.query('Link.Stored', getSettingsKey(shard), { shard, after }),
    };
  }

  #createQuery<M extends QueryMethod>(method: M) {
    return (key: Uint8Array, request: Query<M>['request'], user?: Uint8Array) =>
      this.query(method, key, request, user);
  }

  #createPageQuery<M extends QueryMethod>(method: M) {
    return (key: Uint8Array, request: Query<M>['request'], user?: Uint8Array) =>
      user ? this.query(method, key, request, user) : this.queryStored(method, key, request);
  }

  #request<T>(send: (done: (outcome: T | ParleyError) => void) => void): Promise<T> {
    return new Promise((resolve, reject) =>
      send((outcome) =>
        outcome instanceof ParleyError
          ? reject(this.#options.explainError?.(outcome) ?? outcome)
          : resolve(outcome),
      ),
    );
  }
}
