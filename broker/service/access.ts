/**
 * Read access control for conversations. Members can read from their historyFrom up to the head, and key material from
 * their keysFrom. Former members cannot read anything. Other users cannot tell whether the conversation exists.
 */
import { getApplication } from '../../core/rules/application.ts';
import { isZero } from '../../core/bytes.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
import { ParleyError } from '../../core/errors.ts';
import { getRetentionMs } from '../../core/rules/retention.ts';
import type { ConversationView, MyView } from '../conversation/contract.ts';
import { parseConversationRef, type ReadContext } from './read-context.ts';
import { quarantinedError } from '../../core/quarantine-error.ts';

/** The conversation data that a read needs. `view` is only valid until the next await. */
export interface ReadableConversation {
  readonly raw: Uint8Array;
  /** The caller's member slot, or -1 if there is none. Reactions identify members by slot. */
  readonly slot: number;
  readonly view: ConversationView;
  readonly head: number;
  /** The sequence number of the first row that the caller can read. */
  readonly first: number;
  /** The first row whose key material the caller can read. Defaults to `first`. */
  readonly keysFrom?: number;
  /** The messages after `first` that the caller has hidden. */
  readonly hidden: ReadonlySet<number>;
  /** The conversation's retention period, or 0 if it keeps messages forever. */
  readonly keptMs?: number;
  readonly index: number;
}

export type LoadedConversation = Pick<ReadableConversation, 'raw' | 'view' | 'index'>;

/** Opens a conversation for reading. Returns undefined for a direct conversation that has no messages. */
export async function openReadable(
  context: ReadContext,
  conversationId: string,
  /** Set this only if the response to a quarantined conversation contains none of its content. */
  allowsQuarantined = false,
): Promise<ReadableConversation | undefined> {
  const { reads, caller } = context;
  const named = parseConversationRef(conversationId, caller);
  const index = await reads.readIndex(reads.getShard(named.raw));
  const view = await reads.loadConversation(named.raw);
  if (view === undefined) {
    if (named.direct) return undefined;
    throw unknownConversationError();
  }
  return toReadable(context, { raw: named.raw, view, index }, allowsQuarantined);
}

/** Like `openReadable`, for a conversation that was loaded after its shard's read index. */
export function toReadable(
  { reads, caller }: ReadContext,
  { raw, view, index }: LoadedConversation,
  allowsQuarantined = false,
): ReadableConversation {
  const { historyFrom, keysFrom, hidden } = getVisibility(view, caller.user);
  // Internal services read the state before the quarantine, so that they can continue with other conversations.
  if (!allowsQuarantined && reads.isQuarantined(raw) && !isZero(caller.user))
    throw quarantinedError('conversation');
  const first = Math.max(historyFrom, 1);
  const slot = view.findSlot(caller.user);
  const { head } = view;
  const keptMs = getRetentionMs(view.keeping, reads.historyMs);
  return {
    raw,
    slot,
    view,
    head,
    first,
    keysFrom,
    keptMs,
    hidden: new Set(hidden),
    index,
  };
}

/**
 * Returns the range that the caller may read and the messages that they have hidden. An all-zero ID means an internal
 * service. Services can read every conversation in full, because the gateway has already checked the `broker` scope.
 * A system user can read the conversations of its application.
 */
function getVisibility(
  view: ConversationView,
  user: Uint8Array,
): Pick<MyView, 'historyFrom' | 'keysFrom' | 'hidden'> {
  const isBackend =
    isSystemUser(user) && getApplication(user) === view.applicationId && !view.isDeleted;
  if (isZero(user) || isBackend)
    return { historyFrom: view.firstKept, keysFrom: view.firstKept, hidden: [] };
  const membership = view.getMembership(user);
  const me = membership === 'member' ? view.me(user) : undefined;
  if (me !== undefined) return me;
  if (membership === 'left' && view.wasDeletedFor(user))
    throw new ParleyError('NOT_A_MEMBER', 'this conversation was deleted', { deleted: 'true' });
  if (membership === 'left')
    throw new ParleyError('NOT_A_MEMBER', 'you are no longer a member of this conversation');
  throw unknownConversationError();
}

export function unknownConversationError(): ParleyError {
  return new ParleyError('CONVERSATION_UNKNOWN', 'conversation not found');
}
