/**
 * Converts a client's send request into a log command. Everything that can be validated without the log is validated
 * here. Other errors, such as an unknown user, are attached to the command as a veto instead of being returned
 * directly, so that a retry of a send that was already committed still receives its original result.
 */
import { isZero, utf8 } from '../../core/bytes.ts';
import { encodeSend, NO_ID, SEND_FLAG } from '../../core/commands/command.ts';
import { ParleyError, type Reason } from '../../core/errors.ts';
import { decodeUuid, encodeId } from '../../core/ids.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import { toPollShape } from '../../core/commands/poll-shape.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { messageIdRaw } from '../../core/portable/id-format.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  SendRequest as SendRequestMessage,
  Commit as CommitMessage,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { parseAddress, type Address } from '../methods/address.ts';
import { authorizeContent } from '../roles/bots.ts';
import { checkContent } from './content.ts';
import { normalizeContent } from './normalize-content.ts';
import type { ContentFacts } from '../validation/content-facts.ts';
import { authorizeGuestSend } from '../roles/guests.ts';
import { COMMIT_BYTES_MAX, CONTENT_BYTES_MAX } from '../validation/limits.ts';
import { findContentVeto } from '../methods/features.ts';
import { getPollTarget } from './poll.ts';
import { canonicalizeReaction } from './reaction-forms.ts';
import { badField, tooLarge } from '../validation/field-errors.ts';
import { omitListedMentions, type Sealed } from '../encryption/encrypted-content.ts';
import { omitUsers } from './blocked-mentions.ts';
import { removeForwardAuthor } from './forward-author.ts';
import { KEEPS_GROUP_MENTIONS, setGroupMentions } from './group-mentions.ts';
import type { Caller, Commit } from '../methods/caller.ts';
import type { Content, GatewayContext } from '../methods/contract.ts';

export type SendRequest = Omit<Plain<SendRequestMessage>, 'knownSequence'> & {
  readonly knownSequence?: number;
};

export interface PreparedSend {
  readonly conversation: Uint8Array;
  readonly conversationId: string;
  /** The other user in a direct conversation. This user must exist. Undefined if the conversation was addressed by ID. */
  readonly peer: Uint8Array | undefined;
  /** The message being forwarded, which the sender must be able to read. */
  readonly forwardOf: Uint8Array | undefined;
  /** The files that the send references. */
  readonly mediaIds: readonly string[];
  /** The sequence number of the message being edited or deleted, or 0 for any other kind of send. */
  readonly changes: number;
  readonly clientMessageId: Uint8Array;
  /** The content in its stored form. */
  readonly content: Content | undefined;
  /** Undefined if the caller does not use an outbox. */
  readonly outbox: Uint8Array | undefined;
  /** Set if the send creates an encrypted conversation or changes its keys. */
  readonly commit: Sealed | undefined;
  /** True for an imported message. All replicas of the conversation must support imports. */
  readonly isImported: boolean;
  /**
   * True if this is a reaction in a non-canonical form. `command` uses the canonical form unless the caller passes in
   * different content.
   */
  readonly isVariantReaction: boolean;
  /** True if the content mentions user groups. `command` omits these mentions unless the caller passes in resolved content. */
  readonly mentionsGroups: boolean;
  /** True if a new message or an edit names users who could have blocked its sender. The log rejects a blocked DM. */
  readonly mentionsUsers: boolean;
  /** Throws if content that is meant to replace the original exceeds a limit. */
  checkChanged(changed: Content | undefined): void;
  /** The message that the send edits or votes on, or 0. If it is a poll, pass its shape to `command`. */
  readonly pollTarget: number;
  /**
   * Builds the command. If a reason is given, the command carries it as a veto. If `changed` is given, it replaces the
   * content, but the send is still deduplicated by its original content. The log does not count the mentions of `blockers`.
   */
  command(
    veto?: Reason,
    changed?: Content,
    targetShape?: number,
    blockers?: readonly Uint8Array[],
  ): Uint8Array;
}

/** Validates a send and rejects it if it is malformed. */
export function prepareSend(
  request: SendRequest,
  caller: Caller,
  context: Pick<GatewayContext, 'encodeContent' | 'hashPayload' | 'newUuid' | 'features'>,
  address: Address = parseAddress(request.to, caller.user, 'to'),
): PreparedSend {
  const content = request.body === undefined ? undefined : normalizeContent(request.body);
  // Re-encode the decoded content, so that the same content always produces the same bytes, regardless of the format
  // (JSON or protobuf) or library that the client used. Retries are detected by hashing these bytes.
  const body =
    content === undefined ? undefined : context.encodeContent(omitListedMentions(content));
  if (body !== undefined && body.length > CONTENT_BYTES_MAX) checkSize(body, content);
  const facts = checkContent(content);
  if (content !== undefined) authorizeContent(content, caller);
  authorizeGuestSend(caller, address.peer);
  const off = content === undefined ? undefined : findContentVeto(content, context);
  const outbox = request.outboxId === '' ? undefined : parseUuid(request.outboxId, 'outboxId');
  checkClientSeq(request, outbox !== undefined);
  const origin = content?.message?.origin;
  if (origin !== undefined) assertCanImport(caller, outbox);
  const clientMessageId =
    request.clientMessageId === '' && outbox === undefined
      ? context.newUuid()
      : parseUuid(request.clientMessageId, 'clientMessageId');
  const bytes = body ?? new Uint8Array(0);
  const hash = context.hashPayload(clientMessageId, bytes);
  const { conversation, conversationId, peer } = address;
  const canonical = canonicalizeReaction(content);
  const unattributed = removeForwardAuthor(content);
  const claimsGroups =
    facts.mentionsGroups === true && !caller.scopes.includes(KEEPS_GROUP_MENTIONS);
  const unresolved = claimsGroups
    ? setGroupMentions(unattributed ?? content, new Map())
    : unattributed;
  // A forward must not notify the groups that its source mentions.
  const mentionsGroups = claimsGroups && facts.forwardOf === undefined;
  const isConditional = request.body?.edit?.ifUnedited === true;
  return {
    conversation,
    conversationId,
    peer,
    forwardOf: facts.forwardOf,
    mediaIds: facts.mediaIds ?? [],
    changes: getChangedSequence(facts),
    clientMessageId,
    content: (mentionsGroups ? unattributed : unresolved) ?? content,
    outbox,
    commit: (facts.flags & SEND_FLAG.mlsCommit) === 0 ? undefined : content?.sealed,
    isImported: origin !== undefined,
    isVariantReaction: canonical !== undefined,
    mentionsGroups,
    mentionsUsers:
      facts.bodyKind !== BODY_KIND.reaction &&
      facts.mentions.length > 0 &&
      peer === undefined &&
      origin === undefined,
    checkChanged: (changed) => {
      checkContent(changed);
      if (changed !== undefined) checkSize(context.encodeContent(changed), changed);
    },
    pollTarget: getPollTarget(canonical ?? content),
    command: (veto = off, changed = canonical ?? unresolved, targetShape = 0, blockers = []) => {
      const finalFacts = changed === undefined ? facts : checkContent(changed);
      const written =
        changed === undefined ? bytes : context.encodeContent(omitListedMentions(changed));
      const isVeto = veto !== undefined;
      const command = encodeSend({
        timeMs: 0,
        key: conversation,
        caller: caller.user,
        flags:
          computeFlags(finalFacts, outbox !== undefined, peer !== undefined, isVeto) |
          (isConditional ? SEND_FLAG.ifUnedited : 0),
        bodyKind: finalFacts.bodyKind,
        clientSeq: request.clientSeq,
        after: request.after,
        knownSequence: request.knownSequence ?? 0,
        target: veto === undefined ? finalFacts.target : 0,
        threadRoot: veto === undefined ? (finalFacts.threadRoot ?? 0) : 0,
        device: caller.device,
        outbox: outbox ?? NO_ID,
        clientMessageId,
        payloadHash: hash,
        peer: peer ?? NO_ID,
        mentions: omitUsers(finalFacts.mentions, blockers),
        expireAfterS: veto === undefined ? (finalFacts.expireAfterS ?? 0) : 0,
        pollShape: targetShape || toPollShape((changed ?? content)?.message?.poll),
        body: veto === undefined ? written : utf8(veto),
      });
      if (origin !== undefined) setOriginTime(command, origin.timeMs);
      return command;
    },
  };
}

/** Converts a commit to the form that senders receive. */
export function toCommitResponse(
  { sequence, timeMs, queued, replayed }: Commit,
  { conversation, conversationId }: Omit<Address, 'peer'>,
): Plain<CommitMessage> {
  const messageId = encodeId('msg', messageIdRaw(timeMs, sequence, conversation));
  return { conversationId, sequence, messageId, timeMs, queued, replayed };
}

function checkSize(body: Uint8Array, content: Content | undefined): void {
  const bytesMax = content?.sealed?.kind === 'commit' ? COMMIT_BYTES_MAX : CONTENT_BYTES_MAX;
  if (body.length > bytesMax) throw tooLarge('body', bytesMax);
}

/**
 * Imported messages cannot use an outbox, because outboxes rely on timestamps coming from the clock, and imported
 * messages bring their own.
 */
function assertCanImport({ scopes }: Caller, outbox: Uint8Array | undefined): void {
  if (!scopes.includes('import'))
    throw new ParleyError('SCOPE_REQUIRED', 'only an import can set the origin of a message', {
      scope: 'import',
    });
  if (outbox !== undefined) throw badField('outboxId', 'cannot be combined with origin');
}

function getChangedSequence({ bodyKind, flags, target }: ContentFacts): number {
  const isChange = bodyKind === BODY_KIND.edit || bodyKind === BODY_KIND.delete;
  return isChange && (flags & SEND_FLAG.targetIsClientSeq) === 0 ? target : 0;
}

function computeFlags(
  facts: ContentFacts,
  hasOutbox: boolean,
  isDirect: boolean,
  isVeto: boolean,
): number {
  const aim = isVeto ? facts.flags & ~SEND_FLAG.targetIsClientSeq : facts.flags;
  return (
    aim |
    (hasOutbox ? SEND_FLAG.outbox : 0) |
    (isDirect ? SEND_FLAG.direct : 0) |
    (isVeto ? SEND_FLAG.veto : 0)
  );
}

function checkClientSeq(request: SendRequest, hasOutbox: boolean): void {
  const { clientSeq, after, knownSequence = 0 } = request;
  if (knownSequence < 0) throw badField('knownSequence', 'must not be negative');
  if (!hasOutbox) {
    if (clientSeq !== 0 || after !== 0) throw badField('clientSeq', 'requires an outboxId');
    return;
  }
  if (clientSeq < 1) throw badField('clientSeq', 'must be at least 1');
  if (after < 0 || after >= clientSeq) throw badField('after', 'must be less than clientSeq');
}

export function parseUuid(text: string, field: string): Uint8Array {
  const raw = decodeUuid(text);
  // The nil UUID means "none" in commands and rows.
  if (raw === undefined || isZero(raw))
    throw new ParleyError('BAD_ID', `${field} must be a UUID`, { field });
  return raw;
}
