/**
 * A single connection, consisting of a socket, its client protocol, and the frames queued for it in the current event
 * loop iteration. It decodes client input, performs the protocol's effects, and batches output.
 */
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { Arrival } from '../../core/wire/link-payload.ts';
import {
  ANONYMOUS_SMALL_BYTES,
  computeRequestCost,
  computeResponseCost,
  toReadAccount,
  type WorkBudget,
} from '../../api/admission/work-budget.ts';
import type { OverloadReport } from './overload-report.ts';
import type { NodeActivity } from '../../api/admission/node-activity.ts';
import { METHOD_RULES } from '../../api/methods/method-table.ts';
import { countDecodedElements } from '../../api/codecs/decode-request.ts';
import { HeldInput } from './held-input.ts';
import { WaitingHello, type HelloHost } from './waiting-hello.ts';
import type { ProfileReaders } from './profile-readers.ts';
import type { RefreshBatch } from './refresh-batch.ts';
import { errorFrame, PING_FRAME } from './protocol/server-frames.ts';
import { isUserActivity } from './protocol/frame-kind.ts';
import {
  FRAME_BYTES_MAX,
  READ_BYTES_PER_SECOND_MIN,
  SPACE_WAIT_MS,
} from '../../api/validation/limits.ts';
import type { TokenVerifier } from '../../api/routines/ports.ts';
import type { KnownUsers } from '../../api/runtime/known-users.ts';
import type { ActiveSender } from './loop-throttle.ts';
import type { Caller } from '../../api/methods/caller.ts';
import type { ClientProtocol } from './protocol/client-protocol.ts';
import type { ServerFrame, VisiblePresence } from '../../api/methods/contract.ts';
import type { Done, Effect } from './protocol/contract.ts';
import type { PresenceFilter } from '../../api/runtime/presence/presence-filter.ts';
import type { Recipient } from './quality/ack-sampler.ts';
import type { QualityMetrics } from './quality/quality.ts';
import type { ReadsPrivacy } from '../../api/runtime/reads-privacy.ts';
import type { RoutineRunner } from '../../api/runtime/routine-runner.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import type { Socket, SocketEvents } from './socket.ts';
import {
  encodeCommit,
  encodeFrame,
  encodeResult,
  readMessage,
  Batch,
  type FrameReader,
} from './wire.ts';
import type { Wakeable } from './timing-wheel.ts';

/** The gateway interface that a connection depends on. */
export interface ConnectionHost extends HelloHost {
  readonly surroundings: { readonly features: readonly string[] };
  /** All requests to stores go through this object. */
  readonly stores: Stores;
  readonly runner: RoutineRunner;
  readonly overload: OverloadReport;
  readonly refreshes: RefreshBatch;
  readonly verifier: Pick<TokenVerifier, 'rememberIssued'>;
  readonly work: WorkBudget;
  readonly activity: NodeActivity | undefined;
  readonly users: KnownUsers;
  readonly readsPrivacy: ReadsPrivacy;
  readonly shownPeople: Pick<PresenceFilter, 'watch'>;
  readonly profileReaders: Pick<ProfileReaders, 'add'>;
  readonly quality: Pick<QualityMetrics, 'reported' | 'recordRejection'>;
  nowMs(): number;
  verify(token: string, address: string, done: (outcome: Caller | ParleyError) => void): void;
  /** Registers the connection as authenticated for this caller. */
  admit(connection: Connection, caller: Caller, onRouted?: (outcome: undefined) => void): void;
  /** Returns the empty batch for the current event loop iteration. */
  getRootBatch(format: Socket['format']): Batch;
  /** Called when the client sends data. The resulting requests are sent at the end of the event loop iteration. */
  onActivity(connection: Connection): void;
  /** Marks the connection for flushing at the end of the event loop iteration. */
  markDirty(connection: Connection): void;
  /** Called when the connection's next deadline may have changed. */
  reschedule(connection: Connection): void;
  /** Called when a request fails because of an internal error in this process. */
  onInternalError(error: ParleyError): void;
  /** Called when the connection has ended. `reason` is empty if the client disconnected. */
  onClosed(connection: Connection, reason: string): void;
}

/** A batch that reaches this size is sent without waiting for the end of the event loop iteration. */
export const BATCH_BYTES_MAX: number = 128 * 1024;
/** A browser sees nothing of a message until all of it has arrived, so a larger message is announced. */
const UNANNOUNCED_BYTES_MAX = 16 * 1024;
const HELD_PROGRESS_MS = 1000;
/** The approximate memory of a decoded element, in addition to its encoded size. */
const ELEMENT_BYTES = 64;
const PINGS = { json: encodeFrame('json', PING_FRAME), proto: encodeFrame('proto', PING_FRAME) };

export class Connection implements SocketEvents, Wakeable, ActiveSender, Recipient {
  readonly protocol: ClientProtocol;
  readonly socket: Socket;
  readonly #host: ConnectionHost;
  #batch: Batch | undefined;
  /** The responses to calls that are in the current batch. */
  #results: Buffer[] | undefined;
  #held: HeldInput | undefined;
  /** Set while the hello waits for its turn. */
  #hello: WaitingHello | undefined;
  /** The approximate memory of the input that arrived before authentication. */
  #earlyBytes = 0;
  /** When to report progress next, because a ping in the held input gets no pong. */
  #progressDueMs = Infinity;
  #unchargedFrames = 0;
  #routineCount = 0;
  #isEnded = false;
  #isPerforming = false;
  #waitingForSpace: ((outcome: ParleyError | undefined) => void)[] = [];
  /** The deadline of the first entry in `#waitingForSpace`. */
  #spaceDueMs = Infinity;
  wheelSlot = 0;
  /** When the client last sent anything. */
  heardMs = 0;
  /** When the user was last active on the client. */
  usedMs: number = -Infinity;
  /** When the connection was authenticated for a device. */
  admittedMs = 0;
  /** True if the client sent bye or was signed out, so it will not reconnect automatically. */
  isForGood = false;
  heardIn = 0;
  acknowledges = false;
  awaited: Recipient['awaited'];
  /** The connection's position in the arrival order of its device's connections. See arrivals.ts. */
  arrival: Arrival | undefined;

  constructor(protocol: ClientProtocol, socket: Socket, host: ConnectionHost) {
    this.protocol = protocol;
    this.socket = socket;
    this.#host = host;
  }

  get isOver(): boolean {
    return this.#isEnded;
  }

  /** The account whose work budget pays for this connection. */
  get account(): string {
    return this.protocol.caller?.userId ?? `@${this.socket.address}`;
  }

  get isThrottled(): boolean {
    return this.#host.work.isThrottled(this.account);
  }

  /** The next time at which `protocol.tick` and `onDrain` must be called. */
  get wakeAtMs(): number {
    return Math.min(this.protocol.wakeAtMs, this.#spaceDueMs, this.#progressDueMs);
  }

  // ---- from the socket

  message(data: Buffer, isText: boolean): void {
    if (this.#isEnded) return;
    if (this.#held === undefined) {
      const isFree = this.protocol.caller === undefined && data.length < ANONYMOUS_SMALL_BYTES;
      if (isFree || !this.isThrottled) return this.#readMessage(data, isText);
      this.socket.setPaused?.(true);
      this.#held = new HeldInput({
        budget: this.#host.work,
        account: this.account,
        read: this.#readMessage.bind(this),
        onEmpty: this.#stopHolding.bind(this),
      });
      if (this.protocol.wantsProgress) {
        this.#progressDueMs = this.#host.nowMs() + HELD_PROGRESS_MS;
        this.#host.reschedule(this);
      }
    }
    if (this.#held.add(data, isText)) return this.#countEarlyInput(data.length);
    this.protocol.close(
      'RATE_LIMITED',
      'the work budget is used up: wait for replies before sending more',
    );
    this.perform();
  }

  #stopHolding(): void {
    if (this.#held === undefined) return;
    this.#held.discard();
    this.#held = undefined;
    this.#progressDueMs = Infinity;
    this.socket.setPaused?.(false);
  }

  #chargeInput(bytes: number, elementsBefore: number): void {
    const elements = countDecodedElements() - elementsBefore;
    const cost = computeRequestCost(bytes, elements, this.#unchargedFrames);
    this.#unchargedFrames = 0;
    this.#host.work.charge(this.account, cost, this.heardMs);
    this.#countEarlyInput(bytes + elements * ELEMENT_BYTES);
  }

  #countEarlyInput(bytes: number): void {
    if (this.protocol.caller !== undefined) return;
    this.#earlyBytes += bytes;
    this.#hello?.setInputBytes(this.#earlyBytes);
  }

  #readMessage(data: Buffer, isText: boolean): void {
    const elementsBefore = countDecodedElements();
    const nowMs = this.#host.nowMs();
    this.heardMs = nowMs;
    this.#host.onActivity(this);
    const { format } = this.socket;
    if (data.length > FRAME_BYTES_MAX) {
      const error = new ParleyError('FRAME_TOO_LARGE', 'a frame is larger than 256 KiB');
      this.protocol.onMalformed(error, 0, nowMs);
    } else if (isText !== (format === 'json')) {
      const error = new ParleyError('MALFORMED', 'the message type does not match the subprotocol');
      this.protocol.onMalformed(error, 0, nowMs);
    } else {
      readMessage(format, data, this.#createReader(nowMs));
    }
    this.#chargeInput(data.length, elementsBefore);
    this.perform();
  }

  /** Lets `read` deliver several frames that arrived together. `bytes` is their size, unless it was already charged. */
  receive(read: (reader: FrameReader) => void, bytes: number = 0): void {
    if (this.#isEnded) return;
    this.#host.onActivity(this);
    this.heardMs = this.#host.nowMs();
    const elementsBefore = countDecodedElements();
    read(this.#createReader(this.heardMs));
    this.#chargeInput(bytes, elementsBefore);
    this.perform();
  }

  /** Called when users that the client is watching come online, go offline or change their status. */
  onPresence(users: readonly VisiblePresence[]): void {
    this.protocol.onPresence(users);
    this.perform();
  }

  onProfileStale(userId: string): void {
    // Unlike other hints, this one is also sent during a catch-up, because the client does not reload afterwards.
    this.protocol.push({ hint: { topic: 'profile', data: userId } });
    this.perform();
  }

  onDrain(): void {
    if (this.#isEnded) return;
    if (this.#held !== undefined && this.#host.nowMs() >= this.#progressDueMs) {
      this.#progressDueMs = this.#host.nowMs() + HELD_PROGRESS_MS;
      this.protocol.push({ progress: {} });
    }
    this.protocol.onBackpressure(this.#bufferedBytes());
    this.perform();
    this.#releaseWaiters();
  }

  onClose(): void {
    if (this.#isEnded) return;
    this.protocol.onDisconnect();
    this.perform();
    this.#end('');
  }

  // ---- to the socket

  /**
   * Writes a frame that is shared between connections. Live rows must not overtake catch-up rows, so any pending
   * protocol output is written first. This includes output from a routine whose latest step has not been performed yet.
   */
  writeShared(chunk: Buffer): void {
    if (this.protocol.hasEffects) this.perform();
    this.write(chunk);
  }

  /** Adds an encoded frame to the batch for the current event loop iteration. */
  write(chunk: Buffer): void {
    if (this.#isEnded) return;
    if (this.#batch === undefined) this.#host.markDirty(this);
    const batch = (this.#batch ?? this.#host.getRootBatch(this.socket.format)).append(chunk);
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
    if (batch.size > UNANNOUNCED_BYTES_MAX) this.#announce(batch.size);
    this.socket.send(batch);
    for (const result of results ?? []) this.#host.stores.release(result);
    if (this.#isEnded) return;
    this.protocol.onBackpressure(this.#bufferedBytes(), untakenBytes);
    this.perform();
  }

  #announce(bytes: number): void {
    // Clients of the HTTP transports can observe a response as it arrives.
    if (!this.protocol.wantsProgress || this.socket.reply !== undefined) return;
    const { format } = this.socket;
    this.socket.send(Batch.root(format).append(encodeFrame(format, { progress: { bytes } })));
  }

  /**
   * Waits until the socket has drained most of its earlier data, then calls the waiting callbacks in order. They are
   * called with CANCELED if the connection has ended. The protocol limits the number of waiters.
   */
  waitForSpace(go: (outcome: ParleyError | undefined) => void): void {
    this.perform();
    if (this.#isEnded) return go(canceledError());
    this.#waitingForSpace.push(go);
    this.#releaseWaiters();
  }

  /** Releases waiters one at a time, because any of them may fill the socket again. */
  #releaseWaiters(): void {
    while (this.#waitingForSpace.length > 0 && !this.#isFull()) {
      this.#spaceDueMs = Infinity;
      this.#waitingForSpace.shift()?.(undefined);
    }
    if (this.#waitingForSpace.length > 0) this.#enforceWaitLimit();
  }

  /**
   * A client that sends pings but never reads must not be able to pin other clients' pages in memory forever. The
   * timeout grows with the amount of data that is already queued. Otherwise, a client that reads large pages slowly
   * would be disconnected too soon, start over, and be disconnected again.
   */
  #enforceWaitLimit(): void {
    const nowMs = this.#host.nowMs();
    if (this.#spaceDueMs === Infinity) {
      const readingMs = (this.#bufferedBytes() * 1000) / READ_BYTES_PER_SECOND_MIN;
      this.#spaceDueMs = nowMs + SPACE_WAIT_MS + readingMs;
    } else if (nowMs >= this.#spaceDueMs) this.protocol.close('SLOW_CONSUMER');
    this.perform();
  }

  /**
   * Bytes that are still in the batch count too. In that case, the batch is flushed so that the socket will signal when
   * it has drained.
   */
  #isFull(): boolean {
    this.protocol.onBackpressure(this.#bufferedBytes(), 0);
    if (this.protocol.isCongested) this.flush();
    return this.protocol.isCongested;
  }

  /** Performs the protocol's effects until there are none left. */
  perform(): void {
    if (this.#isPerforming) return;
    this.#performEffects();
    if (!this.#isEnded) this.#host.reschedule(this);
  }

  #performEffects(): void {
    if (this.#isPerforming) return;
    this.#isPerforming = true;
    for (let effects = this.protocol.takeEffects(); effects.length > 0;) {
      for (const effect of effects) this.#tryEffect(effect);
      effects = this.protocol.takeEffects();
    }
    this.#isPerforming = false;
  }

  /** Call `perform` after the last frame, which updates the connection's deadline. */
  #createReader(nowMs: number): FrameReader {
    const { protocol } = this;
    return {
      isOver: () => protocol.isClosed,
      frame: (frame) => {
        this.#unchargedFrames++;
        if (isUserActivity(frame)) this.usedMs = nowMs;
        protocol.frame(frame, nowMs);
        this.#performEffects();
      },
      onUnreadable: (error, id) => {
        this.#unchargedFrames++;
        protocol.onMalformed(error, id, nowMs);
        this.perform();
      },
    };
  }

  /** If a request causes an internal error, only the connection that sent it is closed. */
  #tryEffect(effect: Effect): void {
    try {
      this.#runEffect(effect);
    } catch (error) {
      this.#host.onInternalError(toParleyError(error));
      this.protocol.close('INVARIANT');
    }
  }

  #runEffect(effect: Effect): void {
    const { format } = this.socket;
    const host = this.#host;
    switch (effect.is) {
      case 'frame':
        return this.#writeFrame(effect.frame);
      case 'commit':
        return this.#reply(effect.id, encodeCommit(format, effect));
      case 'result':
        if (effect.method === 'Users.Search') this.#trackProfiles(effect.response);
        else if (effect.method === 'Auth.Refresh') this.#rememberToken(effect.response);
        return this.#writeResult(effect);
      case 'close':
        this.flush();
        // A client that was asked to reconnect also sends bye, but must not appear offline.
        this.isForGood =
          effect.reason === '' ? !this.protocol.isMoving : effect.reason === 'SESSION_REVOKED';
        this.#end(effect.reason);
        return this.socket.close(effect.code, effect.reason);
      case 'watch':
        if (this.protocol.caller !== undefined)
          host.shownPeople.watch(this, this.protocol.caller.user, effect.users, effect.isAnew);
        return;
      case 'verify':
        return this.#verify(effect);
      case 'admit':
        return host.admit(
          this,
          effect.caller,
          effect.onRouted && this.#wrapCallback(effect.onRouted),
        );
      case 'run':
        host.activity?.recordClient(this.heardMs);
        return this.#runRoutine(effect);
      case 'send':
        host.activity?.recordClient(this.heardMs);
        host.runner.syncs.onSend();
        return host.stores.command(effect.command, this.#wrapCallback(effect.done));
      case 'unknown-users':
        return host.surroundings.features.includes('regions')
          ? host.users.findUnknownWithDeadline(effect.users, this.#wrapCallback(effect.done))
          : host.users.unknown(effect.users, this.#wrapCallback(effect.done));
      case 'reported':
        if (this.protocol.caller === undefined) return;
        host.readsPrivacy.prefetch(this.protocol.caller.user);
        return host.quality.reported(this, this.protocol.caller, effect.marks);
      case 'mark':
        return host.readsPrivacy.mark(effect.command, (mark) => host.stores.post(mark));
      case 'typing':
        return host.stores.typing(effect.conversation, effect.user, effect.isTyping);
    }
  }

  #verify({ token, queue, done }: Extract<Effect, { is: 'verify' }>): void {
    const host = this.#host;
    const finish = this.#wrapCallback(done);
    if (queue === undefined) return host.verify(token, this.socket.address, finish);
    // Checking a signature would double the cost of a rejection, and a storm consists mostly of those.
    if (!queue.isPatient && host.hellos.isBehind) {
      const retryAfterMs = host.hellos.takeUnverifiedRetryMs((onValid) =>
        host.verify(token, this.socket.address, (outcome) => {
          if (!(outcome instanceof ParleyError)) onValid();
        }),
      );
      return finish(host.overload.reject('busy', retryAfterMs));
    }
    // An invalid token must not take a place in the queue.
    host.verify(token, this.socket.address, (outcome) => {
      if (this.#isEnded) return;
      if (outcome instanceof ParleyError && outcome.reason !== 'OVERLOADED') return finish(outcome);
      let hasWaited = false;
      const hello = new WaitingHello(host, queue.isPatient, {
        // The resume and the client's first calls are most of the work of connecting.
        isBusy: () => !this.#isEnded && (!this.protocol.isLive || this.#routineCount > 0),
        start: () => {
          this.#hello = undefined;
          this.protocol.setQueued(false, host.nowMs());
          if (!hasWaited) return finish(outcome);
          host.reschedule(this);
          // The session may have been revoked in the meantime.
          host.verify(token, this.socket.address, finish);
        },
        reject: (retryAfterMs) => finish(host.overload.reject('busy', retryAfterMs)),
      });
      this.#hello = hello;
      this.protocol.setQueued(true, host.nowMs());
      host.hellos.add(hello);
      hasWaited = true;
      hello.setInputBytes(this.#earlyBytes);
    });
  }

  #runRoutine({ routine, done, isSync, isRead, refresh }: Extract<Effect, { is: 'run' }>): void {
    const { runner } = this.#host;
    this.#routineCount++;
    const finish = this.#wrapCallback<unknown>((outcome, nowMs) => {
      this.#routineCount--;
      done(outcome, nowMs);
    });
    const start = (endTurn?: () => void): void => {
      const onDone = (outcome: unknown): void => {
        endTurn?.();
        finish(outcome);
      };
      runner.run(routine, onDone, {
        address: this.socket.address,
        caller: this.protocol.caller?.userId ?? '',
        isRead,
        onStep: () => this.perform(),
        waitForSpace: (go) => this.waitForSpace(go),
      });
    };
    if (refresh !== undefined) {
      const [isUrgent, isOver] = [refresh === 'urgent', () => this.#isEnded];
      return this.#host.refreshes.add({ isUrgent, isOver, start, reject: finish });
    }
    if (isSync !== true) return start();
    runner.syncs.add((endTurn) => (this.#isEnded ? endTurn() : start(endTurn)), finish);
  }

  /** For a JSON client, this is where the store's response is first decoded. If decoding fails, the call is rejected. */
  #writeResult({ id, method, response }: Extract<Effect, { is: 'result' }>): void {
    const { format } = this.socket;
    const elementsBefore = countDecodedElements();
    const rule = method === undefined ? undefined : METHOD_RULES[method];
    const account = rule?.isRead === true ? toReadAccount(this.account) : this.account;
    const isJsonPage = format === 'json' && rule?.paged === true;
    const rejection = isJsonPage ? this.#host.work.checkPage(account) : undefined;
    let result: Buffer;
    try {
      result =
        rejection === undefined
          ? encodeResult(format, id, method, response)
          : encodeFrame(format, errorFrame(id, rejection));
    } catch (thrown) {
      const error = toParleyError(thrown);
      this.#host.onInternalError(error);
      result = encodeFrame(format, errorFrame(id, error));
    }
    const elements = countDecodedElements() - elementsBefore;
    this.#host.work.charge(account, computeResponseCost(result.length, elements));
    // Release the response buffer. The frame has its own copy, unless it was built in place around the response.
    if (response instanceof Uint8Array) this.#host.stores.release(response);
    if (this.socket.reply === undefined) {
      (this.#results ??= []).push(result);
      this.write(result);
      return;
    }
    this.#reply(id, result);
    this.#host.stores.release(result);
  }

  #trackProfiles(response: unknown): void {
    if (this.#isEnded || !this.protocol.wantsHints) return;
    const { users = [] } = response as { users?: readonly { userId: string }[] };
    for (const { userId } of users) this.#host.profileReaders.add(this, userId);
  }

  /** The client presents its new token next, on this connection. */
  #rememberToken(response: unknown): void {
    const { tokens } = response as { tokens: { accessToken: string } };
    this.#host.verifier.rememberIssued?.(tokens.accessToken);
  }

  #writeFrame(frame: ServerFrame): void {
    if (frame === PING_FRAME) return this.write(PINGS[this.socket.format]);
    const { id = 0, error } = frame;
    if (error !== undefined && !(error instanceof Uint8Array))
      this.#host.quality.recordRejection(error.reason ?? '');
    this.#reply(id, encodeFrame(this.socket.format, frame));
  }

  /** `id` is 0 for a push. */
  #reply(id: number, frame: Buffer): void {
    if (id === 0 || this.socket.reply === undefined) return this.write(frame);
    const untakenBytes = this.socket.bufferedBytes;
    this.socket.reply(id, frame);
    this.protocol.onBackpressure(this.#bufferedBytes(), untakenBytes);
  }

  /** Wraps `done` to report an outcome to the protocol and perform the resulting effects. */
  #wrapCallback<T>(done: Done<T>): (outcome: T | ParleyError) => void {
    return (outcome) => {
      done(outcome, this.#host.nowMs());
      this.perform();
    };
  }

  #end(reason: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#hello?.end();
    this.#stopHolding();
    this.#batch = undefined;
    this.#results = undefined;
    this.#host.onClosed(this, reason);
    for (const go of this.#waitingForSpace.splice(0)) go(canceledError());
  }

  #bufferedBytes(): number {
    return this.socket.bufferedBytes + (this.#batch?.size ?? 0);
  }
}

function canceledError(): ParleyError {
  return new ParleyError('CANCELED', 'the connection is closed');
}
