/** Converts between the broker's changes of access and the entries of the revocation log, and describes the entries. */
import type {
  AccessChange,
  AccessKind,
  AccessRecord,
} from '../../../../core/commands/access-changes.ts';
import type { NewRevocation, Revocation, RevocationDescription } from '../contract.ts';

export interface ConversationEntry extends AccessChange {
  readonly id: string;
  readonly timeMs: number;
  readonly conversationId: string;
  readonly createTimeMs: number;
}

const ends = (text: string): RevocationDescription => ({ text, endsAccess: true, canUndo: true });
const gives = (text: string): RevocationDescription => ({ text, endsAccess: false, canUndo: true });

const DESCRIPTIONS: Readonly<Record<AccessKind, RevocationDescription>> = {
  'member.left': ends('member left'),
  'member.removed': ends('member removed'),
  'member.banned': ends('user banned'),
  'member.muted': ends('user muted'),
  'member.demoted': ends('member demoted'),
  'member.returned': gives('member added again'),
  'member.promoted': gives('member promoted'),
  'member.unrestricted': gives('ban or mute lifted'),
  'invite.revoked': ends('invite link revoked'),
  'invite.used_up': ends('invite link used up'),
  'message.deleted': ends('message deleted'),
  'history.trimmed': ends('messages deleted by retention'),
  'conversation.deleted': ends('conversation deleted'),
  'conversation.closed': ends('conversation closed'),
  'conversation.made_private': ends('channel made private'),
  'conversation.restricted': ends('conversation restricted'),
  'conversation.unrestricted': gives('conversation restriction lifted'),
};

export function isKnownKind(kind: string): kind is AccessKind {
  return Object.hasOwn(DESCRIPTIONS, kind);
}

export function describeConversationRevocation({
  kind,
}: Pick<Revocation, 'kind'>): RevocationDescription {
  return isKnownKind(kind) ? DESCRIPTIONS[kind] : ends(kind);
}

/** Returns the deletions of conversations that followed the chosen deletions of their applications. */
export function listCleanupEntries(
  entries: readonly Revocation[],
  chosen: readonly Revocation[],
): Revocation[] {
  const causes = chosen.filter(({ kind }) => kind === 'application.deleted');
  return entries.filter(
    ({ kind, detail, timeMs }) =>
      kind === 'conversation.deleted' &&
      causes.some(
        (cause) =>
          Number(cause.subject['applicationId']) === detail['applicationId'] &&
          timeMs > cause.timeMs,
      ),
  );
}

/** A restore reuses log indexes, but only in a new epoch. */
export function toRevocations(record: AccessRecord): NewRevocation[] {
  const { conversationId, createTimeMs, applicationId, epoch, index, timeMs } = record;
  return record.changes.map(
    ({ kind, userId, inviteId, message, trimmed, rules, ...detail }, i) => ({
      key: `${epoch} ${conversationId} ${index} ${i}`,
      ...{ source: 'conversations', kind, timeMs },
      subject: {
        conversationId,
        ...(userId !== undefined && { userId }),
        ...(inviteId !== undefined && { inviteId }),
        ...(message && { sequence: String(message.sequence) }),
        ...(trimmed && { sequence: String(trimmed.through) }),
      },
      detail: {
        ...detail,
        createTimeMs,
        ...(applicationId !== undefined && { applicationId }),
        ...(message && { message: { ...message } }),
        ...(trimmed && { trimmed: { ...trimmed } }),
        ...(rules && { rules }),
      },
    }),
  );
}

export function toConversationEntry(revocation: Revocation): ConversationEntry {
  const { id, timeMs, kind, subject, detail } = revocation;
  // The cast is safe because only `toRevocations` writes entries of this source.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return { ...detail, ...subject, id, kind, timeMs: Math.round(timeMs) } as ConversationEntry;
}
