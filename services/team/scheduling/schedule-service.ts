/** Serves the Schedule methods. The checks here give early feedback, and the worker checks again when it sends. */
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { encodeId, parseId } from '../../../core/ids.ts';
import { isBot } from '../../../api/roles/bots.ts';
import { parseAddress, unknownUserError } from '../../../api/methods/address.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { checkFields } from '../../../api/validation/field-rule.ts';
import { retainMedia } from '../../../api/media/media-calls.ts';
import { readMessageAt } from '../../../api/routines/read-message.ts';
import {
  findUnknownUsers,
  query,
  type Routine,
  runCommand,
} from '../../../api/routines/routine.ts';
import { SCHEDULE_RULES } from '../../../api/validation/schedule-rules.ts';
import { type PreparedSend, prepareSend } from '../../../api/messages/send.ts';
import { getCodec } from '../../../proto/codec.ts';
import * as pb from '../../../proto/gen/parley/client/v1/schedule_pb.ts';
import type { Database } from '../../../platform/database/database.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import type { WorkspaceHandlers, WorkspaceService } from '../contract.ts';
import { getAddress, toPolicyContext } from './item-sender.ts';
import { type Item, type ItemKey, ScheduleTable } from './schedule-table.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { createScheduleJobs, type WorkerDependencies } from './schedule-worker.ts';
import { authorizeSend } from '../../../api/messages/send-policy.ts';
import type { SendDecision } from '../../../api/messages/send-checks.ts';
import { runRoutine } from '../../../platform/broker-client/routine-runner.ts';

interface ScheduleDependencies extends WorkerDependencies {
  readonly database: Database;
  readonly cipher: FieldCipher;
}

type Target = Pick<Item, 'conversationId' | 'peerId' | 'message' | 'sequence' | 'dueTimeMs'>;

const DAYS_AHEAD_MAX = 366;

export class ScheduleService implements WorkspaceService {
  readonly #deps: ScheduleDependencies;
  readonly #table: ScheduleTable;
  readonly jobs: readonly [sender: Job, cleaner: Job];

  constructor(deps: ScheduleDependencies) {
    this.#deps = deps;
    this.#table = new ScheduleTable(deps);
    this.jobs = createScheduleJobs(this.#table, deps);
  }

  readonly handlers: WorkspaceHandlers<'Schedule'> = {
    'Schedule.Create': async (request, caller) => {
      if (isBot(caller))
        throw new ParleyError('SCOPE_REQUIRED', 'bots cannot schedule messages: use Messages.Send');
      const { conversationId, peer } = parseAddress(
        request.conversationId,
        caller.user,
        'conversationId',
      );
      checkFields(request, SCHEDULE_RULES.CreateScheduledRequest);
      this.#checkTime(request.dueTimeMs);
      const existing = await this.#table.find({ userId: caller.userId, itemId: request.requestId });
      if (existing !== undefined) return existing;
      const target = { ...request, conversationId, peerId: peer ? encodeId('usr', peer) : '' };
      const isNewDirect = await runRoutine(this.#checkTarget(target, caller), this.#deps);
      const item = await this.#table.create(
        isNewDirect ? target : { ...target, peerId: '' },
        caller,
      );
      return this.#publish(item, caller);
    },
    'Schedule.Update': async (request, caller) => {
      checkFields(request, SCHEDULE_RULES.UpdateScheduledRequest);
      this.#checkTime(request.dueTimeMs);
      const item = await this.#requireItem({ userId: caller.userId, itemId: request.itemId });
      const message = request.message ?? item.message;
      const dueTimeMs = request.dueTimeMs || item.dueTimeMs;
      if (message !== undefined)
        await runRoutine(this.#checkTarget({ ...item, message, dueTimeMs }, caller), this.#deps);
      return this.#publish(await this.#table.update(request, caller), caller);
    },
    'Schedule.Cancel': async (request, caller) => {
      checkFields(request, SCHEDULE_RULES.CancelScheduledRequest);
      const key = { userId: caller.userId, itemId: request.itemId };
      await this.#requireItem(key);
      return this.#publish(await this.#table.cancel(key), caller);
    },
    'Schedule.List': async (request, { userId }) => {
      checkFields(request, SCHEDULE_RULES.ListScheduledRequest);
      return this.#table.list(userId, request.afterItemId);
    },
  };

  start(): void {
    for (const job of this.jobs) job.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.jobs.map((job) => job.stop()));
  }

  async exportUser(userId: string): Promise<object> {
    const items: Item[] = [];
    for (;;) {
      const page = await this.#table.list(userId, items.at(-1)?.itemId);
      items.push(...page.items);
      if (!page.hasMore)
        return { scheduled: items.map((item) => getCodec(pb.ScheduledItemSchema).toJson(item)) };
    }
  }

  async #requireItem(key: ItemKey): Promise<Item> {
    const item = await this.#table.find(key);
    if (item !== undefined) return item;
    throw new ParleyError('MESSAGE_UNKNOWN', 'you have no scheduled item with this ID');
  }

  #publish(item: Item | undefined, { userId }: Caller): Item {
    if (item === undefined)
      throw new ParleyError(
        'VERSION_CONFLICT',
        'the item was already sent, canceled or changed: list your items again',
      );
    this.#deps.sendHint({ userId, topic: 'schedule' });
    if (item.dueTimeMs <= this.#deps.clock.nowMs()) this.jobs[0].wake();
    return item;
  }

  #checkTime(dueTimeMs: number): void {
    if (dueTimeMs > this.#deps.clock.nowMs() + DAYS_AHEAD_MAX * 86_400_000)
      throw badField('dueTimeMs', `must be at most ${DAYS_AHEAD_MAX} days ahead`);
  }

  /** Returns true if the message would create its direct conversation. */
  *#checkTarget(target: Target, caller: Caller): Routine<boolean> {
    const { message, sequence } = target;
    if ((message === undefined) === (sequence === 0))
      throw badField('message', 'or sequence is required, but not both');
    const isNewDirect = yield* checkConversation(target, caller);
    const key = parseId('cnv', target.conversationId, 'conversationId');
    if (message === undefined) {
      if ((yield* readMessageAt(key, sequence, caller))?.deleted !== false)
        throw new ParleyError('MESSAGE_UNKNOWN', 'message not found');
      return false;
    }
    if (message.forwardOf !== '') throw badField('message.forwardOf', 'cannot be scheduled');
    const request = {
      outboxId: '',
      clientSeq: 0,
      after: 0,
      clientMessageId: '',
      body: { message },
    };
    const send = prepareSend({ ...request, to: getAddress(target) }, caller, this.#deps.context);
    yield* checkWritable(send, target.dueTimeMs);
    for (const earlier of [message.threadRoot, message.replyTo])
      if (earlier > 0 && (yield* readMessageAt(key, earlier, caller)) === undefined)
        throw new ParleyError('MESSAGE_UNKNOWN', 'the message that you reply to was not found');
    // An import has no session, and only its files are checked.
    const { veto, error }: SendDecision =
      caller.sessionId === ''
        ? { veto: send.mediaIds.length > 0 ? yield* retainMedia(send, caller) : undefined }
        : yield* authorizeSend(send, caller, toPolicyContext(this.#deps, false));
    if (error !== undefined) throw error;
    if (veto === 'USER_UNKNOWN') throw unknownUserError(target.peerId);
    if (veto !== undefined)
      throw new ParleyError(veto, 'an attached file is not available: upload it again');
    return isNewDirect;
  }
}

/** Returns true if the conversation is a DM that does not exist yet. */
function* checkConversation(
  { conversationId, peerId, message }: Target,
  caller: Caller,
): Routine<boolean> {
  const key = parseId('cnv', conversationId, 'conversationId');
  let conversation;
  try {
    conversation = yield* query({
      method: 'Conversations.Get',
      key,
      caller,
      request: { conversationId },
    });
  } catch (error) {
    if (peerId === '' || toParleyError(error).reason !== 'CONVERSATION_UNKNOWN') throw error;
    const unknown =
      message && (yield* findUnknownUsers([parseId('usr', peerId, 'conversationId')]));
    if (unknown?.length) throw unknownUserError(peerId);
    return true;
  }
  if (message === undefined) return false;
  if (!conversation.me?.role)
    throw new ParleyError('NOT_A_MEMBER', 'you are not a member: join the conversation first');
  if (conversation.encryption === 'mls')
    throw new ParleyError(
      'ENCRYPTION_MISMATCH',
      'the server cannot encrypt a scheduled message end to end: send it from a client',
    );
  return false;
}

/**
 * Proposes the message with a veto. The log checks permissions before it returns the veto, so this applies all of the
 * log's rules and sends nothing. Restrictions that end by themselves do not count.
 */
function* checkWritable(send: PreparedSend, dueTimeMs: number): Routine<void> {
  try {
    yield* runCommand(send.command('SCOPE_REQUIRED'));
  } catch (error) {
    const { reason, details } = toParleyError(error);
    const endsInTime = reason === 'SLOW_MODE' || Number(details['mutedUntilMs']) <= dueTimeMs;
    if (reason !== 'SCOPE_REQUIRED' && !endsInTime) throw error;
  }
}
