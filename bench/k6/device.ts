/**
 * A device with a live connection. Handles pipelined sends (with outbox numbers), commits, rows and delivery markers.
 * The text of each message starts with the time it was sent.
 */
import { clearInterval, setInterval } from 'k6/timers';
import {
  ackMs,
  deliveries,
  disorder,
  duplicates,
  endToEndMs,
  abortOnRejection,
  sends,
} from './metrics.ts';
import {
  HELLO_ID,
  type Connection,
  type Connector,
  type Row,
  type ServerFrame,
} from './transport.ts';
import { FILLING } from './environment.ts';

const MARKS_PERIOD_MS = 100;

export interface DeviceEvents {
  readonly onReady: () => void;
  /** Called when a send is committed. */
  readonly onCommit: () => void;
}

export class Device {
  readonly #transport: Connection;
  readonly #events: DeviceEvents;
  readonly #outboxId = crypto.randomUUID();
  readonly #sentAt = new Map<number, number>();
  readonly #clientSeqs = new Map<string, number>();
  readonly #heads = new Map<string, number>();
  readonly #markers = new Map<string, number>();
  readonly #markersTimer: number;
  #nextId = HELLO_ID + 1;
  #epoch = 0;

  constructor(open: Connector, token: string, events: DeviceEvents) {
    this.#events = events;
    this.#transport = open(token, (frame) => this.#onFrame(frame));
    this.#markersTimer = setInterval(() => this.#reportMarkers(), MARKS_PERIOD_MS);
  }

  send(to: string): void {
    const id = this.#nextId++;
    const after = this.#clientSeqs.get(to) ?? 0;
    const clientSeq = after + 1;
    this.#clientSeqs.set(to, clientSeq);
    const now = Date.now();
    this.#sentAt.set(id, now);
    const send = {
      to,
      outboxId: this.#outboxId,
      clientSeq,
      ...(after === 0 ? {} : { after }),
      clientMessageId: crypto.randomUUID(),
      body: { message: { text: { body: `${now} ${FILLING}` } } },
    };
    this.#transport.send({ id, send });
  }

  /** In groups of 100 or more members, the server only sends message bodies to devices that have the group in focus. */
  focus(conversation: string): void {
    this.#transport.send({ focus: { conversations: [conversation] } });
  }

  close(): void {
    clearInterval(this.#markersTimer);
    this.#transport.close();
  }

  #onFrame(frame: ServerFrame): void {
    if (frame.ready !== undefined) {
      this.#epoch = Number(frame.ready.epoch ?? 0);
      this.#events.onReady();
    } else if (frame.commit !== undefined || frame.error !== undefined) this.#onResponse(frame);
    else if (frame.ping !== undefined) this.#transport.send({ pong: {} });
    for (const item of frame.rows?.items ?? [])
      for (const row of item.rows) this.#onRow(item.conversationId, row);
  }

  #onResponse(frame: ServerFrame): void {
    const id = Number(frame.id ?? 0);
    const sentAt = this.#sentAt.get(id);
    if (sentAt === undefined) return;
    this.#sentAt.delete(id);
    if (frame.commit !== undefined) {
      ackMs.add(Date.now() - sentAt);
      sends.add(1);
      this.#events.onCommit();
    } else abortOnRejection(frame.error?.reason ?? '');
  }

  #onRow(conversation: string, row: Row): void {
    const sequence = Number(row.sequence ?? 0);
    const head = this.#heads.get(conversation) ?? 0;
    if (sequence <= head) duplicates.add(1);
    // Sequence numbers are contiguous within a conversation, so a jump without a gap frame means that rows were lost.
    else if (head > 0 && sequence !== head + 1) disorder.add(1);
    this.#heads.set(conversation, Math.max(head, sequence));
    this.#markers.set(conversation, sequence);
    const sentAt = Number.parseInt(row.body?.message?.text?.body ?? '', 10);
    if (Number.isNaN(sentAt)) return;
    deliveries.add(1);
    endToEndMs.add(Date.now() - sentAt);
  }

  #reportMarkers(): void {
    if (this.#markers.size === 0) return;
    const delivered = [...this.#markers].map(([conversationId, sequence]) => ({
      conversationId,
      epoch: this.#epoch,
      sequence,
    }));
    this.#markers.clear();
    this.#transport.send({ receipt: { delivered } });
  }
}
