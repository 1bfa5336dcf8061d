/**
 * Live connections for clients without a WebSocket. Clients make separate requests to open a session, write to it and
 * read from it. This module is shared by long polling, Connect and gRPC, and does not depend on HTTP or on any of their
 * libraries. A session is backed by the same `Connection` as a WebSocket, with the same limits, deadlines and close
 * codes.
 *
 * Frames use the encoding that the session was opened with: either JSON (parsed values in, text out) or protobuf bytes
 * without a length prefix.
 */
import type { Timers } from '../../../core/clock.ts';
import { isReason, ParleyError } from '../../../core/errors.ts';
import type { Connection } from '../connection.ts';
import type { TokenVerifier } from '../../../api/routines/ports.ts';
import { CLOSE_NORMAL } from '../protocol/close-codes.ts';
import type { ClientFrame } from '../../../api/methods/contract.ts';
import { decodeServerFrame, readFrames, type Format, type FrameReader } from '../wire.ts';
import type { Socket } from '../socket.ts';
import type { WorkBudget } from '../../../api/admission/work-budget.ts';
import type { FrameBatch } from './frame-buffer.ts';
import { VirtualSocket } from './virtual-socket.ts';
import {
  POLL_WAIT_MS_MAX,
  SUBMIT_WAIT_MS_MAX,
  unknownSessionError,
  type Poll,
  type ResponseReader,
  type SessionClaim,
} from './session-requests.ts';
import type { SessionForwarder } from './session-forwarder.ts';

/** The client that opens a session, and its wire format. */
export interface SessionPeer {
  readonly format: Format;
  /** The client's real address, even behind trusted proxies. See `HttpExchange.address`. */
  readonly address: string;
  /** The request's bearer token, or '' if there is none. Used if the hello frame does not include a token. */
  readonly token: string;
}

export interface SessionHello {
  readonly id: number;
  readonly hello: NonNullable<ClientFrame['hello']>;
}

export interface StreamedFrame {
  readonly frame: unknown;
  /** The encoded size. */
  readonly bytes: number;
}

interface SessionsOptions {
  readonly gateway: {
    accept(socket: Socket, rejection: undefined): Connection;
    nowMs(): number;
    readonly work: WorkBudget;
  };
  readonly verifier: TokenVerifier;
  readonly timers: Timers;
  /** Absent if there are no other gateways. */
  readonly elsewhere?: Pick<SessionForwarder, 'isRemote' | 'poll' | 'submit'> | undefined;
}

interface SocketConnection {
  readonly socket: VirtualSocket;
  readonly connection: Connection;
}

interface Session extends SocketConnection {
  /** False if the session's frames are streamed. */
  readonly isPolled: boolean;
}

/**
 * The minimum interval between poll responses. It is short enough that users do not notice, and the first message after
 * an idle period is not delayed.
 */
const POLL_REST_MS = 20;
/** Once this many bytes are buffered, they are sent without delay. */
export const GATHERED_BYTES: number = 32 * 1024;
/** The time a client has to read the last frame of a stream. Matches the WebSocket close timeout. */
const CLOSE_MS_MAX = 2000;
/** How long after a session ends the client can still find out the reason. */
const ENDED_KEPT_MS = 30_000;

export class Sessions {
  readonly #options: SessionsOptions;
  readonly #sessions = new Map<string, Session>();

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /**
   * Opens a session that is read with `poll`, and returns the `ready` frame. On failure, rejects with the reason that a
   * WebSocket would have been closed with. If the client disconnects before it receives the response, the session is
   * ended, because the client will open another session and the abandoned one must not be treated as the newer of the
   * two.
   */
  async open(hello: SessionHello, peer: SessionPeer, reader: ResponseReader): Promise<Buffer> {
    const { ready } = await this.#open(hello, { peer, reader, isPolled: true });
    return ready;
  }

  /**
   * Acknowledges frames and returns the frames that follow. Returns at least one frame unless the wait times out or a
   * newer poll starts. Repeating a poll with the same `after` returns the same frames plus any new ones. The last frame
   * of a session is `close`. Rejects with CONNECTION_UNKNOWN, BAD_FIELD or a token error.
   */
  async poll(claim: SessionClaim, poll: Poll): Promise<FrameBatch> {
    const elsewhere = this.#findForwarder(claim);
    return elsewhere === undefined ? this.pollLocal(claim, poll) : elsewhere.poll(claim, poll);
  }

  /** Like `poll`, but never forwards to another gateway. */
  async pollLocal(claim: SessionClaim, { after, waitMs, signal }: Poll): Promise<FrameBatch> {
    const { socket, connection, isPolled } = await this.#find(claim);
    if (!isPolled) throw unknownSessionError();
    socket.frames.acknowledge(after);
    connection.onDrain();
    // A poll proves that the client is alive, just as a pong does.
    connection.receive((reader) => reader.frame({ id: 0, pong: {} }));
    const reader = socket.takeOver();
    if (socket.frames.bytes === 0) {
      if (socket.isEnded) {
        this.#unregister(connection);
        throw unknownSessionError();
      }
      await this.#wait(socket, Math.min(waitMs, POLL_WAIT_MS_MAX), signal);
    }
    await this.#waitForBatch(socket);
    return socket.isCurrentReader(reader) ? socket.frames.fetch() : { frames: [], last: after };
  }

  /**
   * Submits frames and returns the replies to the frames that have an ID. If the replies are very large or slow, the
   * remaining ones are delivered with the session's other frames. If the session ends first, the last reply is `close`.
   * Rejects with the same errors as `poll`.
   */
  async submit(
    claim: SessionClaim,
    frames: readonly unknown[],
    reader: Pick<ResponseReader, 'onFinished'>,
  ): Promise<readonly Buffer[]> {
    const elsewhere = this.#findForwarder(claim);
    return elsewhere === undefined
      ? this.submitLocal(claim, frames, reader)
      : elsewhere.submit(claim, frames, reader);
  }

  /** Like `submit`, but never forwards to another gateway. */
  async submitLocal(
    claim: SessionClaim,
    frames: readonly unknown[],
    reader: Pick<ResponseReader, 'onFinished'>,
  ): Promise<readonly Buffer[]> {
    const { socket, connection } = await this.#find(claim);
    // The gateway that forwarded the request does not know the account's debt on this one.
    if (claim.caller === undefined)
      await this.#options.gateway.work.waitForTurn(connection.account);
    if (socket.isEnded) throw unknownSessionError();
    const submission = socket.startSubmission();
    connection.receive((reader) =>
      readFrames(socket.format, frames, {
        isOver: () => reader.isOver(),
        frame: (frame) => {
          socket.expect(frame.id, frame, submission);
          reader.frame(frame);
        },
        onUnreadable: (error, id) => {
          socket.expect(id, undefined, submission);
          reader.onUnreadable(error, id);
        },
      }),
    );
    submission.markSubmitted();
    const timer = this.#options.timers.after(SUBMIT_WAIT_MS_MAX, () => submission.end());
    const replies = await submission.whole;
    timer.cancel();
    reader.onFinished(() => {
      socket.markDelivered(submission);
      connection.onDrain();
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
    reader: ResponseReader,
  ): Promise<AsyncIterable<readonly Buffer[]>> {
    const { session, ready } = await this.#open(hello, { peer, reader, isPolled: false });
    return streamFrames(session, [ready], () => this.#disconnect(session));
  }

  /**
   * Opens a bidirectional streaming session that works like a WebSocket. The first frame is `hello`. Replies arrive on
   * the response stream, whose last frame is `close`. A client that ends its request stream still receives replies
   * until it misses a ping.
   */
  connect(
    frames: AsyncIterable<StreamedFrame>,
    peer: SessionPeer,
    reader: ResponseReader,
  ): AsyncIterable<readonly Buffer[]> {
    const session = this.#accept(peer, reader, false);
    const leave = (): void => this.#disconnect(session);
    this.#receiveAll(session, frames, peer.token).catch(leave);
    return streamFrames(session, [], leave);
  }

  /** Ends a session as if the client had disconnected without notice. Rejects with the same errors as `poll`. */
  async close(claim: SessionClaim): Promise<void> {
    this.#disconnect(await this.#find(claim));
  }

  #accept(peer: SessionPeer, reader: ResponseReader, isPolled: boolean): SocketConnection {
    const { gateway, timers } = this.#options;
    const { signal } = reader;
    const socket = new VirtualSocket(peer, () => {
      timers.after(ENDED_KEPT_MS, () => this.#unregister(connection));
      if (!isPolled) timers.after(CLOSE_MS_MAX, () => reader.abort());
    });
    const connection = gateway.accept(socket, undefined);
    const session = { socket, connection };
    const leave = (): void => this.#disconnect(session);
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
    }: { readonly peer: SessionPeer; readonly reader: ResponseReader; readonly isPolled: boolean },
  ): Promise<{ readonly session: Session; readonly ready: Buffer }> {
    const { socket, connection } = this.#accept(peer, reader, isPolled);
    const submission = socket.startSubmission();
    const token = hello.token === '' ? peer.token : hello.token;
    // A frame without an ID would not receive a reply.
    const frame: ClientFrame = { id: Math.max(1, id), hello: { ...hello, token } };
    socket.expect(frame.id, frame, submission);
    connection.receive((reader) => reader.frame(frame));
    submission.markSubmitted();
    const [ready] = await submission.whole;
    socket.markDelivered(submission);
    const { caller, connectionId } = connection.protocol;
    const reply = ready ?? socket.frames.fetch().frames[0];
    if (ready === undefined || caller === undefined) throw decodeRejection(socket.format, reply);
    const session = { socket, connection, isPolled };
    this.#sessions.set(connectionId, session);
    return { session, ready };
  }

  /** Returns the forwarder if the session is on another gateway. */
  #findForwarder({ connectionId }: SessionClaim): SessionsOptions['elsewhere'] {
    const { elsewhere } = this.#options;
    return elsewhere?.isRemote(connectionId) === true ? elsewhere : undefined;
  }

  async #find(claim: SessionClaim): Promise<Session> {
    const { connectionId, format, token } = claim;
    const caller = claim.caller ?? (await this.#options.verifier.verify(token));
    const session = this.#sessions.get(connectionId);
    const owner = session?.connection.protocol.caller;
    if (session === undefined || owner?.deviceId !== caller.deviceId) throw unknownSessionError();
    if (session.socket.format !== format)
      throw new ParleyError('MEDIA_TYPE', 'the session was opened with a different encoding');
    // If a request carries a newer token, switch the session to it, so that the session can outlive the token it was
    // opened with.
    if (
      caller.expiresAtMs > owner.expiresAtMs &&
      (caller.isInGrace !== true || caller.isOutageToken === true)
    )
      session.connection.receive((reader) => reader.frame({ id: 0, auth: { token } }));
    return session;
  }

  async #wait(socket: VirtualSocket, waitMs: number, signal: AbortSignal): Promise<void> {
    if (waitMs <= 0 || signal.aborted) return;
    const wake = (): void => socket.wake();
    const timer = this.#options.timers.after(waitMs, wake);
    signal.addEventListener('abort', wake);
    await socket.waitForWake();
    signal.removeEventListener('abort', wake);
    timer.cancel();
  }

  /** Spaces out responses to a client so that each response carries many frames under load. */
  async #waitForBatch(socket: VirtualSocket): Promise<void> {
    const { gateway, timers } = this.#options;
    if (socket.frames.bytes === 0 || socket.isEnded) return;
    const restMs = socket.restUntilMs - gateway.nowMs();
    if (restMs > 0 && socket.frames.bytes < GATHERED_BYTES)
      await new Promise<void>((done) => void timers.after(restMs, done));
    socket.restUntilMs = gateway.nowMs() + POLL_REST_MS;
  }

  async #receiveAll(
    { socket, connection }: SocketConnection,
    frames: AsyncIterable<StreamedFrame>,
    token: string,
  ): Promise<void> {
    for await (const { frame, bytes } of frames) {
      if (connection.isOver) return;
      connection.receive(
        (reader) => readFrames(socket.format, [frame], withDefaultToken(reader, token)),
        bytes,
      );
      if (connection.isThrottled)
        await new Promise<void>(
          (resume) => void this.#options.gateway.work.enqueue(connection.account, resume),
        );
    }
  }

  #disconnect({ socket, connection }: SocketConnection): void {
    this.#unregister(connection);
    connection.onClose();
    socket.close(CLOSE_NORMAL, '');
  }

  #unregister(connection: Connection): void {
    this.#sessions.delete(connection.protocol.connectionId);
  }
}

async function* streamFrames(
  { socket, connection }: SocketConnection,
  first: readonly Buffer[],
  leave: () => void,
): AsyncIterable<readonly Buffer[]> {
  try {
    if (first.length > 0) yield first;
    for (;;) {
      const { frames, last } = socket.frames.fetch();
      if (frames.length > 0) {
        yield frames;
        socket.frames.dropThrough(last);
        connection.onDrain();
      } else if (socket.isEnded) return;
      else await socket.waitForWake();
    }
  } finally {
    leave();
  }
}

/** Falls back to `token` if the hello frame does not include one. */
function withDefaultToken(reader: FrameReader, token: string): FrameReader {
  return {
    isOver: () => reader.isOver(),
    frame: (frame) => {
      const { hello } = frame;
      reader.frame(hello?.token === '' ? { ...frame, hello: { ...hello, token } } : frame);
    },
    onUnreadable: (error, id) => reader.onUnreadable(error, id),
  };
}

/** Returns the error that prevented a session from opening, taken from the reply to its hello or from an earlier close frame. */
function decodeRejection(format: Format, frame: Buffer | undefined): ParleyError {
  const { error, close } = frame === undefined ? {} : decodeServerFrame(format, frame);
  const reason = error?.reason ?? close?.reason ?? '';
  const message = error?.message ?? 'the session could not be opened';
  const { metadata = {}, retryAfterMs = 0 } = error ?? {};
  return new ParleyError(isReason(reason) ? reason : 'INVARIANT', message, metadata, {
    retryAfterMs,
  });
}
