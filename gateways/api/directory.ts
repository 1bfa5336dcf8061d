/** Reads a user's directory, which is the list of conversations that is derived from the account log. */
import { ParleyError } from '../../core/errors.ts';
import type { Plain } from '../../proto/codec.ts';
import type { DirectoryAnswer, DirectoryQuery } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Caller } from './caller.ts';
import { query, type Routine } from './routine.ts';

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
    return yield* query<Directory>({ ...header, request: { sinceAccountSequence, ...options } });
  } catch (error) {
    if (!(error instanceof ParleyError) || error.reason !== 'UNKNOWN_FIELD') throw error;
    return yield* query<Directory>({ ...header, request: { sinceAccountSequence } });
  }
}
