/** Implements the methods of MessagesService that need more than a store read. */
import { ParleyError } from '../../core/errors.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ReportRequest } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { parseAddress } from '../methods/address.ts';
import { isBot } from '../roles/bots.ts';
import { encodeDecidedSend, toSenderError, type SendDecision } from './send-checks.ts';
import { MARKERS_PER_REPORT_MAX } from '../validation/limits.ts';
import { encodeMarkerCommand } from '../conversations/mark-command.ts';
import { reportMediaChange } from '../media/media-calls.ts';
import type { RequestOf } from '../methods/method-names.ts';
import { badField } from '../validation/field-errors.ts';
import { runCommand, type RoutineRequest, type Routine } from '../routines/routine.ts';
import { searchMessages } from '../search/search-calls.ts';
import { prepareSend, type PreparedSend, type SendRequest, toCommitResponse } from './send.ts';
import type { Caller, Commit } from '../methods/caller.ts';
import type { GatewayContext, ReportedMarker } from '../methods/contract.ts';
import { isQuarantinedError } from '../../core/quarantine-error.ts';
import { toReply, type Handlers, type Reply } from '../routines/handler.ts';
import { forwardRead } from '../conversations/forward-read.ts';
import { toSendAddress } from '../policy/direct-access.ts';
import { authorizeSend } from './send-policy.ts';

export const MESSAGE_HANDLERS = {
  'Messages.Send': handleSend,
  'Messages.Report': handleReport,
  'Messages.List': (request, caller, context) =>
    toReply(forwardRead('Messages.List', withoutUnsetZeros(request), caller, context)),
  'Messages.Search': searchMessages,
} satisfies Partial<Handlers>;

/** The fields that specify where a page of messages starts. */
const PLACES: readonly string[] = ['before', 'after', 'around', 'atTimeMs', 'sequence'];

/**
 * Some clients send every field, with 0 for "not set". A 0 is therefore ignored when another
 * position is set. `before: 0` is ignored even on its own, because nothing precedes the first message.
 */
function withoutUnsetZeros(request: RequestOf<'Messages.List'>): RequestOf<'Messages.List'> {
  const fields = Object.entries(request);
  const places = fields.filter(([name, value]) => PLACES.includes(name) && value !== undefined);
  const idle = places.filter(
    ([name, value]) => value === 0 && (places.length > 1 || name === 'before'),
  );
  if (idle.length === 0) return request;
  const left = Object.fromEntries(idle.map(([name]) => [name, undefined]));
  return { ...request, ...left };
}

function* handleSend(
  request: SendRequest,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Messages.Send'>> {
  const address = toSendAddress(parseAddress(request.to, caller.user, 'to'), caller, context);
  const send = prepareSend(request, caller, context, address);
  const judgement = yield* authorizeSend(send, caller, context);
  const commit = yield* commitSend(send, judgement);
  yield* reportMediaChange(send);
  return {
    response: toCommitResponse(commit, send),
    replayed: commit.replayed,
  };
}

function* commitSend(send: PreparedSend, judgement: SendDecision): Routine<Commit> {
  const bytes = encodeDecidedSend(send, judgement);
  try {
    return yield* runCommand(bytes);
  } catch (error) {
    throw error instanceof ParleyError ? toSenderError(judgement, error, send) : error;
  }
}

/** Ignores markers from another epoch, and markers for conversations that the caller is not in. */
function* handleReport(
  request: Plain<ReportRequest>,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Messages.Report'>> {
  const marks = parseReport(request, caller, context.epoch());
  const commands = marks.map(
    (mark): RoutineRequest => ({
      ask: 'command',
      bytes: encodeMarkerCommand(
        caller.user,
        mark.conversation,
        mark.deliveredThrough,
        mark.readThrough,
      ),
    }),
  );
  for (const step of commands) {
    try {
      yield [step];
    } catch (error) {
      if (isQuarantinedError(error)) continue;
      if (!(error instanceof ParleyError) || !IGNORED_OF_MARKS.has(error.reason)) throw error;
    }
  }
  return { response: {}, replayed: false };
}

const IGNORED_OF_MARKS: ReadonlySet<string> = new Set([
  'MESSAGE_REFUSED',
  'NOT_A_MEMBER',
  'CONVERSATION_UNKNOWN',
]);

/** Returns the markers for the current epoch, one per conversation. Throws BAD_ID or BAD_FIELD if the report is invalid. */
export function parseReport(
  report: Pick<Plain<ReportRequest>, 'delivered' | 'read'>,
  caller: Caller,
  epoch: number,
): readonly ReportedMarker[] {
  if (report.delivered.length + report.read.length > MARKERS_PER_REPORT_MAX)
    throw badField('delivered', `and read have more than ${MARKERS_PER_REPORT_MAX} markers`);
  const merged = new Map<string, ReportedMarker>();
  for (const list of ['delivered', 'read'] as const) {
    for (const [i, mark] of report[list].entries()) {
      const field = `${list}[${i}]`;
      const address = parseAddress(mark.conversationId, caller.user, `${field}.conversationId`);
      if (mark.sequence < 0) throw badField(`${field}.sequence`, 'must not be negative');
      if (mark.epoch !== 0 && mark.epoch !== epoch) continue;
      const known = merged.get(address.conversationId);
      const delivered = Math.max(known?.deliveredThrough ?? 0, mark.sequence);
      // For a bot, a delivered message also counts as read.
      const read = list === 'read' || isBot(caller) ? mark.sequence : 0;
      merged.set(address.conversationId, {
        conversation: address.conversation,
        conversationId: address.conversationId,
        deliveredThrough: delivered,
        readThrough: Math.max(known?.readThrough ?? 0, read),
      });
    }
  }
  return [...merged.values()];
}
