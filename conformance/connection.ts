/** A live connection for use in a case. It sends requests and waits for frames, always with a timeout. */
import { randomUUID } from 'node:crypto';
import type { Down, Ended, Json, Line, Opening } from './carriers/carrier.ts';

const WAIT_MS = 10_000;

interface Wait {
  readonly isWanted: (frame: Down) => boolean;
  readonly found: (frame: Down) => void;
}

export interface SeenRow {
  readonly sequence: number;
  readonly body: string | undefined;
}

export class Connection {
  readonly frames: Down[] = [];
  readonly outboxId: string = randomUUID();
  readonly #line: Line;
  readonly #waits = new Set<Wait>();
  readonly #ended: Promise<Ended>;
  #lastId = 1;
  readonly #lastSent = new Map<string, number>();

  constructor(open: (opening: Opening) => Line, token: string, first: Json | undefined) {
    let ended: (how: Ended) => void = () => undefined;
    this.#ended = new Promise((resolve) => {
      ended = resolve;
    });
    const listener = { frame: (frame: Down) => this.#received(frame), ended };
    this.#line = open({ first: first && { id: 1, ...first }, token, listener });
  }

  /** The latest sync token, which covers everything received so far. */
  get syncToken(): string {
    const last = this.frames.findLast(({ token, caughtUp }) => token ?? caughtUp);
    return last?.token?.syncToken ?? last?.caughtUp?.syncToken ?? '';
  }

  get epoch(): number {
    return this.frames.find(({ ready }) => ready)?.ready?.epoch ?? 0;
  }

  /** Resolves when the connection has ended. Fails if it stays open. */
  ended(withinMs: number = WAIT_MS): Promise<Ended> {
    return inTime(this.#ended, withinMs, 'the connection to close');
  }

  /** Sends a frame and returns its single reply. */
  ask(frame: Json): Promise<Down> {
    const id = ++this.#lastId;
    this.tell({ id, ...frame });
    const what = `the reply to ${JSON.stringify(frame).slice(0, 80)}`;
    return this.until((answer) => answer.id === id, what);
  }

  tell(frame: Json): void {
    this.#line.send(frame);
  }

  /** Sends a text through this connection's outbox, following the previous send. */
  say(to: string, text: string): Promise<Down> {
    const after = this.#lastSent.get(to) ?? 0;
    this.#lastSent.set(to, after + 1);
    const clientMessageId = randomUUID();
    const body = { message: { text: { body: text } } };
    const place = { outboxId: this.outboxId, clientSeq: after + 1, after };
    return this.ask({ send: { to, ...place, clientMessageId, body } });
  }

  /** Returns the first matching frame, waiting for one if necessary. Fails on timeout. */
  until(
    isWanted: (frame: Down) => boolean,
    what: string,
    withinMs: number = WAIT_MS,
  ): Promise<Down> {
    const known = this.frames.find(isWanted);
    if (known !== undefined) return Promise.resolve(known);
    let wait: Wait | undefined;
    const coming = new Promise<Down>((found) => {
      wait = { isWanted, found };
      this.#waits.add(wait);
    });
    const ended = this.#ended.then(({ code, reason }) => {
      throw new Error(`the connection closed with ${code} ${reason} while waiting for ${what}`);
    });
    return inTime(Promise.race([coming, ended]), withinMs, what).finally(() => {
      if (wait !== undefined) this.#waits.delete(wait);
    });
  }

  /** Returns all pushed rows of a conversation, in arrival order. */
  rows(conversationId: string): SeenRow[] {
    return this.frames
      .flatMap(({ rows }) => rows?.items ?? [])
      .filter((item) => item.conversationId === conversationId)
      .flatMap(({ rows }) => rows)
      .map(({ sequence, body }) => ({ sequence, body: body?.message?.text?.body }));
  }

  async row(conversationId: string, sequence: number): Promise<void> {
    await this.until(
      ({ rows }) =>
        rows?.items.some(
          (item) =>
            item.conversationId === conversationId &&
            item.rows.some((row) => row.sequence === sequence),
        ) ?? false,
      `row ${sequence} of ${conversationId}`,
    );
  }

  cut(): void {
    this.#line.cut();
  }

  #received(frame: Down): void {
    this.frames.push(frame);
    if (frame.ping !== undefined) this.tell({ pong: {} });
    for (const wait of this.#waits) if (wait.isWanted(frame)) wait.found(frame);
  }
}

export async function inTime<T>(what: Promise<T>, ms: number, name: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, fail) => {
    timer = setTimeout(() => fail(new Error(`timed out after ${ms} ms waiting for ${name}`)), ms);
  });
  return Promise.race([what, late]).finally(() => clearTimeout(timer));
}
