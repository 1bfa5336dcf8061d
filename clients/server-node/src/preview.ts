/** Keeps the live preview of one message up to date, with one request in flight. */
import { dropHalfCharacter } from '../../../core/portable/text/streamed-text.ts';
import type { SendTypingResponse } from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import { ServerService } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { ParleyError } from './errors.ts';
import type { Output } from './messages.ts';
import { callOnce, type ParleyOptions, sleep } from './retries.ts';

interface PreviewOptions {
  readonly client: ParleyOptions;
  readonly request: object;
  readonly isStalled: () => boolean;
  /** Receives `stopped`, `duplicate` or an error if the answer must end early. */
  readonly onEnd: (cause: unknown) => void;
}

const INTERVAL_MS_MIN = 100;
const HEARTBEAT_MS = 1_000;
/** The first text follows an empty preview almost at once, unless the server has asked for a longer interval than usual. */
const FIRST_TEXT_CHECK_MS = 25;
const USUAL_INTERVAL_MS = 200;
/** Later updates are this many round trips apart, so that a busy process or server has time for new answers. */
const BUSY_FACTOR = 8;
/** These errors come from a proxy or from a server with previews turned off, and say nothing about the message. */
const UNSUPPORTED = /^(FEATURE_DISABLED|BAD_RESPONSE)$/;

export class Preview {
  markdown = '';
  readonly #options: PreviewOptions;
  readonly #closed = new AbortController();
  #loop: Promise<void> | undefined;
  #sent = { markdown: '', timeMs: 0 };
  #intervalMs = INTERVAL_MS_MIN;

  constructor(options: PreviewOptions) {
    this.#options = options;
  }

  /** Waits for the first update, which reveals whether the message is allowed and still needed. */
  async open(): Promise<void> {
    await this.#update();
    this.#loop = this.#repeat();
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#loop;
  }

  /** If this fails, the preview expires. */
  async withdraw(): Promise<void> {
    await this.close();
    await this.#send({ state: 'stopped' }).catch(() => undefined);
  }

  async #repeat(): Promise<void> {
    const { signal } = this.#closed;
    for (;;) {
      await sleep(this.#intervalMs, signal);
      if (signal.aborted) return;
      const { markdown, timeMs } = this.#sent;
      const isDue = markdown !== this.markdown || performance.now() - timeMs >= HEARTBEAT_MS;
      // Another replica takes over a stalled answer, and their previews would alternate.
      if (isDue && !this.#options.isStalled()) await this.#update();
    }
  }

  async #update(): Promise<void> {
    const { onEnd } = this.#options;
    this.#sent = { markdown: this.markdown, timeMs: performance.now() };
    try {
      const response = await this.#send({ markdown: dropHalfCharacter(this.markdown) });
      const { alreadySent, stopRequested, intervalMs } = response as Output<SendTypingResponse>;
      const busyMs = Math.min(HEARTBEAT_MS, BUSY_FACTOR * (performance.now() - this.#sent.timeMs));
      const isFirstTextDue = this.#sent.markdown === '' && intervalMs <= USUAL_INTERVAL_MS;
      this.#intervalMs = isFirstTextDue
        ? FIRST_TEXT_CHECK_MS
        : Math.max(INTERVAL_MS_MIN, intervalMs, busyMs);
      if (alreadySent) onEnd('duplicate');
      else if (stopRequested) onEnd('stopped');
    } catch (error) {
      if (error instanceof ParleyError && (error.retryable || UNSUPPORTED.test(error.reason)))
        this.#intervalMs = Math.max(HEARTBEAT_MS, error.retryAfterMs);
      else onEnd(error);
    }
  }

  #send(fields: object): Promise<object> {
    const { client, request } = this.#options;
    return callOnce(client, ServerService.method.sendTyping, { ...request, ...fields });
  }
}
