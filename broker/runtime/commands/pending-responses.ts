/**
 * A shard's pending responses, in log order. The response to a command is sent when its entry is applied. If the
 * leader's term ends before that happens, the outcome is unknown, because the entry may still be committed under
 * another leader.
 */
import { invariant } from '../../../core/invariant.ts';
import type { ErrorFields } from '../../../core/wire/link-payload.ts';

/** The response to an applied command. This object is reused, so callbacks must read it before they return. */
export interface CommitResponse {
  shard: number;
  /** The conversation ID, or the user ID for an account command. */
  key: Uint8Array;
  sequence: number;
  timeMs: number;
  replayed: boolean;
  /** The number of recipients who do not have a connected device. */
  queued: number;
  index: number;
  head: number;
}

/** Receives responses to commands. This can be a gateway's Link, the courier, or the store itself. */
export interface Responder {
  onCommit(request: number, answer: CommitResponse): void;
  refused(request: number, rejection: ErrorFields): void;
}

/** A response handler that only needs to know whether the command succeeded. */
export interface SimpleResponder {
  onCommit(request: number): void;
  refused(request: number): void;
}

/** A pending response. `bytes` is how much of the budget the command uses. */
export interface PendingResponse {
  readonly command: Uint8Array;
  readonly answerer: Responder;
  readonly request: number;
  readonly bytes: number;
}

const COMPACT_AT = 4096;

/**
 * The commands that are waiting for a response, oldest first. Commands that are already in the log come before those
 * that have not been proposed yet. The backing arrays are reused once they are empty, which avoids allocating an object
 * for each send and resizing the arrays for each batch.
 */
export class PendingResponses {
  readonly #commands: (Uint8Array | undefined)[] = [];
  readonly #responders: (Responder | undefined)[] = [];
  readonly #requests: number[] = [];
  readonly #bytes: number[] = [];
  /** The log positions of the proposed commands. */
  readonly #indexes: number[] = [];
  readonly #terms: number[] = [];
  #head = 0;
  /** The position of the first command that has not been proposed. */
  #proposed = 0;
  #end = 0;

  // Set by `take`. The code that sends the response clears `answerer`, so that a response is never sent twice.
  answerer: Responder | undefined;
  request = 0;
  bytes = 0;

  get size(): number {
    return this.#end - this.#head;
  }
  get toPropose(): number {
    return this.#end - this.#proposed;
  }

  add(command: Uint8Array, answerer: Responder, request: number, bytes: number): void {
    if (this.#head >= COMPACT_AT && this.#head * 2 > this.#end) this.#compact();
    const at = this.#end++;
    this.#commands[at] = command;
    this.#responders[at] = answerer;
    this.#requests[at] = request;
    this.#bytes[at] = bytes;
  }

  /** Returns the commands that have not been proposed yet. */
  getUnproposed(): Uint8Array[] {
    return this.#commands.slice(this.#proposed, this.#end) as Uint8Array[];
  }

  /** Marks the next `count` commands as appended to the log. The first newly proposed command has index `first`. */
  markProposed(first: number, term: number, count: number): void {
    for (let index = first; index < first + count; index++) {
      const at = this.#proposed++;
      this.#indexes[at] = index;
      this.#terms[at] = term;
    }
  }

  isNext(index: number, term: number): boolean {
    const at = this.#head;
    return at < this.#proposed && this.#indexes[at] === index && this.#terms[at] === term;
  }

  /**
   * Returns true if a response is pending for this entry, in which case the response is dequeued and stored in the
   * public fields.
   */
  take(index: number, term: number): boolean {
    const at = this.#head;
    if (at >= this.#proposed) return false;
    const due = this.#indexes[at] ?? 0;
    invariant(due >= index, 'answers.none-passed-over', () => ({ due, index }));
    if (due !== index || this.#terms[at] !== term) return false;
    this.answerer = this.#responders[at];
    this.request = this.#requests[at] ?? 0;
    this.bytes = this.#bytes[at] ?? 0;
    this.#commands[at] = undefined;
    this.#responders[at] = undefined;
    this.#head++;
    if (this.#head === this.#end) this.#head = this.#proposed = this.#end = 0;
    return true;
  }

  /** Removes and returns the commands that are in the log. */
  takeProposed(): PendingResponse[] {
    const due = this.#clear(this.#head, this.#proposed);
    this.#head = this.#proposed;
    return due;
  }

  /** Removes and returns the commands that have not been proposed. */
  takeUnproposed(): PendingResponse[] {
    const due = this.#clear(this.#proposed, this.#end);
    this.#end = this.#proposed;
    return due;
  }

  #clear(from: number, end: number): PendingResponse[] {
    const cleared: PendingResponse[] = [];
    for (let at = from; at < end; at++)
      cleared.push({
        command: this.#commands[at] as Uint8Array,
        answerer: this.#responders[at] as Responder,
        request: this.#requests[at] ?? 0,
        bytes: this.#bytes[at] ?? 0,
      });
    this.#commands.fill(undefined, from, end);
    this.#responders.fill(undefined, from, end);
    return cleared;
  }

  #compact(): void {
    const from = this.#head;
    const end = this.#end;
    for (const numbers of [this.#indexes, this.#terms, this.#requests, this.#bytes])
      numbers.copyWithin(0, from, end);
    for (const held of [this.#commands, this.#responders]) {
      held.copyWithin(0, from, end);
      held.fill(undefined, end - from);
    }
    this.#head = 0;
    this.#proposed -= from;
    this.#end -= from;
  }
}
