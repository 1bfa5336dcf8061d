/**
 * Reads a group's invitations on behalf of members and users who have an invitation link. Also reads the feature level
 * that all replicas of a shard support.
 */
import { ParleyError } from '../../core/errors.ts';
import { encodeId, encodeInviteCode, parseId } from '../../core/ids.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { isZero, sameBytes } from '../../core/bytes.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  InviteAnswer,
  InviteQuery,
  LevelAnswer,
  LevelQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type {
  ListInvitesRequest,
  ListInvitesResponse,
} from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import type { Invite } from '../../proto/gen/parley/v1/types_pb.ts';
import type { InvitationView } from '../conversation/contract.ts';
import { canRoleInvite } from '../conversation/invite-commands.ts';
import { openReadable } from './access.ts';
import {
  parseConversationRef,
  type ReadContext,
  type ReadResult,
  type Reads,
} from './read-context.ts';
import { quarantinedError } from '../../core/quarantine-error.ts';

export const INVITE_READS = {
  'Conversations.ListInvites': listInvites,
  'Link.Level': checkFeatureLevel,
  'Link.Invite': readInvite,
} satisfies Partial<Reads>;

/** Owners and admins see all invitations. Other members see only the ones that they created. */
async function listInvites(
  context: ReadContext,
  request: Plain<ListInvitesRequest>,
): Promise<ReadResult<ListInvitesResponse>> {
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined) return { response: {}, index: 0 };
  const { view, raw, index } = readable;
  const { user } = context.caller;
  const role = view.me(user)?.role;
  // A gateway reads as the server on behalf of a server admin.
  const leads =
    role === ROLE.owner || role === ROLE.admin || (isZero(user) && view.properties.channel);
  const seen = view.listInvitations().filter(({ maker }) => leads || sameBytes(maker, user));
  return { response: { invites: seen.reverse().map((each) => renderInvite(raw, each)) }, index };
}

function renderInvite(conversation: Uint8Array, invitation: InvitationView): Fields<Invite> {
  const { id, secret, target, maker, guests, ...limits } = invitation;
  return {
    ...limits,
    inviteId: encodeId('inv', id),
    code: encodeInviteCode(conversation, secret),
    conversationId: encodeId('cnv', conversation),
    targetUserId: isZero(target) ? '' : encodeId('usr', target),
    creatorUserId: encodeId('usr', maker),
    guestCount: guests.length,
  };
}

/**
 * Returns the group details that are visible to anyone with the invitation code. For gateways, it also returns the
 * users whose sessions must be ended if the invitation is revoked.
 */
async function readInvite(
  { reads }: ReadContext,
  request: Plain<InviteQuery>,
): Promise<ReadResult<InviteAnswer>> {
  const raw = parseId('cnv', request.conversationId, 'conversationId');
  const index = await reads.readIndex(reads.getShard(raw));
  const view = await reads.loadConversation(raw);
  const found = view
    ?.listInvitations()
    .find(({ id, secret }) =>
      request.secret.length > 0 ? sameBytes(secret, request.secret) : sameBytes(id, request.invite),
    );
  if (view === undefined || found === undefined)
    throw new ParleyError('INVITE_UNKNOWN', 'invitation not found');
  if (reads.isQuarantined(raw)) throw quarantinedError('conversation');
  const { usesMax, uses, expireTimeMs, guests, maker, target } = found;
  const role = view.me(maker)?.role;
  const { channel } = view.properties;
  const mayStillInvite =
    role !== undefined &&
    ((channel && request.creatorIsServerAdmin) || canRoleInvite(role, view.settings.addMembersToo));
  return {
    response: {
      name: view.name,
      pictureMediaId: view.pictureMediaId,
      memberCount: view.memberCount,
      usedUp: !mayStillInvite || (usesMax > 0 && uses >= usesMax),
      closed: view.closed,
      expireTimeMs,
      guests: [...guests],
      encrypted: view.keys !== undefined,
      application: view.applicationId,
      creator: maker,
      target,
      channel,
      accountsOnly: found.accountsOnly,
    },
    index,
  };
}

/**
 * Returns whether all replicas of the conversation's shard support a feature level. Once this is true it stays true, so
 * a command that requires that level can safely be sent to any leader.
 */
async function checkFeatureLevel(
  { reads, caller }: ReadContext,
  request: Plain<LevelQuery>,
): Promise<ReadResult<LevelAnswer>> {
  const { raw } = parseConversationRef(request.conversationId, caller);
  const index = await reads.readIndex(reads.getShard(raw));
  if (reads.featureLevel(raw) < request.level)
    throw new ParleyError('FEATURE_DISABLED', 'the server upgrade has not finished');
  return { response: {}, index };
}
