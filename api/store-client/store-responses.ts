/** A store's responses to commands, and the errors that may be returned instead. */
import { u53At } from '../../core/bytes.ts';
import { COMMAND_OFFSET } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { countAt, flagsAt, payloadAt, positionAt, type Slab } from '../../core/wire/record.ts';
import { COMMIT_FLAG } from '../../core/wire/record-flags.ts';
import type { Commit } from '../methods/caller.ts';

export function readCommit(at: number, slab: Slab): Commit {
  return {
    sequence: positionAt(slab, at),
    timeMs: u53At(payloadAt(slab, at), 0),
    queued: countAt(slab, at),
    replayed: (flagsAt(slab, at) & COMMIT_FLAG.replayed) !== 0,
  };
}

/** Returns the conversation and caller of a command. Commands with the same conversation and caller must stay in order. */
export function getLaneKey(command: Uint8Array): Uint8Array {
  return command.subarray(COMMAND_OFFSET.key, COMMAND_OFFSET.key + 32);
}

export function unavailableError({
  isEngineAway: isEngineUnavailable,
}: {
  readonly isEngineAway: boolean;
}): ParleyError {
  const why = isEngineUnavailable
    ? 'the log engine is unavailable'
    : 'this shard has no leader: too few nodes are available';
  return new ParleyError('SHARD_UNAVAILABLE', why, {}, { retryAfterMs: 1000 });
}

export function stoppedError(): ParleyError {
  const why = 'this shard stopped after an internal error: ask your admin to run parley doctor';
  return new ParleyError('SHARD_UNAVAILABLE', why, {}, { retryAfterMs: 1000 });
}

export function overloadedError(why: string): ParleyError {
  return new ParleyError('OVERLOADED', why, {}, { retryAfterMs: 200 });
}

export function leaderChangedError(): ParleyError {
  return new ParleyError('NOT_LEADER', 'a shard changed its leader during the query; retry it');
}
