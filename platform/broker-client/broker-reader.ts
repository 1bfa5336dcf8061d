/** Runs broker queries from the main thread, on behalf of external components that track the broker's state. */
import type { Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { getSettingsKey } from '../../broker/placement/shard-settings.ts';
import { NO_ID } from '../../core/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, getSlot, splitRawIds } from '../../core/ids.ts';
import { QUERY, type QueryMethod } from '../../core/query.ts';
import { countShards, type ShardCount } from '../../core/shard-count.ts';
import { encodeMarkerCommand } from '../../api/conversations/mark-command.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import { getCodec, type Fields, type Plain } from '../../proto/codec.ts';
import * as conversations from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import * as messages from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ConversationSchema, type Member, type Row } from '../../proto/gen/parley/v1/types_pb.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import {
  ChannelAnswerSchema,
  ChannelQuerySchema,
  ChannelsAnswerSchema,
  type ChannelsQuery,
  ChannelsQuerySchema,
} from '../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type { Journal } from '../journal/contract.ts';
import type { ShardLogs } from '../../services/backend/events/contract.ts';
import type { StatusSource } from '../../services/backend/events/status-recorder.ts';
import type { UserChats } from '../../services/team/bots/contract.ts';
import { ListActivityResponseSchema } from '../../proto/gen/parley/client/v1/notifications_pb.ts';
import type { ActivitySource } from '../../services/team/notifications/activity.ts';
import type { Conversations } from '../../services/push/contract.ts';
import { LeaderPresenceBoard } from './leader-presence-board.ts';
import { MainStores } from '../../cluster/links/main-stores.ts';
import type {
  BrokerJournal,
  BrokerQueries,
  ConversationPages,
  PageQuery,
  SearchQueries,
} from './broker-queries.ts';
import {
  type QuarantineItem,
  QuarantineAnswerSchema,
  QuarantineQuerySchema,
} from '../../proto/gen/parley/broker/v1/quarantine_link_pb.ts';
import {
  TailAnswerSchema,
  TailQuerySchema,
} from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import { ignoreQuarantined } from '../../core/quarantine-error.ts';
import { decodeInSlices } from '../system/time-slices.ts';

export class BrokerReader implements BrokerQueries {
  readonly #stores: Stores;

  constructor(stores: Stores) {
    this.#stores = stores;
  }

  get pages(): ConversationPages {
    return {
      messages: this.#createQuery(
        'Messages.List',
        messages.ListMessagesRequestSchema,
        messages.ListMessagesResponseSchema,
      ),
      rows: this.#createQuery(
        'Messages.ListRows',
        messages.ListRowsRequestSchema,
        messages.ListRowsResponseSchema,
      ),
      reactions: this.#createQuery(
        'Messages.ListReactions',
        messages.ListReactionsRequestSchema,
        messages.ListReactionsResponseSchema,
      ),
    };
  }

  /**
   * Lists the users who have received a message and the users who have read it. Reads are only included for users who
   * share their read receipts.
   */
  get receipts(): PageQuery<messages.ListReceiptsRequest, messages.ListReceiptsResponse> {
    return this.#createQuery(
      'Messages.ListReceipts',
      messages.ListReceiptsRequestSchema,
      messages.ListReceiptsResponseSchema,
    );
  }

  async requireLevel(key: Uint8Array, level: number = FEATURE_LEVEL.imports): Promise<void> {
    const query = this.#createQuery('Link.Level', link.LevelQuerySchema, link.LevelAnswerSchema);
    const conversation = key.slice();
    conversation[6] = 0x80;
    conversation[8] = 0x80;
    await query(key, { conversationId: encodeId('cnv', conversation), level });
  }

  async listConversations(user: Uint8Array): Promise<readonly Uint8Array[]> {
    const query = this.#createQuery(
      'Link.Directory',
      link.DirectoryQuerySchema,
      link.DirectoryAnswerSchema,
    );
    // Older stores reject the field, and have no quarantines.
    const { open, left } =
      (await query(user, {}, user).catch(ignoreQuarantined)) ??
      (await query(user, { allowQuarantined: true }, user));
    return [...splitRawIds(open), ...splitRawIds(left)];
  }

  readDetails(
    conversation: Uint8Array,
    wanted: Fields<link.DetailsQuery> = {},
  ): Promise<Plain<link.DetailsAnswer>> {
    const query = this.#createQuery(
      'Link.Details',
      link.DetailsQuerySchema,
      link.DetailsAnswerSchema,
    );
    return query(conversation, { ...wanted, conversation });
  }

  /** Whether the user is currently a member of the conversation. */
  async isMember(conversation: Uint8Array, userId: string): Promise<boolean> {
    const query = this.#createQuery(
      'Link.Members',
      link.MembersQuerySchema,
      link.MembersAnswerSchema,
    );
    const conversationId = encodeId('cnv', conversation);
    return (await query(conversation, { conversationId, userIds: [userId] })).members.length > 0;
  }

  async listMembers(conversation: Uint8Array): Promise<readonly Plain<Member>[]> {
    const query = this.#createQuery(
      'Conversations.ListMembers',
      conversations.ListMembersRequestSchema,
      conversations.ListMembersResponseSchema,
    );
    const members: Plain<Member>[] = [];
    const conversationId = encodeId('cnv', conversation);
    for (let pageToken = ''; ; ) {
      const page = await query(conversation, { conversationId, pageSize: 200, pageToken });
      members.push(...page.members);
      pageToken = page.nextPageToken;
      if (pageToken === '') return members;
    }
  }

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
    const query = this.#createQuery('Link.Channel', ChannelQuerySchema, ChannelAnswerSchema);
    const { channel } = await query(conversation, {
      conversationId: encodeId('cnv', conversation),
    });
    return channel?.isDefault === true;
  }

  async #findChannelsInShard(
    shard: number,
    search: Fields<ChannelsQuery>,
  ): Promise<readonly string[]> {
    const query = this.#createQuery('Link.Channels', ChannelsQuerySchema, ChannelsAnswerSchema);
    try {
      const { matches } = await query(getSettingsKey(shard), { ...search, shard });
      return matches.map(({ conversationId }) => conversationId);
    } catch (error) {
      // A shard whose leader runs an older version cannot have channels yet.
      if (error instanceof ParleyError && error.reason === 'PROTOCOL_UNSUPPORTED') return [];
      throw error;
    }
  }

  async isQuarantined(conversation: Uint8Array): Promise<boolean> {
    const { shardCount } = this.#stores;
    const items = await this.listQuarantines(getSlot(conversation) % shardCount, conversation);
    if (shardCount !== this.#stores.shardCount) return this.isQuarantined(conversation);
    return items.some(({ quarantine }) => quarantine?.id === encodeId('cnv', conversation));
  }

  async hasQuarantinedCommands(user: Uint8Array): Promise<boolean> {
    for (let shard = 0; shard < this.#stores.shardCount; shard++)
      if ((await this.listQuarantines(shard, user)).length > 0) return true;
    return false;
  }

  async listQuarantines(
    shard: number,
    involving: Uint8Array = new Uint8Array(0),
  ): Promise<readonly Plain<QuarantineItem>[]> {
    const query = this.#createQuery(
      'Link.Quarantine',
      QuarantineQuerySchema,
      QuarantineAnswerSchema,
    );
    try {
      return (await query(getSettingsKey(shard), { shard, involving })).items;
    } catch (error) {
      // A shard whose leader runs an older version has no quarantines.
      if (error instanceof ParleyError && error.reason === 'PROTOCOL_UNSUPPORTED') return [];
      throw error;
    }
  }

  async *listHeldRows(conversation: Uint8Array): AsyncGenerator<Plain<Row>> {
    const query = this.#createQuery('Link.Held', link.HeldQuerySchema, link.HeldAnswerSchema);
    for (let above = 0; ; ) {
      const { rows } = await query(conversation, { conversation, above });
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
      readChanged: this.#createQuery(
        'Link.Changed',
        link.ChangedQuerySchema,
        link.ChangedAnswerSchema,
      ),
      readTail: this.#createQuery('Link.Tail', TailQuerySchema, TailAnswerSchema),
      getShardCount: () => this.#stores.shardCount,
      isUnavailable: (conversation) => this.#stores.isKeyUnavailable(conversation),
    };
  }

  get standing(): BrokerJournal {
    const queryState = this.#createQuery(
      'Link.Standing',
      link.StandingQuerySchema,
      link.StandingAnswerSchema,
    );
    return {
      ...this.#createJournal({}),
      standing: (conversation, reached) =>
        queryState(conversation, { conversation, ...reached }).catch((thrown: unknown) => {
          if (thrown instanceof ParleyError && thrown.reason === 'CONVERSATION_UNKNOWN')
            return undefined;
          throw thrown;
        }),
    };
  }

  /** Used by the components that notify users of new rows. */
  createEventSource(shards: ShardCount): Journal & Conversations {
    const notices = this.#createQuery(
      'Link.Notices',
      link.NoticesQuerySchema,
      link.NoticesAnswerSchema,
    );
    const directory = this.#createQuery(
      'Link.Directory',
      link.DirectoryQuerySchema,
      link.DirectoryAnswerSchema,
    );
    return {
      ...this.#createJournal({ withRows: true }),
      queryNotices: (shard, conversations, user) =>
        notices(getSettingsKey(shard), { conversations, user: user ?? new Uint8Array(0) }),
      getShard: (conversation) => getSlot(conversation) % countShards(shards),
      listConversations: async (user) => {
        const { open } = await directory(user, {}, user);
        return splitRawIds(open);
      },
    };
  }

  createActivitySource(shards: ShardCount): ActivitySource {
    return {
      ...this.createEventSource(shards),
      readChanged: this.#createQuery(
        'Link.Changed',
        link.ChangedQuerySchema,
        link.ChangedAnswerSchema,
      ),
      readActivity: this.#createQuery(
        'Link.Activity',
        link.ActivityQuerySchema,
        ListActivityResponseSchema,
      ),
    };
  }

  /** Used to feed the topics that other services consume. */
  get logs(): ShardLogs {
    const logged = this.#createQuery(
      'Link.Logged',
      link.LoggedQuerySchema,
      link.LoggedAnswerSchema,
    );
    return { readLogged: (shard, range) => logged(getSettingsKey(shard), { shard, ...range }) };
  }

  /** Returns the presence board. */
  createPresenceBoard(shards: ShardCount): StatusSource {
    return new LeaderPresenceBoard({
      shards,
      getLeader: (shard) => this.#stores.getShardLeader(shard),
      query: this.#createQuery(
        'Link.Presence',
        link.PresenceQuerySchema,
        link.PresenceAnswerSchema,
      ),
    });
  }

  /** Conversations as seen by one user. */
  createUserChats(list: UserChats['list']): UserChats {
    const get = this.#createQuery(
      'Conversations.Get',
      conversations.GetConversationRequestSchema,
      ConversationSchema,
    );
    const listRows = this.#createQuery(
      'Messages.ListRows',
      messages.ListRowsRequestSchema,
      messages.ListRowsResponseSchema,
    );
    return {
      list,
      getDeliveryState: async (user, conversation) => {
        const conversationId = encodeId('cnv', conversation);
        const found = await get(conversation, { conversationId }, user).catch(ignoreNonMember);
        if (found?.me === undefined) return undefined;
        return { epoch: found.epoch, head: found.head, delivered: found.me.deliveredThrough };
      },
      readRows: async (user, conversation, { epoch, delivered: sequence }) => {
        const request = {
          conversationId: encodeId('cnv', conversation),
          cursor: { epoch, sequence },
        };
        const { rows, cursor } = await listRows(conversation, request, user);
        return { rows, through: cursor?.sequence ?? sequence };
      },
      markRead: (user, conversation, through) =>
        new Promise((done, fail) =>
          this.#stores.command(
            encodeMarkerCommand(user, conversation, through, through),
            (outcome) => (outcome instanceof ParleyError ? fail(outcome) : done()),
          ),
        ),
    };
  }

  #createJournal(wanted: { readonly withRows?: boolean; readonly withHeads?: boolean }): Journal {
    const journal = this.#createQuery(
      'Link.Journal',
      link.JournalQuerySchema,
      link.JournalAnswerSchema,
    );
    const stored = this.#createQuery(
      'Link.Stored',
      link.StoredQuerySchema,
      link.StoredAnswerSchema,
    );
    const stores = this.#stores;
    return {
      ...(stores instanceof MainStores ? { listen: (listener) => stores.listen(listener) } : {}),
      readChanges: (shard, after) => journal(getSettingsKey(shard), { shard, after, ...wanted }),
      stored: (shard, after) => stored(getSettingsKey(shard), { shard, after }),
    };
  }

  #createQuery<Req extends Message, Res extends Message>(
    method: QueryMethod,
    input: GenMessage<Req>,
    output: GenMessage<Res>,
  ) {
    return async (
      key: Uint8Array,
      request: Fields<Req>,
      user: Uint8Array = NO_ID,
    ): Promise<Plain<Res>> => {
      const head = { number: QUERY[method], key, user, device: NO_ID };
      const answer = new Promise<Uint8Array>((done, fail) =>
        this.#stores.query(head, getCodec(input).encode(request), (outcome) => {
          if (outcome instanceof ParleyError) fail(outcome);
          else done(outcome.bytes);
        }),
      );
      // Decode outside the callback: data written by a newer node may be unreadable here, and that is not a Link
      // failure.
      return decodeInSlices(getCodec(output), await answer);
    };
  }
}

/** If the user is not a member of the conversation, treat it as if it did not exist. */
function ignoreNonMember(thrown: unknown): undefined {
  const isTheirs =
    !(thrown instanceof ParleyError) ||
    (thrown.reason !== 'NOT_A_MEMBER' && thrown.reason !== 'CONVERSATION_UNKNOWN');
  if (isTheirs) throw thrown;
}
