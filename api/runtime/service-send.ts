/** Builds the command for a message that a service sends on behalf of a user. */
import { ParleyError, toParleyError, type Reason } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import { NO_ID } from '../../core/command.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ListMessagesResponse } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { KnownUsers } from './known-users.ts';
import { getQuery } from '../codecs/methods.ts';
import type { MediaPort } from '../routines/ports.ts';
import { toPollShape } from '../../core/poll-shape.ts';
import { ignoreUnreadable } from '../messages/poll.ts';
import { UNREADABLE } from '../routines/read-message.ts';
import { matchExistingForm } from '../messages/reaction-forms.ts';
import type { PreparedSend } from '../messages/send.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content, GatewayContext } from '../methods/contract.ts';
import type { Stores } from '../store-client/stores.ts';
import type { DisabledSenders } from './disabled-senders.ts';
import { toMediaReferences } from '../media/media-calls.ts';
import type { MediaProblem } from '../routines/media-operations.ts';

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
      const needsLookup =
        send.isVariantReaction ||
        send.pollTarget > 0 ||
        send.mediaIds.length > 0 ||
        send.mentionsGroups ||
        send.isImported;
      if (!needsLookup) return done(send.command());
      buildCheckedCommand(send, caller, deps).then(done, (error: unknown) =>
        done(toParleyError(error)),
      );
    });
  });
}

/** Looks up a reaction's stored form, the target's poll, files and user groups, as the other gateways do. */
async function buildCheckedCommand(
  send: PreparedSend,
  caller: Caller,
  deps: PublishDependencies,
): Promise<Uint8Array> {
  const { content, pollTarget } = send;
  const reactedTo = send.isVariantReaction ? (content?.reaction?.target?.sequence ?? 0) : 0;
  const own = await readMessage(send, reactedTo, caller.user, deps.stores).catch(
    (error: unknown) => {
      if (!UNREADABLE.has(toParleyError(error).reason)) throw error;
      return undefined;
    },
  );
  const target = await readMessage(send, pollTarget, NO_ID, deps.stores).catch(ignoreUnreadable);
  if (send.isImported) await deps.requireImportSupport(send.conversation);
  const veto = await referenceFiles(send, caller, deps.media);
  const groups = send.mentionsGroups ? await deps.resolveGroupMentions?.(send, caller) : undefined;
  return send.command(
    veto ?? groups?.veto,
    own ? matchExistingForm(content, own.reactions) : groups?.changed,
    toPollShape(target?.content?.message?.poll),
  );
}

function readMessage(
  { conversation: key, conversationId }: PreparedSend,
  sequence: number,
  user: Uint8Array,
  stores: Stores,
): Promise<Plain<ListMessagesResponse>['messages'][number] | undefined> {
  if (sequence === 0) return Promise.resolve(undefined);
  const { number, input, output } = getQuery('Messages.List');
  const request: object = { conversationId, sequence };
  return new Promise((resolve, reject) =>
    stores.query({ number, key, user, device: NO_ID }, input.encode(request), (outcome) =>
      outcome instanceof ParleyError
        ? reject(outcome)
        : resolve(
            (output.decodeResponse(outcome.bytes) as Plain<ListMessagesResponse>).messages[0],
          ),
    ),
  );
}

/** A service can only reference files uploaded by the user it is sending as. */
export async function referenceFiles(
  send: PreparedSend,
  caller: Caller,
  media: PublishDependencies['media'],
): Promise<Reason | undefined> {
  if (send.mediaIds.length === 0) return undefined;
  const naming = { ...toMediaReferences(send), readable: [] };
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
