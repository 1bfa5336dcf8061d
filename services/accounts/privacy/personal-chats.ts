/** Removes an erased user from the conversation log. */
import {
  COMMAND_KIND,
  NO_ID,
  type Command,
  type SendCommand,
} from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { isApplicationRecord } from '../../../core/rules/conversation-owner.ts';
import { ROLE } from '../../../core/commands/facts.ts';
import {
  decodeUuid,
  encodeId,
  encodeUuid,
  ID_BYTES,
  parseId,
  type UserId,
} from '../../../core/ids.ts';
import { getMediaIds } from '../../../core/rules/message-media.ts';
import type { Commit } from '../../../api/methods/caller.ts';
import { encodeMarkerCommand } from '../../../api/conversations/mark-command.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Member, Message } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { MediaService } from '../../media/media.ts';
import type { IdentityService } from '../identity/identity.ts';
import type { LeaveResult, MessageDeletion, UserConversations } from './contract.ts';
import { ANONYMOUS_CALLER } from '../identity/nobody.ts';
import { parseUserId } from '../identity/new-ids.ts';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { quarantinedError } from '../../../core/quarantine-error.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import { listSentMessages } from '../../../platform/broker-client/sent-messages.ts';

interface PersonalChatsDependencies {
  readonly broker: BrokerClient;
  readonly identity: Pick<IdentityService, 'getUsers' | 'findAppUsers'>;
  readonly files: Pick<MediaService, 'mediaChanged'>;
  /** Without a message, releases all of the conversation's files. */
  readonly releaseFiles: (conversation: Uint8Array, message?: Plain<Message>) => Promise<void>;
}

type Change = Exclude<Command, SendCommand>;

const PAGE = 200;
/** The number of rows to trim per log entry. */
const ROWS_AT_ONCE = 256;
const COMMANDS_AT_ONCE = 32;
const NEWEST = { through: 2 ** 40 - 2, changesThrough: 2 ** 40 - 1 };

export class LoggedChats implements UserConversations {
  readonly #deps: PersonalChatsDependencies;

  constructor(deps: PersonalChatsDependencies) {
    this.#deps = deps;
  }

  async list(userId: UserId): Promise<readonly string[]> {
    const places = await this.#deps.broker.listConversations(parseId('usr', userId, 'userId'));
    return [...new Set(places.map(encodeUuid))].sort();
  }

  async leave(
    userId: UserId,
    conversation: string,
    deletion: MessageDeletion | undefined,
    onProgress: () => void,
  ): Promise<LeaveResult> {
    const { broker } = this.#deps;
    const key = decodeUuid(conversation) ?? new Uint8Array(ID_BYTES);
    const user = parseId('usr', userId, 'userId');
    const state = await broker.journal.readState(key, NEWEST);
    if (state?.conversation === undefined) return { messages: 0, isLeft: false };
    const { kind, closed, channel, creatorUserId, lockedProperties } = state.conversation;
    const onDelete = (message: Plain<Message>): Promise<void> =>
      this.#release(key, message, state.held);
    let messages = deletion
      ? await deleteMessagesOf(broker, key, userId, { ...deletion, onDelete, onProgress })
      : 0;
    const members = await broker.listMembers(key);
    // An application's group does not need an owner, and the application decides who gets the role.
    if (kind === 'group' && !closed && creatorUserId !== SYSTEM_USER_ID)
      await this.#transferOwnership(
        key,
        user,
        members,
        channel || lockedProperties.includes('closed'),
      );
    const forgotten = await this.#submitChange({
      ...commandBase(key, NO_ID),
      kind: COMMAND_KIND.forgetMember,
      user,
    });
    const others = members.map((member) => member.userId).filter((id) => id !== userId);
    // Non-members can still read an open channel.
    const isPublic = channel && !closed;
    if (!isPublic && !(await this.#hasLiveReader(others)) && !(await this.#isReadByBackend(key))) {
      messages += await this.#deleteAll(key, kind === 'direct' ? members : [], onProgress);
      if (!state.held) await this.#deps.releaseFiles(key);
    }
    return { messages, isLeft: !forgotten.replayed };
  }

  async deleteDirectory(userId: UserId): Promise<void> {
    const key = parseId('usr', userId, 'userId');
    // A release could add the user or their messages to a conversation that the directory does not list yet.
    if (await this.#deps.broker.hasQuarantinedCommands(key)) throw quarantinedError('conversation');
    await this.#submitChange({ ...commandBase(key, NO_ID), kind: COMMAND_KIND.accountForgotten });
    // The user's own ID replaces the revocations, so that a refresh during a database outage recognizes the erasure.
    await this.#submitChange({
      ...commandBase(key, NO_ID),
      kind: COMMAND_KIND.accountSessionRevoked,
      session: key,
    });
  }

  /**
   * If the user is the last owner, promotes a successor first, just as when an owner leaves normally. An admin is
   * chosen if there is one, otherwise the longest-standing member.
   */
  async #transferOwnership(
    key: Uint8Array,
    user: Uint8Array,
    members: readonly Plain<Member>[],
    staysOpen: boolean,
  ): Promise<void> {
    const userId = encodeId('usr', user);
    const owners = members.filter(({ role }) => role === 'owner');
    if (owners.length !== 1 || owners[0]?.userId !== userId || members.length === 1) return;
    const users = await this.#filterByKind(members.map((member) => member.userId));
    const rank = ({ role, joinSequence }: Plain<Member>): number =>
      (role === 'admin' ? 0 : 2 ** 40) + joinSequence;
    const [heir] = members
      .filter((one) => one.userId !== userId && one.role !== 'guest' && users.has(one.userId))
      .sort((a, b) => rank(a) - rank(b));
    // Bots and guests cannot be owners. A channel stays open, because a server admin can appoint a user who joins later.
    if (heir === undefined) {
      if (staysOpen) return;
      await this.#submitChange({ ...commandBase(key, user), kind: COMMAND_KIND.closeConversation });
      return;
    }
    const next = { user: parseId('usr', heir.userId, 'userId'), role: ROLE.owner };
    await this.#submitChange({ ...commandBase(key, user), kind: COMMAND_KIND.setRole, ...next });
  }

  async #hasLiveReader(users: readonly string[]): Promise<boolean> {
    return users.length > 0 && (await this.#filterByKind(users, 'deleted')).size < users.length;
  }

  async #isReadByBackend(key: Uint8Array): Promise<boolean> {
    const { broker, identity } = this.#deps;
    const details = await broker.readDetails(key);
    const founders = details.founderUserIds.map((id) => parseUserId(id, 'founderUserIds'));
    const appUsers: readonly string[] = await identity.findAppUsers(founders);
    return !details.deleted && isApplicationRecord(details, (id) => appUsers.includes(id));
  }

  async #filterByKind(users: readonly string[], kind = 'person'): Promise<ReadonlySet<string>> {
    const found = new Set<string>();
    for (let at = 0; at < users.length; at += PAGE)
      for (const user of await this.#deps.identity.getUsers(
        ANONYMOUS_CALLER,
        users.slice(at, at + PAGE),
      ))
        if (user.kind === kind) found.add(user.userId);
    return found;
  }

  async #release(key: Uint8Array, message: Plain<Message>, isHeld: boolean): Promise<void> {
    const { sequence, content } = message;
    if (getMediaIds(content).length === 0) return;
    if (isHeld) await this.#deps.files.mediaChanged({ conversation: key, sequence });
    else await this.#deps.releaseFiles(key, message);
  }

  /**
   * Deletes all messages when no one is left to read them. They are marked as read first, because unread messages would
   * be retained.
   */
  async #deleteAll(
    key: Uint8Array,
    members: readonly Plain<Member>[],
    onProgress: () => void,
  ): Promise<number> {
    const { broker } = this.#deps;
    const first = { conversationId: encodeId('cnv', key), after: 0, limit: 1 };
    if ((await broker.pages.messages(key, first)).messages.length === 0) return 0;
    const state = await broker.journal.readState(key, NEWEST);
    const { head = 0, messageCount = 0, name = '', topic = '' } = state?.conversation ?? {};
    for (const { userId } of members)
      await this.#deps.broker.propose(
        encodeMarkerCommand(parseId('usr', userId, 'userId'), key, head, head),
      );
    for (let from = Math.max(1, state?.first ?? 1); from <= head; from += ROWS_AT_ONCE) {
      const through = Math.min(head, from + ROWS_AT_ONCE - 1);
      await trim(broker, key, { deletes: false, from, through });
      onProgress();
    }
    const update = {
      ...commandBase(key, NO_ID),
      kind: COMMAND_KIND.updateConversation,
      ifVersion: 0,
    };
    if (topic !== '') await this.#submitChange({ ...update, properties: { topic: '' } });
    if (name !== '')
      await this.#submitChange({ ...update, name: '', description: '', pictureMediaId: '' });
    return messageCount;
  }

  #submitChange(change: Change): Promise<Commit> {
    return this.#deps.broker.propose(encodeCommand(change));
  }
}

/** Deletes the user's messages in one conversation, and returns their number. */
export async function deleteMessagesOf(
  broker: BrokerClient,
  key: Uint8Array,
  userId: string,
  options?: MessageDeletion & {
    onDelete(message: Plain<Message>): Promise<void>;
    onProgress(): void;
  },
): Promise<number> {
  const deleteOne = async (message: Plain<Message>): Promise<void> => {
    await trim(broker, key, { deletes: true, from: message.sequence, through: message.sequence });
    await options?.onDelete(message);
  };
  let count = 0;
  const wanted = { userId, deletedSinceMs: options?.deletedSinceMs, withOverdue: true };
  for await (const { messages, deletedCount } of listSentMessages(broker, key, wanted)) {
    const own = messages.filter(isContent);
    for (let at = 0; at < own.length; at += COMMANDS_AT_ONCE)
      await Promise.all(own.slice(at, at + COMMANDS_AT_ONCE).map(deleteOne));
    count += own.length + deletedCount;
    options?.onProgress();
  }
  return count;
}

async function trim(
  broker: BrokerClient,
  key: Uint8Array,
  rows: { readonly deletes: boolean; readonly from: number; readonly through: number },
): Promise<void> {
  const kind = COMMAND_KIND.trim;
  await broker.propose(encodeCommand({ ...commandBase(key, NO_ID), kind, dueMs: 0, ...rows }));
}

function commandBase(
  key: Uint8Array,
  caller: Uint8Array,
): Pick<Change, 'timeMs' | 'key' | 'caller'> {
  return { timeMs: 0, key, caller };
}

/** Key updates in an encrypted group are kept, because other members could not decrypt anything without them. */
function isContent({ content }: Plain<Message>): boolean {
  return content?.message !== undefined || content?.sealed?.kind === 'app';
}
