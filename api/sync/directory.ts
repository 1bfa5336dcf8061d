/** Reads a user's directory, which is the list of conversations that is derived from the account log. */
import { SEQUENCE_MAX } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { DirectoryAnswer, DirectoryQuery } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { query, type Routine } from '../routines/routine.ts';

export type Directory = Plain<DirectoryAnswer>;
type DirectoryOptions = Partial<Omit<Plain<DirectoryQuery>, 'sinceAccountSequence'>>;

/**
 * Without options, the result includes every join and leave committed before the call, and the call fails if any shard
 * is unavailable.
 */
export function* readDirectory(
  caller: Caller,
  sinceAccountSequence: number,
  options: DirectoryOptions = {},
): Routine<Directory> {
  const request = { sinceAccountSequence, ...options };
  return yield* query({ method: 'Link.Directory', key: caller.user, caller, request });
}

/** Returns the concatenated raw IDs of the user's conversations, without waiting for any courier. */
export function* readOpenConversations(caller: Caller): Routine<Uint8Array> {
  return (yield* readDirectory(caller, SEQUENCE_MAX, { skipDeliveryWait: true })).open;
}

/**
 * Like `readDirectory`, but in a large cluster, it waits only for the shards that have not confirmed their joins. The
 * result includes the caller's own acknowledged joins. After a fault, it may lack a recent change by another user.
 */
export function* readOwnDirectory(
  caller: Caller,
  context: Pick<GatewayContext, 'shardCount' | 'listConfirmedShards'>,
  since: number,
  options: DirectoryOptions = {},
): Routine<Directory> {
  const { shardCount } = context;
  const { skipShards = [], allowPartial = false } = options;
  let confirmed = context.listConfirmedShards?.(caller.user) ?? new Set<number>();
  if (skipShards.length > 0) {
    const skipped = new Set(skipShards);
    confirmed = new Set([...confirmed].filter((shard) => !skipped.has(shard)));
  }
  if (confirmed.size > 0) {
    const directory = yield* readDirectory(
      caller,
      since,
      confirmed.size === shardCount
        ? { skipDeliveryWait: true }
        : { allowPartial: true, skipShards: [...skipShards, ...confirmed] },
    );
    const unconfirmedShards = directory.unconfirmedShards.filter((shard) => !confirmed.has(shard));
    const isUsable = allowPartial || unconfirmedShards.length === 0;
    if (isUsable && context.shardCount === shardCount) return { ...directory, unconfirmedShards };
  }
  return yield* readDirectory(caller, since, options);
}

/**
 * Reads the directory and extends the user's route to its conversations. `isLive` means that the result is for a
 * connection. If the home shard reports late joins to that connection, the read does not wait for every shard's courier.
 */
export function* readRoutedDirectory(
  caller: Caller,
  context: GatewayContext,
  since: number,
  { isLive = false, ...options }: DirectoryOptions & { readonly isLive?: boolean } = {},
): Routine<Directory> {
  const observer = context.observeDirectory?.(caller.user);
  const skipsWait =
    isLive && (observer !== undefined || context.checks.deliversLateJoins(caller.user));
  let directory: Directory | undefined;
  try {
    directory = skipsWait
      ? yield* readDirectory(caller, since, { skipDeliveryWait: true })
      : yield* readOwnDirectory(caller, context, since, options);
    return skipsWait ? { ...directory, unconfirmedShards: options.skipShards ?? [] } : directory;
  } finally {
    observer?.(directory?.open);
  }
}
