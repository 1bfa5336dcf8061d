/**
 * The outbox holds everything that a user sends until the server has received it exactly once and in order, even if the
 * network, server or device fails. Each item is called a send. Messages, edits, removals and reactions are all sends.
 *
 * The lifecycle of a send is saving → queued → numbering → in-flight → settled:
 *
 * - `saving`: its entry is being written to local storage.
 * - `queued`: it is waiting for its turn, for a connection, or for a pending message that it refers to. It times out
 *   after a day. Its content is encrypted when it reaches the front of the queue.
 * - `numbering`: it has been assigned a client sequence number, which is being written to local storage.
 * - `in-flight`: it has been transmitted. It settles if the server accepts it and fails if the server rejects it. If
 *   there is no response, or the response asks for a retry, it is queued again with the same number.
 * - `failed`: it is waiting for the user to either retry it, which queues it again, or cancel it, which removes it.
 * - settled: it has left the outbox. Its message is written to the cache, and then its entry is removed.
 *
 * A plaintext send that has nothing to wait for is saved and numbered in one transaction (`numberUnsaved`).
 *
 * Three rules prevent duplicates. First, nothing is transmitted until its number is durable. Second, a number always
 * refers to the same content, so the server can recognize a retry. Third, if a send might already be on the server
 * under another number, it is checked against the conversation's rows before it is transmitted (doubtful-sends.ts).
 *
 * This is a pure state machine: it takes events and returns effects, and does not use a clock, storage or the network.
 * Its driver (outbox.ts) performs the effects in order and reports back. Each conversation has a lane (outbox-lane.ts),
 * which decides what to transmit next and which number to use.
 */
import type { Key, SendState } from '../message-interface.ts';
import type { ConversationId } from '../protocol/contract.ts';
import type { EventContext } from '../host.ts';
import type { OwnTable, StorePut } from '../storage/store-port.ts';
import { DoubtfulSends } from './doubtful-sends.ts';
import { HeldSends } from './held-sends.ts';
import { OutboxState } from './outbox-state.ts';
import {
  type Failure,
  type OutboxEntry,
  toBody,
  toPut,
  toRemoval,
  getDependencies,
  withContent,
} from './outbox-entry.ts';
import type { OutboxEffect, OutboxEvent, EncryptResult } from './outbox-events.ts';
import { RESPONSE_MS_MAX, COMPARISONS_MAX, IN_FLIGHT_MAX, OutboxLane } from './outbox-lane.ts';
import {
  isCancellable,
  isOverdue,
  isRewritable,
  type PendingSend,
  createPendingSend,
  toSendState,
  requeueSend,
} from './pending-send.ts';
import { ResponseHandler } from './response-handler.ts';

export const ENTRIES_MAX = 10_000;

/** `retry()` sends the message in plaintext, so only a UI that explains this cause should offer it. */
const NOT_ENCRYPTED: Failure = {
  reason: 'ENCRYPTION_MISMATCH',
  retryable: false,
  metadata: { cause: 'not_encrypted' },
  message: 'the message was held for encryption, but the conversation is not encrypted',
};

export class OutboxMachine {
  readonly #contents = new OutboxState();
  readonly #responses = new ResponseHandler(this.#contents);
  readonly #doubtful = new DoubtfulSends(this.#contents);
  readonly held: HeldSends = new HeldSends(this.#contents);
  #isLive = false;
  /** True if the server has reported its time since the client started. */
  #wasLive = false;

  step(event: OutboxEvent, moment: EventContext): readonly OutboxEffect[] {
    const contents = this.#contents;
    contents.effects = [];
    this.#handle(event, moment);
    if (contents.ready.size > 0) this.#runLanes(moment);
    return contents.effects;
  }

  /**
   * Assigns a number to a plaintext send that was just added, unless the send has to wait. Returns the writes that
   * store its entry and its number. Once they are durable, the driver reports `numbered` instead of `saved`.
   */
  numberUnsaved(key: Key, monotonicMs: number): StorePut<OwnTable>[] | undefined {
    const send = this.#contents.sends.get(key);
    if (send?.step !== 'saving' || !this.#isLive || this.size > IN_FLIGHT_MAX) return undefined;
    const { entry } = send;
    const lane = this.#contents.getLane(entry.conversationId);
    if (lane.isHeld || lane.sends.length > 1 || getDependencies(entry).length > 0) return undefined;
    send.step = 'queued';
    send.entry = { ...entry, body: toBody(entry.action) };
    if (lane.pick(1, monotonicMs).length > 0) return [toPut(send.entry), lane.put()];
    send.step = 'saving';
    send.entry = entry;
    return undefined;
  }

  get isLive(): boolean {
    return this.#isLive;
  }

  get size(): number {
    return this.#contents.sends.size;
  }

  get outboxId(): string {
    return this.#contents.outboxId;
  }

  entry(key: Key): OutboxEntry | undefined {
    return this.#contents.sends.get(key)?.entry;
  }

  getState(key: Key): SendState | undefined {
    const send = this.#contents.sends.get(key);
    return send === undefined ? undefined : toSendState(send);
  }

  isRewritable(key: Key): boolean {
    const send = this.#contents.sends.get(key);
    return send !== undefined && isRewritable(send);
  }

  /** Returns the entries in creation order. */
  getEntries(conversationId: ConversationId): readonly OutboxEntry[] {
    return this.#contents.lanes.get(conversationId)?.sends.map(({ entry }) => entry) ?? [];
  }

  /** Returns the conversations that have at least one entry in the outbox. */
  conversations(): readonly ConversationId[] {
    return [...this.#contents.lanes.values()]
      .filter(({ sends }) => sends.length > 0)
      .map(({ conversationId }) => conversationId);
  }

  /** Returns the monotonic time at which `tick` may next have work to do, or undefined if no timer is needed. */
  nextTickMs(): number | undefined {
    let next = Number.POSITIVE_INFINITY;
    for (const lane of this.#contents.lanes.values())
      next = Math.min(next, lane.nextTickMs(this.#isLive));
    return Number.isFinite(next) ? next : undefined;
  }

  #handle(event: OutboxEvent, moment: EventContext): void {
    switch (event.is) {
      case 'loaded':
        return this.#onLoaded(event, moment);
      case 'added':
        return this.#add(event.entry, true, moment);
      case 'returned':
        this.#add(event.entry, false, moment);
        return this.#contents.store([toPut(event.entry)]);
      case 'saved':
        return this.#onSaved(event.key);
      case 'uploaded':
        return this.#onUploaded(event);
      case 'sealed':
        return this.#onEncrypted(event.results);
      case 'numbered':
        return this.#onNumbered(event.keys, moment);
      case 'cached':
        // Save the lane's current state, because later sends may have been assigned sequence numbers in the meantime.
        return this.#contents.store([
          toRemoval(event.entry),
          this.#contents.getLane(event.entry.conversationId).put(),
        ]);
      case 'connected':
        return this.#onConnect(event.serverMs, moment);
      case 'disconnected':
        return this.#onDisconnect();
      case 'held': {
        const lane = this.#contents.getLane(event.conversationId);
        lane.isHeld = event.isHeld;
        this.#contents.ready.add(lane);
        return;
      }
      case 'tick':
        return this.#tick(moment);
      case 'retry':
        return this.#retry(event, moment);
      case 'cancel':
        return this.#cancel(event.key);
      case 'committed':
      case 'refused':
      case 'appeared':
        return this.#responses.take(event, moment);
      case 'compared':
      case 'unreadable':
      case 'not-compared':
      case 'listed':
        return this.#doubtful.take(event, moment);
    }
  }

  #onLoaded(event: Extract<OutboxEvent, { is: 'loaded' }>, moment: EventContext): void {
    const contents = this.#contents;
    contents.outboxId = event.outboxId;
    contents.isNew = event.isNew;
    // Lanes that belong to a previous outbox are reset, but their sends keep the sequence numbers that they were
    // assigned.
    for (const lane of event.lanes)
      if (lane.outboxId === event.outboxId)
        contents.lanes.set(lane.conversationId, new OutboxLane(lane, event.isNew));
    for (const entry of event.entries) {
      this.#add(entry, false, moment);
      // The lane may have been saved before this sequence number was assigned.
      if (entry.number !== undefined) contents.getLane(entry.conversationId).reserve(entry.number);
    }
    // A message may have been abandoned just before the last run ended, leaving behind sends that refer to it.
    for (const send of contents.sends.values())
      if (send.step !== 'failed' && contents.isOrphan(send))
        contents.fail(send, { reason: 'CANCELED', retryable: false });
    contents.markAllReady();
  }

  /** `isNew` is true if the entry was just created, and false if it is left over from an earlier run. */
  #add(entry: OutboxEntry, isNew: boolean, moment: EventContext): void {
    const isDated = !isNew || this.#wasLive;
    this.#contents.add(createPendingSend(entry, { isNew, isDated }, moment));
  }

  #onSaved(key: Key): void {
    const send = this.#contents.sends.get(key);
    if (send?.step !== 'saving') return;
    this.#contents.setStep(send, 'queued');
    this.#contents.ready.add(this.#contents.getLane(send.entry.conversationId));
  }

  #onUploaded({ key, result }: Extract<OutboxEvent, { is: 'uploaded' }>): void {
    const contents = this.#contents;
    const send = contents.sends.get(key);
    if (send?.step !== 'queued' || send.entry.action.is !== 'message') return;
    if ('reason' in result) return contents.fail(send, result);
    const { hasFiles: _hasFiles, ...entry } = send.entry;
    const { content } = send.entry.action;
    const others = (content.attachments ?? []).filter(({ mediaId }) => mediaId !== '');
    const action = withContent(entry.action, { ...content, attachments: [...others, ...result] });
    send.entry = { ...entry, action };
    contents.store([toPut(send.entry)]);
    contents.setStep(send, 'queued');
    contents.ready.add(contents.getLane(entry.conversationId));
  }

  #onEncrypted(results: readonly EncryptResult[]): void {
    for (const { entry, sealed, action = entry.action } of results) {
      const send = this.#contents.sends.get(entry.key);
      if (send === undefined) continue;
      send.isSealing = false;
      this.#contents.ready.add(this.#contents.getLane(entry.conversationId));
      // Skip the send if it failed in the meantime, since its content may have been changed.
      if (send.step !== 'queued' || send.entry.action !== entry.action) continue;
      if (sealed === undefined) send.entry = { ...send.entry, action };
      else if ('reason' in sealed) this.#contents.fail(send, sealed);
      else if (send.entry.mustEncrypt && !sealed.sealed && !sealed.delete) {
        send.entry = { ...send.entry, mustEncrypt: false };
        this.#contents.fail(send, NOT_ENCRYPTED);
      } else send.entry = { ...send.entry, action, body: sealed };
    }
  }

  #onNumbered(keys: readonly Key[], moment: EventContext): void {
    const entries: OutboxEntry[] = [];
    for (const key of keys) {
      const send = this.#contents.sends.get(key);
      // The send was cancelled or settled while its sequence number was being saved.
      if (send?.step !== 'numbering') continue;
      // A send loses its sequence number if it has to be re-encrypted.
      const isGoing = this.#isLive && send.entry.number !== undefined;
      if (isGoing) {
        send.sentAtMs = moment.monotonicMs;
        send.hasLeft = true;
        entries.push(send.entry);
      }
      this.#contents.setStep(send, isGoing ? 'in-flight' : 'queued');
    }
    if (entries.length > 0) this.#contents.effects.push({ is: 'transmit', entries });
  }

  #onConnect(serverMs: number, moment: EventContext): void {
    this.#isLive = true;
    this.#wasLive = true;
    for (const lane of this.#contents.lanes.values()) lane.connected(serverMs, moment);
    this.#expire(moment);
    this.#contents.markAllReady();
  }

  /** We no longer know the outcome of any in-flight sends. They are retransmitted after reconnecting, oldest first. */
  #onDisconnect(): void {
    this.#isLive = false;
    for (const send of this.#contents.sends.values())
      if (send.step === 'in-flight') this.#contents.setStep(send, 'queued');
    for (const lane of this.#contents.lanes.values()) {
      lane.isSettling = false;
      lane.isComparing = false;
    }
  }

  #tick(moment: EventContext): void {
    for (const lane of this.#contents.lanes.values())
      if (lane.notBeforeMs <= moment.monotonicMs) lane.notBeforeMs = 0;
    for (const send of this.#contents.sends.values())
      if (send.step === 'in-flight' && moment.monotonicMs - send.sentAtMs >= RESPONSE_MS_MAX)
        this.#contents.setStep(send, 'queued');
    this.#expire(moment);
    this.#contents.markAllReady();
  }

  #expire(moment: EventContext): void {
    for (const send of this.#contents.sends.values())
      if (isOverdue(send, moment))
        this.#contents.fail(send, { reason: 'DEADLINE', retryable: true });
  }

  #retry(event: Extract<OutboxEvent, { is: 'retry' }>, moment: EventContext): void {
    const send = this.#contents.sends.get(event.key);
    if (send?.step !== 'failed' || this.#contents.isOrphan(send)) return;
    requeueSend(send, event, { ...moment, isDated: this.#wasLive });
    this.#contents.store([toPut(send.entry), ...(event.anew?.alongside ?? [])]);
    this.#contents.setStep(send, 'queued');
    this.#contents.ready.add(this.#contents.getLane(send.entry.conversationId));
  }

  #cancel(key: Key): void {
    const send = this.#contents.sends.get(key);
    if (send === undefined || !isCancellable(send)) return;
    const lane = this.#contents.remove(send);
    this.#contents.store([toRemoval(send.entry)]);
    this.#contents.effects.push({ is: 'cancelled', entry: send.entry });
    // Fail any sends that depend on this one, because they can never be transmitted now.
    for (const other of lane.sends)
      if (getDependencies(other.entry).includes(key))
        this.#contents.fail(other, { reason: 'CANCELED', retryable: false });
  }

  /**
   * Gives each ready conversation a turn to transmit its sends or check them against the server's rows, subject to the
   * global limits. If no capacity is available, the conversation keeps its place in the queue. A conversation with
   * in-flight sends becomes ready again when their responses arrive.
   */
  #runLanes(moment: EventContext): void {
    const { ready, lanes } = this.#contents;
    const line = [...ready];
    ready.clear();
    // All conversations are marked as ready again when the client reconnects.
    if (!this.#isLive) return;
    const unsealed: PendingSend[] = [];
    let sends = IN_FLIGHT_MAX;
    let comparisons = COMPARISONS_MAX;
    for (const lane of lanes.values()) {
      sends -= lane.inFlightCount;
      if (lane.isComparing) comparisons -= 1;
    }
    for (const lane of line) {
      if (lane.isHeld) continue;
      if (lane.doubtful.length > 0) {
        if (!lane.canCompare(moment.monotonicMs)) continue;
        if (comparisons > 0) this.#doubtful.compare(lane);
        else ready.add(lane);
        comparisons -= 1;
      } else if (sends > 0) {
        unsealed.push(...lane.listUnencrypted(sends, moment.monotonicMs));
        sends -= this.#transmit(lane, sends, moment);
      } else if (lane.sends.some(({ step }) => step === 'queued')) ready.add(lane);
    }
    for (const each of unsealed) each.isSealing = true;
    // This effect must come last, so that its results are not saved before the sequence numbers that were just
    // assigned.
    if (unsealed.length > 0)
      this.#contents.effects.push({ is: 'seal', entries: unsealed.map(({ entry }) => entry) });
  }

  /** Assigns sequence numbers to up to `space` eligible sends. They are transmitted once those numbers are durable. */
  #transmit(lane: OutboxLane, space: number, moment: EventContext): number {
    const picked = lane.pick(space, moment.monotonicMs);
    if (picked.length > 0)
      this.#contents.store(
        [...picked.map(({ entry }) => toPut(entry)), lane.put()],
        picked.map(({ entry }) => entry.key),
      );
    return picked.length;
  }
}
