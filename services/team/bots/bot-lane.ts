/**
 * The pending deliveries for one bot, and the loop that sends them. Progress is stored in the log as the bot's own
 * marker, so nothing is lost in a crash, and any rows that the endpoint did not accept are redelivered. The rows in a
 * conversation are delivered in order. A slow endpoint for one bot does not delay deliveries to other bots.
 */
import { hex } from '../../../core/bytes.ts';
import type { Timers } from '../../../core/clock.ts';
import { encodeId } from '../../../core/ids.ts';
import { isDelayedByQuarantine } from '../../../core/quarantine-error.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import { ServerFrameSchema } from '../../../proto/gen/parley/client/v1/session_pb.ts';
import type { Row } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { CallbackBot, PostCallback, UserChats } from './contract.ts';

interface LaneDependencies {
  readonly chats: UserChats;
  readonly post: PostCallback;
  readonly timers: Timers;
}

const FRAMES = getCodec(ServerFrameSchema);
const QUARANTINED_MS = 60_000;
const AGAIN_MS = 1_000;
const AGAIN_MS_MAX = 10 * 60_000;

export class BotLane {
  bot: CallbackBot;
  readonly #deps: LaneDependencies;
  readonly #waiting = new Map<string, Uint8Array>();
  readonly #postponed = new Set<string>();
  #isBusy = false;
  #isStopped = false;
  #failures = 0;

  constructor(bot: CallbackBot, deps: LaneDependencies) {
    this.bot = bot;
    this.#deps = deps;
  }

  /** The number of conversations that may have pending rows for the bot. */
  get waitingCount(): number {
    return this.#waiting.size;
  }

  wake(conversation: Uint8Array): void {
    this.#waiting.set(hex(conversation), conversation);
    if (!this.#isBusy) void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(): Promise<void> {
    this.#isBusy = true;
    for (
      let [next] = this.#waiting;
      next !== undefined && !this.#isStopped;
      [next] = this.#waiting
    ) {
      const [key, conversation] = next;
      // Any rows that arrive in the meantime will wake this loop again.
      this.#waiting.delete(key);
      const mayContinue = await this.#deliver(conversation).catch((error: unknown) => {
        if (!isDelayedByQuarantine(error)) return false;
        this.#postpone(conversation);
        return true;
      });
      if (mayContinue) {
        this.#failures = 0;
        continue;
      }
      this.#waiting.set(key, conversation);
      const waitMs = Math.min(AGAIN_MS_MAX, AGAIN_MS * 2 ** this.#failures++);
      this.#deps.timers.after(waitMs, () => void this.#run());
      return;
    }
    this.#isBusy = false;
  }

  /** A release may add no row, so nothing else would wake the conversation. */
  #postpone(conversation: Uint8Array): void {
    const key = hex(conversation);
    if (this.#postponed.has(key)) return;
    this.#postponed.add(key);
    this.#deps.timers.after(QUARANTINED_MS, () => {
      this.#postponed.delete(key);
      this.wake(conversation);
    });
  }

  /** Returns false if the endpoint did not accept all of the rows. */
  async #deliver(conversation: Uint8Array): Promise<boolean> {
    const { chats } = this.#deps;
    const { user } = this.bot;
    for (;;) {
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
  }

  /** The bot's own messages are skipped, except for events that carry a user's request to the bot. */
  #shouldDeliver({ senderUserId, body }: Plain<Row>): boolean {
    return senderUserId !== encodeId('usr', this.bot.user) || body?.message?.event !== undefined;
  }

  /** Posts the frame that a live connection would have received. */
  #post(
    conversation: Uint8Array,
    { epoch, head }: { readonly epoch: number; readonly head: number },
    rows: readonly Plain<Row>[],
  ): Promise<boolean> {
    const conversationId = encodeId('cnv', conversation);
    const frame = FRAMES.toJson({ rows: { items: [{ conversationId, epoch, head, rows }] } });
    const id = `${conversationId}.${rows[0]?.sequence ?? 0}`;
    return this.#deps.post(this.bot, id, JSON.stringify(frame));
  }
}
