/** Reads a user's directory, which is the list of conversations that is derived from the account log. */
import { ParleyError } from '../../core/errors.ts';
import type { Plain } from '../../proto/codec.ts';
import type { DirectoryAnswer, DirectoryQuery } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { query, type Routine } from '../routines/routine.ts';

export type Directory = Plain<DirectoryAnswer>;
type DirectoryOptions = Partial<Omit<Plain<DirectoryQuery>, 'sinceAccountSequence'>>;

/**
 * Without options, the result includes every join and leave committed before the call, and the call fails if any shard
 * is unavailable. A store that runs an older version always behaves that way.
 */
export function* readDirectory(
  caller: Caller,
  sinceAccountSequence: number,
  options: DirectoryOptions = {},
): Routine<Directory> {
  const header = { method: 'Link.Directory', key: caller.user, caller } as const;
  try {
    return yield* query({ ...header, request: { sinceAccountSequence, ...options } });
  } catch (error) {
    if (!(error instanceof ParleyError) || error.reason !== 'UNKNOWN_FIELD') throw error;
    return yield* query({ ...header, request: { sinceAccountSequence } });
  }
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
    directory = yield* readDirectory(
      caller,
      since,
      skipsWait ? { skipDeliveryWait: true } : options,
    );
    return skipsWait ? { ...directory, unconfirmedShards: options.skipShards ?? [] } : directory;
  } finally {
    observer?.(directory?.open);
  }
}
