/** Test helper: an HTTP long-polling client. */
import { isReason, ParleyError, toParleyError } from '../../core/errors.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  OpenRequestSchema,
  PollRequestSchema,
  PollResponseSchema,
  SubmitRequestSchema,
  type ClientFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { decodeServerFrame, type Format } from '../live/wire.ts';
import { RequestSocket } from './request-socket.ts';

const openRequests = getCodec(OpenRequestSchema);
const pollRequests = getCodec(PollRequestSchema);
const submitRequests = getCodec(SubmitRequestSchema);
const responses = getCodec(PollResponseSchema);

interface PollResponse {
  readonly frames: readonly Buffer[];
  readonly last: number;
}

export class PollSocket extends RequestSocket {
  readonly #url: string;
  readonly #later: string;

  /** `later` is the URL to use for all requests after the first. */
  constructor(url: string, format: Format, later: string = url) {
    super(format);
    this.#url = url;
    this.#later = later;
  }

  protected async begin({ id, hello }: Plain<ClientFrame>): Promise<void> {
    const request = { id, ...(hello === undefined ? {} : { hello }) };
    const isJson = this.format === 'json';
    const ready = await this.#post(
      'open',
      isJson ? JSON.stringify(openRequests.toJson(request)) : openRequests.encode(request),
    );
    this.connectionId = decodeServerFrame(this.format, ready).ready?.connectionId ?? '';
    this.receive([ready]);
    void this.#follow();
  }

  protected async submit(frames: readonly Buffer[]): Promise<readonly Buffer[]> {
    const { connectionId } = this;
    const body =
      this.format === 'json'
        ? `{"connectionId":"${connectionId}","frames":[${frames.join(',')}]}`
        : submitRequests.encode({ connectionId, frames });
    return this.#answerIn(await this.#post('submit', body)).frames;
  }

  async #follow(): Promise<void> {
    const { connectionId } = this;
    try {
      for (let after = 0; this.readyState === 1;) {
        await this.waitUntilResumed();
        const request = { connectionId, after, waitMs: 25_000 };
        const isJson = this.format === 'json';
        const body = isJson ? JSON.stringify(request) : pollRequests.encode(request);
        const { frames, last } = this.#answerIn(await this.#post('poll', body));
        after = last;
        this.receive(frames);
      }
    } catch (error) {
      this.onRejected(toParleyError(error));
    }
  }

  #answerIn(bytes: Buffer): PollResponse {
    if (this.format === 'proto') {
      const { frames, last } = responses.open(bytes);
      return { frames: frames.map((frame) => Buffer.from(frame)), last };
    }
    const { frames, last } = JSON.parse(bytes.toString()) as { frames: object[]; last: number };
    return { frames: frames.map((frame) => Buffer.from(JSON.stringify(frame))), last };
  }

  async #post(what: string, body: string | Uint8Array): Promise<Buffer> {
    const url = what === 'open' ? this.#url : this.#later;
    const response = await fetch(`${url}/v1/session:${what}`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${this.token}`,
        'content-type': this.format === 'json' ? 'application/json' : 'application/protobuf',
      },
      body: typeof body === 'string' ? body : Buffer.from(body),
      signal: this.signal,
    });
    const bytes = Buffer.from(await response.arrayBuffer());
    if (response.ok) return bytes;
    const { reason, message } = JSON.parse(bytes.toString()) as Record<string, string>;
    throw new ParleyError(
      isReason(reason ?? '') ? (reason as 'INVARIANT') : 'INVARIANT',
      message ?? '',
    );
  }
}
