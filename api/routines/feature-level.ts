/**
 * Guards against sending commands that older replicas cannot parse, which would halt those replicas. Before sending
 * such a command, the gateway checks with the leader that all replicas support the feature level. Once a level is
 * supported, it stays supported.
 */
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import type { Caller } from '../methods/caller.ts';
import { query, type Routine } from './routine.ts';

/** The levels from broker/conversation/features.ts. */
export const LEVEL = {
  /** Invitations, guests, descriptions, hidden messages. */
  groups: 3,
  /** End-to-end encrypted conversations. */
  sealed: 6,
  /** Per-conversation message retention, erased members, and holds. */
  kept: 7,
  /** Turning on encryption in an existing conversation. */
  hardening: 8,
  /** The rights of a channel's members. */
  channelRules: 9,
  groupDms: 9,
  memberSearch: 10,
  unusedKeys: 10,
  conditionalEdits: 10,
  accountsOnlyInvites: 10,
  thumbnails: 11,
} as const;

/** Rejects with FEATURE_DISABLED if any node is still running an older version. */
export function* requireFeatureLevel(
  conversation: Uint8Array,
  caller: Caller,
  level: number = LEVEL.groups,
): Routine<void> {
  const request = { conversationId: encodeId('cnv', conversation), level };
  try {
    yield* query({ method: 'Link.Level', key: conversation, caller, request });
  } catch (error) {
    // An older leader does not support this query.
    const isOld = error instanceof ParleyError && error.reason === 'PROTOCOL_UNSUPPORTED';
    throw isOld
      ? new ParleyError('FEATURE_DISABLED', 'the server upgrade has not finished')
      : error;
  }
}
