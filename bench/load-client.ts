/**
 * A simulated device for load tests. Handles the hello frame, sends with outbox numbers, commits, rows and delivery
 * markers. Keeps counters to check the delivery guarantees: every row arrives once and in order, and no acknowledged
 * message is lost.
 */
import { randomUUID } from 'node:crypto';
import { renewals, type Account } from './accounts.ts';
import {
  authFrame,
  callFrame,
  helloFrame,
  In,
  PONG,
  receiptFrame,
  sendFrame,
  SERVER,
} from './frames.ts';
import type { Carrier } from './load.ts';
import { openPoll } from './poll-wire.ts';
import { openSocket, type RawSocket, type RawSocketEvents } from './wire.ts';

const MARKS_PERIOD_MS = 100;

export interface LoadEvents {
  /** Called when a row with a body arrives. The text is in bytes [start, end). */
  readonly row: (
    conversation: string,
    sequence: number,
    text: { bytes: Buffer; start: number; end: number },
  ) => void;
  /** Called with the current presence of a user who is in focus. */
  readonly presence?: (userId: string, status: string) => void;
  readonly closed: (code: number) => void;
}

type Answer = (outcome: 'commit' | 'error' | 'closed', reason: string) => void;

/** Reads a result from the given byte range of its message. */
export type ReadResult<T> = (bytes: Buffer, start: number, end: number) => T;

interface Waiting {
  readonly done: ReadResult<void>;
  readonly failed: (why: string) => void;
}

/** The send state of one conversation: the last number assigned, the last number accepted, and the count of pending sends. */
interface Lane {
  last: number;
  accepted: number;
  pending: number;
  /** Set when a send is rejected. Subsequent sends will also be rejected, so new sends wait until all responses have arrived. */
  isBroken: boolean;
}

export class LoadClient {
  readonly outboxId: string = randomUUID();
  readonly #events: LoadEvents;
  readonly #answers = new Map<number, Answer>();
  readonly #results = new Map<number, Waiting>();
  readonly #lanes = new Map<string, Lane>();
  readonly #marks = new Map<string, number>();
  readonly #heads = new Map<string, number>();
  #socket: RawSocket | undefined;
  #nextId = 2;
  #epoch = 0;
  #marksTimer: NodeJS.Timeout | undefined;
  #renew: (() => Promise<string>) | undefined;
  #renewal: NodeJS.Timeout | undefined;
  #ready: (() => void) | undefined;
  #refused: ((error: Error) => void) | undefined;
  #caughtUp: ((syncToken: string) => void) | undefined;
  /** Resolves to the sync token once the client has caught up. Set by `connect`. */
  caughtUp: Promise<string> = Promise.resolve('');
  duplicates = 0;
  disorder = 0;
  skips = 0;

  constructor(events: LoadEvents) {
    this.#events = events;
  }

  /** If there are several gateways, `turn` selects which one to connect to. */
  async connect(
    server: { readonly url: string; readonly webSocketUrls: readonly string[] },
    account: Account,
    options: {
      readonly marks: boolean;
      readonly turn?: number;
      readonly carrier?: Carrier;
      readonly syncToken?: string;
    },
  ): Promise<void> {
    const { url, webSocketUrls } = server;
    const webSocketUrl = webSocketUrls[(options.turn ?? 0) % webSocketUrls.length] ?? url;
    this.#renew = renewals(url, account);
    const ready = new Promise<void>((done, fail) => {
      this.#ready = done;
      this.#refused = fail;
    });
    this.caughtUp = new Promise((done) => (this.#caughtUp = done));
    const events: RawSocketEvents = {
      message: (bytes, start, end) => this.#message(bytes, start, end),
      closed: (code) => this.#closed(code),
    };
    this.#socket =
      options.carrier === 'poll' || options.carrier === 'connect'
        ? openPoll(new URL(url), account.accessToken, { events, carrier: options.carrier })
        : await openSocket(new URL(webSocketUrl), 'parley.v1.proto', events);
    this.#socket.send(helloFrame(account.accessToken, options.syncToken));
    await ready;
    if (options.marks) this.#reportAt(performance.now() + Math.random() * MARKS_PERIOD_MS);
  }

  /** Sends are pipelined, and each send references its predecessor. */
  send(to: string, text: Buffer, answer: Answer): void {
    const lane = this.#lanes.get(to) ?? { last: 0, accepted: 0, pending: 0, isBroken: false };
    this.#lanes.set(to, lane);
    if (lane.pending === 0) lane.isBroken = false;
    if (lane.isBroken) return answer('error', 'BEHIND_A_REFUSED_ONE');
    const id = this.#nextId++;
    const after = lane.pending === 0 ? lane.accepted : lane.last;
    const clientSeq = ++lane.last;
    lane.pending++;
    this.#answers.set(id, (outcome, reason) => {
      lane.pending--;
      if (outcome === 'commit') lane.accepted = Math.max(lane.accepted, clientSeq);
      else lane.isBroken = true;
      answer(outcome, reason);
    });
    const clientMessageId = randomUUID();
    this.#socket?.send(
      sendFrame({ id, to, outboxId: this.outboxId, clientSeq, after, clientMessageId, text }),
    );
  }

  /** Reads the result in place, while its bytes are still valid. Rejects if the call fails or the connection closes. */
  call<T>(method: string, request: Buffer, read: ReadResult<T>): Promise<T> {
    const id = this.#nextId++;
    return new Promise((done, fail) => {
      this.#results.set(id, {
        done: (bytes, start, end) => done(read(bytes, start, end)),
        failed: (why) => fail(new TypeError(`${method}: ${why}`)),
      });
      this.#socket?.send(callFrame(id, method, request));
    });
  }

  /** The total bytes sent and received, including TLS overhead. */
  get wireBytes(): number {
    return this.#socket?.wireBytes() ?? 0;
  }

  raw(frame: Buffer): void {
    this.#socket?.send(frame);
  }

  close(): void {
    clearTimeout(this.#marksTimer);
    clearTimeout(this.#renewal);
    this.#socket?.close();
  }

  #closed(code: number): void {
    clearTimeout(this.#marksTimer);
    clearTimeout(this.#renewal);
    this.#refused?.(new TypeError(`the server closed a connection with code ${code}`));
    for (const answer of this.#answers.values()) answer('closed', String(code));
    this.#answers.clear();
    for (const { failed } of this.#results.values()) failed(`connection closed with code ${code}`);
    this.#results.clear();
    this.#events.closed(code);
  }

  /** Uses absolute times, because interval timers in one process drift into sync, unlike real devices. */
  #reportAt(dueMs: number): void {
    const inMs = Math.max(0, dueMs - performance.now());
    this.#marksTimer = setTimeout(() => {
      this.#report();
      this.#reportAt(dueMs + MARKS_PERIOD_MS);
    }, inMs);
  }

  #report(): void {
    if (this.#marks.size === 0) return;
    this.#socket?.send(receiptFrame(this.#epoch, this.#marks));
    this.#marks.clear();
  }

  #message(bytes: Buffer, start: number, end: number): void {
    const frames = new In(bytes, start, end);
    while (frames.nextDelimited()) this.#frame(bytes, frames.inside());
  }

  #frame(bytes: Buffer, frame: In): void {
    let id = 0;
    while (frame.next()) {
      switch (frame.field) {
        case SERVER.id:
          id = frame.value;
          break;
        case SERVER.commit:
          this.#answered(id, 'commit', '');
          break;
        case SERVER.error:
          this.#answered(id, 'error', reasonOf(frame.inside()));
          break;
        case SERVER.result: {
          const waiting = this.#results.get(id);
          this.#results.delete(id);
          waiting?.done(bytes, frame.value, frame.until);
          break;
        }
        case SERVER.ready:
          this.#greeted(frame.inside());
          break;
        case SERVER.rows:
          this.#rows(bytes, frame.inside());
          break;
        case SERVER.presence:
          this.#presence(frame.inside());
          break;
        case SERVER.caughtUp:
          this.#caughtUp?.(syncTokenIn(frame.inside()));
          break;
        case SERVER.ping:
          this.#socket?.send(PONG);
          break;
        case SERVER.auth:
          this.#renewWithin(expiryOf(frame.inside()));
          break;
        default:
      }
    }
  }

  /**
   * Renews the token at a random point in the first half of its lifetime, because load clients all sign in within the
   * same second and real users do not.
   */
  #renewWithin(expiresInMs: number): void {
    this.#renewal = setTimeout(
      () => void this.#renew?.().then((token) => this.#socket?.send(authFrame(token))),
      (Math.random() * expiresInMs) / 2,
    );
  }

  #answered(id: number, outcome: 'commit' | 'error', reason: string): void {
    const answer = this.#answers.get(id);
    this.#answers.delete(id);
    answer?.(outcome, reason);
    this.#results.get(id)?.failed(reason);
    this.#results.delete(id);
  }

  #greeted(ready: In): void {
    while (ready.next()) if (ready.field === 11) this.#epoch = ready.value;
    this.#ready?.();
  }

  #rows(bytes: Buffer, rows: In): void {
    while (rows.next()) {
      const item = rows.inside();
      let conversation = '';
      while (item.next()) {
        if (item.field === 1) conversation = item.text();
        else if (item.field === 4) this.#row(bytes, conversation, item.inside());
      }
    }
  }

  #presence(update: In): void {
    while (update.next()) {
      const user = update.inside();
      let [userId, status] = ['', ''];
      while (user.next())
        if (user.field === 1) userId = user.text();
        else if (user.field === 2) status = user.text();
      this.#events.presence?.(userId, status);
    }
  }

  #row(bytes: Buffer, conversation: string, row: In): void {
    let sequence = 0;
    let text: { bytes: Buffer; start: number; end: number } | undefined;
    while (row.next()) {
      if (row.field === 1) sequence = row.value;
      else if (row.field === 8) text = { bytes, start: row.value, end: row.until };
    }
    const head = this.#heads.get(conversation);
    if (head !== undefined) {
      if (sequence === head) this.duplicates++;
      else if (sequence < head) this.disorder++;
      else if (sequence > head + 1) this.skips++;
    }
    this.#heads.set(conversation, Math.max(sequence, head ?? 0));
    if (text === undefined) return;
    this.#marks.set(conversation, sequence);
    this.#events.row(conversation, sequence, text);
  }
}

function expiryOf(warning: In): number {
  while (warning.next()) if (warning.field === 1) return warning.value;
  return 0;
}

function syncTokenIn(caughtUp: In): string {
  while (caughtUp.next()) if (caughtUp.field === 1) return caughtUp.text();
  return '';
}

function reasonOf(error: In): string {
  while (error.next()) if (error.field === 2) return error.text();
  return '';
}
