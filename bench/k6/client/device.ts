/** A device with a live connection. It reports delivery, presents refreshed tokens, and resumes after a disconnect. */
import { TIMEOUT_MS } from '../run/environment.ts';
import { throwIfStalled, abortRun, describeError, type ApiError } from '../run/failures.ts';
import { increment } from '../run/metrics.ts';
import { sleep } from '../run/sleep.ts';
import type { Client, ClientOptions, Driver } from './driver.ts';
import type { OnReply } from './outbox.ts';
import { HELLO_ID, type Connection, type Connector, type ServerFrame } from './transport.ts';

const RECONNECT_MS = 500;
const READ_AFTER_MS = 700;
/** Longer than the default interval of the server's pings. */
const QUIET_MS = 30_000;
const HOUR_MS = 3_600_000;
/** Clients must not reconnect after a close code of this value or higher. */
const FINAL_CLOSE_CODE = 4500;
const LIMIT_REASONS = new Set(['RATE_LIMITED', 'TOO_MANY_CONNECTIONS']);

export function createDeviceDriver(connect: Connector): Driver {
  return (options) => new Device({ ...options, connect });
}

interface DeviceOptions extends ClientOptions {
  readonly connect: Connector;
}

class Device implements Client {
  readonly #options: DeviceOptions;
  readonly #requests = new Map<number, OnReply>();
  #connection: Connection | undefined;
  #isLive = false;
  /** When the first connection attempt since the last disconnect was due. */
  #connectingSinceMs = Date.now();
  #nextAttemptMs = 0;
  #lastFrameMs = 0;
  #lastPingMs = 0;
  #lastCause = 'no response';
  #nextId = HELLO_ID + 1;
  #syncToken = '';
  #presentedToken = '';
  #reportedSequence = 0;
  #storms = 0;
  #reconnectMs = Infinity;

  constructor(options: DeviceOptions) {
    this.#options = options;
    if (options.plan.workload === undefined) return;
    // Thousands of devices connect during the first half of the time before the start.
    this.#connectingSinceMs +=
      (Math.random() * Math.max(0, options.fixture.startMs - Date.now())) / 2;
    this.#nextAttemptMs = this.#connectingSinceMs;
  }

  get isConnecting(): boolean {
    return !this.#isLive || this.#storms < (this.#options.plan.storms?.count ?? 0);
  }

  tick(): void {
    if (this.#isLive) {
      this.#checkLiveness();
      this.#presentToken();
      this.#reportDelivery();
      this.#joinStormIfDue();
      if (Date.now() >= this.#reconnectMs) this.#disconnect(0);
      return;
    }
    throwIfStalled(this.#connectingSinceMs, `A device could not connect (${this.#lastCause})`);
    if (this.#connection === undefined && Date.now() >= this.#nextAttemptMs) this.#connect();
  }

  close(): void {
    this.#connection?.send({ bye: {} });
    this.#disconnect(Infinity);
  }

  #connect(): void {
    const { connect, fixture, session, inbox } = this.#options;
    const resume = { syncToken: this.#syncToken, cursors: inbox ? [inbox.cursor] : [] };
    this.#presentedToken = session.token;
    const connection = connect({
      webSocketUrl: fixture.webSocketUrl,
      session,
      hello: { push: 'full', ...(this.#syncToken !== '' && { resume }) },
      onFrame: (frame) => {
        if (this.#connection === connection) this.#handleFrame(frame);
      },
      onClose: (cause) => {
        if (this.#connection === connection) this.#handleClose(cause, false);
      },
    });
    this.#connection = connection;
  }

  #disconnect(offlineMs: number): void {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#nextAttemptMs = Date.now() + offlineMs;
    if (this.#isLive) this.#connectingSinceMs = this.#nextAttemptMs;
    this.#isLive = false;
    this.#requests.clear();
    this.#options.outbox?.setConnection(undefined);
    connection?.close();
  }

  #handleClose(cause: ApiError, isFinal: boolean): void {
    if (this.#isLive) increment('closed', 1, { reason: cause.reason ?? 'NO_RESPONSE' });
    this.#lastCause = cause.message || (cause.reason ?? '');
    this.#disconnect(RECONNECT_MS * (0.5 + Math.random()));
    if (isFinal || LIMIT_REASONS.has(cause.reason ?? ''))
      abortRun(`The server closed a connection: ${describeError(cause)}`);
  }

  #handleFrame(frame: ServerFrame): void {
    const { inbox } = this.#options;
    this.#lastFrameMs = Date.now();
    const onReply = this.#requests.get(Number(frame.id));
    if (onReply) {
      this.#requests.delete(Number(frame.id));
      onReply(frame.error);
    } else if (frame.rows) {
      for (const { conversationId, rows = [] } of frame.rows.items)
        if (conversationId === inbox?.cursor.conversationId) inbox.receive(rows, !this.#isLive);
    } else if (frame.ready?.resumed) increment('resumes');
    else if (frame.caughtUp) this.#handleCaughtUp(frame.caughtUp.syncToken);
    else if (frame.token) this.#syncToken = frame.token.syncToken;
    else if (frame.gap) void inbox?.fetchHistory();
    else if (frame.ping) this.#connection?.send({ pong: {} });
    else if (frame.drain) this.#disconnect(0);
    else if (frame.flow)
      abortRun(`The server throttled a connection: ${describeError({ reason: 'RATE_LIMITED' })}`);
    else if (frame.close) {
      const { code, ...cause } = frame.close;
      this.#handleClose(cause, code >= FINAL_CLOSE_CODE);
    }
  }

  #handleCaughtUp(syncToken: string): void {
    const { plan, fixture, recorder, inbox, outbox } = this.#options;
    const isFirst = this.#syncToken === '';
    this.#syncToken = syncToken;
    if (this.#isLive) return;
    this.#isLive = true;
    this.#scheduleReconnect();
    if (!isFirst) recorder.recordLatency('resume_ms', this.#connectingSinceMs);
    outbox?.setConnection((send, onReply) => this.#request({ send }, onReply));
    if (inbox === undefined) return;
    const fetchIfLate = (): void => {
      if (Date.now() >= fixture.startMs) void inbox.fetchHistory();
    };
    // In groups of 100 or more members, the server pushes rows only to devices that have the group in focus.
    if (plan.members !== undefined)
      this.#request({ focus: { conversations: [inbox.cursor.conversationId] } }, fetchIfLate);
    else if (isFirst) fetchIfLate();
  }

  #scheduleReconnect(): void {
    const { plan, fixture } = this.#options;
    const waitMs = (-Math.log(Math.random()) * HOUR_MS) / (plan.workload?.reconnectsPerHour ?? 0);
    const dueMs = Math.max(Date.now(), fixture.startMs) + waitMs;
    this.#reconnectMs = dueMs < fixture.startMs + plan.seconds * 1000 ? dueMs : Infinity;
  }

  #request(frame: object, onReply: OnReply): void {
    const id = this.#nextId++;
    this.#requests.set(id, onReply);
    this.#connection?.send({ id, ...frame });
  }

  #checkLiveness(): void {
    const expectedMs = this.#lastFrameMs + (this.#options.plan.workload ? QUIET_MS : 0);
    throwIfStalled(expectedMs, 'A connection received nothing');
    if (Date.now() - Math.max(expectedMs, this.#lastPingMs) < TIMEOUT_MS / 4) return;
    this.#lastPingMs = Date.now();
    this.#request({ ping: {} }, () => undefined);
  }

  #presentToken(): void {
    const { token } = this.#options.session;
    if (token !== this.#presentedToken) this.#connection?.send({ auth: { token } });
    this.#presentedToken = token;
  }

  #reportDelivery(): void {
    const cursor = this.#options.inbox?.cursor;
    if (cursor === undefined || cursor.sequence === this.#reportedSequence) return;
    this.#reportedSequence = cursor.sequence;
    const marks = this.#options.plan.workload?.marks ?? 1;
    if (marks >= 1) this.#connection?.send({ receipt: { delivered: [cursor] } });
    if (marks >= 2)
      void sleep(READ_AFTER_MS).then(() => {
        if (this.#isLive) this.#connection?.send({ receipt: { read: [cursor] } });
      });
  }

  /** Senders return immediately and receivers stay offline, so that the receivers have messages to catch up on. */
  #joinStormIfDue(): void {
    const { plan, fixture, inbox } = this.#options;
    if (plan.storms === undefined || this.#storms === plan.storms.count) return;
    const offsetMs = (plan.seconds * 1000 * (this.#storms + 1)) / (plan.storms.count + 1);
    if (Date.now() < fixture.startMs + offsetMs) return;
    this.#storms++;
    this.#disconnect(inbox ? plan.storms.offlineMs : 0);
    if (inbox) inbox.setOfflineUntil(this.#nextAttemptMs);
    else this.#connect();
  }
}
