/** Implements the live protocol over plain HTTP requests. Frames are sent with `submit` and fetched with `poll`. */
import type { ClientTransport, Json, Line, OpenOptions } from './transport.ts';
import { parseJsonFrame } from './encoding.ts';
import { fetchJson, parseRejection } from './http-json.ts';
import { Uplink } from './uplink.ts';

const WAIT_MS = 20_000;

export function createLongPoll(url: string): ClientTransport {
  return {
    name: 'long-poll',
    hasFreeStart: false,
    isJson: true,
    open: (opening) => open(url, opening),
  };
}

function open(url: string, { first, token, listener }: OpenOptions): Line {
  const gone = new AbortController();
  const { signal } = gone;
  const post = async (path: string, body: Json): Promise<Json> => {
    const reply = await fetchJson(url, { line: `POST /v1/session:${path}`, token, body, signal });
    if (reply.status >= 400) throw new RejectedError(parseRejection(reply).reason);
    return reply.body;
  };
  let isOver = false;
  const end = (code: number, reason: string): void => {
    if (isOver) return;
    isOver = true;
    gone.abort();
    listener.onClose({ code, reason });
  };
  const onError = (error: unknown): void =>
    end(0, error instanceof RejectedError ? error.reason : String(error));
  let connectionId = '';
  const submit = async (frames: readonly Json[]): Promise<ReturnType<typeof parseJsonFrame>[]> => {
    const { frames: replies = [] } = await post('submit', { connectionId, frames });
    return (replies as unknown[]).map(parseJsonFrame);
  };
  const uplink = new Uplink({ submit, onError, onReply: (reply) => listener.onFrame(reply) });
  const follow = async (): Promise<void> => {
    const ready = parseJsonFrame(await post('open', first ?? {}));
    connectionId = ready.ready?.connectionId ?? '';
    listener.onFrame(ready);
    uplink.start();
    for (let after = 0; !isOver;) {
      const { frames = [], last } = await post('poll', { connectionId, after, waitMs: WAIT_MS });
      after = Number(last ?? after);
      for (const frame of (frames as unknown[]).map(parseJsonFrame)) {
        listener.onFrame(frame);
        if (frame.close !== undefined) end(frame.close.code, frame.close.reason);
      }
    }
  };
  follow().catch(onError);
  return { send: (frame) => uplink.send(frame), drop: () => end(1006, 'the client disconnected') };
}

class RejectedError extends Error {
  readonly reason: string;

  constructor(reason: string) {
    super(reason);
    this.reason = reason;
  }
}
