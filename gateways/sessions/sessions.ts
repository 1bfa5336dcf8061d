/**
 * Live connections for clients without a WebSocket. Clients use requests to open a session, write to it and read from
 * it. Long polling, Connect and gRPC share this module, which does not depend on HTTP or on their libraries. A session
 * is backed by the same `Connection` as a WebSocket, with the same limits, deadlines and close codes.
 *
 * Frames use the encoding that the session was opened with: either JSON (values in, text out) or protobuf bytes without
 * a length prefix.
 */
import type { Timers } from '../../core/clock.ts';
import { isReason, ParleyError } from '../../core/errors.ts';
import type { Connection } from '../connection.ts';
import type { TokenVerifier } from '../ports.ts';
import type { Caller } from '../api/caller.ts';
import type { RateLimits } from '../rate-limits.ts';
import { CLOSE_NORMAL } from '../protocol/close-codes.ts';
import type { ClientFrame } from '../api/contract.ts';
import { decodeServerFrame, readFrames, type Format, type FrameReader } from '../wire.ts';
import type { Socket } from '../websocket/socket.ts';
import type { Fetched } from './held-frames.ts';
import { HeldSocket } from './held-socket.ts';
import {
  POLL_WAIT_MS_MAX,
  SUBMIT_WAIT_MS_MAX,
  unknownSession,
  type Poll,
  type Reader,
  type SessionClaim,
} from './session-requests.ts';
import type { SessionsElsewhere } from './sessions-elsewhere.ts';

/** The client that opens a session, and its wire format. */
export interface SessionPeer {
  readonly format: Format;
  /** The client's real address, even behind trusted proxies. See `HttpExchange.address`. */
  readonly address: string;
  /** The request's bearer token, or '' if there is none. Used if the hello frame has no token. */
  readonly token: string;
}

export interface SessionHello {
  readonly id: number;
  readonly hello: NonNullable<ClientFrame['hello']>;
}

interface SessionsOptions {
  readonly gateway: {
    accept(socket: Socket, refusal: undefined): Connection;
    nowMs(): number;
    readonly rates: Pick<RateLimits, 'tokens'>;
  };
  readonly verifier: TokenVerifier;
  readonly timers: Timers;
  /** Absent if there are no other gateways. */
  readonly elsewhere?: Pick<SessionsElsewhere, 'has' | 'poll' | 'submit'> | undefined;
}

interface Joined {
  readonly socket: HeldSocket;
  readonly connection: Connection;
}

interface Session extends Joined {
  /** False if the session's frames are streamed. */
  readonly isPolled: boolean;
}

/** The minimum interval between poll responses. It is too short for users to notice, and the first message after a pause is not delayed. */
const POLL_REST_MS = 20;
/** Once this many bytes are buffered, they are sent without delay. */
const GATHERED_BYTES = 32 * 1024;
/** The time a client has to read the last frame of a stream. Matches the WebSocket close timeout. */
const CLOSE_MS_MAX = 2000;
/** How long a client can still query why its session ended. */
const ENDED_KEPT_MS = 30_000;

export class Sessions {
  readonly #options: SessionsOptions;
  readonly #sessions = new Map<string, Session>();

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /**
   * Opens a session that is read with `poll`, and returns the `ready` frame. On failure, rejects with the same reason
   * that would close a WebSocket. If the client disconnects before it receives the response, the session is ended,
   * because the client will open another session and the abandoned one must not be treated as the newer of the two.
   */
  async open(hello: SessionHello, peer: SessionPeer, reader: Reader): Promise<Buffer> {
    const { ready } = await this.#open(hello, { peer, reader, isPolled: true });
    return ready;
  }

  /**
   * Acknowledges frames and returns the frames that follow. Returns at least one frame unless the wait times out or a
   * newer poll starts. Repeating a poll with the same `after` returns the same frames plus any new ones. The last frame
   * of a session is `close`. Rejects with CONNECTION_UNKNOWN, BAD_FIELD or a token error.
   */
  async poll(claim: SessionClaim, poll: Poll): Promise<Fetched> {
    const elsewhere = await this.#elsewhere(claim);
    return elsewhere === undefined ? this.pollHere(claim, poll) : elsewhere.poll(claim, poll);
  }

  /** Like `poll`, but never forwards to another gateway. */
  async pollHere(claim: SessionClaim, { after, waitMs, signal }: Poll): Promise<Fetched> {
    const { socket, connection, isPolled } = await this.#find(claim);
    if (!isPolled) throw unknownSession();
    socket.frames.acknowledge(after);
    connection.drained();
    // A poll proves that the client is alive, just as a pong does.
    connection.hear((reader) => reader.frame({ id: 0, pong: {} }));
    const reader = socket.takeOver();
    if (socket.frames.bytes === 0) {
      if (socket.isEnded) {
        this.#forget(connection);
        throw unknownSession();
      }
      await this.#wait(socket, Math.min(waitMs, POLL_WAIT_MS_MAX), signal);
    }
    await this.#gather(socket);
    return socket.isNewest(reader) ? socket.frames.fetch() : { frames: [], last: after };
  }

  /**
   * Submits frames and returns the replies to those that have an id. If replies are very large or slow, the remainder
   * is delivered with the session's other frames. If the session ends first, the last reply is `close`. Rejects with
   * the same errors as `poll`.
   */
  async submit(
    claim: SessionClaim,
    frames: readonly unknown[],
    reader: Pick<Reader, 'afterwards'>,
  ): Promise<readonly Buffer[]> {
    const elsewhere = await this.#elsewhere(claim);
    return elsewhere === undefined
      ? this.submitHere(claim, frames, reader)
      : elsewhere.submit(claim, frames, reader);
  }

  /** Like `submit`, but never forwards to another gateway. */
  async submitHere(
    claim: SessionClaim,
    frames: readonly unknown[],
    reader: Pick<Reader, 'afterwards'>,
  ): Promise<readonly Buffer[]> {
    const { socket, connection } = await this.#find(claim);
    if (socket.isEnded) throw unknownSession();
    const submission = socket.submission();
    connection.hear((reader) =>
      readFrames(socket.format, frames, {
        isOver: () => reader.isOver(),
        frame: (frame) => {
          socket.expect(frame.id, frame, submission);
          reader.frame(frame);
        },
        unreadable: (error, id) => {
          socket.expect(id, undefined, submission);
          reader.unreadable(error, id);
        },
      }),
    );
    submission.read();
    const timer = this.#options.timers.after(SUBMIT_WAIT_MS_MAX, () => submission.end());
    const replies = await submission.whole;
    timer.cancel();
    reader.afterwards(() => {
      socket.taken(submission);
      connection.drained();
    });
    return replies;
  }

  /**
   * Opens a session whose frames are pushed in batches, starting with `ready`. Replies to frames passed to `submit`
   * arrive on this stream. The session ends when the iteration ends or the client disconnects. If the session ends
   * while the client is not reading, the stream is aborted. Rejects with the same errors as `open`.
   */
  async stream(
    hello: SessionHello,
    peer: SessionPeer,
    reader: Reader,
  ): Promise<AsyncIterable<readonly Buffer[]>> {
    const { session, ready } = await this.#open(hello, { peer, reader, isPolled: false });
    return framesOf(session, [ready], () => this.#leave(session));
  }

  /**
   * Opens a bidirectional streaming session that works like a WebSocket. The first frame is `hello`. Replies arrive on
   * the response stream, whose last frame is `close`. A client that ends its request stream still receives replies
   * until it misses a ping.
   */
  connect(
    frames: AsyncIterable<unknown>,
    peer: SessionPeer,
    reader: Reader,
  ): AsyncIterable<readonly Buffer[]> {
    const session = this.#accept(peer, reader, false);
    const leave = (): void => this.#leave(session);
    this.#hearAll(session, frames, peer.token).catch(leave);
    return framesOf(session, [], leave);
  }

  /** Ends a session as if the client had disconnected without notice. Rejects with the same errors as `poll`. */
  async close(claim: SessionClaim): Promise<void> {
    this.#leave(await this.#find(claim));
  }

  #accept(peer: SessionPeer, reader: Reader, isPolled: boolean): Joined {
    const { gateway, timers } = this.#options;
    const { signal } = reader;
    const socket = new HeldSocket(peer, () => {
      timers.after(ENDED_KEPT_MS, () => this.#forget(connection));
      if (!isPolled) timers.after(CLOSE_MS_MAX, () => reader.cut());
    });
    const connection = gateway.accept(socket, undefined);
    const session = { socket, connection };
    const leave = (): void => this.#leave(session);
    if (signal.aborted) leave();
    else signal.addEventListener('abort', leave, { once: true });
    return session;
  }

  async #open(
    { id, hello }: SessionHello,
    {
      peer,
      reader,
      isPolled,
    }: { readonly peer: SessionPeer; readonly reader: Reader; readonly isPolled: boolean },
  ): Promise<{ readonly session: Session; readonly ready: Buffer }> {
    const { socket, connection } = this.#accept(peer, reader, isPolled);
    const submission = socket.submission();
    const token = hello.token === '' ? peer.token : hello.token;
    // A frame without an ID would not receive a reply.
    const frame: ClientFrame = { id: Math.max(1, id), hello: { ...hello, token } };
    socket.expect(frame.id, frame, submission);
    connection.hear((reader) => reader.frame(frame));
    submission.read();
    const [ready] = await submission.whole;
    socket.taken(submission);
    const { caller, connectionId } = connection.protocol;
    const reply = ready ?? socket.frames.fetch().frames[0];
    if (ready === undefined || caller === undefined) throw refusalIn(socket.format, reply);
    const session = { socket, connection, isPolled };
    this.#sessions.set(connectionId, session);
    return { session, ready };
  }

  /**
   * Returns the forwarder if the session is on another gateway. Invalid tokens are rejected before any other gateway is
   * contacted.
   */
  async #elsewhere(claim: SessionClaim): Promise<SessionsOptions['elsewhere']> {
    const { elsewhere } = this.#options;
    if (elsewhere?.has(claim.connectionId) !== true) return undefined;
    await this.#verify(claim);
    return elsewhere;
  }

  #verify({ token, address }: SessionClaim): Promise<Caller> {
    const { gateway, verifier } = this.#options;
    if (address === undefined) return verifier.verify(token);
    return gateway.rates.tokens.verify({ token, address }, () => verifier.verify(token));
  }

  async #find(claim: SessionClaim): Promise<Session> {
    const { connectionId, format, token } = claim;
    const caller = await this.#verify(claim);
    const session = this.#sessions.get(connectionId);
    const owner = session?.connection.protocol.caller;
    if (session === undefined || owner?.deviceId !== caller.deviceId) throw unknownSession();
    if (session.socket.format !== format)
      throw new ParleyError('MEDIA_TYPE', 'the session was opened with a different encoding');
    // If requests carry a newer token, the session outlives the token that it was opened with.
    if (caller.expiresAtMs > owner.expiresAtMs)
      session.connection.hear((reader) => reader.frame({ id: 0, auth: { token } }));
    return session;
  }

  async #wait(socket: HeldSocket, waitMs: number, signal: AbortSignal): Promise<void> {
    if (waitMs <= 0 || signal.aborted) return;
    const wake = (): void => socket.wake();
    const timer = this.#options.timers.after(waitMs, wake);
    signal.addEventListener('abort', wake);
    await socket.woken();
    signal.removeEventListener('abort', wake);
    timer.cancel();
  }

  /** Spaces out responses to a client so that each response carries many frames under load. */
  async #gather(socket: HeldSocket): Promise<void> {
    const { gateway, timers } = this.#options;
    if (socket.frames.bytes === 0 || socket.isEnded) return;
    const restMs = socket.restUntilMs - gateway.nowMs();
    if (restMs > 0 && socket.frames.bytes < GATHERED_BYTES)
      await new Promise<void>((done) => void timers.after(restMs, done));
    socket.restUntilMs = gateway.nowMs() + POLL_REST_MS;
  }

  async #hearAll(
    { socket, connection }: Joined,
    frames: AsyncIterable<unknown>,
    token: string,
  ): Promise<void> {
    for await (const frame of frames) {
      if (connection.isOver) return;
      connection.hear((reader) => readFrames(socket.format, [frame], withToken(reader, token)));
    }
  }

  #leave({ socket, connection }: Joined): void {
    this.#forget(connection);
    connection.closed();
    socket.close(CLOSE_NORMAL, '');
  }

  #forget(connection: Connection): void {
    this.#sessions.delete(connection.protocol.connectionId);
  }
}

async function* framesOf(
  { socket, connection }: Joined,
  first: readonly Buffer[],
  leave: () => void,
): AsyncIterable<readonly Buffer[]> {
  try {
    if (first.length > 0) yield first;
    for (;;) {
      const { frames, last } = socket.frames.fetch();
      if (frames.length > 0) {
        yield frames;
        socket.frames.forget(last);
        connection.drained();
      } else if (socket.isEnded) return;
      else await socket.woken();
    }
  } finally {
    leave();
  }
}

/** Uses `token` if the hello frame has none. */
function withToken(reader: FrameReader, token: string): FrameReader {
  return {
    isOver: () => reader.isOver(),
    frame: (frame) => {
      const { hello } = frame;
      reader.frame(hello?.token === '' ? { ...frame, hello: { ...hello, token } } : frame);
    },
    unreadable: (error, id) => reader.unreadable(error, id),
  };
}

/** Returns the error that prevented a session from opening, taken from the reply to its hello or from an earlier close frame. */
function refusalIn(format: Format, frame: Buffer | undefined): ParleyError {
  const { error, close } = frame === undefined ? {} : decodeServerFrame(format, frame);
  const reason = error?.reason ?? close?.reason ?? '';
  const message = error?.message ?? 'the session could not be opened';
  const { metadata = {}, retryAfterMs = 0 } = error ?? {};
  return new ParleyError(isReason(reason) ? reason : 'INVARIANT', message, metadata, {
    retryAfterMs,
  });
}
