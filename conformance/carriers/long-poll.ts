/** The live protocol over plain requests: frames are sent with `submit` and fetched with `poll`. */
import type { Carrier, Json, Line, Opening } from './carrier.ts';
import { frameOfJson } from './encoding.ts';
import { ask, refusalIn } from './http-json.ts';
import { Uplink } from './uplink.ts';

const WAIT_MS = 20_000;

export function longPoll(url: string): Carrier {
  return {
    name: 'long-poll',
    hasFreeStart: false,
    isJson: true,
    open: (opening) => open(url, opening),
  };
}

function open(url: string, { first, token, listener }: Opening): Line {
  const gone = new AbortController();
  const { signal } = gone;
  const post = async (path: string, body: Json): Promise<Json> => {
    const reply = await ask(url, { line: `POST /v1/session:${path}`, token, body, signal });
    if (reply.status >= 400) throw new Refused(refusalIn(reply).reason);
    return reply.body;
  };
  let isOver = false;
  const end = (code: number, reason: string): void => {
    if (isOver) return;
    isOver = true;
    gone.abort();
    listener.ended({ code, reason });
  };
  const failed = (error: unknown): void =>
    end(0, error instanceof Refused ? error.reason : String(error));
  let connectionId = '';
  const submit = async (frames: readonly Json[]): Promise<ReturnType<typeof frameOfJson>[]> => {
    const { frames: replies = [] } = await post('submit', { connectionId, frames });
    return (replies as unknown[]).map(frameOfJson);
  };
  const uplink = new Uplink({ submit, failed, replied: (reply) => listener.frame(reply) });
  const follow = async (): Promise<void> => {
    const ready = frameOfJson(await post('open', first ?? {}));
    connectionId = ready.ready?.connectionId ?? '';
    listener.frame(ready);
    uplink.ready();
    for (let after = 0; !isOver; ) {
      const { frames = [], last } = await post('poll', { connectionId, after, waitMs: WAIT_MS });
      after = Number(last ?? after);
      for (const frame of (frames as unknown[]).map(frameOfJson)) {
        listener.frame(frame);
        if (frame.close !== undefined) end(frame.close.code, frame.close.reason);
      }
    }
  };
  follow().catch(failed);
  return { send: (frame) => uplink.send(frame), cut: () => end(1006, 'the client disconnected') };
}

class Refused extends Error {
  readonly reason: string;

  constructor(reason: string) {
    super(reason);
    this.reason = reason;
  }
}
