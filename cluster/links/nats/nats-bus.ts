/** A thread's connection to NATS, which all of its Links share. It moves to another server when one fails. */
import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Msg, NatsConnection } from '@nats-io/transport-node';
import type { Timer } from '../../../core/clock.ts';
import { toErrorMessage } from '../../../core/errors.ts';
import {
  counter,
  gauge,
  type Logger,
  type MetricSample,
} from '../../../core/monitoring/observe.ts';
import type { PemBundle } from '../../../gateways/http/tls-certificate.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { connectNats, formatSubject, type NatsAccess } from './nats-access.ts';
import { INBOX_BYTES, TICK_MS, readToken, type Bus, type NatsTransport } from './nats-transport.ts';

/** The client buffers without limit, so Links write to their own sockets while the server has not confirmed this much. */
const UNCONFIRMED_BYTES_MAX = 4 * 1024 * 1024;
const CONFIRM_BYTES = UNCONFIRMED_BYTES_MAX / 16;
const RETRY_MS = 1000;

interface Session {
  readonly connection: NatsConnection;
  readonly inbox: string;
  unconfirmedBytes: number;
  isConfirming: boolean;
}

interface Outgoing {
  readonly subject: string;
  readonly message: Uint8Array;
  readonly written: (() => void) | undefined;
}

export class NatsBus implements Bus {
  readonly node: number;
  readonly transports: Map<number, NatsTransport> = new Map();
  readonly counts = { frames: 0, gaps: 0 };
  /** Used for the next connection. */
  certificates: PemBundle;
  readonly #log: Logger;
  readonly #timer: Timer = REAL_TIMERS.every(TICK_MS, () => {
    for (const transport of this.transports.values()) transport.tick();
  });
  #session: Session | undefined;
  #queue: Outgoing[] = [];
  #isStopped = false;
  #isDownLogged = false;

  constructor(access: NatsAccess, certificates: PemBundle, log: Logger) {
    this.node = access.node;
    this.certificates = certificates;
    this.#log = log;
    void this.#keepConnected(access);
  }

  get inbox(): string {
    return this.#session?.inbox ?? '';
  }

  hasRoom(bytes: number): boolean {
    const session = this.#session;
    if (session === undefined || session.unconfirmedBytes > UNCONFIRMED_BYTES_MAX) return false;
    return bytes <= (session.connection.info?.max_payload ?? 0);
  }

  /** The client writes after every callback, so this gathers the messages of a whole event loop iteration. */
  publish(subject: string, message: Uint8Array, written?: () => void): void {
    if (this.#session === undefined) return;
    this.#session.unconfirmedBytes += message.length;
    if (this.#queue.push({ subject, message, written }) === 1)
      REAL_TIMERS.soon(() => this.#flush());
  }

  metrics(): MetricSample[] {
    const links = [...this.transports.values()].filter(({ usesNats }) => usesNats).length;
    return [
      gauge('parley_node_nats_links', 'Links on which this node’s store sends through NATS', links),
      gauge(
        'parley_node_nats_links_down',
        'Links on which this node’s store sends directly, although both ends are configured for NATS',
        this.transports.size - links,
      ),
      counter(
        'parley_node_nats_frames_total',
        'Batches of records that this node’s store received through NATS',
        this.counts.frames,
      ),
      counter(
        'parley_node_nats_gaps_total',
        'Links that this node’s store closed because a batch of records was lost',
        this.counts.gaps,
      ),
    ];
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
    this.#flush();
    void this.#session?.connection.close();
  }

  #flush(): void {
    const [session, queue] = [this.#session, this.#queue];
    this.#queue = [];
    if (session === undefined) return;
    try {
      for (const { subject, message } of queue) session.connection.publish(subject, message);
      void this.#confirm(session);
    } catch {
      // The connection has just closed, or its limits have changed. The receivers notice the gaps.
      void session.connection.close();
    }
    for (const { written } of queue) written?.();
  }

  async #confirm(session: Session): Promise<void> {
    if (session.isConfirming) return;
    session.isConfirming = true;
    while (session.unconfirmedBytes >= CONFIRM_BYTES) {
      const bytes = session.unconfirmedBytes;
      // A failure also ends the session.
      await session.connection.flush().catch(() => undefined);
      session.unconfirmedBytes -= bytes;
    }
    session.isConfirming = false;
  }

  async #keepConnected(access: NatsAccess): Promise<void> {
    const { urls } = access;
    while (!this.#isStopped) {
      // A random choice spreads the clients of a failed server over all the others.
      const url = urls[randomInt(urls.length)] ?? '';
      const why = await connectNats(url, access, this.certificates).then(
        (connection) => this.#serve(connection, url),
        toErrorMessage,
      );
      if (!this.#isStopped && !this.#isDownLogged)
        this.#log.warn('NATS is unavailable, so links are direct: run parley doctor', { url, why });
      this.#isDownLogged = true;
      await sleep(RETRY_MS / 2 + randomInt(RETRY_MS), undefined, { ref: false });
    }
  }

  /** Resolves to the reason why the connection ended. */
  async #serve(connection: NatsConnection, url: string): Promise<string> {
    if (this.#isStopped) await connection.close();
    let cause: Error | undefined;
    if (!connection.isClosed()) {
      const inbox = randomBytes(INBOX_BYTES).toString('hex');
      connection.subscribe(formatSubject(this.node, inbox, '*'), {
        callback: (error, message) => {
          if (error === null) return this.#dispatch(message);
          cause = error;
          void connection.close();
        },
      });
      this.#log.info('connected to NATS', { url });
      this.#isDownLogged = false;
      this.#setSession({ connection, inbox, unconfirmedBytes: 0, isConfirming: false });
    }
    const error = await connection.closed();
    this.#setSession(undefined);
    return toErrorMessage(cause ?? error ?? 'the connection was lost');
  }

  #setSession(session: Session | undefined): void {
    this.#session = session;
    for (const transport of this.transports.values()) transport.offerInbox();
  }

  #dispatch({ subject, data }: Msg): void {
    try {
      const message = Buffer.isBuffer(data) ? data : Buffer.from(data);
      this.transports.get(readToken(message))?.onMessage(subject, message);
    } catch (error) {
      // The client would swallow the exception, but a failed invariant must stop the thread, as it does on a direct Link.
      queueMicrotask(() => {
        throw error;
      });
    }
  }
}
