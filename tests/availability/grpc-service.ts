/** A backend that uses the gRPC port as the manual describes: it resends unanswered messages and resumes from its cursor. */
import { join } from 'node:path';
import {
  credentials,
  makeClientConstructor,
  Metadata,
  type ClientDuplexStream,
  type ClientReadableStream,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { PROXY_ADDRESS } from './hosts.ts';
import { ROOT } from './programs.ts';

const RETRY_MS = 200;
const READ_DEADLINE_MS = 15_000;
const NAME = 'parley.broker.v1.BrokerService';
const SCHEMA = loadSync('parley/broker/v1/broker.proto', {
  includeDirs: [join(ROOT, 'proto')],
  longs: Number,
});
const Broker = makeClientConstructor(SCHEMA[NAME] as ServiceDefinition, NAME);

interface Page {
  readonly epoch?: number;
  readonly cursor?: object;
  readonly rows?: readonly {
    readonly sequence: number;
    readonly body?: { readonly message?: { readonly text?: { readonly body: string } } };
  }[];
}

interface BrokerClient {
  Publish(metadata: Metadata): ClientDuplexStream<object, unknown>;
  Subscribe(request: object, metadata: Metadata): ClientReadableStream<unknown>;
  Read(
    request: object,
    metadata: Metadata,
    options: object,
    done: (error: Error | null, page: Page) => void,
  ): void;
  close(): void;
}

interface PendingSend {
  readonly request: object;
  readonly resolve: (conversationId: string) => void;
}

export class GrpcService {
  readonly #broker = new Broker(`${PROXY_ADDRESS}:8081`, credentials.createInsecure(), {
    'grpc.keepalive_time_ms': 1000,
    'grpc.keepalive_timeout_ms': 3000,
    // By default, the clients of one process share a connection.
    'grpc.use_local_subchannel_pool': 1,
  }) as unknown as BrokerClient;
  readonly #metadata: Metadata;
  readonly #pending: PendingSend[] = [];
  #publisher: ClientDuplexStream<object, unknown> | undefined;
  #subscription: ClientReadableStream<unknown> | undefined;
  #isClosed = false;

  constructor(token: string) {
    this.#metadata = Metadata.fromHttp2Headers({ authorization: `Bearer ${token}` });
    this.#openPublisher();
  }

  /** Resolves to the conversation's ID when the message is committed. */
  publish(from: string, to: string, text: string): Promise<string> {
    const body = { message: { text: { body: text } } };
    const send = { to: `direct:${to}`, clientMessageId: crypto.randomUUID(), body };
    return new Promise((resolve) => this.#write({ request: { as: from, send }, resolve }));
  }

  subscribe(conversationId: string, onText: (text: string) => void, from: object = {}): void {
    let cursor = from;
    const request = { conversations: [{ conversationId, cursor }] };
    this.#subscription = this.#broker.Subscribe(request, this.#metadata);
    this.#subscription.on('data', ({ rows: page }: { rows?: Page }) => {
      for (const { sequence, body } of page?.rows ?? []) {
        cursor = { epoch: page?.epoch, sequence };
        onText(body?.message?.text?.body ?? '');
      }
    });
    this.#subscription.on('error', () => undefined);
    this.#subscription.on('status', () =>
      this.#retry(() => this.subscribe(conversationId, onText, cursor)),
    );
  }

  read(conversationId: string, limit: number, cursor: object = {}): Promise<Page> {
    const options = { deadline: Date.now() + READ_DEADLINE_MS };
    return new Promise((resolve, reject) => {
      this.#broker.Read(
        { conversationId, cursor, limit },
        this.#metadata,
        options,
        (error, page) => (error === null ? resolve(page) : reject(error)),
      );
    });
  }

  async readTexts(conversationId: string, from?: object): Promise<string[]> {
    const { rows = [], cursor } = await this.read(conversationId, 200, from);
    if (rows.length === 0) return [];
    const texts = rows.flatMap(({ body }) => body?.message?.text?.body ?? []);
    return [...texts, ...(await this.readTexts(conversationId, cursor))];
  }

  close(): void {
    this.#isClosed = true;
    this.#publisher?.cancel();
    this.#subscription?.cancel();
    this.#broker.close();
  }

  #openPublisher(): void {
    const stream = this.#broker.Publish(this.#metadata);
    this.#publisher = stream;
    stream.on('data', ({ commit }: { commit?: { conversationId: string } }) => {
      const send = this.#pending.shift();
      if (send === undefined) return;
      if (commit === undefined) this.#retry(() => this.#write(send));
      else send.resolve(commit.conversationId);
    });
    stream.on('error', () => undefined);
    stream.on('status', () => {
      this.#publisher = undefined;
      this.#retry(() => this.#openPublisher());
    });
    for (const { request } of this.#pending) stream.write(request);
  }

  #write(send: PendingSend): void {
    this.#pending.push(send);
    this.#publisher?.write(send.request);
  }

  #retry(action: () => void): void {
    setTimeout(() => {
      if (!this.#isClosed) action();
    }, RETRY_MS);
  }
}
