/** The main thread's own broker queries, for components that follow the broker from outside. */
import type { Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { settingsKey } from '../../broker/placement/shard-settings.ts';
import { NO_ID } from '../../core/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, slotOf, rawIdsIn } from '../../core/ids.ts';
import { QUERY, type QueryMethod } from '../../core/query.ts';
import { markCommand } from '../../gateways/api/mark-command.ts';
import type { Stores } from '../../gateways/stores.ts';
import { codecOf, type Fields, type Plain } from '../../proto/codec.ts';
import * as conversations from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import * as messages from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ConversationSchema, type Member, type Row } from '../../proto/gen/parley/v1/types_pb.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Journal } from '../../services/consumers/contract.ts';
import type { ShardLogs } from '../../services/events/contract.ts';
import type { StatusBoard } from '../../services/events/status-recorder.ts';
import type { UserChats } from '../../services/bots/contract.ts';
import type { Conversations } from '../../services/push/contract.ts';
import { LeadersBoard } from './leaders-board.ts';
import { MainStores } from './main-stores.ts';
import type {
  BrokerJournal,
  BrokerQueries,
  ConversationPages,
  Page,
} from '../../services/consumers/broker-queries.ts';

export class BrokerReader implements BrokerQueries {
  readonly #stores: Stores;

  constructor(stores: Stores) {
    this.#stores = stores;
  }

  get pages(): ConversationPages {
    return {
      messages: this.#asker(
        'Messages.List',
        messages.ListMessagesRequestSchema,
        messages.ListMessagesResponseSchema,
      ),
      rows: this.#asker(
        'Messages.ListRows',
        messages.ListRowsRequestSchema,
        messages.ListRowsResponseSchema,
      ),
      reactions: this.#asker(
        'Messages.ListReactions',
        messages.ListReactionsRequestSchema,
        messages.ListReactionsResponseSchema,
      ),
    };
  }

  /** Lists the users who have received a message, and the users who have read it, if their read receipts are visible to others. */
  get receipts(): Page<messages.ListReceiptsRequest, messages.ListReceiptsResponse> {
    return this.#asker(
      'Messages.ListReceipts',
      messages.ListReceiptsRequestSchema,
      messages.ListReceiptsResponseSchema,
    );
  }

  async mustKnow(key: Uint8Array, level: number = FEATURE_LEVEL.imports): Promise<void> {
    const ask = this.#asker('Link.Level', link.LevelQuerySchema, link.LevelAnswerSchema);
    const conversation = key.slice();
    conversation[6] = 0x80;
    conversation[8] = 0x80;
    await ask(key, { conversationId: encodeId('cnv', conversation), level });
  }

  async placesOf(user: Uint8Array): Promise<readonly Uint8Array[]> {
    const ask = this.#asker(
      'Link.Directory',
      link.DirectoryQuerySchema,
      link.DirectoryAnswerSchema,
    );
    const { open, left } = await ask(user, {}, user);
    return [...rawIdsIn(open), ...rawIdsIn(left)];
  }

  /** Whether the user is currently a member of the conversation. */
  async isMember(conversation: Uint8Array, userId: string): Promise<boolean> {
    const ask = this.#asker('Link.Members', link.MembersQuerySchema, link.MembersAnswerSchema);
    const conversationId = encodeId('cnv', conversation);
    return (await ask(conversation, { conversationId, userIds: [userId] })).members.length > 0;
  }

  async membersOf(conversation: Uint8Array): Promise<readonly Plain<Member>[]> {
    const ask = this.#asker(
      'Conversations.ListMembers',
      conversations.ListMembersRequestSchema,
      conversations.ListMembersResponseSchema,
    );
    const members: Plain<Member>[] = [];
    const conversationId = encodeId('cnv', conversation);
    for (let pageToken = ''; ; ) {
      const page = await ask(conversation, { conversationId, pageSize: 200, pageToken });
      members.push(...page.members);
      pageToken = page.nextPageToken;
      if (pageToken === '') return members;
    }
  }

  async *heldRows(conversation: Uint8Array): AsyncGenerator<Plain<Row>> {
    const ask = this.#asker('Link.Held', link.HeldQuerySchema, link.HeldAnswerSchema);
    for (let above = 0; ; ) {
      const { rows } = await ask(conversation, { conversation, above });
      yield* rows;
      const last = rows.at(-1);
      if (last === undefined) return;
      above = last.sequence;
    }
  }

  get standing(): BrokerJournal {
    const standing = this.#asker(
      'Link.Standing',
      link.StandingQuerySchema,
      link.StandingAnswerSchema,
    );
    return {
      ...this.#journal({}),
      standing: (conversation, reached) =>
        standing(conversation, { conversation, ...reached }).catch((thrown: unknown) => {
          if (thrown instanceof ParleyError && thrown.reason === 'CONVERSATION_UNKNOWN')
            return undefined;
          throw thrown;
        }),
    };
  }

  /** For the components that notify users of new rows. */
  news(shards: number): Journal & Conversations {
    const notices = this.#asker('Link.Notices', link.NoticesQuerySchema, link.NoticesAnswerSchema);
    const directory = this.#asker(
      'Link.Directory',
      link.DirectoryQuerySchema,
      link.DirectoryAnswerSchema,
    );
    return {
      ...this.#journal({ withRows: true }),
      notices: (shard, conversations, user) =>
        notices(settingsKey(shard), { conversations, user: user ?? new Uint8Array(0) }),
      shardOf: (conversation) => slotOf(conversation) % shards,
      conversationsOf: async (user) => {
        const { open } = await directory(user, {}, user);
        return rawIdsIn(open);
      },
    };
  }

  /** For topics that other services consume. */
  get logs(): ShardLogs {
    const logged = this.#asker('Link.Logged', link.LoggedQuerySchema, link.LoggedAnswerSchema);
    return { logged: (shard, range) => logged(settingsKey(shard), { shard, ...range }) };
  }

  /** Returns the presence board. */
  board(shards: number): StatusBoard {
    return new LeadersBoard({
      shards,
      leaderOf: (shard) => this.#stores.leaderOfShard(shard),
      ask: this.#asker('Link.Presence', link.PresenceQuerySchema, link.PresenceAnswerSchema),
    });
  }

  /** Conversations as seen by one user. */
  chats(of: UserChats['of']): UserChats {
    const get = this.#asker(
      'Conversations.Get',
      conversations.GetConversationRequestSchema,
      ConversationSchema,
    );
    const listRows = this.#asker(
      'Messages.ListRows',
      messages.ListRowsRequestSchema,
      messages.ListRowsResponseSchema,
    );
    return {
      of,
      standing: async (user, conversation) => {
        const conversationId = encodeId('cnv', conversation);
        const found = await get(conversation, { conversationId }, user).catch(ifNotTheirs);
        if (found?.me === undefined) return undefined;
        return { epoch: found.epoch, head: found.head, delivered: found.me.deliveredThrough };
      },
      rows: async (user, conversation, { epoch, delivered: sequence }) => {
        const request = {
          conversationId: encodeId('cnv', conversation),
          cursor: { epoch, sequence },
        };
        const { rows, cursor } = await listRows(conversation, request, user);
        return { rows, through: cursor?.sequence ?? sequence };
      },
      mark: (user, conversation, through) =>
        new Promise((done, fail) =>
          this.#stores.command(markCommand(user, conversation, through, through), (outcome) =>
            outcome instanceof ParleyError ? fail(outcome) : done(),
          ),
        ),
    };
  }

  #journal(wanted: { readonly withRows?: boolean }): Journal {
    const journal = this.#asker('Link.Journal', link.JournalQuerySchema, link.JournalAnswerSchema);
    const stored = this.#asker('Link.Stored', link.StoredQuerySchema, link.StoredAnswerSchema);
    const stores = this.#stores;
    return {
      ...(stores instanceof MainStores ? { listen: (heard) => stores.listen(heard) } : {}),
      changes: (shard, after) => journal(settingsKey(shard), { shard, after, ...wanted }),
      stored: (shard, after) => stored(settingsKey(shard), { shard, after }),
    };
  }

  #asker<Req extends Message, Res extends Message>(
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
        this.#stores.query(head, codecOf(input).encode(request), (outcome) => {
          if (outcome instanceof ParleyError) fail(outcome);
          else done(outcome.bytes);
        }),
      );
      // Decode outside the callback: data written by a newer node may be unreadable here, and that is not a Link
      // failure.
      return codecOf(output).decodeAnswer(await answer);
    };
  }
}

/** A conversation that the user is not a member of is treated as nonexistent. */
function ifNotTheirs(thrown: unknown): undefined {
  const isTheirs =
    !(thrown instanceof ParleyError) ||
    (thrown.reason !== 'NOT_A_MEMBER' && thrown.reason !== 'CONVERSATION_UNKNOWN');
  if (isTheirs) throw thrown;
}
