/** A Subscribe stream for load tests, on its own connection. It checks the order of each conversation's rows. */
import { connect, type ClientHttp2Session } from 'node:http2';
import { createGrpcReader, encodeSubscribe, type ProtoReader } from './frames.ts';
import type { LoadEvents } from './load-client.ts';
import type { PublishTarget } from './load.ts';

/** HTTP/2's default window of 64 KiB would limit the rate. */
const WINDOW_BYTES = 4 * 1024 * 1024;
const RESPONSE = { rows: 1, gap: 2, caughtUp: 3 } as const;
const ROWS = { conversationId: 1, rows: 4 } as const;
const ROW = { sequence: 1, body: 8 } as const;

export class SubscribeClient {
  duplicates = 0;
  disorder = 0;
  skips = 0;
  readonly #events: LoadEvents;
  readonly #heads = new Map<string, number>();
  #session: ClientHttp2Session | undefined;

  constructor(events: LoadEvents) {
    this.#events = events;
  }

  /** Resolves once the stream has caught up. */
  connect({ address, token }: PublishTarget, conversations: readonly string[]): Promise<void> {
    const session = connect(`http://${address}`, { settings: { initialWindowSize: WINDOW_BYTES } });
    this.#session = session.on('connect', () => session.setLocalWindowSize(WINDOW_BYTES));
    const stream = session.request({
      ':method': 'POST',
      ':path': '/parley.broker.v1.BrokerService/Subscribe',
      'content-type': 'application/grpc',
      authorization: `Bearer ${token}`,
    });
    stream.end(encodeSubscribe(conversations));
    return new Promise((resolve, reject) => {
      const read = createGrpcReader((response, bytes) => {
        while (response.next())
          if (response.field === RESPONSE.rows) this.#readRows(response.nested(), bytes);
          else if (response.field === RESPONSE.gap) this.skips++;
          else if (response.field === RESPONSE.caughtUp) resolve();
      });
      session.on('error', reject);
      stream.on('error', reject).on('data', read);
      stream.on('close', () => {
        reject(new TypeError('the server ended the Subscribe stream'));
        this.#events.closed(0);
      });
    });
  }

  close(): void {
    this.#session?.destroy();
  }

  #readRows(rows: ProtoReader, bytes: Buffer): void {
    let conversation = '';
    while (rows.next())
      if (rows.field === ROWS.conversationId) conversation = rows.text();
      else if (rows.field === ROWS.rows) this.#readRow(conversation, rows.nested(), bytes);
  }

  #readRow(conversation: string, row: ProtoReader, bytes: Buffer): void {
    let sequence = 0;
    while (row.next())
      if (row.field === ROW.sequence) sequence = row.value;
      else if (row.field === ROW.body)
        this.#events.onRow(conversation, sequence, { bytes, start: row.value, end: row.until });
    const head = this.#heads.get(conversation) ?? sequence - 1;
    if (sequence <= head) this.duplicates++;
    else if (sequence > head + 1) this.disorder++;
    this.#heads.set(conversation, Math.max(head, sequence));
  }
}
