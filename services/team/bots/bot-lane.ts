/**
 * The pending deliveries for one bot, and the loop that sends them. Progress is stored in the log as the bot's own
 * marker, so nothing is lost in a crash, and any rows that the endpoint did not accept are redelivered. The rows in a
 * conversation are delivered in order. A slow endpoint for one bot does not delay deliveries to other bots.
 */
import { hex } from '../../../core/bytes.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { encodeId } from '../../../core/ids.ts';
import { isDelayedByQuarantine } from '../../../core/quarantine-error.ts';
import { computeBackoffMs } from '../../../core/portable/backoff.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { describeJobError, Job } from '../../../platform/jobs/job.ts';
import { CircuitBreaker } from '../../../platform/outbound/circuit-breaker.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import { ServerFrameSchema } from '../../../proto/gen/parley/client/v1/session_pb.ts';
import type { Row } from '../../../proto/gen/parley/v1/types_pb.ts';
import { type CallbackBot, type PostCallback, type UserChats, BOT_JOB } from './contract.ts';

export interface LaneDependencies {
  readonly chats: UserChats;
  readonly post: PostCallback;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const FRAMES = getCodec(ServerFrameSchema);
const QUARANTINED_MS = 60_000;
const UNREADABLE_MS = 5_000;
const AGAIN_MS_MAX = 10 * 60_000;

export class BotLane {
  bot: CallbackBot;
  readonly #deps: LaneDependencies;
  readonly #waiting = new Map<string, Uint8Array>();
  readonly #postponed = new Set<string>();
  /** Consecutive errors by conversation. A retry can post the same rows again, so retries back off. */
  readonly #errorCounts = new Map<string, number>();
  readonly #job: Job;
  readonly #breaker: CircuitBreaker;
  #isStopped = false;

  constructor(bot: CallbackBot, deps: LaneDependencies) {
    this.bot = bot;
    this.#deps = deps;
    this.#breaker = new CircuitBreaker(deps.clock, AGAIN_MS_MAX);
    const fields = { bot: encodeId('usr', bot.user) };
    this.#job = new Job({ ...deps, ...BOT_JOB, fields, run: () => this.#deliverNext() });
  }

  /** The number of conversations that may have pending rows for the bot. */
  get waitingCount(): number {
    return this.#waiting.size;
  }

  wake(conversation: Uint8Array): void {
    this.#waiting.set(hex(conversation), conversation);
    this.#job.wake();
    this.#job.start();
  }

  stop(): void {
    this.#isStopped = true;
    void this.#job.stop();
  }

  async #deliverNext(): Promise<number> {
    const pauseMs = this.#breaker.getWaitMs();
    if (pauseMs > 0) return pauseMs;
    let soonestMs = Infinity;
    for (const [key, conversation] of this.#waiting) {
      soonestMs = Math.min(soonestMs, this.#breaker.getWaitMs(key));
      if (soonestMs > 0) continue;
      await this.#attempt(key, conversation);
      break;
    }
    return soonestMs;
  }

  async #attempt(key: string, conversation: Uint8Array): Promise<void> {
    // Any rows that arrive in the meantime will add the conversation again.
    this.#waiting.delete(key);
    try {
      const isAccepted = await this.#deliver(conversation);
      this.#errorCounts.delete(key);
      if (this.#job.isFailing) this.#job.succeed(encodeId('cnv', conversation));
      if (!isAccepted) this.#waiting.set(key, conversation);
    } catch (error) {
      const isQuarantined = isDelayedByQuarantine(error);
      if (!isQuarantined) this.#job.fail(encodeId('cnv', conversation), describeJobError(error));
      this.#postpone(conversation, isQuarantined);
    }
  }

  /** A recovery or release may add no row, so nothing else would wake the conversation. */
  #postpone(conversation: Uint8Array, isQuarantined: boolean): void {
    const key = hex(conversation);
    if (this.#postponed.has(key)) return;
    this.#postponed.add(key);
    const errors = this.#errorCounts.get(key) ?? 0;
    if (!isQuarantined) this.#errorCounts.set(key, errors + 1);
    const delayMs = isQuarantined
      ? QUARANTINED_MS
      : computeBackoffMs(errors, UNREADABLE_MS, AGAIN_MS_MAX);
    this.#deps.timers.after(delayMs, () => {
      this.#postponed.delete(key);
      this.wake(conversation);
    });
  }

  /** Returns false if the endpoint did not accept all of the rows. */
  async #deliver(conversation: Uint8Array): Promise<boolean> {
    const { chats } = this.#deps;
    const { user } = this.bot;
    // A slow URL in a busy conversation would otherwise keep receiving rows after its suspension.
    while (!this.#isStopped) {
      this.#job.recordProgress();
      const state = await chats.getDeliveryState(user, conversation);
      if (state === undefined || state.head <= state.delivered) return true;
      const { rows, through } = await chats.readRows(user, conversation, state);
      const deliverable = rows.filter((row) => this.#shouldDeliver(row));
      if (deliverable.length > 0 && !(await this.#post(conversation, state, deliverable)))
        return false;
      // There are no more rows that the bot can read.
      const isAtEnd = through <= state.delivered;
      await chats.markRead(user, conversation, isAtEnd ? state.head : through);
      if (isAtEnd) return true;
    }
    return true;
  }

  /** The bot's own messages are skipped, except for events that carry a user's request to the bot. */
  #shouldDeliver({ senderUserId, body }: Plain<Row>): boolean {
    return senderUserId !== encodeId('usr', this.bot.user) || body?.message?.event !== undefined;
  }

  /** Posts the frame that a live connection would have received. */
  async #post(
    conversation: Uint8Array,
    { epoch, head }: { readonly epoch: number; readonly head: number },
    rows: readonly Plain<Row>[],
  ): Promise<boolean> {
    const conversationId = encodeId('cnv', conversation);
    const frame = FRAMES.toJson({ rows: { items: [{ conversationId, epoch, head, rows }] } });
    const id = `${conversationId}.${rows[0]?.sequence ?? 0}`;
    const end = this.#breaker.begin(hex(conversation));
    const outcome = await this.#deps.post(this.bot, id, JSON.stringify(frame));
    end(outcome);
    return outcome === 'ok';
  }
}
