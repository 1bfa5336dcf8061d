/** Group invitations, and joining through them with an account or as a guest. */
import { isZero } from '../../core/bytes.ts';
import { COMMAND_KIND, NO_ID } from '../../core/command.ts';
import { encodeCommand } from '../../core/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, decodeInviteCode, decodeUuid, encodeId, parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { InviteAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type * as requests from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import type {
  AuthResponse,
  CreateGuestRequest,
} from '../../proto/gen/parley/client/v1/users_pb.ts';
import { parseAddress } from './address.ts';
import type { Caller } from './caller.ts';
import type { Surroundings } from './contract.ts';
import { getConversation, header, mustExist, type Changed } from './conversation-calls.ts';
import { isInviteBacked } from './delegated-access.ts';
import { mustHaveKeys } from './encryption-rules.ts';
import { endGuests } from './guests.ts';
import { mustBeKnown } from './known-level.ts';
import { badField, checkCount } from './refusals.ts';
import { askMedia, command, query, type Routine } from './routine.ts';
import { nameFrom } from './text-rules.ts';

const USES_MAX = 1_000_000;
/** A secret that does not match any invitation, so the log accepts it only from an existing member who is retrying the request. */
const NO_SECRET = new Uint8Array(8);

/** A placeholder caller for requests that are not authenticated yet. */
const NOBODY: Caller = {
  userId: '',
  user: NO_ID,
  deviceId: '',
  device: NO_ID,
  sessionId: '',
  session: NO_ID,
  scopes: [],
  expiresAtMs: 0,
};

export function* createInvite(
  request: Plain<requests.CreateInviteRequest>,
  caller: Caller,
  surroundings: Surroundings,
): Routine<Changed> {
  const address = parseAddress(request.conversationId, caller.user, 'conversationId');
  const { usesMax, expireTimeMs, targetUserId } = request;
  checkCount(usesMax, 'usesMax');
  if (usesMax > USES_MAX) throw badField('usesMax', `must not exceed ${USES_MAX}`);
  checkCount(expireTimeMs, 'expireTimeMs');
  if (expireTimeMs > 0 && expireTimeMs <= surroundings.wallMs())
    throw badField('expireTimeMs', 'is in the past');
  const target = targetUserId === '' ? NO_ID : parseId('usr', targetUserId, 'targetUserId');
  if (!isZero(target)) yield* mustExist([target]);
  const invite = request.requestId === '' ? surroundings.newUuid() : inviteNamed(request.requestId);
  yield* mustBeKnown(address.conversation, caller);
  const commit = yield* command(
    encodeCommand({
      kind: COMMAND_KIND.createInvite,
      ...header(address.conversation, caller),
      invite,
      secret: surroundings.newUuid().slice(8),
      target,
      usesMax,
      expireTimeMs,
    }),
  );
  const { invites } = yield* query<Plain<requests.ListInvitesResponse>>({
    method: 'Conversations.ListInvites',
    key: address.conversation,
    caller,
    request: { conversationId: address.conversationId },
  });
  const inviteId = encodeId('inv', invite);
  const made = invites.find((each) => each.inviteId === inviteId);
  if (made === undefined) throw unknownInvite();
  return { response: made, replayed: commit.replayed };
}

/** Also removes the guests who joined through the invitation and ends their sessions. */
export function* revokeInvite(
  request: Plain<requests.RevokeInviteRequest>,
  caller: Caller,
): Routine<Changed> {
  const { conversation } = parseAddress(request.conversationId, caller.user, 'conversationId');
  const invite = parseId('inv', request.inviteId, 'inviteId');
  yield* mustBeKnown(conversation, caller);
  const { guests = [] } = (yield* invited(conversation, { invite })) ?? {};
  const commit = yield* command(
    encodeCommand({
      kind: COMMAND_KIND.revokeInvite,
      ...header(conversation, caller),
      invite,
    }),
  );
  yield* endGuests(guests);
  return { response: {}, replayed: commit.replayed };
}

export function* acceptInvite(
  request: Plain<requests.AcceptInviteRequest>,
  caller: Caller,
): Routine<Changed> {
  const { conversation, secret } = codeFrom(request.code);
  yield* mustBeKnown(conversation, caller);
  const found = yield* invited(conversation, { secret });
  if (found?.encrypted === true) yield* mustHaveKeys([caller.user], caller);
  const isBacked = found !== undefined && (yield* isInviteBacked(found, caller));
  const presented = isBacked ? secret : NO_SECRET;
  const commit = yield* accept({ conversation, secret: presented, caller, isGuest: false });
  return { response: yield* getConversation(conversation, caller), replayed: commit.replayed };
}

/** Returns the public preview for an invitation link: the group's name, picture and member count. */
export function* lookAtInvite(
  request: Plain<requests.GetInviteRequest>,
  surroundings: Surroundings,
): Routine<Changed> {
  const invite = yield* openInvite(request.code, surroundings);
  const { name, memberCount, pictureMediaId, encrypted } = invite;
  const hasPicture = pictureMediaId !== '' && surroundings.features.includes('media');
  const pictureUrl = hasPicture ? yield* linkTo(pictureMediaId) : '';
  return { response: { name, memberCount, pictureUrl, encrypted }, replayed: false };
}

/** If the picture is unavailable, show the page without it. */
function* linkTo(mediaId: string): Routine<string> {
  try {
    const { url = '' } = yield* askMedia<{ readonly url?: string }>('showMedia', mediaId);
    return url;
  } catch {
    return '';
  }
}

/** Creates the guest first, so that a group never has a member without a name. A guest who is not admitted does not receive tokens. */
export function* createGuest(
  request: Plain<CreateGuestRequest>,
  surroundings: Surroundings,
): Routine<Changed> {
  const displayName = nameFrom(request.displayName, 'displayName');
  // A retry may come from the caller who used up the invitation.
  yield* openInvite(request.inviteCode, surroundings, request.requestId !== '');
  const { conversation, secret } = codeFrom(request.inviteCode);
  const asked = { ...request, displayName };
  const [answer] = yield [
    { ask: 'identity', method: 'Auth.CreateGuest', caller: undefined, request: asked },
  ];
  const response = answer as Plain<AuthResponse>;
  const user = decodeId('usr', response.tokens?.userId ?? '') ?? NO_ID;
  // On failure, the tokens never leave this gateway. Revoking them would also invalidate the request ID, which a retry
  // needs.
  const caller = { ...NOBODY, user };
  const { replayed } = yield* accept({ conversation, secret, caller, isGuest: true });
  return { response, replayed };
}

function* accept(o: {
  readonly conversation: Uint8Array;
  readonly secret: Uint8Array;
  readonly caller: Caller;
  readonly isGuest: boolean;
}): ReturnType<typeof command> {
  const { conversation, secret, caller, isGuest } = o;
  const kind = COMMAND_KIND.acceptInvite;
  return yield* command(encodeCommand({ kind, ...header(conversation, caller), secret, isGuest }));
}

/** Rejects codes that are invalid or no longer usable. Lookups are rate-limited to prevent guessing. */
function* openInvite(
  code: string,
  surroundings: Surroundings,
  mayBeUsedUp = false,
): Routine<Plain<InviteAnswer>> {
  yield [{ ask: 'look' }];
  const { conversation, secret } = codeFrom(code);
  const found = yield* findInvite(conversation, { secret });
  if (!(yield* isInviteBacked(found))) throw unknownInvite();
  const { usedUp, expireTimeMs, closed } = found;
  if ((usedUp && !mayBeUsedUp) || (expireTimeMs > 0 && expireTimeMs <= surroundings.wallMs()))
    throw new ParleyError(
      'INVITE_EXPIRED',
      'the invitation has expired or reached its usage limit',
    );
  if (closed) throw new ParleyError('CONVERSATION_CLOSED', 'the conversation is closed');
  return found;
}

type InviteName = { readonly secret: Uint8Array } | { readonly invite: Uint8Array };

/** Returns undefined if the invitation does not exist. */
function* invited(
  conversation: Uint8Array,
  by: InviteName,
): Routine<Plain<InviteAnswer> | undefined> {
  try {
    return yield* findInvite(conversation, by);
  } catch (error) {
    if (error instanceof ParleyError && error.reason === 'INVITE_UNKNOWN') return undefined;
    throw error;
  }
}

function* findInvite(conversation: Uint8Array, by: InviteName): Routine<Plain<InviteAnswer>> {
  return yield* query<Plain<InviteAnswer>>({
    method: 'Link.Invite',
    key: conversation,
    caller: NOBODY,
    request: { conversationId: encodeId('cnv', conversation), ...by },
  });
}

function codeFrom(code: string): {
  readonly conversation: Uint8Array;
  readonly secret: Uint8Array;
} {
  const decoded = decodeInviteCode(code);
  if (decoded === undefined) throw unknownInvite();
  return decoded;
}

/** Converts the caller's request ID to an invitation ID in UUID version 7 format. */
function inviteNamed(requestId: string): Uint8Array {
  const raw = decodeUuid(requestId);
  if (raw === undefined || isZero(raw))
    throw new ParleyError('BAD_ID', 'requestId must be a UUID', { field: 'requestId' });
  raw[6] = ((raw[6] ?? 0) & 15) | 0x70;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return raw;
}

function unknownInvite(): ParleyError {
  return new ParleyError('INVITE_UNKNOWN', 'invitation not found');
}
