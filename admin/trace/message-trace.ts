/**
 * `parley trace`: reconstructs the path of a message from the permanent data in the log (who received it, and when),
 * the gateways' records of recent messages, and the notification records. The trace shows when and where things
 * happened, but never the message content.
 */
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { decodeUuid, encodeId, encodeUuid, parseId, type UserId } from '../../core/ids.ts';
import { countShards, type ShardCount } from '../../core/shard-count.ts';
import { messageIdRaw } from '../../core/portable/id-format.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/admin/v1/trace_pb.ts';
import type { Message, Receipt } from '../../proto/gen/parley/v1/types_pb.ts';
import type { IdentityService } from '../../services/accounts/identity/identity.ts';
import type { LiveUsers } from '../../services/push/contract.ts';
import type { TraceHandlers } from '../admin-service.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { ANONYMOUS_CALLER } from '../../services/accounts/identity/nobody.ts';
import { findMessage } from '../../platform/journal/find-message.ts';
import {
  buildTraceLines,
  describeMissingTimes,
  traceRecipient,
  type NodeResponse,
  type PushRecord,
} from './traced-hops.ts';
import type { Push } from '../../services/push/push.ts';

interface MessageTraceOptions {
  readonly broker: BrokerClient;
  readonly shards: ShardCount;
  readonly identity: Pick<IdentityService, 'getUsers'>;
  readonly live: LiveUsers;
  /** All nodes that may have handled the message. */
  readonly nodes: readonly number[];
  readonly fetchHops: (
    node: number,
    request: Fields<pb.FindHopsRequest>,
  ) => Promise<Plain<pb.FindHopsResponse>>;
  /** Returns undefined if this node does not send notifications. */
  readonly push: () => Pick<Push, 'tracePush'> | undefined;
}

/**
 * The time window to search around the message's commit time. It is long enough to cover a gateway's retries and the
 * time that users are likely to wait.
 */
const SLOW_BEFORE_MS = 15_000;
const SLOW_AFTER_MS = 60_000;
const RECIPIENTS_MAX = 100;
const NAMES_AT_ONCE = 200;

export class MessageTrace implements TraceHandlers {
  readonly #options: MessageTraceOptions;

  constructor(options: MessageTraceOptions) {
    this.#options = options;
  }

  /** `user` is a user id, or empty. */
  readonly traceMessage: TraceHandlers['traceMessage'] = async ({ message, user }) => {
    const { broker, shards } = this.#options;
    const journal = broker.createEventSource(shards);
    const { conversation, sequence } = await findMessage(message, {
      journal,
      shards: countShards(shards),
    });
    const conversationId = encodeId('cnv', conversation);
    const request = { conversationId, sequence };
    const [{ messages }, { counts, receipts }] = await Promise.all([
      broker.pages.messages(conversation, request),
      broker.query('Messages.ListReceipts', conversation, request),
    ]);
    const [found] = messages;
    if (found === undefined) throw new ParleyError('MESSAGE_UNKNOWN', 'message not found');
    const shown = selectRecipients(receipts, sequence, user);
    const [nodes, pushed, live, names] = await Promise.all([
      this.#queryNodes(conversation, found),
      this.#findPushDeliveries(conversationId, sequence),
      this.#options.live.getDevices(shown.map(({ userId }) => ({ user: toUuid(userId) }))),
      this.#fetchNames([found.senderUserId, ...shown.map(({ userId }) => userId)]),
    ]);
    const hops = buildTraceLines(found, nodes);
    return {
      messageId: encodeId('msg', messageIdRaw(found.timeMs, sequence, conversation)),
      conversationId,
      sequence,
      senderId: found.senderUserId,
      senderName: names.get(found.senderUserId) ?? '',
      senderDeviceId: found.senderDeviceId,
      hops: hops.hops,
      recipients: counts?.of ?? 0,
      delivered: counts?.delivered ?? 0,
      read: counts?.read ?? 0,
      to: shown.map((receipt) => ({
        ...traceRecipient(receipt, found, { nodes, pushed: pushed.to }),
        userName: names.get(receipt.userId) ?? '',
        connected: (live.get(toUuid(receipt.userId)) ?? []).map(({ device }) =>
          encodeId('dev', decodeUuid(device) ?? new Uint8Array(16)),
        ),
      })),
      slow: hops.slow,
      unknown: [...hops.unknown, ...describeMissingTimes(shown, sequence), ...pushed.unknown],
    };
  };

  #queryNodes(conversation: Uint8Array, found: Plain<Message>): Promise<readonly NodeResponse[]> {
    const { nodes, fetchHops } = this.#options;
    const { sequence, timeMs } = found;
    const request = {
      conversation,
      sequence,
      fromTimeMs: timeMs - SLOW_BEFORE_MS,
      throughTimeMs: timeMs + SLOW_AFTER_MS,
    };
    return Promise.all(
      nodes.map((node) =>
        fetchHops(node, request).then(
          (answer) => ({ node, answer }),
          (thrown: unknown) => ({ node, answer: toParleyError(thrown).message }),
        ),
      ),
    );
  }

  async #findPushDeliveries(
    conversationId: string,
    sequence: number,
  ): Promise<{ readonly to: readonly PushRecord[]; readonly unknown: readonly string[] }> {
    const push = this.#options.push();
    if (push === undefined) return { to: [], unknown: ['notifications: disabled on this server'] };
    try {
      const { deliveries = [] } = await push.tracePush({
        message: `${conversationId}/${sequence}`,
      });
      // The handler always returns complete values. The fields are only optional in the response type.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
      return { to: deliveries as readonly PushRecord[], unknown: [] };
    } catch (thrown) {
      return { to: [], unknown: [`notifications: ${toParleyError(thrown).message}`] };
    }
  }

  /** Returns the usernames to show to operators. The result is empty while the accounts database is unavailable. */
  async #fetchNames(ids: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const names = new Map<string, string>();
    const users = [...new Set(ids)].filter(Boolean);
    for (let at = 0; at < users.length; at += NAMES_AT_ONCE) {
      const some = users.slice(at, at + NAMES_AT_ONCE);
      const found = await this.#options.identity.getUsers(ANONYMOUS_CALLER, some).catch(() => []);
      for (const { userId, username } of found) names.set(userId, username);
    }
    return names;
  }
}

/** Lists recipients who are still waiting first, followed by those who received the message most recently. */
function selectRecipients(
  receipts: readonly Plain<Receipt>[],
  sequence: number,
  user: string,
): readonly Plain<Receipt>[] {
  if (user !== '') {
    const own = receipts.filter(({ userId }) => userId === user);
    if (own.length > 0) return own;
    throw new ParleyError('USER_UNKNOWN', 'this user is not a recipient of the message');
  }
  const getDeliveryTime = ({ deliveredThrough, messageDeliveredTimeMs }: Plain<Receipt>): number =>
    deliveredThrough < sequence ? Infinity : messageDeliveredTimeMs;
  return receipts
    .toSorted((a, b) =>
      getDeliveryTime(a) === getDeliveryTime(b) ? 0 : getDeliveryTime(b) - getDeliveryTime(a),
    )
    .slice(0, RECIPIENTS_MAX);
}

function toUuid(userId: string): string {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the IDs come from the log
  return encodeUuid(parseId('usr', userId as UserId, 'userId'));
}
