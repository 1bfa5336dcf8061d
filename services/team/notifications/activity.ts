/** Builds a user's Activity list on demand from the broker. Nothing is stored. */
import { invariant } from '../../../core/invariant.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, parseId, splitRawIds } from '../../../core/ids.ts';
import {
  ACTIVITY_ITEMS_MAX,
  selectActivity,
} from '../../../core/portable/messages/activity-selection.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type * as link from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type * as pb from '../../../proto/gen/parley/client/v1/notifications_pb.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface ActivityRequest extends Plain<pb.ListActivityRequest> {
  readonly user: Uint8Array;
  readonly keywords: readonly string[];
  /** The user has seen the list up to this time. */
  readonly seenMs: number;
  readonly nowMs: number;
}

type Broker = Pick<BrokerClient, 'query' | 'getShard' | 'listOpenConversations'>;

interface ShardConversations {
  readonly shard: number;
  readonly key: Uint8Array;
  readonly conversations: Uint8Array;
}

const CONVERSATIONS_MAX = 50;
const AGE_MS_MAX = 14 * 24 * 3_600_000;
/** Once a request has found this many items, each further conversation adds only a few older unread ones. */
const FOUND_MAX = 1_000;
const UNREAD_LIMIT_MIN = 2;

export async function collectActivity(
  broker: Broker,
  request: ActivityRequest,
): Promise<Plain<pb.ListActivityResponse>> {
  const { conversationId, ifChangedAfter, seenMs, nowMs } = request;
  const sinceMs = nowMs - AGE_MS_MAX;
  const query = { sinceMs, ifChangedAfter, unreadLimit: ACTIVITY_ITEMS_MAX };
  const { items, unchanged, truncated } = await (conversationId === ''
    ? scanAll(broker, request, sinceMs)
    : scan(broker, request, parseId('cnv', conversationId, 'conversationId'), query));
  return {
    items: selectActivity(items, seenMs),
    unchanged,
    truncated: truncated || items.length >= ACTIVITY_ITEMS_MAX,
  };
}

async function scanAll(
  broker: Broker,
  request: ActivityRequest,
  oldestMs: number,
): Promise<Plain<pb.ListActivityResponse>> {
  const shards = await groupByShard(broker, request.user);
  const [recent, unread] = await Promise.all([
    listRecentConversations(broker, request.user, shards),
    findUnreadConversations(broker, request, shards),
  ]);
  const chosen = new Set(
    [unread.mentioned, unread.replied]
      .flatMap((ids) => recent.filter(({ raw }) => ids.has(encodeId('cnv', raw))))
      .slice(0, ACTIVITY_ITEMS_MAX),
  );
  let sinceMs = oldestMs;
  let truncated = (recent[CONVERSATIONS_MAX]?.timeMs ?? -Infinity) >= sinceMs;
  let items: Plain<pb.ActivityItem>[] = [];
  // Scanning one conversation at a time keeps the stores responsive.
  for (const [i, conversation] of recent.entries()) {
    const isRecent = i < CONVERSATIONS_MAX && conversation.timeMs >= sinceMs;
    if (!isRecent && !chosen.has(conversation)) continue;
    const room = Math.min(ACTIVITY_ITEMS_MAX, Math.max(UNREAD_LIMIT_MIN, FOUND_MAX - items.length));
    const found = await scan(broker, request, conversation.raw, {
      sinceMs: isRecent ? sinceMs : Number.MAX_SAFE_INTEGER,
      unreadLimit: chosen.has(conversation) ? room : 0,
    });
    truncated ||= found.truncated;
    items = [...items, ...found.items].sort((a, b) => b.timeMs - a.timeMs);
    sinceMs = Math.max(sinceMs, items[ACTIVITY_ITEMS_MAX - 1]?.timeMs ?? 0);
  }
  return { items, unchanged: false, truncated };
}

function scan(
  broker: Broker,
  { user, keywords, seenMs }: ActivityRequest,
  raw: Uint8Array,
  { unreadLimit, ...window }: Fields<link.ActivityQuery>,
): Promise<Plain<pb.ListActivityResponse>> {
  const conversationId = encodeId('cnv', raw);
  const query = { ...window, conversationId, keywords, limit: ACTIVITY_ITEMS_MAX };
  return broker
    .query('Link.Activity', raw, { ...query, unreadLimit: unreadLimit ?? 0, seenMs }, user)
    .catch((thrown: unknown) => {
      ignoreOlderStore(thrown);
      return broker.query('Link.Activity', raw, query, user);
    })
    .catch(ignoreNonMember);
}

async function groupByShard(broker: Broker, user: Uint8Array): Promise<ShardConversations[]> {
  const byShard = Map.groupBy(await broker.listOpenConversations(user), (raw) =>
    broker.getShard(raw),
  );
  return [...byShard].map(([shard, ids]) => {
    const [key] = ids;
    invariant(key !== undefined, 'activity.group-not-empty');
    return { shard, key, conversations: Buffer.concat(ids) };
  });
}

/** Returns the conversations with an unread mention, and the others with an unread reply that the user has not seen here. */
async function findUnreadConversations(
  broker: Broker,
  { user, seenMs }: ActivityRequest,
  shards: readonly ShardConversations[],
): Promise<Record<'mentioned' | 'replied', ReadonlySet<string>>> {
  const answers = await Promise.all(
    shards.map(({ key, ...scope }) =>
      broker
        .query('Link.Threads', key, { ...scope, unreadOnly: true, limit: ACTIVITY_ITEMS_MAX }, user)
        .catch(ignoreOlderStore),
    ),
  );
  const toIds = (raws: Uint8Array[]): Set<string> =>
    new Set(raws.map((raw) => encodeId('cnv', raw)));
  const mentioned = toIds(answers.flatMap((each) => (each ? splitRawIds(each.mentioned) : [])));
  const threads = answers.flatMap((each) => each?.threads ?? []);
  const replied = toIds(threads.flatMap((each) => (each.timeMs > seenMs ? each.conversation : [])));
  return { mentioned, replied: replied.difference(mentioned) };
}

async function listRecentConversations(
  broker: Broker,
  user: Uint8Array,
  shards: readonly ShardConversations[],
): Promise<readonly { readonly raw: Uint8Array; readonly timeMs: number }[]> {
  const answers = await Promise.all(
    shards.map(({ key, ...scope }) => broker.query('Link.Changed', key, { shards: [scope] }, user)),
  );
  return answers
    .flatMap((answer) => answer.shards)
    .flatMap(({ changed, changeTimeMs }) =>
      splitRawIds(changed).map((raw, i) => ({ raw, timeMs: changeTimeMs[i] ?? 0 })),
    )
    .sort((a, b) => b.timeMs - a.timeMs);
}

/** During a rolling upgrade, a store of 0.7.0 can list only recent items. */
function ignoreOlderStore(thrown: unknown): undefined {
  if (!(thrown instanceof ParleyError) || thrown.reason !== 'UNKNOWN_FIELD') throw thrown;
}

function ignoreNonMember(thrown: unknown): Plain<pb.ListActivityResponse> {
  const reason = thrown instanceof ParleyError && thrown.reason;
  if (reason !== 'NOT_A_MEMBER' && reason !== 'CONVERSATION_UNKNOWN') throw thrown;
  return { items: [], unchanged: false, truncated: false };
}
