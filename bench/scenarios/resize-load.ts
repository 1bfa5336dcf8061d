/** The load of the `resize` scenario: pairs of users who send varied text and keep track of every acknowledgement. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchTexts, type Account } from '../../tests/harness/users/accounts.ts';
import { round } from '../load/fleet.ts';
import { Histogram } from '../load/histogram.ts';
import { LoadClient } from '../load/load-client.ts';
import { now } from '../load/load.ts';
import type { Report } from '../options.ts';
import { generateText } from '../load/words.ts';
import { toDirectTarget } from '../load/send-load.ts';

/** Generating text is slow, so messages combine a unique key with one of this many texts. */
const TEXTS = 4096;
const KEY_BYTES = 8;
const FILL_WINDOW = 4;
const RETRY_MS = 20;
const SETTLE_MS_MAX = 15_000;
const PUSH_MS_MAX = 5_000;
const POLL_MS = 50;
const READERS = 4;

type ServerAddresses = Parameters<LoadClient['connect']>[0];

export class ResizeLoad {
  readonly #users: readonly Account[];
  readonly #clients: readonly LoadClient[];
  readonly #texts: readonly string[];
  /** For each pair, the serial numbers of its acknowledged messages, in order. */
  readonly #acknowledged: readonly number[][];
  readonly #failures: Record<string, number> = {};
  #serial = 0;
  #pending = 0;
  #pushed = 0;
  #closed = 0;
  #ack = new Histogram();
  #slowestMs = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Each even-numbered user sends to the next user. */
  constructor(users: readonly Account[], bytes: number) {
    this.#users = users;
    this.#texts = Array.from(
      { length: TEXTS },
      () => `${generateText(Math.max(1, bytes - KEY_BYTES)).slice(0, -1)}.`,
    );
    this.#acknowledged = Array.from({ length: users.length / 2 }, () => []);
    this.#clients = users.map(
      (_, user) =>
        new LoadClient({ onRow: () => (this.#pushed += user % 2), closed: () => this.#closed++ }),
    );
  }

  async connect(server: ServerAddresses): Promise<void> {
    await Promise.all(
      this.#clients.map((client, user) => {
        // Senders use all nodes in turn, and a receiver uses a different node than its sender.
        const turn = Math.ceil(user / 2);
        return client.connect(server, this.#users[user] as Account, { marks: true, turn });
      }),
    );
  }

  /** Stores this many messages as fast as the cluster accepts them. Rejected sends are repeated and not counted. */
  async fill(messages: number): Promise<void> {
    let left = messages;
    const sendAll = async (pair: number): Promise<void> => {
      while (left-- > 0)
        while ((await new Promise((done) => this.#send(pair, done))) !== undefined) {
          if (this.#closed > 0) throw new TypeError('a connection closed while storing messages');
          await sleep(RETRY_MS);
        }
    };
    const pairs = this.#acknowledged.length;
    await Promise.all(Array.from({ length: pairs * FILL_WINDOW }, (_, i) => sendAll(i % pairs)));
  }

  /** Starts an open loop. Latency counts from the scheduled time of each send. */
  start(ratePerSecond: number): void {
    const beganMs = now();
    let sent = 0;
    this.#timer = setInterval(() => {
      for (; sent < ((now() - beganMs) * ratePerSecond) / 1000; sent++) {
        const dueMs = beganMs + (sent * 1000) / ratePerSecond;
        this.#send(sent % this.#acknowledged.length, (failure) => {
          if (failure !== undefined) this.#failures[failure] = (this.#failures[failure] ?? 0) + 1;
          this.#ack.add((now() - dueMs) * 1000);
          this.#slowestMs = Math.max(this.#slowestMs, now() - dueMs);
        });
      }
    }, 1);
  }

  /** Returns the latency of the sends that completed since the previous call. */
  takeLatency(): { readonly slowestSendMs: number; readonly ackMs: Report } {
    const latency = { slowestSendMs: round(this.#slowestMs), ackMs: this.#ack.summary() };
    this.#ack = new Histogram();
    this.#slowestMs = 0;
    return latency;
  }

  /** Stops sending and waits for the outstanding responses and pushes. */
  async finish(): Promise<Report> {
    clearInterval(this.#timer);
    await waitAtMost(SETTLE_MS_MAX, () => this.#pending === 0);
    const acknowledged = this.#acknowledged.flat().length;
    await waitAtMost(PUSH_MS_MAX, () => this.#pushed >= acknowledged);
    const failures = { ...this.#failures, ...(this.#pending > 0 && { UNANSWERED: this.#pending }) };
    const sum = (of: (client: LoadClient) => number): number =>
      this.#clients.reduce((total, client) => total + of(client), 0);
    return {
      acknowledged,
      failedSends: Object.values(failures).reduce((total, count) => total + count, 0),
      failures,
      closed: this.#closed,
      lost: Math.max(0, acknowledged - this.#pushed),
      duplicates: sum((client) => client.duplicates),
      disorder: sum((client) => client.disorder),
    };
  }

  close(): void {
    clearInterval(this.#timer);
    for (const client of this.#clients) client.close();
  }

  /** Reads all conversations through these nodes, and counts the acknowledged messages that are missing or changed. */
  async countNotInHistory(nodeUrls: readonly string[]): Promise<number> {
    let missing = 0;
    const pairs = this.#acknowledged.entries();
    const read = async (): Promise<void> => {
      for (const [pair, serials] of pairs) {
        const url = nodeUrls[pair % nodeUrls.length] ?? '';
        const sender = this.#users[2 * pair] as Account;
        const stored = new Set(await fetchTexts(url, sender, this.#getTarget(pair)));
        missing += serials.filter((serial) => !stored.has(this.#getText(serial))).length;
      }
    };
    await Promise.all(Array.from({ length: READERS }, read));
    return missing;
  }

  #send(pair: number, done: (failure: string | undefined) => void): void {
    const serial = this.#serial++;
    const text = Buffer.from(this.#getText(serial));
    this.#pending++;
    this.#clients[2 * pair]?.send(this.#getTarget(pair), text, (outcome, reason) => {
      this.#pending--;
      if (outcome === 'commit') this.#acknowledged[pair]?.push(serial);
      done(outcome === 'commit' ? undefined : reason);
    });
  }

  #getTarget(pair: number): string {
    return toDirectTarget(this.#users[2 * pair + 1]);
  }

  #getText(serial: number): string {
    return `${serial.toString(36).padStart(KEY_BYTES - 1, '0')} ${this.#texts[serial % TEXTS]}`;
  }
}

async function waitAtMost(ms: number, isDone: () => boolean): Promise<void> {
  const deadline = now() + ms;
  while (!isDone() && now() < deadline) await sleep(POLL_MS);
}
