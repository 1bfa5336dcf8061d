/** A live connection for use in test cases. It sends requests and waits for frames, always with a timeout. */
import { randomUUID } from 'node:crypto';
import type { DownFrame, CloseInfo, Json, Line, OpenOptions } from './transports/transport.ts';

const WAIT_MS = 10_000;

interface Waiter {
  readonly matches: (frame: DownFrame) => boolean;
  readonly resolve: (frame: DownFrame) => void;
}

export interface ReceivedRow {
  readonly sequence: number;
  readonly body: string | undefined;
}

export class Connection {
  readonly frames: DownFrame[] = [];
  readonly outboxId: string = randomUUID();
  readonly #stream: Line;
  readonly #waiters = new Set<Waiter>();
  readonly #ended: Promise<CloseInfo>;
  #lastId = 1;
  readonly #lastSent = new Map<string, number>();

  constructor(open: (opening: OpenOptions) => Line, token: string, first: Json | undefined) {
    let onClose: (how: CloseInfo) => void = () => undefined;
    this.#ended = new Promise((resolve) => {
      onClose = resolve;
    });
    const listener = { onFrame: (frame: DownFrame) => this.#onFrame(frame), onClose };
    this.#stream = open({ first: first && { id: 1, ...first }, token, listener });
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
  waitForClose(withinMs: number = WAIT_MS): Promise<CloseInfo> {
    return withTimeout(this.#ended, withinMs, 'the connection to close');
  }

  /** Sends a frame and returns the reply. */
  request(frame: Json): Promise<DownFrame> {
    const id = ++this.#lastId;
    this.send({ id, ...frame });
    const what = `the reply to ${JSON.stringify(frame).slice(0, 80)}`;
    return this.waitFor((answer) => answer.id === id, what);
  }

  send(frame: Json): void {
    this.#stream.send(frame);
  }

  /** Sends a text message through this connection's outbox, chained to the previous send. */
  sendText(to: string, text: string): Promise<DownFrame> {
    const after = this.#lastSent.get(to) ?? 0;
    this.#lastSent.set(to, after + 1);
    const clientMessageId = randomUUID();
    const body = { message: { text: { body: text } } };
    const place = { outboxId: this.outboxId, clientSeq: after + 1, after };
    return this.request({ send: { to, ...place, clientMessageId, body } });
  }

  /** Returns the first matching frame, waiting for one if necessary. Fails on timeout. */
  waitFor(
    matches: (frame: DownFrame) => boolean,
    what: string,
    withinMs: number = WAIT_MS,
  ): Promise<DownFrame> {
    const known = this.frames.find(matches);
    if (known !== undefined) return Promise.resolve(known);
    let wait: Waiter | undefined;
    const coming = new Promise<DownFrame>((resolve) => {
      wait = { matches, resolve };
      this.#waiters.add(wait);
    });
    const ended = this.#ended.then(({ code, reason }) => {
      throw new Error(`the connection closed with ${code} ${reason} while waiting for ${what}`);
    });
    return withTimeout(Promise.race([coming, ended]), withinMs, what).finally(() => {
      if (wait !== undefined) this.#waiters.delete(wait);
    });
  }

  /** Returns all pushed rows of a conversation, in arrival order. */
  getRows(conversationId: string): ReceivedRow[] {
    return this.frames
      .flatMap(({ rows }) => rows?.items ?? [])
      .filter((item) => item.conversationId === conversationId)
      .flatMap(({ rows }) => rows)
      .map(({ sequence, body }) => ({ sequence, body: body?.message?.text?.body }));
  }

  async waitForRow(conversationId: string, sequence: number): Promise<void> {
    await this.waitFor(
      ({ rows }) =>
        rows?.items.some(
          (item) =>
            item.conversationId === conversationId &&
            item.rows.some((row) => row.sequence === sequence),
        ) ?? false,
      `row ${sequence} of ${conversationId}`,
    );
  }

  abort(): void {
    this.#stream.drop();
  }

  #onFrame(frame: DownFrame): void {
    this.frames.push(frame);
    if (frame.ping !== undefined) this.send({ pong: {} });
    for (const wait of this.#waiters) if (wait.matches(frame)) wait.resolve(frame);
  }
}

export async function withTimeout<T>(what: Promise<T>, ms: number, name: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, fail) => {
    timer = setTimeout(() => fail(new Error(`timed out after ${ms} ms waiting for ${name}`)), ms);
  });
  return Promise.race([what, late]).finally(() => clearTimeout(timer));
}
