/**
 * `parley trace`: reconstructs the path of one message from the permanent data in the log (who received it, and when),
 * the gateways' records of recent messages, and the notification records. The trace reveals times and locations but
 * never message content.
 */
import { ParleyError, toParleyError } from '../../core/errors.ts';
import {
  decodeUuid,
  encodeId,
  encodeUuid,
  messageIdRaw,
  parseId,
  type UserId,
} from '../../core/ids.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/admin/v1/trace_pb.ts';
import type { Message, Receipt } from '../../proto/gen/parley/v1/types_pb.ts';
import type { IdentityService } from '../../services/identity/contract.ts';
import type { LivePeople } from '../../services/push/contract.ts';
import type { TraceHandlers } from '../admin/admin-service.ts';
import type { BrokerReader } from '../broker-client/broker-reader.ts';
import { NOBODY } from '../../services/identity/nobody.ts';
import { findMessage } from './message-place.ts';
import { hopsOf, recipientOf, type NodeAnswer, type PushedTo } from './traced-hops.ts';
import type { PushHandlers } from '../../services/push/push.ts';

interface MessageTraceParts {
  readonly broker: BrokerReader;
  readonly shards: number;
  readonly identity: Pick<IdentityService, 'getUsers'>;
  readonly live: LivePeople;
  /** All nodes that may have handled the message. */
  readonly nodes: readonly number[];
  readonly hopsAt: (
    node: number,
    request: Fields<pb.FindHopsRequest>,
  ) => Promise<Plain<pb.FindHopsResponse>>;
  /** Returns undefined if this node does not send notifications. */
  readonly push: () => PushHandlers | undefined;
}

/** The window around the message's commit time. It covers how long a gateway retries and how long users wait. */
const SLOW_BEFORE_MS = 15_000;
const SLOW_AFTER_MS = 60_000;
const RECIPIENTS_MAX = 100;
const NAMES_AT_ONCE = 200;

export class MessageTrace implements TraceHandlers {
  readonly #parts: MessageTraceParts;

  constructor(parts: MessageTraceParts) {
    this.#parts = parts;
  }

  /** `user` is a user id, or empty. */
  readonly traceMessage: TraceHandlers['traceMessage'] = async ({ message, user }) => {
    const { broker, shards } = this.#parts;
    const journal = broker.news(shards);
    const { conversation, sequence } = await findMessage(message, { journal, shards });
    const conversationId = encodeId('cnv', conversation);
    const asked = { conversationId, sequence };
    const [{ messages }, { counts, receipts }] = await Promise.all([
      broker.pages.messages(conversation, asked),
      broker.receipts(conversation, asked),
    ]);
    const [found] = messages;
    if (found === undefined) throw new ParleyError('MESSAGE_UNKNOWN', 'message not found');
    const shown = firstOf(receipts, sequence, user);
    const [nodes, pushed, live, names] = await Promise.all([
      this.#askNodes(conversation, found),
      this.#pushed(conversationId, sequence),
      this.#parts.live.of(shown.map(({ userId }) => uuidOf(userId))),
      this.#names([found.senderUserId, ...shown.map(({ userId }) => userId)]),
    ]);
    const hops = hopsOf(found, nodes);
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
        ...recipientOf(receipt, sequence, { nodes, pushed: pushed.to }),
        userName: names.get(receipt.userId) ?? '',
        connected: (live.get(uuidOf(receipt.userId)) ?? []).map(({ device }) =>
          encodeId('dev', decodeUuid(device) ?? new Uint8Array(16)),
        ),
      })),
      slow: hops.slow,
      unknown: [...hops.unknown, ...pushed.unknown],
    };
  };

  #askNodes(conversation: Uint8Array, found: Plain<Message>): Promise<readonly NodeAnswer[]> {
    const { nodes, hopsAt } = this.#parts;
    const { sequence, timeMs } = found;
    const request = {
      conversation,
      sequence,
      fromTimeMs: timeMs - SLOW_BEFORE_MS,
      throughTimeMs: timeMs + SLOW_AFTER_MS,
    };
    return Promise.all(
      nodes.map((node) =>
        hopsAt(node, request).then(
          (answer) => ({ node, answer }),
          (thrown: unknown) => ({ node, answer: toParleyError(thrown).message }),
        ),
      ),
    );
  }

  async #pushed(
    conversationId: string,
    sequence: number,
  ): Promise<{ readonly to: readonly PushedTo[]; readonly unknown: readonly string[] }> {
    const push = this.#parts.push();
    if (push === undefined) return { to: [], unknown: ['notifications: disabled on this server'] };
    try {
      const { deliveries = [] } = await push.tracePush({
        message: `${conversationId}/${sequence}`,
      });
      // The handler returns complete values. Only the response type allows missing fields.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
      return { to: deliveries as readonly PushedTo[], unknown: [] };
    } catch (thrown) {
      return { to: [], unknown: [`notifications: ${toParleyError(thrown).message}`] };
    }
  }

  /** Returns the usernames to show to operators. The result is empty while the accounts are unavailable. */
  async #names(ids: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const names = new Map<string, string>();
    const users = [...new Set(ids)].filter(Boolean);
    for (let at = 0; at < users.length; at += NAMES_AT_ONCE) {
      const some = users.slice(at, at + NAMES_AT_ONCE);
      const found = await this.#parts.identity.getUsers(NOBODY, some).catch(() => []);
      for (const { userId, username } of found) names.set(userId, username);
    }
    return names;
  }
}

/** Lists recipients who are still waiting first, followed by those who received the message most recently. */
function firstOf(
  receipts: readonly Plain<Receipt>[],
  sequence: number,
  user: string,
): readonly Plain<Receipt>[] {
  if (user !== '') {
    const own = receipts.filter(({ userId }) => userId === user);
    if (own.length > 0) return own;
    throw new ParleyError('USER_UNKNOWN', 'this user is not a recipient of the message');
  }
  const timeOf = ({ deliveredThrough, deliveredTimeMs }: Plain<Receipt>): number =>
    deliveredThrough < sequence ? Infinity : deliveredTimeMs;
  return receipts
    .toSorted((a, b) => (timeOf(a) === timeOf(b) ? 0 : timeOf(b) - timeOf(a)))
    .slice(0, RECIPIENTS_MAX);
}

function uuidOf(userId: string): string {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- ids that the log itself told
  return encodeUuid(parseId('usr', userId as UserId, 'userId'));
}
