/** Handles group invitations, including accepting one with an account or as a guest. */
import { isZero } from '../../core/bytes.ts';
import { COMMAND_KIND, markServerAdmin, NO_ID } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, decodeInviteCode, encodeId, parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { InviteAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type * as requests from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import type { CreateGuestRequest } from '../../proto/gen/parley/client/v1/users_pb.ts';
import { parseAddress } from '../methods/address.ts';
import { ANONYMOUS, type Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { authorizeChannelInvite } from './channel-admission.ts';
import { getConversation, commandHeader, requireUsersExist } from './conversation-calls.ts';
import { isInviteAuthorized } from './delegated-access.ts';
import { requireKeys } from '../encryption/encryption-rules.ts';
import { checkFields } from '../validation/field-rule.ts';
import { isAccountsOnly } from './guest-access.ts';
import { revokeGuests } from '../roles/guests.ts';
import { scopeRequestId } from '../methods/request-id.ts';
import { badField } from '../validation/field-errors.ts';
import { REQUEST_RULES } from '../validation/request-rules.ts';
import {
  callChannels,
  callIdentity,
  isAppUser,
  callMedia,
  runCommand,
  query,
  type Routine,
} from '../routines/routine.ts';
import { normalizeName } from '../validation/text-rules.ts';
import type { Handlers, Reply } from '../routines/handler.ts';
import { BUILT_IN, getApplication } from '../../core/rules/application.ts';
import { findOwnView, overrideRole } from '../roles/server-admins.ts';

/** A secret that does not match any invitation, so the log accepts it only from an existing member who is retrying the request. */
const NO_SECRET = new Uint8Array(8);

export const INVITE_HANDLERS = {
  'Conversations.CreateInvite': createInvite,
  'Conversations.RevokeInvite': revokeInvite,
  'Conversations.AcceptInvite': acceptInvite,
} satisfies Partial<Handlers>;

function* createInvite(
  request: Plain<requests.CreateInviteRequest>,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Conversations.CreateInvite'>> {
  const address = parseAddress(request.conversationId, caller.user, 'conversationId');
  const { usesMax, expireTimeMs, targetUserId, accountsOnly = true } = request;
  checkFields(request, REQUEST_RULES.CreateInviteRequest);
  if (expireTimeMs > 0 && expireTimeMs <= context.wallMs())
    throw badField('expireTimeMs', 'is in the past');
  const target = targetUserId === '' ? NO_ID : parseId('usr', targetUserId, 'targetUserId');
  if (!isZero(target)) yield* requireUsersExist([target], caller);
  const invite =
    request.requestId === '' ? context.newUuid() : scopeRequestId(request.requestId, caller);
  // An invitation would let the user return as a guest after the application revoked their tokens.
  if (yield* isAppUser(caller))
    throw new ParleyError(
      'SCOPE_REQUIRED',
      'an application manages this account, so it cannot create invitations: add members directly',
    );
  const view = yield* findOwnView(address.conversation, caller);
  // Unlike a member's link, a server admin's link can admit guests.
  const isOverride = yield* overrideRole(view, caller, 'create-invite', [encodeId('inv', invite)]);
  const commit = yield* runCommand(
    markServerAdmin(
      encodeCommand({
        kind: COMMAND_KIND.createInvite,
        ...commandHeader(address.conversation, caller),
        invite,
        secret: context.newUuid().slice(8),
        target,
        usesMax,
        expireTimeMs,
        accountsOnly,
      }),
      isOverride,
    ),
  );
  const { invites } = yield* query({
    method: 'Conversations.ListInvites',
    key: address.conversation,
    caller,
    request: { conversationId: address.conversationId },
  });
  const inviteId = encodeId('inv', invite);
  const made = invites.find((each) => each.inviteId === inviteId);
  if (made === undefined) throw unknownInviteError();
  if (made.accountsOnly !== accountsOnly)
    throw new ParleyError(
      'IDEMPOTENCY_CONFLICT',
      'this requestId or Idempotency-Key was already used with a different accountsOnly: use a new one',
    );
  const response = { ...made, accountsOnly: yield* isAccountsOnly(made, view, context) };
  return { response, replayed: commit.replayed };
}

/** Also removes the guests who joined through the invitation and ends their sessions. */
function* revokeInvite(
  request: Plain<requests.RevokeInviteRequest>,
  caller: Caller,
): Routine<Reply<'Conversations.RevokeInvite'>> {
  const { conversation } = parseAddress(request.conversationId, caller.user, 'conversationId');
  const invite = parseId('inv', request.inviteId, 'inviteId');
  const { guests = [] } = (yield* tryFindInvite(conversation, { invite })) ?? {};
  const view = yield* findOwnView(conversation, caller);
  const isOverride = yield* overrideRole(view, caller, 'revoke-invite', [request.inviteId]);
  const commit = yield* runCommand(
    markServerAdmin(
      encodeCommand({
        kind: COMMAND_KIND.revokeInvite,
        ...commandHeader(conversation, caller),
        invite,
      }),
      isOverride,
    ),
  );
  yield* revokeGuests(guests);
  return { response: {}, replayed: commit.replayed };
}

function* acceptInvite(
  request: Plain<requests.AcceptInviteRequest>,
  caller: Caller,
): Routine<Reply<'Conversations.AcceptInvite'>> {
  const { conversation, secret } = parseInviteCode(request.code);
  const found = yield* tryFindInvite(conversation, { secret });
  if (found !== undefined && found.application !== getApplication(caller.user))
    throw unknownInviteError();
  if (found?.encrypted === true) yield* requireKeys([caller.user], caller);
  const isBacked = found !== undefined && (yield* isInviteAuthorized(request.code, found, caller));
  if (isBacked) yield* authorizeChannelInvite(conversation, found.creator, caller);
  const presented = isBacked ? secret : NO_SECRET;
  const commit = yield* submitAccept({
    conversation,
    secret: presented,
    caller,
    isGuest: false,
    isByServerAdmin: found?.isByServerAdmin === true,
  });
  return { response: yield* getConversation(conversation, caller), replayed: commit.replayed };
}

/** Returns the public preview for an invitation link: the group's name, picture and member count. */
export function* previewInvite(
  request: Plain<requests.GetInviteRequest>,
  context: GatewayContext,
): Routine<Reply<'Conversations.GetInvite'>> {
  const invite = yield* requireUsableInvite(request.code, context);
  const { name, memberCount, pictureMediaId, encrypted } = invite;
  const hasPicture = pictureMediaId !== '' && context.features.includes('media');
  const pictureUrl = hasPicture ? yield* getImageUrl(pictureMediaId) : '';
  const link = {
    accountsOnly: invite.accountsOnly,
    conversationId: encodeId('cnv', parseInviteCode(request.code).conversation),
    creatorUserId: isZero(invite.creator) ? '' : encodeId('usr', invite.creator),
    targetUserId: isZero(invite.target) ? '' : encodeId('usr', invite.target),
  };
  const group = { channel: invite.channel, encryption: encrypted ? 'mls' : 'none' };
  const accountsOnly = yield* isAccountsOnly(link, group, context);
  return { response: { name, memberCount, pictureUrl, encrypted, accountsOnly }, replayed: false };
}

/** Returns the state of an invitation that a sign-up code depends on. Only a server admin can create such a code. */
export function* checkGroupInvite(
  code: string,
  nowMs: number,
): Routine<'valid' | 'used' | 'expired' | 'invalid'> {
  const { conversation, secret } = parseInviteCode(code);
  try {
    const found = yield* queryInvite(conversation, { secret });
    if (found.closed || found.application !== BUILT_IN) return 'invalid';
    if (!(yield* isInviteAuthorized(code, found))) return 'invalid';
    if (found.expireTimeMs > 0 && found.expireTimeMs <= nowMs) return 'expired';
    return found.usedUp ? 'used' : 'valid';
  } catch (error) {
    if (error instanceof ParleyError && error.reason === 'INVITE_UNKNOWN') return 'invalid';
    throw error;
  }
}

/** If the picture is unavailable, show the page without it. */
function* getImageUrl(mediaId: string): Routine<string> {
  try {
    const { url = '' } = yield* callMedia('showMedia', mediaId, [new Uint8Array(0)]);
    return url;
  } catch {
    return '';
  }
}

/**
 * Creates the guest before adding them to the group, so that the group never has a member without a name. If the guest
 * is not admitted, they do not receive any tokens.
 */
export function* createGuest(
  request: Plain<CreateGuestRequest>,
  context: GatewayContext,
): Routine<Reply<'Auth.CreateGuest'>> {
  const displayName = normalizeName(request.displayName, 'displayName');
  // Allow an invitation that is used up, since this may be a retry from the caller who used it last.
  const { isByServerAdmin, accountsOnly } = yield* requireUsableInvite(
    request.inviteCode,
    context,
    request.requestId !== '',
  );
  // The log would also reject the guest, but only after their account had been created.
  if (accountsOnly)
    throw new ParleyError(
      'ROLE_REQUIRED',
      'this link does not admit guests: sign in, or request a link that allows guests',
    );
  const { conversation, secret } = parseInviteCode(request.inviteCode);
  const response = yield* callIdentity('Auth.CreateGuest', { ...request, displayName }, undefined);
  const user = decodeId('usr', response.tokens?.userId ?? '') ?? NO_ID;
  // If this fails, the tokens never leave this gateway. Don't revoke them, because that would also invalidate the
  // request ID, which is needed for a retry.
  const caller = { ...ANONYMOUS, user };
  const { replayed } = yield* submitAccept({
    conversation,
    secret,
    caller,
    isGuest: true,
    isByServerAdmin,
  });
  return { response, replayed };
}

function* submitAccept(o: {
  readonly conversation: Uint8Array;
  readonly secret: Uint8Array;
  readonly caller: Caller;
  readonly isGuest: boolean;
  readonly isByServerAdmin: boolean;
}): ReturnType<typeof runCommand> {
  const { conversation, secret, caller, isGuest } = o;
  const kind = COMMAND_KIND.acceptInvite;
  return yield* runCommand(
    markServerAdmin(
      encodeCommand({ kind, ...commandHeader(conversation, caller), secret, isGuest }),
      o.isByServerAdmin,
    ),
  );
}

/** Rejects codes that are invalid or no longer usable. Lookups are rate-limited to prevent guessing. */
function* requireUsableInvite(
  code: string,
  context: GatewayContext,
  mayBeUsedUp = false,
): Routine<FoundInvite> {
  yield [{ ask: 'invite-lookup' }];
  const { conversation, secret } = parseInviteCode(code);
  const found = yield* queryInvite(conversation, { secret });
  // The caller is anonymous, and so outside every named application.
  if (found.application !== BUILT_IN || !(yield* isInviteAuthorized(code, found)))
    throw unknownInviteError();
  const { usedUp, expireTimeMs, closed } = found;
  if (expireTimeMs > 0 && expireTimeMs <= context.wallMs())
    throw new ParleyError('INVITE_EXPIRED', 'the invitation has expired: ask for a new one');
  if (usedUp && !mayBeUsedUp)
    throw new ParleyError(
      'INVITE_EXPIRED',
      'the invitation has reached its usage limit: ask for a new one',
      { cause: 'used' },
    );
  if (closed) throw new ParleyError('CONVERSATION_CLOSED', 'the conversation is closed');
  return found;
}

type FoundInvite = Plain<InviteAnswer> & { readonly isByServerAdmin: boolean };
type InviteSelector = { readonly secret: Uint8Array } | { readonly invite: Uint8Array };

/** Returns undefined if the invitation does not exist. */
function* tryFindInvite(
  conversation: Uint8Array,
  by: InviteSelector,
): Routine<FoundInvite | undefined> {
  try {
    return yield* queryInvite(conversation, by);
  } catch (error) {
    if (error instanceof ParleyError && error.reason === 'INVITE_UNKNOWN') return undefined;
    throw error;
  }
}

function readInvite(
  conversation: Uint8Array,
  by: InviteSelector,
  creatorIsServerAdmin: boolean,
): Routine<Plain<InviteAnswer>> {
  return query({
    method: 'Link.Invite',
    key: conversation,
    caller: ANONYMOUS,
    request: { conversationId: encodeId('cnv', conversation), ...by, creatorIsServerAdmin },
  });
}

function* queryInvite(conversation: Uint8Array, by: InviteSelector): Routine<FoundInvite> {
  const found = yield* readInvite(conversation, by, false);
  const isByServerAdmin =
    found.channel &&
    'secret' in by &&
    (yield* callChannels('isServerAdmin', encodeId('usr', found.creator)));
  return {
    ...(isByServerAdmin && found.usedUp ? yield* readInvite(conversation, by, true) : found),
    isByServerAdmin,
  };
}

function parseInviteCode(code: string): {
  readonly conversation: Uint8Array;
  readonly secret: Uint8Array;
} {
  const decoded = decodeInviteCode(code);
  if (decoded === undefined) throw unknownInviteError();
  return decoded;
}

function unknownInviteError(): ParleyError {
  return new ParleyError('INVITE_UNKNOWN', 'invitation not found');
}
