/** Extends a search to the channels that the caller has not joined. The store checks access again at every read. */
import { hex, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { query, type Routine } from '../routines/routine.ts';
import { requireDirectoryAccess, searchDirectory } from '../conversations/channel-directory.ts';
import { authorizeCall } from '../roles/authorize.ts';
import { joinIds, splitIds } from '../sync/changes.ts';

export type ScopeContext = Pick<
  GatewayContext,
  'features' | 'getPolicy' | 'shardCount' | 'isShardUnavailable' | 'listConfirmedShards'
>;

export interface SearchScope {
  /** Concatenated raw IDs. */
  readonly open: Uint8Array;
  readonly epoch: number;
  /** True if `open` includes channels that the caller has not joined. */
  readonly mayPreview?: boolean;
  /** True if `open` lacks some channels. */
  readonly isIncomplete?: boolean;
}

const CHANNELS_MAX = 10_000;
/** The caller cannot use channels. */
const NO_CHANNELS: ReadonlySet<string> = new Set(['SCOPE_REQUIRED', 'FEATURE_DISABLED']);

/** `named` is the only conversation that the search will read, if there is one. */
export function* addChannels(
  own: SearchScope,
  named: Uint8Array | undefined,
  caller: Caller,
  context: ScopeContext,
): Routine<SearchScope> {
  const joined = splitIds(own.open);
  if (named !== undefined && joined.some((id) => sameBytes(id, named))) return own;
  try {
    authorizeCall('Channels.Preview', caller, context);
    yield* requireDirectoryAccess(caller);
    if (named !== undefined) {
      const request = { conversation: named, mayPreview: true };
      const { denied } = yield* query({ method: 'Link.Scan', key: named, caller, request });
      return denied ? own : { ...own, open: named, mayPreview: true };
    }
    const search = { includeArchived: true, limit: CHANNELS_MAX + 1 };
    const { matches, partial } = yield* searchDirectory(search, caller, context);
    const known = new Set(joined.map(hex));
    const others = matches
      .slice(0, CHANNELS_MAX)
      .map(({ conversationId }) => parseId('cnv', conversationId, 'conversationId'))
      .filter((id) => !known.has(hex(id)));
    return {
      ...own,
      open: joinIds([...joined, ...others]),
      mayPreview: others.length > 0,
      isIncomplete: partial || matches.length > CHANNELS_MAX,
    };
  } catch (error) {
    if (error instanceof ParleyError && NO_CHANNELS.has(error.reason)) return own;
    throw error;
  }
}
