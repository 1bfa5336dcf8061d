/**
 * Serves clients whose sessions are on this gateway but whose requests arrived at another gateway and were forwarded
 * over a Link. The requests are handled as if they had arrived directly.
 */
import type { Timers } from '../../core/clock.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { Link } from '../../core/link.ts';
import { encodeError } from '../../core/link-payload.ts';
import {
  RECORD,
  SlabWriter,
  eachRecord,
  flagsAt,
  kindAt,
  payloadAt,
  requestAt,
  type Slab,
} from '../../core/record.ts';
import type { Fetched } from './held-frames.ts';
import {
  SESSION_ANSWER,
  SESSION_ASK,
  decodePoll,
  decodeSubmit,
  encodeFrames,
} from './passed-on.ts';
import type { Sessions } from './sessions.ts';
import { PASSED_ON_MAX } from './sessions-elsewhere.ts';

interface GuestsParts {
  readonly link: Link;
  readonly sessions: Pick<Sessions, 'pollHere' | 'submitHere'>;
  readonly timers: Timers;
}

/** Serves the requests from one other gateway until the Link closes. */
export class Guests {
  readonly #parts: GuestsParts;
  readonly #writer: SlabWriter;
  /** Abort controllers by request number. A request is aborted when its client disconnects. */
  readonly #running = new Map<number, AbortController>();
  /** Callbacks by request number. Each is called when the client has received its response. */
  readonly #untaken = new Map<number, () => void>();

  constructor(parts: GuestsParts) {
    this.#parts = parts;
    const { link, timers } = parts;
    this.#writer = new SlabWriter(
      (slab) => link.send(slab),
      (flush) => timers.soon(flush),
    );
  }

  serve(): void {
    this.#parts.link.listen({
      slab: (slab) => this.#arrived(slab),
      writable: () => undefined,
      closed: () => {
        for (const gone of this.#running.values()) gone.abort();
        for (const request of [...this.#untaken.keys()]) this.#taken(request);
      },
    });
  }

  #arrived(slab: Slab): void {
    eachRecord(slab, (at) => {
      if (kindAt(slab, at) !== RECORD.sessionAsk) return;
      const request = requestAt(slab, at);
      const flags = flagsAt(slab, at);
      if (flags === SESSION_ASK.leave) this.#running.get(request)?.abort();
      else if (flags === SESSION_ASK.taken) this.#taken(request);
      // Copy the payload, because the slab may be reused while the request is waiting.
      else void this.#serve(request, flags, payloadAt(slab, at).slice());
    });
    if (!this.#writer.recycle(slab)) this.#parts.link.giveBack(slab);
  }

  #taken(request: number): void {
    const done = this.#untaken.get(request);
    this.#untaken.delete(request);
    done?.();
  }

  async #serve(request: number, flags: number, payload: Uint8Array): Promise<void> {
    const gone = new AbortController();
    try {
      if (this.#running.size >= PASSED_ON_MAX) throw overloaded();
      this.#running.set(request, gone);
      const answer = encodeFrames(
        await this.#answer(request, flags, { payload, signal: gone.signal }),
      );
      // Fetched frames stay in the session until the client acknowledges them.
      if (!this.#parts.link.isWritable) throw overloaded();
      this.#write(request, SESSION_ANSWER.frames, answer);
    } catch (error) {
      this.#write(request, SESSION_ANSWER.refusal, encodeError(toParleyError(error)));
    } finally {
      this.#running.delete(request);
    }
  }

  async #answer(
    request: number,
    flags: number,
    { payload, signal }: { readonly payload: Uint8Array; readonly signal: AbortSignal },
  ): Promise<Fetched> {
    const { sessions } = this.#parts;
    if (flags === SESSION_ASK.poll) {
      const poll = decodePoll(payload);
      return sessions.pollHere(poll, { ...poll, signal });
    }
    if (flags !== SESSION_ASK.submit)
      throw new ParleyError('PROTOCOL_UNSUPPORTED', 'the other node runs a newer version');
    const { claim, frames } = decodeSubmit(payload);
    const afterwards = (done: () => void): void => void this.#untaken.set(request, done);
    return { frames: await sessions.submitHere(claim, frames, { afterwards }), last: 0 };
  }

  #write(request: number, flags: number, payload: Uint8Array): void {
    this.#writer.write({ kind: RECORD.sessionAnswer, flags, request }, payload);
  }
}

function overloaded(): ParleyError {
  return new ParleyError('OVERLOADED', 'the node is overloaded', {}, { retryAfterMs: 1000 });
}
