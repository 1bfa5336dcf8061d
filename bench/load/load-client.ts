/**
 * A simulated device for load tests. Handles the hello frame, sends (with outbox numbers), commits, rows and delivery
 * markers. It also keeps counters to verify the delivery guarantees: every row arrives exactly once and in order, and
 * no acknowledged message is lost.
 */
import { randomUUID } from 'node:crypto';
import { createTokenRefresher, type Account } from '../../tests/harness/users/accounts.ts';
import {
  encodeAuth,
  encodeCall,
  encodeHello,
  ProtoReader,
  PONG,
  encodeReceipt,
  encodeSendHead,
  SERVER,
  type OutgoingSend,
} from './frames.ts';
import type { Transport } from './load.ts';
import { openPoll } from './polling-client.ts';
import { openSocket, type RawSocket, type RawSocketEvents } from './raw-socket.ts';

export const MARKS_PERIOD_MS = 100;
/** The SDK's report interval in a busy group of this size (clients/sdk/src/local/markers.ts). */
const BUSY_MARKS_PERIOD_MS = 1_000;
const BUSY_MEMBERS_MIN = 100;
const NO_TEXT = Buffer.alloc(0);

export interface LoadEvents {
  /** Called when a row with a body arrives. The text is in bytes [start, end), which are valid only during the call. */
  readonly onRow: (
    conversation: string,
    sequence: number,
    text: { bytes: Buffer; start: number; end: number },
  ) => void;
  /** Called with the current presence of a user who is in focus. */
  readonly onPresence?: (userId: string, status: string) => void;
  /** Called with the other user's read marker in a DM. */
  readonly onRead?: (conversation: string, sequence: number) => void;
  readonly onTyping?: () => void;
  /** If set, this replaces the client's own renewal of its access token. */
  readonly onExpiring?: () => void;
  readonly closed: (code: number) => void;
}

export type SendCallback = (outcome: 'commit' | 'error' | 'closed', reason: string) => void;

/** Decodes a result from the given byte range of a message. */
export type ResultReader<T> = (bytes: Buffer, start: number, end: number) => T;

interface PendingCall {
  readonly onResult: ResultReader<void>;
  readonly onError: (why: string) => void;
}

/** The send state of one conversation: the last number assigned, the last number accepted, and the count of pending sends. */
interface SendState {
  last: number;
  accepted: number;
  pending: number;
  /** Set when a send is rejected. Subsequent sends will also be rejected, so new sends wait until all responses have arrived. */
  isBroken: boolean;
}

export class LoadClient {
  readonly outboxId: string = randomUUID();
  readonly #events: LoadEvents;
  readonly #pendingSends = new Map<number, SendCallback>();
  readonly #pendingCalls = new Map<number, PendingCall>();
  readonly #sendStates = new Map<string, SendState>();
  readonly #markers = new Map<string, number>();
  readonly #heads = new Map<string, number>();
  #socket: RawSocket | undefined;
  #nextId = 2;
  #epoch = 0;
  #markersTimer: NodeJS.Timeout | undefined;
  #renew: (() => Promise<string>) | undefined;
  #renewTimer: NodeJS.Timeout | undefined;
  #onReady: (() => void) | undefined;
  #onRejected: ((error: Error) => void) | undefined;
  #onCaughtUp: ((syncToken: string) => void) | undefined;
  /** Resolves to the sync token once the client has caught up. Set by `connect`. */
  caughtUp: Promise<string> = Promise.resolve('');
  /** If set, sends use this function instead of the client's own connection. */
  relay: ((send: OutgoingSend, done: SendCallback) => void) | undefined;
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
      /** The size of the group from which this device receives messages without a pause. */
      readonly busyGroupMembers?: number;
      readonly turn?: number;
      readonly transport?: Transport;
      readonly syncToken?: string;
    },
  ): Promise<void> {
    const { url, webSocketUrls } = server;
    const webSocketUrl = webSocketUrls[(options.turn ?? 0) % webSocketUrls.length] ?? url;
    this.#renew = createTokenRefresher(url, account);
    const ready = new Promise<void>((done, fail) => {
      this.#onReady = done;
      this.#onRejected = fail;
    });
    this.caughtUp = new Promise((done) => (this.#onCaughtUp = done));
    const events: RawSocketEvents = {
      onMessage: (bytes, start, end) => this.#onMessage(bytes, start, end),
      closed: (code) => this.#onClose(code),
    };
    this.#socket =
      options.transport === 'poll' || options.transport === 'connect'
        ? openPoll(new URL(url), account.accessToken, { events, transport: options.transport })
        : await openSocket(new URL(webSocketUrl), 'parley.v1.proto', events);
    this.#socket.send(encodeHello(account.accessToken, options.syncToken));
    await ready;
    const isBusy = (options.busyGroupMembers ?? 0) >= BUSY_MEMBERS_MIN;
    const periodMs = isBusy ? BUSY_MARKS_PERIOD_MS : MARKS_PERIOD_MS;
    if (options.marks) this.#scheduleReport(performance.now() + Math.random() * periodMs, periodMs);
  }

  /** Sends are pipelined, and each send references its predecessor. */
  send(to: string, body: Buffer | { readonly content: Buffer }, answer: SendCallback): void {
    const lane = this.#sendStates.get(to) ?? { last: 0, accepted: 0, pending: 0, isBroken: false };
    this.#sendStates.set(to, lane);
    if (lane.pending === 0) lane.isBroken = false;
    if (lane.isBroken) return answer('error', 'BEHIND_A_REFUSED_ONE');
    const id = this.#nextId++;
    const after = lane.pending === 0 ? lane.accepted : lane.last;
    const clientSeq = ++lane.last;
    lane.pending++;
    const done: SendCallback = (outcome, reason) => {
      lane.pending--;
      if (outcome === 'commit') lane.accepted = Math.max(lane.accepted, clientSeq);
      else lane.isBroken = true;
      answer(outcome, reason);
    };
    const clientMessageId = randomUUID();
    const [text, content] = Buffer.isBuffer(body) ? [body, undefined] : [NO_TEXT, body.content];
    const send = {
      id,
      to,
      outboxId: this.outboxId,
      clientSeq,
      after,
      clientMessageId,
      text,
      content,
    };
    if (this.relay !== undefined) return this.relay(send, done);
    this.#pendingSends.set(id, done);
    this.#socket?.send(encodeSendHead(send), content ?? text);
  }

  /** Reads the result in place, while its bytes are still valid. Rejects if the call fails or the connection closes. */
  call<T>(method: string, request: Buffer, read: ResultReader<T>): Promise<T> {
    const id = this.#nextId++;
    return new Promise((done, fail) => {
      this.#pendingCalls.set(id, {
        onResult: (bytes, start, end) => done(read(bytes, start, end)),
        onError: (why) => fail(new TypeError(`${method}: ${why}`)),
      });
      this.#socket?.send(encodeCall(id, method, request));
    });
  }

  markDelivered(conversation: string, sequence: number): void {
    this.sendRaw(encodeReceipt(this.#epoch, [[conversation, sequence]]));
  }

  markRead(conversation: string, sequence: number): void {
    this.sendRaw(encodeReceipt(this.#epoch, [[conversation, sequence]], 'read'));
  }

  sendRaw(frame: Buffer): void {
    this.#socket?.send(frame);
  }

  close(): void {
    clearTimeout(this.#markersTimer);
    clearTimeout(this.#renewTimer);
    this.#socket?.close();
  }

  #onClose(code: number): void {
    clearTimeout(this.#markersTimer);
    clearTimeout(this.#renewTimer);
    this.#onRejected?.(new TypeError(`the server closed a connection with code ${code}`));
    for (const answer of this.#pendingSends.values()) answer('closed', String(code));
    this.#pendingSends.clear();
    for (const { onError } of this.#pendingCalls.values())
      onError(`connection closed with code ${code}`);
    this.#pendingCalls.clear();
    this.#events.closed(code);
  }

  /**
   * Schedules against absolute times, because interval timers in a single process tend to synchronize over time, which
   * does not happen with real devices.
   */
  #scheduleReport(dueMs: number, periodMs: number): void {
    const inMs = Math.max(0, dueMs - performance.now());
    this.#markersTimer = setTimeout(() => {
      this.#reportMarkers();
      this.#scheduleReport(dueMs + periodMs, periodMs);
    }, inMs);
  }

  #reportMarkers(): void {
    if (this.#markers.size === 0) return;
    this.#socket?.send(encodeReceipt(this.#epoch, this.#markers));
    this.#markers.clear();
  }

  #onMessage(bytes: Buffer, start: number, end: number): void {
    const frames = new ProtoReader(bytes, start, end);
    while (frames.nextDelimited()) this.#handleFrame(bytes, frames.nested());
  }

  #handleFrame(bytes: Buffer, frame: ProtoReader): void {
    let id = 0;
    while (frame.next()) {
      switch (frame.field) {
        case SERVER.id:
          id = frame.value;
          break;
        case SERVER.commit:
          this.#handleResponse(id, 'commit', '');
          break;
        case SERVER.error:
          this.#handleResponse(id, 'error', readReason(frame.nested()));
          break;
        case SERVER.result: {
          const waiting = this.#pendingCalls.get(id);
          this.#pendingCalls.delete(id);
          waiting?.onResult(bytes, frame.value, frame.until);
          break;
        }
        case SERVER.ready:
          this.#handleReady(frame.nested());
          break;
        case SERVER.rows:
          this.#handleRows(bytes, frame.nested());
          break;
        case SERVER.receipts:
          if (this.#events.onRead !== undefined) this.#handleReceipts(frame.nested());
          break;
        case SERVER.typing:
          this.#events.onTyping?.();
          break;
        case SERVER.presence:
          this.#handlePresence(frame.nested());
          break;
        case SERVER.caughtUp:
          this.#onCaughtUp?.(readSyncToken(frame.nested()));
          break;
        case SERVER.ping:
          this.#socket?.send(PONG);
          break;
        case SERVER.auth:
          this.#scheduleRenewal(readExpiry(frame.nested()));
          break;
        default:
      }
    }
  }

  /**
   * Renews the token at a random point in the first half of its lifetime. Unlike real users, load clients all sign in
   * within the same second, so they would otherwise all renew at once.
   */
  #scheduleRenewal(expiresInMs: number): void {
    if (this.#events.onExpiring !== undefined) return this.#events.onExpiring();
    this.#renewTimer = setTimeout(
      () => void this.#renew?.().then((token) => this.#socket?.send(encodeAuth(token))),
      (Math.random() * expiresInMs) / 2,
    );
  }

  #handleResponse(id: number, outcome: 'commit' | 'error', reason: string): void {
    const answer = this.#pendingSends.get(id);
    this.#pendingSends.delete(id);
    answer?.(outcome, reason);
    this.#pendingCalls.get(id)?.onError(reason);
    this.#pendingCalls.delete(id);
  }

  #handleReady(ready: ProtoReader): void {
    while (ready.next()) if (ready.field === 11) this.#epoch = ready.value;
    this.#onReady?.();
  }

  #handleRows(bytes: Buffer, rows: ProtoReader): void {
    while (rows.next()) {
      const item = rows.nested();
      let conversation = '';
      while (item.next()) {
        if (item.field === 1) conversation = item.text();
        else if (item.field === 4) this.#handleRow(bytes, conversation, item.nested());
      }
    }
  }

  #handleReceipts(receipts: ProtoReader): void {
    let conversation = '';
    while (receipts.next())
      if (receipts.field === 1) conversation = receipts.text();
      else if (receipts.field === 2)
        for (const peer = receipts.nested(); peer.next();)
          if (peer.field === 3) this.#events.onRead?.(conversation, peer.value);
  }

  #handlePresence(update: ProtoReader): void {
    while (update.next()) {
      const user = update.nested();
      let [userId, status] = ['', ''];
      while (user.next())
        if (user.field === 1) userId = user.text();
        else if (user.field === 2) status = user.text();
      this.#events.onPresence?.(userId, status);
    }
  }

  #handleRow(bytes: Buffer, conversation: string, row: ProtoReader): void {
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
    this.#markers.set(conversation, sequence);
    this.#events.onRow(conversation, sequence, text);
  }
}

function readExpiry(warning: ProtoReader): number {
  while (warning.next()) if (warning.field === 1) return warning.value;
  return 0;
}

function readSyncToken(caughtUp: ProtoReader): string {
  while (caughtUp.next()) if (caughtUp.field === 1) return caughtUp.text();
  return '';
}

function readReason(error: ProtoReader): string {
  while (error.next()) if (error.field === 2) return error.text();
  return '';
}
