/**
 * Starts a client before the encryption code has loaded. Until then, the client only receives unencrypted
 * conversations. Everything else loads the code and waits, including every send, so nothing skips the downgrade checks.
 */
import type { EncryptionState, EndToEnd } from './e2ee/e2ee-interface.ts';
import { getContent, iterateCounted, iterateItems } from './encrypted/batch-items.ts';
import type {
  EncryptedConversations,
  EncryptionContext,
} from './encrypted/encryption-interface.ts';
import { INTERCEPTED, KEY_METHODS } from './encrypted/method-names.ts';
import { ClientError } from './protocol/errors.ts';
import { Cell, type Store } from './store.ts';
import type { SyncEvent } from './sync/sync-machine.ts';

export interface LazyEndToEnd extends EndToEnd {
  /** Call this after the first screen. It publishes the account's keys, and `newLinkCode` and `createGroup` throw without it. */
  load(): Promise<unknown>;
}

interface Loaded {
  readonly keys: EndToEnd;
  readonly conversations: EncryptedConversations;
}

const AWAITED = [
  'isEncrypted',
  'mustEncryptFiles',
  'withReaders',
  'withoutKeys',
  'checkRead',
] as const;
const CIPHER = ['encrypt', 'decrypt'] as const;

/**
 * `fetchCode` returns `endToEnd()`, and must retry instead of rejecting. Once `encrypted.inUse` has been true, start
 * that device with `endToEnd()` itself, which also checks incoming conversations against the device's records.
 */
export function lazyEndToEnd(fetchCode: () => Promise<EndToEnd>): LazyEndToEnd {
  const loader = new Loader(fetchCode);
  return {
    ...forward([...KEY_METHODS, 'link'], async () => (await loader.load()).keys),
    state: loader.state,
    load: () => loader.load(),
    newLinkCode: () => loader.require().keys.newLinkCode(),
    connect: (client) => loader.require().keys.connect(client),
    conversations: (_port, context) => createConversations(loader, (loader.context = context)),
  };
}

class Loader {
  readonly state = new Cell<EncryptionState>({ phase: 'starting', hasRecovery: false });
  readonly inUse = new Cell(false);
  context!: EncryptionContext;
  loaded: Loaded | undefined;
  isStarted = false;
  readonly #fetchCode: () => Promise<EndToEnd>;
  #loading: Promise<Loaded> | undefined;

  constructor(fetchCode: () => Promise<EndToEnd>) {
    this.#fetchCode = fetchCode;
  }

  load(): Promise<Loaded> {
    return (this.#loading ??= this.#fetchCode().then((keys) => this.#install(keys)));
  }

  require(): Loaded {
    if (this.loaded) return this.loaded;
    throw new ClientError('BACKEND_UNAVAILABLE', 'encryption has not loaded: await load() first');
  }

  #install(keys: EndToEnd): Loaded {
    const { context } = this;
    const conversations = keys.conversations(keys, context);
    this.loaded = { keys, conversations };
    mirror(keys.state, this.state);
    mirror(conversations.inUse, this.inUse);
    if (this.isStarted) {
      conversations.start();
      if (context.client.isReady()) conversations.online();
    }
    context.refreshViews();
    return this.loaded;
  }
}

function createConversations(loader: Loader, context: EncryptionContext): EncryptedConversations {
  const peek = (): EncryptedConversations | undefined => loader.loaded?.conversations;
  const load = async (): Promise<EncryptedConversations> => (await loader.load()).conversations;
  const run = <T>(fn: (loaded: EncryptedConversations) => T): T | Promise<Awaited<T>> =>
    loader.loaded ? fn(loader.loaded.conversations) : (load().then(fn) as Promise<Awaited<T>>);
  return {
    ...forward(AWAITED, load),
    inUse: loader.inUse,
    drafts: forward(CIPHER, async () => (await load()).drafts),
    signals: forward(CIPHER, async () => (await load()).signals),
    start() {
      loader.isStarted = true;
      peek()?.start();
      // A tab that was following has shown the leader's state.
      const own = loader.loaded?.keys.state.get();
      if (own && own.phase !== 'starting') loader.state.set(own);
    },
    async stop() {
      loader.isStarted = false;
      await peek()?.stop();
    },
    online: () => peek()?.online(),
    info: (id) => peek()?.info(id),
    isPlain: (id) => peek()?.isPlain?.(id) === true,
    isVoid: (key, reason) => peek()?.isVoid?.(key, reason) === true,
    seal: (...args) => run((loaded) => loaded.seal(...args)),
    prepareSearch: () => void run((loaded) => loaded.prepareSearch()),
    createGroup: (group) => loader.require().conversations.createGroup(group),
    open: (batch, puts) =>
      peek() || needsEncryption(batch, context)
        ? run((loaded) => loaded.open(batch, puts))
        : undefined,
    intercept<T>(method: string, request: unknown) {
      if (!INTERCEPTED.test(method)) return undefined;
      return run(
        (loaded) =>
          loaded.intercept<T>(method, request) ??
          context.client.connection.callWhenReady<T>(method, request),
      );
    },
    resolveMentions(id, body) {
      if (peek()) return peek()?.resolveMentions?.(id, body);
      const text = (body.message ?? body.edit?.message)?.text;
      return text && load().then((loaded) => loaded.resolveMentions?.(id, body) ?? text);
    },
    watchReaders(id, fn) {
      const watching = load().then((loaded) => loaded.watchReaders(id, fn));
      return () => void watching.then((stop) => stop());
    },
    async *history() {
      yield* (await load()).history();
    },
  };
}

/** Whether `Decryptor.open` could change the batch. It also undoes a change of a conversation's kind or peer. */
function needsEncryption(batch: readonly SyncEvent[], context: EncryptionContext): boolean {
  const { logs } = context.sync().machine;
  for (const event of batch) {
    for (const item of iterateItems(event)) {
      const content = getContent(item);
      if (content?.sealed || content?.update?.fields?.includes('encryption')) return true;
    }
    for (const { id, resource } of iterateCounted(event)) {
      if (resource === undefined) continue;
      const { kind = resource.kind, peerUserId = resource.peerUserId } =
        logs.get(id)?.resource ?? {};
      if (
        resource.encryption === 'mls' ||
        kind !== resource.kind ||
        peerUserId !== resource.peerUserId
      )
        return true;
    }
  }
  return [...logs.values()].some(({ resource }) => resource.encryption === 'mls');
}

/** Creates asynchronous methods that wait for their target. */
function forward<T, K extends keyof T>(
  names: readonly K[],
  getTarget: () => Promise<T | undefined>,
): Pick<T, K> {
  type Methods = Record<K, (...args: unknown[]) => unknown> | undefined;
  const methods = names.map((name) => [
    name,
    async (...args: unknown[]) => ((await getTarget()) as Methods)?.[name](...args),
  ]);
  return Object.fromEntries(methods) as Pick<T, K>;
}

function mirror<T>(from: Store<T>, to: Cell<T>): void {
  from.subscribe(() => to.set(from.get()));
}
