/**
 * Serves clients whose sessions are on this gateway but whose requests arrived at another gateway and were forwarded
 * over a Link. The requests are handled as if they had arrived directly.
 */
import type { Timers } from '../../../core/clock.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import type { Link } from '../../../core/wire/link.ts';
import { encodeError } from '../../../core/wire/link-payload.ts';
import {
  RECORD,
  SlabWriter,
  forEachRecord,
  flagsAt,
  kindAt,
  payloadAt,
  requestAt,
  type Slab,
} from '../../../core/wire/record.ts';
import type { FrameBatch } from './frame-buffer.ts';
import {
  SESSION_RESPONSE,
  SESSION_REQUEST,
  decodePoll,
  decodeSubmit,
  encodeFrames,
} from './forwarding-records.ts';
import type { Sessions } from './sessions.ts';
import { FORWARDED_MAX } from './session-forwarder.ts';

interface ForwardedHandlerDependencies {
  readonly link: Link;
  readonly sessions: Pick<Sessions, 'pollLocal' | 'submitLocal'>;
  readonly timers: Timers;
}

/** Serves requests from a single peer gateway until the Link closes. */
export class ForwardedHandler {
  readonly #deps: ForwardedHandlerDependencies;
  readonly #writer: SlabWriter;
  /** Abort controllers by request number. A request is aborted when its client disconnects. */
  readonly #running = new Map<number, AbortController>();
  /** Callbacks by request number. Each is called when the client has received its response. */
  readonly #deliveryCallbacks = new Map<number, () => void>();

  constructor(deps: ForwardedHandlerDependencies) {
    this.#deps = deps;
    const { link, timers } = deps;
    this.#writer = new SlabWriter(
      (slab) => link.send(slab),
      (flush) => timers.soon(flush),
    );
  }

  serve(): void {
    this.#deps.link.listen({
      onSlab: (slab) => this.#onSlab(slab),
      onWritable: () => undefined,
      closed: () => {
        for (const gone of this.#running.values()) gone.abort();
        for (const request of [...this.#deliveryCallbacks.keys()]) this.#onDelivered(request);
      },
    });
  }

  #onSlab(slab: Slab): void {
    forEachRecord(slab, (at) => {
      if (kindAt(slab, at) !== RECORD.sessionAsk) return;
      const request = requestAt(slab, at);
      const flags = flagsAt(slab, at);
      if (flags === SESSION_REQUEST.leave) this.#running.get(request)?.abort();
      else if (flags === SESSION_REQUEST.taken) this.#onDelivered(request);
      // Copy the payload, because the slab may be reused while the request is waiting.
      else void this.#handleRequest(request, flags, payloadAt(slab, at).slice());
    });
    if (!this.#writer.recycle(slab)) this.#deps.link.recycle(slab);
  }

  #onDelivered(request: number): void {
    const done = this.#deliveryCallbacks.get(request);
    this.#deliveryCallbacks.delete(request);
    done?.();
  }

  async #handleRequest(request: number, flags: number, payload: Uint8Array): Promise<void> {
    const gone = new AbortController();
    try {
      if (this.#running.size >= FORWARDED_MAX) throw overloadedError();
      this.#running.set(request, gone);
      const answer = encodeFrames(
        await this.#execute(request, flags, { payload, signal: gone.signal }),
      );
      // It is safe to drop the response here, because the session retains fetched frames until the client acknowledges
      // them.
      if (!this.#deps.link.isWritable) throw overloadedError();
      this.#write(request, SESSION_RESPONSE.frames, answer);
    } catch (error) {
      this.#write(request, SESSION_RESPONSE.refusal, encodeError(toParleyError(error)));
    } finally {
      this.#running.delete(request);
    }
  }

  async #execute(
    request: number,
    flags: number,
    { payload, signal }: { readonly payload: Uint8Array; readonly signal: AbortSignal },
  ): Promise<FrameBatch> {
    const { sessions } = this.#deps;
    if (flags === SESSION_REQUEST.poll) {
      const poll = decodePoll(payload);
      return sessions.pollLocal(poll, { ...poll, signal });
    }
    if (flags !== SESSION_REQUEST.submit)
      throw new ParleyError('PROTOCOL_UNSUPPORTED', 'the other node runs a newer version');
    const { claim, frames } = decodeSubmit(payload);
    const onFinished = (done: () => void): void => void this.#deliveryCallbacks.set(request, done);
    return { frames: await sessions.submitLocal(claim, frames, { onFinished }), last: 0 };
  }

  #write(request: number, flags: number, payload: Uint8Array): void {
    this.#writer.write({ kind: RECORD.sessionAnswer, flags, request }, payload);
  }
}

function overloadedError(): ParleyError {
  return new ParleyError('OVERLOADED', 'the node is overloaded', {}, { retryAfterMs: 1000 });
}
