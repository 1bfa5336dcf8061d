/** Searches the channel indexes of all shards, and checks who may use the directory. */
import { ParleyError } from '../../core/errors.ts';
import { ID_BYTES } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type * as link from '../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { repeatAfterSplit } from '../routines/repeat-after-split.ts';
import { isAppUser, queryAll, type Routine } from '../routines/routine.ts';
import { isShardFailure, listUnavailableShards } from '../sync/availability.ts';

type Shards = Pick<GatewayContext, 'shardCount' | 'isShardUnavailable'>;

interface DirectoryMatches {
  readonly matches: Plain<link.ChannelMatch>[];
  /** True if some shards were unavailable. */
  readonly partial: boolean;
}

/** An application decides who its users can talk to, so they cannot see or publish channels. */
export function* requireDirectoryAccess(caller: Caller): Routine<void> {
  if (yield* isAppUser(caller))
    throw new ParleyError(
      'SCOPE_REQUIRED',
      'an application manages this account, so it cannot use channels: use a regular account',
    );
}

/** Returns up to `limit` matches from each available shard, in order. */
export function* searchDirectory(
  search: Partial<Plain<link.ChannelsQuery>>,
  caller: Caller,
  shards: Shards,
): Routine<DirectoryMatches> {
  // Each retry skips more shards than the previous attempt, so the loop ends.
  for (let skipped = new Set(listUnavailableShards(shards)); ;)
    try {
      const matches = yield* repeatAfterSplit(shards, () =>
        searchShards(search, caller, shards, skipped),
      );
      return { matches, partial: skipped.size > 0 };
    } catch (error) {
      const known = new Set([...skipped, ...listUnavailableShards(shards)]);
      if (!isShardFailure(error) || known.size === skipped.size) throw error;
      skipped = known;
    }
}

function* searchShards(
  search: Partial<Plain<link.ChannelsQuery>>,
  caller: Caller,
  { shardCount }: Shards,
  skipped: ReadonlySet<number>,
): Routine<Plain<link.ChannelMatch>[]> {
  const all = Array.from({ length: shardCount }, (_, shard) => shard);
  // With no shard left, the queries fail with the cause.
  const queried = skipped.size < shardCount ? all.filter((shard) => !skipped.has(shard)) : all;
  const answers = yield* queryAll(
    queried.map((shard) => {
      // The last two bytes of a key select its shard.
      const key = new Uint8Array(ID_BYTES);
      key.set([shard >>> 8, shard & 255], ID_BYTES - 2);
      return { method: 'Link.Channels', key, caller, request: { ...search, shard } };
    }),
  );
  return answers
    .flatMap(({ matches }) => matches)
    .sort((a, b) => (a.position < b.position ? -1 : 1));
}
