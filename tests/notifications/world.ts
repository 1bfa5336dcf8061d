/** A store, a gateway and an SDK client in memory, on virtual time. Only the account service and the cipher are fakes. */
import type { Message } from '@bufbuild/protobuf';
import {
  createClient,
  type Client,
  type E2eePort,
  type HostPort,
  type Transport,
  type ServerFrame,
} from '@parley/sdk';
import { endToEnd } from '@parley/sdk/e2ee';
import type { CallerContext } from '../../api/methods/caller.ts';
import type { IdentityMethod } from '../../api/methods/method-table.ts';
import { FEATURES } from '../../api/methods/features.ts';
import { TestNode } from '../../broker/runtime/testing/test-node.ts';
import type { TestGateway } from '../../broker/runtime/testing/test-gateway.ts';
import { createQueryHandler } from '../../broker/service/query-service.ts';
import { renderConversation } from '../../broker/service/render.ts';
import type { QueryDescriptor } from '../../broker/service/testing/query-store.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { QUERY } from '../../core/wire/query.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { Origins } from '../../gateways/http/origins.ts';
import { Gateway } from '../../gateways/live/gateway.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { FakeIdentity } from '../../gateways/testing/fake-identity.ts';
import { getCodec, type Plain, type Sparse } from '../../proto/codec.ts';

type MethodHandlers = Partial<Record<string, (request: object) => Promise<object>>>;

const BUSY_MS = 20;
const JUMP_MS = 500;
const TINY_CACHES = { residentBytesMax: 1, hotTailBytesMax: 1, blockCacheBytesMax: 1 };

class Accounts extends FakeIdentity {
  handlers: MethodHandlers = {};

  override call(method: IdentityMethod, request: object, context: CallerContext): Promise<object> {
    return this.handlers[method]?.(request) ?? super.call(method, request, context);
  }
}

export class World {
  readonly node: TestNode;
  readonly accounts: Accounts = new Accounts();
  readonly #seed: number;
  #link: TestGateway | undefined;
  #pending: number[] = [];

  constructor(seed: number, hasTinyCaches: boolean) {
    this.#seed = seed;
    this.node = new TestNode({
      seed,
      limits: { shards: 1, ...(hasTinyCaches && TINY_CACHES) },
      queries: (reads) => createQueryHandler(reads, NOOP_LOGGER, new VirtualTime()),
      render: renderConversation,
    });
  }

  submit(command: Uint8Array): void {
    this.#link ??= this.node.connectGateway();
    this.#pending.push(this.#link.command(command));
  }

  addRoutes(users: readonly Uint8Array[]): void {
    this.#link?.addRoutes(users.map((user, i) => [i + 1, user]));
  }

  /** Advances time by at least `ms`, and throws if a submitted command was rejected. */
  async settle(ms: number): Promise<void> {
    const { time } = this.node;
    await time.advance(BUSY_MS);
    // Running every tick of an idle store would take most of the test's time.
    for (let passedMs = BUSY_MS; passedMs < ms; passedMs += JUMP_MS + BUSY_MS) {
      time.skip(JUMP_MS);
      await time.advance(BUSY_MS);
    }
    for (const request of this.#pending.splice(0)) this.#link?.expectCommit(request);
  }

  async restart(): Promise<void> {
    await this.node.restart();
    this.#link = undefined;
  }

  /** The result arrives only while time advances. */
  query<Req extends Message, Res extends Message>(
    caller: Uint8Array,
    { method, request, response }: QueryDescriptor<Req, Res>,
    fields: Sparse<Req>,
  ): Promise<Plain<Res>> {
    const handler = createQueryHandler(this.node.store.reads, NOOP_LOGGER, this.node.time);
    const query = {
      method: QUERY[method],
      caller,
      device: NO_ID,
      request: getCodec(request).encode(fields),
    };
    return new Promise((resolve, reject) =>
      handler.query(query, {
        result: (bytes) => resolve(getCodec(response).decode(bytes)),
        error: ({ reason, message }) => reject(new ParleyError(reason, message)),
      }),
    );
  }

  /** Starts a gateway and a client. The store must not restart afterward. */
  async connect(user: Uint8Array): Promise<{ readonly client: Client; readonly host: HostPort }> {
    const { time } = this.node;
    const random = seededRandom(this.#seed);
    const host: HostPort = {
      nowMs: () => time.nowMs(),
      monotonicMs: () => time.monotonicMs(),
      after: (ms, fire) => {
        const timer = time.after(ms, fire);
        return () => timer.cancel();
      },
      random: () => random.unit(),
      randomBytes: (count) => random.bytes(count),
      onSignal: () => () => undefined,
    };
    const { token, userId, deviceId } = this.accounts.addDevice(user);
    const client = createClient({
      url: 'http://world',
      credential: () => Promise.resolve({ token, userId, deviceId }),
      transports: [this.#createTransport(this.#startGateway())],
      e2ee: createFakeCipher(),
      host,
    });
    await this.node.until(client.start());
    return { client, host };
  }

  #startGateway(): Gateway {
    const { time, store } = this.node;
    const connect = (): MemoryLink => {
      const [near, far] = MemoryLink.createPair(time);
      store.attach(far);
      return near;
    };
    const { epoch, hashKey } = store.options.settings;
    const gateway = new Gateway({
      connectStores: [connect],
      identity: this.accounts,
      verifier: this.accounts,
      clock: time,
      timers: time,
      random: seededRandom(this.#seed),
      log: NOOP_LOGGER,
      epoch,
      shardCount: 1,
      hashKey,
      limits: DEFAULT_LIMITS,
      featureLevel: FEATURE_LEVEL_MAX,
      features: FEATURES.filter((name) => name !== 'presence' && name !== 'encryption'),
      origins: new Origins({ allowed: [], httpPort: () => 8080, log: NOOP_LOGGER }),
    });
    gateway.start();
    return gateway;
  }

  /** Each frame arrives in its own millisecond, so that the client cannot rely on how the gateway batches them. */
  #createTransport(gateway: Gateway): Transport {
    const { time } = this.node;
    return {
      name: 'websocket',
      open: (_url, events) => {
        let arrivalMs = 0;
        const socket = gateway.accept(
          {
            format: 'json',
            address: '192.0.2.1',
            bufferedBytes: 0,
            send: (batch) => {
              for (const frame of [JSON.parse(batch.payload().toString()) as ServerFrame].flat()) {
                arrivalMs = Math.max(arrivalMs, time.monotonicMs()) + 1;
                time.after(arrivalMs - time.monotonicMs(), () => events.frames([frame]));
              }
            },
            close: (code, reason) => time.soon(() => events.closed(code, reason)),
          },
          undefined,
        );
        time.soon(() => events.opened());
        return {
          send: (frames) => {
            for (const frame of frames)
              time.soon(() => socket.message(Buffer.from(JSON.stringify(frame)), true));
          },
          close: () => socket.onClose(),
        };
      },
    };
  }
}

/** The SDK's real handling of encrypted conversations, for ciphertext that is plain JSON. */
function createFakeCipher(): E2eePort {
  return {
    conversations: endToEnd().conversations,
    connect: () => ({
      seal: () => Promise.reject(new Error('this client sends nothing')),
      open: (_id, rows) =>
        Promise.resolve(
          rows.map(({ sealed: { kind, ciphertext = '' } }) =>
            kind === 'commit'
              ? {}
              : (JSON.parse(Buffer.from(ciphertext, 'base64').toString()) as object),
          ),
        ),
      wasSealed: () => false,
      markEncrypted: () => undefined,
      isEncrypted: () => Promise.resolve(false),
      readers: () => Promise.resolve(undefined),
      online: () => undefined,
      stop: () => Promise.resolve(),
    }),
  };
}
