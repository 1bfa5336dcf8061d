/** Builds the command for a message that a service sends on behalf of a user. */
import { ParleyError, toParleyError, type Reason } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import { NO_ID } from '../../core/command.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ListMessagesResponse } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { KnownUsers } from './known-users.ts';
import { getQuery } from '../codecs/methods.ts';
import type { MediaPort } from './ports.ts';
import { UNREADABLE } from '../messages/read-message.ts';
import { matchExistingForm } from '../messages/reaction-forms.ts';
import type { PreparedSend } from '../messages/send.ts';
import type { Caller } from '../common/caller.ts';
import type { Content, GatewayContext } from '../common/contract.ts';
import type { Stores } from '../store-client/stores.ts';
import type { DisabledSenders } from './disabled-senders.ts';
import type { MediaProblem } from '../media/media-operations.ts';

const UNKNOWN: MediaProblem = { mediaId: '', trouble: 'unknown' };

/** Returns the arguments of `send.command` for a send that mentions user groups. */
export type GroupMentionResolver = (
  send: PreparedSend,
  caller: Caller,
) => Promise<{ readonly veto: Reason | undefined; readonly changed: Content | undefined }>;

export interface PublishDependencies {
  /** If absent, group mentions become plain text. */
  readonly resolveGroupMentions?: GroupMentionResolver;
  readonly stores: Stores;
  readonly users: KnownUsers;
  readonly senders: Pick<DisabledSenders, 'isDisabled'>;
  readonly surroundings: Pick<
    GatewayContext,
    'encodeContent' | 'hashPayload' | 'newUuid' | 'features'
  >;
  /** Rejects unless all replicas of the conversation support imported messages. */
  readonly requireImportSupport: (conversation: Uint8Array) => Promise<void>;
  /** Absent if this server does not accept files. */
  readonly media?: Pick<MediaPort, 'nameMedia'> | undefined;
}

type CommandCallback = (outcome: Uint8Array | ParleyError) => void;

/** Runs the lookups that a send needs. Calls back synchronously if their results are cached. */
export function buildCommand(
  send: PreparedSend,
  caller: Caller,
  deps: PublishDependencies,
  done: CommandCallback,
): void {
  const userIds = send.peer === undefined ? [caller.user] : [caller.user, send.peer];
  deps.users.unknown(userIds, (unknown) => {
    if (unknown instanceof ParleyError) return done(unknown);
    if (unknown.length > 0) return done(send.command('USER_UNKNOWN'));
    deps.senders.isDisabled(caller.user, (isDisabled) => {
      if (isDisabled instanceof ParleyError) return done(isDisabled);
      // Imported history may come from users who have since left.
      if (isDisabled && !send.isImported) return done(send.command('ACCOUNT_SUSPENDED'));
      if (send.isVariantReaction)
        return findStoredReaction(send, caller, deps.stores, (changed) =>
          done(changed instanceof ParleyError ? changed : send.command(undefined, changed)),
        );
      if (send.mediaIds.length === 0 && !send.isImported && !send.mentionsGroups)
        return done(send.command());
      buildCheckedCommand(send, caller, deps).then(done, (error: unknown) =>
        done(toParleyError(error)),
      );
    });
  });
}

/** Looks up which variant of the reaction is stored on the target message, as the other gateways do. */
function findStoredReaction(
  { content, conversation: key, conversationId }: PreparedSend,
  { user, device }: Caller,
  stores: Stores,
  done: (outcome: Content | undefined | ParleyError) => void,
): void {
  const sequence = content?.reaction?.target?.sequence ?? 0;
  if (sequence === 0) return done(undefined);
  const { number, input, output } = getQuery('Messages.List');
  const request: object = { conversationId, sequence };
  stores.query({ number, key, user, device }, input.encode(request), (outcome) => {
    if (outcome instanceof ParleyError)
      return done(UNREADABLE.has(outcome.reason) ? undefined : outcome);
    const { messages } = output.decode(outcome.bytes) as Plain<ListMessagesResponse>;
    done(matchExistingForm(content, messages[0]?.reactions ?? []));
  });
}

async function buildCheckedCommand(
  send: PreparedSend,
  caller: Caller,
  { media, requireImportSupport, resolveGroupMentions }: PublishDependencies,
): Promise<Uint8Array> {
  if (send.isImported) await requireImportSupport(send.conversation);
  const veto = await referenceFiles(send, caller, media);
  const groups = send.mentionsGroups ? await resolveGroupMentions?.(send, caller) : undefined;
  return send.command(veto ?? groups?.veto, groups?.changed);
}

/** A service can only reference files uploaded by the user it is sending as. */
export async function referenceFiles(
  { conversation, clientMessageId, mediaIds, changes: sequence }: PreparedSend,
  caller: Caller,
  media: PublishDependencies['media'],
): Promise<Reason | undefined> {
  if (mediaIds.length === 0) return undefined;
  const naming = { conversation, clientMessageId, mediaIds, sequence, readable: [] };
  const problems = (await media?.nameMedia(caller.userId, naming)) ?? [UNKNOWN];
  if (problems.length === 0) return undefined;
  const isLate = problems.every(({ trouble: problem }) => problem === 'not-ready');
  return isLate ? 'MEDIA_NOT_READY' : 'MEDIA_UNKNOWN';
}

/** Returns the user that a service is sending on behalf of. The returned caller does not have a device. */
export function resolveCaller(as: string, scopes: readonly string[]): Caller {
  if (as === '')
    throw new ParleyError(
      'BAD_FIELD',
      'a service has no user of its own: set `as` to the user to send as',
      { field: 'as' },
    );
  const user = parseId('usr', as, 'as');
  return {
    userId: as,
    user,
    deviceId: '',
    device: NO_ID,
    sessionId: '',
    session: NO_ID,
    scopes,
    expiresAtMs: Infinity,
  };
}
