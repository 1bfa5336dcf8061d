/**
 * A single connection: a socket, its client protocol, and the frames queued for it in the current event loop iteration.
 * It decodes client input, performs the protocol's effects, and batches output.
 */
import { ParleyError, toParleyError } from '../core/errors.ts';
import type { Arrival } from '../core/link-payload.ts';
import { errorFrame } from './protocol/frames-out.ts';
import { isUse } from './protocol/frame-kind.ts';
import { FRAME_BYTES_MAX, READ_BYTES_PER_SECOND_MIN, SPACE_WAIT_MS } from './api/limits.ts';
import type { KnownUsers } from './known-users.ts';
import type { Talker } from './pace.ts';
import type { Caller } from './api/caller.ts';
import type { ClientProtocol } from './protocol/client-protocol.ts';
import type { ServerFrame, ShownPresence } from './api/contract.ts';
import type { Done, Effect } from './protocol/contract.ts';
import type { ShownPeople } from './presence/shown-people.ts';
import type { Recipient } from './quality/acknowledgements.ts';
import type { Quality } from './quality/quality.ts';
import type { ReadsPrivacy } from './reads-privacy.ts';
import type { RoutineRunner } from './routine-runner.ts';
import type { Stores } from './stores.ts';
import type { Socket, SocketEvents } from './websocket/socket.ts';
import {
  encodeCommit,
  encodeFrame,
  encodeResult,
  readMessage,
  type Batch,
  type FrameReader,
} from './wire.ts';
import type { Wakeable } from './wheel.ts';

/** The gateway interface that a connection depends on. */
export interface ConnectionHost {
  /** All requests to stores go through this object. */
  readonly stores: Stores;
  readonly runner: RoutineRunner;
  readonly users: KnownUsers;
  readonly readsPrivacy: ReadsPrivacy;
  readonly shownPeople: Pick<ShownPeople, 'watch'>;
  readonly quality: Pick<Quality, 'reported' | 'refused'>;
  nowMs(): number;
  verify(token: string, address: string, done: (outcome: Caller | ParleyError) => void): void;
  /** Registers the connection as authenticated for this caller. */
  admit(connection: Connection, caller: Caller): void;
  /** Returns the empty batch for the current event loop iteration. */
  root(format: Socket['format']): Batch;
  /** Called when the client sends data. The resulting requests are sent at the end of the event loop iteration. */
  heard(connection: Connection): void;
  /** Marks the connection for flushing at the end of the event loop iteration. */
  dirty(connection: Connection): void;
  /** Called when the connection's next deadline may have changed. */
  wake(connection: Connection): void;
  /** Called when a request hits an internal error in this process. */
  failed(error: ParleyError): void;
  /** Called when the connection has ended. `reason` is empty if the client disconnected. */
  gone(connection: Connection, reason: string): void;
}

/** A batch that reaches this size is sent without waiting for the end of the event loop iteration. */
const BATCH_BYTES_MAX = 128 * 1024;

export class Connection implements SocketEvents, Wakeable, Talker, Recipient {
  readonly protocol: ClientProtocol;
  readonly socket: Socket;
  readonly #host: ConnectionHost;
  #batch: Batch | undefined;
  /** The call responses in the current batch. */
  #results: Buffer[] | undefined;
  #isOver = false;
  #isPerforming = false;
  #waitingForSpace: ((outcome: ParleyError | undefined) => void)[] = [];
  /** The deadline of the first entry in `#waitingForSpace`. */
  #spaceDueMs = Infinity;
  wheelSlot = 0;
  /** The time at which the client last sent anything. */
  heardMs = 0;
  /** The time of the last user activity on the client. */
  usedMs: number = -Infinity;
  /** The time at which the connection was authenticated for a device. */
  admittedMs = 0;
  /** True if the client sent bye or was signed out, so it will not reconnect automatically. */
  isForGood = false;
  heardIn = 0;
  acknowledges = false;
  awaited: Recipient['awaited'];
  /** The connection's position among its device's connections. See arrivals.ts. */
  arrival: Arrival | undefined;

  constructor(protocol: ClientProtocol, socket: Socket, host: ConnectionHost) {
    this.protocol = protocol;
    this.socket = socket;
    this.#host = host;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The next time at which `protocol.tick` and `drained` must be called. */
  get wakeAtMs(): number {
    return Math.min(this.protocol.wakeAtMs, this.#spaceDueMs);
  }

  // ---- from the socket

  message(data: Buffer, isText: boolean): void {
    if (this.#isOver) return;
    const nowMs = this.#host.nowMs();
    this.heardMs = nowMs;
    this.#host.heard(this);
    const { format } = this.socket;
    if (data.length > FRAME_BYTES_MAX) {
      const error = new ParleyError('FRAME_TOO_LARGE', 'a frame is larger than 256 KiB');
      this.protocol.unreadable(error, 0, nowMs);
    } else if (isText !== (format === 'json')) {
      const error = new ParleyError('MALFORMED', 'the message type does not match the subprotocol');
      this.protocol.unreadable(error, 0, nowMs);
    } else {
      // The transport reuses its buffer, but frames may have to wait until the token is verified.
      const own = this.protocol.caller === undefined ? Buffer.from(data) : data;
      readMessage(format, own, this.#reader(nowMs));
    }
    this.perform();
  }

  /** Lets `read` deliver several frames that arrived together. */
  hear(read: (reader: FrameReader) => void): void {
    if (this.#isOver) return;
    this.#host.heard(this);
    this.heardMs = this.#host.nowMs();
    read(this.#reader(this.heardMs));
    this.perform();
  }

  /** Called when users that the client is watching come online, go offline or change their status. */
  presence(people: readonly ShownPresence[]): void {
    this.protocol.presence(people);
    this.perform();
  }

  drained(): void {
    if (this.#isOver) return;
    this.protocol.pressure(this.#bufferedBytes());
    this.perform();
    this.#giveSpace();
  }

  closed(): void {
    if (this.#isOver) return;
    this.protocol.disconnected();
    this.perform();
    this.#end('');
  }

  // ---- to the socket

  /**
   * Writes a frame that is shared between connections. Live rows must not overtake catch-up rows, so pending protocol
   * output is written first, including anything pushed by a routine whose step has not been performed yet.
   */
  pass(chunk: Buffer): void {
    if (this.protocol.hasEffects) this.perform();
    this.write(chunk);
  }

  /** Adds an encoded frame to the batch for the current event loop iteration. */
  write(chunk: Buffer): void {
    if (this.#isOver) return;
    if (this.#batch === undefined) this.#host.dirty(this);
    const batch = (this.#batch ?? this.#host.root(this.socket.format)).append(chunk);
    this.#batch = batch;
    if (batch.size > BATCH_BYTES_MAX) this.flush();
  }

  /** Passes the batch to the socket and reports the socket's backpressure to the protocol. */
  flush(): void {
    const batch = this.#batch;
    if (batch === undefined) return;
    const results = this.#results;
    this.#batch = undefined;
    this.#results = undefined;
    const untakenBytes = this.socket.bufferedBytes;
    this.socket.send(batch);
    for (const result of results ?? []) this.#host.stores.spent(result);
    if (this.#isOver) return;
    this.protocol.pressure(this.#bufferedBytes(), untakenBytes);
    this.perform();
  }

  /**
   * Calls the callbacks in order once the socket has drained most of the earlier data, or with CANCELED if the
   * connection has ended. The protocol limits the number of waiters.
   */
  waitForSpace(go: (outcome: ParleyError | undefined) => void): void {
    this.perform();
    if (this.#isOver) return go(canceled());
    this.#waitingForSpace.push(go);
    this.#giveSpace();
  }

  /** Release waiters one at a time, because each may fill the socket again. */
  #giveSpace(): void {
    while (this.#waitingForSpace.length > 0 && !this.#isFull()) {
      this.#spaceDueMs = Infinity;
      this.#waitingForSpace.shift()?.(undefined);
    }
    if (this.#waitingForSpace.length > 0) this.#limitWait();
  }

  /**
   * A client that sends pings but does not read must not be able to pin other clients' pages in memory forever. The
   * timeout grows with the amount of data that is already queued. If clients that read large pages slowly were
   * disconnected too soon, they would start over and be disconnected again.
   */
  #limitWait(): void {
    const nowMs = this.#host.nowMs();
    if (this.#spaceDueMs === Infinity) {
      const readingMs = (this.#bufferedBytes() * 1000) / READ_BYTES_PER_SECOND_MIN;
      this.#spaceDueMs = nowMs + SPACE_WAIT_MS + readingMs;
    } else if (nowMs >= this.#spaceDueMs) this.protocol.close('SLOW_CONSUMER');
    this.perform();
  }

  /** Bytes in the batch also count. They are flushed to the socket, which signals when it has drained. */
  #isFull(): boolean {
    this.protocol.pressure(this.#bufferedBytes(), 0);
    if (this.protocol.isCongested) this.flush();
    return this.protocol.isCongested;
  }

  /** Performs the protocol's effects until there are none left. */
  perform(): void {
    if (this.#isPerforming) return;
    this.#isPerforming = true;
    for (let effects = this.protocol.takeEffects(); effects.length > 0; ) {
      for (const effect of effects) this.#attempt(effect);
      effects = this.protocol.takeEffects();
    }
    this.#isPerforming = false;
    if (!this.#isOver) this.#host.wake(this);
  }

  #reader(nowMs: number): FrameReader {
    const { protocol } = this;
    return {
      isOver: () => protocol.isClosed,
      frame: (frame) => {
        if (isUse(frame)) this.usedMs = nowMs;
        protocol.frame(frame, nowMs);
        this.perform();
      },
      unreadable: (error, id) => {
        protocol.unreadable(error, id, nowMs);
        this.perform();
      },
    };
  }

  /** An internal error in a request closes only the connection that sent the request. */
  #attempt(effect: Effect): void {
    try {
      this.#effect(effect);
    } catch (error) {
      this.#host.failed(toParleyError(error));
      this.protocol.close('INVARIANT');
    }
  }

  #effect(effect: Effect): void {
    const { format } = this.socket;
    const host = this.#host;
    switch (effect.is) {
      case 'frame':
        return this.#frame(effect.frame);
      case 'commit':
        return this.#reply(effect.id, encodeCommit(format, effect));
      case 'result':
        return this.#result(effect);
      case 'close':
        this.flush();
        this.isForGood = effect.reason === '' || effect.reason === 'SESSION_REVOKED';
        this.#end(effect.reason);
        return this.socket.close(effect.code, effect.reason);
      case 'watch':
        if (this.protocol.caller !== undefined)
          host.shownPeople.watch(this, this.protocol.caller.user, effect.users, effect.isAnew);
        return;
      case 'verify':
        return host.verify(effect.token, this.socket.address, this.#answering(effect.done));
      case 'admit':
        return host.admit(this, effect.caller);
      case 'run':
        return host.runner.run(effect.routine, this.#answering(effect.done), {
          address: this.socket.address,
          caller: this.protocol.caller?.userId ?? '',
          stepped: () => this.perform(),
          waitForSpace: (go) => this.waitForSpace(go),
        });
      case 'send':
        return host.stores.command(effect.command, this.#answering(effect.done));
      case 'unknown-users':
        return host.users.unknown(effect.users, this.#answering(effect.done));
      case 'reported':
        if (this.protocol.caller !== undefined)
          host.quality.reported(this, this.protocol.caller, effect.marks);
        return;
      case 'mark':
        return host.readsPrivacy.mark(effect.command, (mark) => host.stores.tell(mark));
      case 'typing':
        return host.stores.typing(effect.conversation, effect.user, effect.isTyping);
    }
  }

  /** For a JSON client, this is where the store's response is first decoded. If decoding fails, the call is rejected. */
  #result({ id, method, response }: Extract<Effect, { is: 'result' }>): void {
    const { format } = this.socket;
    let result: Buffer;
    try {
      result = encodeResult(format, id, method, response);
    } catch (thrown) {
      const error = toParleyError(thrown);
      this.#host.failed(error);
      result = encodeFrame(format, errorFrame(id, error));
    }
    // The frame holds a copy of the response, unless it was built around the response in place.
    if (response instanceof Uint8Array) this.#host.stores.spent(response);
    if (this.socket.reply === undefined) {
      (this.#results ??= []).push(result);
      this.write(result);
      return;
    }
    this.#reply(id, result);
    this.#host.stores.spent(result);
  }

  #frame(frame: ServerFrame): void {
    const { id = 0, error } = frame;
    if (error !== undefined && !(error instanceof Uint8Array))
      this.#host.quality.refused(error.reason ?? '');
    this.#reply(id, encodeFrame(this.socket.format, frame));
  }

  /** `id` is 0 for a push. */
  #reply(id: number, frame: Buffer): void {
    if (id === 0 || this.socket.reply === undefined) return this.write(frame);
    const untakenBytes = this.socket.bufferedBytes;
    this.socket.reply(id, frame);
    this.protocol.pressure(this.#bufferedBytes(), untakenBytes);
  }

  /** Wraps `done` to report an outcome to the protocol and perform the resulting effects. */
  #answering<T>(done: Done<T>): (outcome: T | ParleyError) => void {
    return (outcome) => {
      done(outcome, this.#host.nowMs());
      this.perform();
    };
  }

  #end(reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#batch = undefined;
    this.#results = undefined;
    this.#host.gone(this, reason);
    for (const go of this.#waitingForSpace.splice(0)) go(canceled());
  }

  #bufferedBytes(): number {
    return this.socket.bufferedBytes + (this.#batch?.size ?? 0);
  }
}

function canceled(): ParleyError {
  return new ParleyError('CANCELED', 'the connection is closed');
}
