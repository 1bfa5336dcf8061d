/**
 * Implements Broker.Publish, which sends messages on behalf of users. Sends are proposed in request order, and each
 * receives exactly one response, in the same order. While PUBLISH_IN_FLIGHT sends are pending or have unread responses,
 * the stream is paused and HTTP/2 applies backpressure to the caller.
 */
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { ParleyError, toParleyError, type Reason } from '../../core/errors.ts';
import { encodeId, messageIdRaw, parseId } from '../../core/ids.ts';
import { NO_ID } from '../../core/command.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  PublishRequest,
  PublishResponse,
} from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import type { ListMessagesResponse } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { KnownUsers } from '../known-users.ts';
import { queryNamed } from '../methods.ts';
import type { MediaPort, MediaTrouble } from '../ports.ts';
import { UNREADABLE } from '../api/one-message.ts';
import { inFormOf } from '../api/reaction-forms.ts';
import { prepareSend, type PreparedSend } from '../api/send.ts';
import type { Caller, Commit } from '../api/caller.ts';
import type { Content, Surroundings } from '../api/contract.ts';
import type { Stores } from '../stores.ts';
import { beginSpan, endSpan } from '../spans.ts';
import type { DisabledSenders } from './disabled-senders.ts';
import { traceparentIn, publishError, refusalOf, RPC, type Received } from './grpc-calls.ts';

const PUBLISH_IN_FLIGHT = 1024;
const UNKNOWN: MediaTrouble = { mediaId: '', trouble: 'unknown' };

export interface PublishParts {
  readonly stores: Stores;
  readonly users: KnownUsers;
  readonly senders: Pick<DisabledSenders, 'isDisabled'>;
  readonly surroundings: Pick<
    Surroundings,
    'contentBytes' | 'payloadHash' | 'newUuid' | 'features'
  >;
  /** Rejects until all replicas of the conversation support imported messages. */
  readonly mustKnowImports: (conversation: Uint8Array) => Promise<void>;
  /** Absent if this server does not accept files. */
  readonly media?: Pick<MediaPort, 'nameMedia'> | undefined;
}

type PublishStream = ServerDuplexStream<Received<PublishRequest>, Fields<PublishResponse>>;

interface Place {
  answer: Fields<PublishResponse> | undefined;
}

/** Undefined if the send was rejected before it could be proposed. */
type Proposal = (() => void) | undefined;

export function publish(
  stream: PublishStream,
  parts: PublishParts,
  scopes: readonly string[],
): void {
  // Responses wait here until all earlier responses have been sent.
  const order: Place[] = [];
  // The sends whose users are being looked up, and the sends queued behind them, in order.
  const lookups: { proposal: Proposal; isKnown: boolean }[] = [];
  let hasEnded = false;
  let isRefused = false;
  const release = (): void => {
    let isTaken = !stream.writableNeedDrain;
    while (isTaken && order[0]?.answer !== undefined)
      isTaken = stream.write(order.shift()?.answer ?? {});
    if (isTaken && order.length < PUBLISH_IN_FLIGHT) stream.resume();
    if (hasEnded && order.length === 0) stream.end();
  };
  const proposeKnown = (): void => {
    while (lookups[0]?.isKnown === true) lookups.shift()?.proposal?.();
  };
  stream.on('data', (request: Received<PublishRequest>) => {
    if (isRefused) return;
    const place: Place = { answer: undefined };
    order.push(place);
    if (order.length >= PUBLISH_IN_FLIGHT) stream.pause();
    const lookup: (typeof lookups)[number] = { proposal: undefined, isKnown: false };
    lookups.push(lookup);
    const span = beginSpan(
      'parley.broker.v1.BrokerService/Publish',
      traceparentIn(stream.metadata),
      RPC,
    );
    const answered = (answer: Fields<PublishResponse>, refusal?: ParleyError): void => {
      endSpan(span, refusal);
      place.answer = answer;
      release();
    };
    const looked = (proposal: Proposal): void => {
      Object.assign(lookup, { proposal, isKnown: true });
      proposeKnown();
    };
    one({ request, scopes }, parts, answered, looked);
  });
  stream.on('drain', release);
  stream.on('end', () => {
    hasEnded = true;
    release();
  });
  // The caller has disconnected or its token was revoked. In-flight sends may still commit.
  stream.on('error', () => {
    isRefused = true;
  });
}

interface Asked {
  readonly request: Received<PublishRequest>;
  /** The token's scopes. */
  readonly scopes: readonly string[];
}

function one(
  { request, scopes }: Asked,
  parts: PublishParts,
  done: (answer: Fields<PublishResponse>, refusal?: ParleyError) => void,
  looked: (proposal: Proposal) => void,
): void {
  const refuse = (error: ParleyError): void => done(publishError(error), error);
  const refuseUnasked = (error: ParleyError): void => {
    looked(undefined);
    refuse(error);
  };
  try {
    if (request instanceof ParleyError) return refuseUnasked(request);
    if (request.send === undefined)
      throw new ParleyError('BAD_FIELD', 'send is required', { field: 'send' });
    const caller = serviceCaller(request.as, scopes);
    const send = prepareSend(request.send, caller, parts.surroundings);
    if (send.commit !== undefined)
      throw new ParleyError(
        'ENCRYPTION_MISMATCH',
        'services have no encryption keys and cannot send MLS commits',
      );
    const commit = (veto: Reason | undefined, changed?: Content): void =>
      parts.stores.command(send.command(veto, changed), (outcome) =>
        outcome instanceof ParleyError
          ? refuse(outcome)
          : done({ commit: commitOf(outcome, send) }),
      );
    const asked = send.peer === undefined ? [caller.user] : [caller.user, send.peer];
    parts.users.unknown(asked, (outcome) => {
      if (outcome instanceof ParleyError) return refuseUnasked(outcome);
      if (outcome.length > 0) return looked(() => commit('USER_UNKNOWN'));
      parts.senders.isDisabled(caller.user, (isDisabled) => {
        if (isDisabled instanceof ParleyError) return refuseUnasked(isDisabled);
        // Imported history may come from users who have since left.
        if (isDisabled && !send.isImported) return looked(() => commit('ACCOUNT_SUSPENDED'));
        if (send.isVariantReaction)
          return storedReaction(send, caller, parts.stores, (changed) =>
            changed instanceof ParleyError
              ? refuseUnasked(changed)
              : looked(() => commit(undefined, changed)),
          );
        if (send.mediaIds.length === 0 && !send.isImported) return looked(() => commit(undefined));
        vetoOf(send, caller, parts).then(
          (veto) => looked(() => commit(veto)),
          (error: unknown) => refuseUnasked(toParleyError(error)),
        );
      });
    });
  } catch (error) {
    refuseUnasked(refusalOf(error));
  }
}

/** Looks up which variant of the reaction is stored on the target message, as the other gateways do. */
function storedReaction(
  { content, conversation: key, conversationId }: PreparedSend,
  { user, device }: Caller,
  stores: Stores,
  done: (outcome: Content | undefined | ParleyError) => void,
): void {
  const sequence = content?.reaction?.target?.sequence ?? 0;
  if (sequence === 0) return done(undefined);
  const { number, input, output } = queryNamed('Messages.List');
  const request: object = { conversationId, sequence };
  stores.query({ number, key, user, device }, input.encode(request), (outcome) => {
    if (outcome instanceof ParleyError)
      return done(UNREADABLE.has(outcome.reason) ? undefined : outcome);
    const { messages } = output.decode(outcome.bytes) as Plain<ListMessagesResponse>;
    done(inFormOf(content, messages[0]?.reactions ?? []));
  });
}

async function vetoOf(
  send: PreparedSend,
  caller: Caller,
  { media, mustKnowImports }: PublishParts,
): Promise<Reason | undefined> {
  if (send.isImported) await mustKnowImports(send.conversation);
  return nameFiles(send, caller, media);
}

/** A service may reference only files that its user uploaded. */
export async function nameFiles(
  { conversation, clientMessageId, mediaIds, changes: sequence }: PreparedSend,
  caller: Caller,
  media: PublishParts['media'],
): Promise<Reason | undefined> {
  if (mediaIds.length === 0) return undefined;
  const naming = { conversation, clientMessageId, mediaIds, sequence, readable: [] };
  const troubles = (await media?.nameMedia(caller.userId, naming)) ?? [UNKNOWN];
  if (troubles.length === 0) return undefined;
  const isLate = troubles.every(({ trouble }) => trouble === 'not-ready');
  return isLate ? 'MEDIA_NOT_READY' : 'MEDIA_UNKNOWN';
}

function commitOf(
  commit: Commit,
  send: { conversation: Uint8Array; conversationId: string },
): NonNullable<Fields<PublishResponse>['commit']> {
  const messageId = encodeId(
    'msg',
    messageIdRaw(commit.timeMs, commit.sequence, send.conversation),
  );
  return { ...commit, conversationId: send.conversationId, messageId };
}

/** Returns the user that a service is sending on behalf of. The returned caller does not have a device. */
export function serviceCaller(as: string, scopes: readonly string[]): Caller {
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
