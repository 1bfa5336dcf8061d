/** Builds a user's Activity list on demand from the broker. Nothing is stored. */
import { invariant } from '../../../core/invariant.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, parseId, splitRawIds } from '../../../core/ids.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type * as link from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type * as pb from '../../../proto/gen/parley/client/v1/notifications_pb.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface ActivityRequest extends Plain<pb.ListActivityRequest> {
  readonly user: Uint8Array;
  readonly keywords: readonly string[];
  readonly nowMs: number;
}

const ITEMS_MAX = 200;
const CONVERSATIONS_MAX = 50;
const AGE_MS_MAX = 14 * 24 * 3_600_000;

export async function collectActivity(
  broker: BrokerClient,
  { user, keywords, nowMs, conversationId, ifChangedAfter }: ActivityRequest,
): Promise<Plain<pb.ListActivityResponse>> {
  const scan = (
    raw: Uint8Array,
    query: Fields<link.ActivityQuery>,
  ): Promise<Plain<pb.ListActivityResponse>> =>
    broker
      .query(
        'Link.Activity',
        raw,
        { ...query, conversationId: encodeId('cnv', raw), keywords, limit: ITEMS_MAX },
        user,
      )
      .catch(ignoreNonMember);
  let sinceMs = nowMs - AGE_MS_MAX;
  if (conversationId !== '') {
    const found = await scan(parseId('cnv', conversationId, 'conversationId'), {
      sinceMs,
      ifChangedAfter,
    });
    return { ...found, truncated: found.truncated || found.items.length >= ITEMS_MAX };
  }
  const recent = await listRecentConversations(broker, user);
  let truncated = (recent[CONVERSATIONS_MAX]?.timeMs ?? -Infinity) >= sinceMs;
  let items: Plain<pb.ActivityItem>[] = [];
  // Scanning one conversation at a time keeps the stores responsive.
  for (const { raw, timeMs } of recent.slice(0, CONVERSATIONS_MAX)) {
    if (timeMs < sinceMs) break;
    const found = await scan(raw, { sinceMs });
    truncated ||= found.truncated;
    items = [...items, ...found.items].sort((a, b) => b.timeMs - a.timeMs).slice(0, ITEMS_MAX);
    sinceMs = items[ITEMS_MAX - 1]?.timeMs ?? sinceMs;
  }
  return { items, unchanged: false, truncated: truncated || items.length >= ITEMS_MAX };
}

async function listRecentConversations(
  broker: BrokerClient,
  user: Uint8Array,
): Promise<readonly { readonly raw: Uint8Array; readonly timeMs: number }[]> {
  const byShard = Map.groupBy(await broker.listOpenConversations(user), (raw) =>
    broker.getShard(raw),
  );
  const answers = await Promise.all(
    [...byShard].map(([shard, ids]) => {
      const [first] = ids;
      invariant(first !== undefined, 'activity.group-not-empty');
      const shards = [{ shard, conversations: Buffer.concat(ids) }];
      return broker.query('Link.Changed', first, { shards }, user);
    }),
  );
  return answers
    .flatMap(({ shards }) => shards)
    .flatMap(({ changed, changeTimeMs }) =>
      splitRawIds(changed).map((raw, i) => ({ raw, timeMs: changeTimeMs[i] ?? 0 })),
    )
    .sort((a, b) => b.timeMs - a.timeMs);
}

function ignoreNonMember(thrown: unknown): Plain<pb.ListActivityResponse> {
  const reason = thrown instanceof ParleyError && thrown.reason;
  if (reason !== 'NOT_A_MEMBER' && reason !== 'CONVERSATION_UNKNOWN') throw thrown;
  return { items: [], unchanged: false, truncated: false };
}
