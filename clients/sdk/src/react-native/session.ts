/** Connects one user's client to the device's storage, app state, network and notifications. */
import type { Client, ClientOptions } from '../client-interface.ts';
import { createClient, getEngine } from '../client.ts';
import { longPollTransport } from '../connection/long-poll.ts';
import type { Transport } from '../connection/transport.ts';
import { webSocketTransport } from '../connection/websocket.ts';
import type { E2eePort, EndToEnd } from '../e2ee/e2ee-interface.ts';
import { type HostPort, platformHost } from '../host.ts';
import { watchTray } from '../internal/timeline/watch-removal.ts';
import { type MediaFiles, mediaFiles } from '../media/media-files.ts';
import { type PutPart, putPart } from '../media/put-part.ts';
import { countBadge, unreadReplies } from '../workspace/unread-replies.ts';
import type { OutboxEntry } from '../outbox/outbox-entry.ts';
import { Cell, type Store } from '../store.ts';
import { BackgroundSending } from './background-sending.ts';
import type { FileStorage } from './disk-files.ts';
import { SavedDraftFiles } from './draft-files.ts';
import type { DraftFiles, NativeFiles } from './files-interface.ts';
import { limitToForeground } from './foreground-transport.ts';
import { createForeground, createHost } from './host.ts';
import type { NativeModules } from './native-modules.ts';
import type { CreatePush, PushPort, PushStatus } from './push-port.ts';
import type { UserStorage } from './user-storage.ts';
import { createWebFiles } from './web-files.ts';
import type { WrappingKey } from './wrapping-key.ts';

export interface NativeOptions {
  readonly modules: NativeModules;
  /** Enables push notifications. Use `expoPush(Notifications)`. */
  readonly push?: CreatePush;
  /** Adds unread thread replies to the iOS badge. Set it only if the app shows threads, where the user can read them. */
  readonly badgeCountsReplies?: boolean;
  /**
   * Enables attachments. Use `expoFiles(FileSystem)`. With `true`, files are held in memory, and the SDK replaces the
   * global `Blob`.
   */
  readonly files?: boolean | FileStorage;
  /** Enables end-to-end encryption. Use `nativeEncryption(subtle)` from `@parley/sdk/react-native-e2ee`. */
  readonly e2ee?: NativeEncryption;
  /** Default: WebSocket, and then long polling. */
  readonly transports?: readonly Transport[];
  /** The clock, timers and randomness. Default: the platform's. */
  readonly host?: HostPort;
}

/** The result of `nativeEncryption`. Only the SDK calls its methods. */
export interface NativeEncryption {
  install(): void;
  /** Rejects if the app's cryptography is incomplete or wrong. */
  check(): Promise<void>;
  create(): EndToEnd;
}

export interface NativeSession {
  readonly url: string;
  readonly client: Client;
  /** Mark messages as read only while this is true. */
  readonly foreground: Store<boolean>;
  /** Undefined without the `files` option. With `expoFiles`, use `files` instead of the methods that return blobs. */
  readonly media: MediaFiles | undefined;
  /** Undefined unless the `files` option is `expoFiles(FileSystem)`. */
  readonly files: NativeFiles | undefined;
  /** Undefined if `files` is. */
  readonly draftFiles: DraftFiles | undefined;
  /** Undefined without the `e2ee` option. */
  readonly e2ee: EndToEnd | undefined;
  /** Undefined without the `push` option. */
  readonly push: Pick<PushPort, 'listen' | 'dismiss'> | undefined;
  /** Empty until the first registration has finished. `error` is the cause of `failed`. */
  readonly pushState: Store<PushRegistration>;
}

interface PushRegistration {
  readonly status?: PushStatus;
  readonly error?: Error;
}

export class DeviceSession implements NativeSession {
  readonly url: string;
  readonly client: Client;
  readonly foreground: Store<boolean>;
  readonly media: MediaFiles | undefined;
  readonly files: NativeFiles | undefined;
  readonly draftFiles: SavedDraftFiles | undefined;
  readonly e2ee: EndToEnd | undefined;
  readonly push: PushPort | undefined;
  readonly pushState: Cell<PushRegistration> = new Cell({});
  readonly #storage: UserStorage;
  readonly #encryption: NativeEncryption | undefined;
  readonly #sending: BackgroundSending;
  readonly #badgeCountsReplies: boolean;
  #subscriptions: (() => void)[] = [];

  constructor(
    options: NativeOptions,
    storage: UserStorage,
    server: Pick<ClientOptions, 'url' | 'credential'>,
  ) {
    const { modules, transports = [webSocketTransport(), longPollTransport()] } = options;
    const { host = platformHost() } = options;
    const { files, wrappingKey } = storage;
    const foreground = createForeground(modules);
    const sending = new BackgroundSending({
      foreground,
      host,
      device: modules.ParleyDevice,
      getPush: () => this.push,
      listOutbox: () => this.#listOutbox(),
      isOffline: () => this.client.connection.get().phase === 'offline',
    });
    this.#storage = storage;
    this.#encryption = options.e2ee;
    this.#sending = sending;
    this.#badgeCountsReplies = options.badgeCountsReplies === true;
    this.url = server.url;
    this.foreground = foreground;
    this.media =
      files?.createMedia(putWithType) ??
      (options.files ? mediaFiles({ shelf: storage.items, put: putWithType }) : undefined);
    const nativeFiles =
      files ?? (options.files === true ? undefined : this.media && createWebFiles(this.media));
    this.files = nativeFiles;
    this.draftFiles = nativeFiles && new SavedDraftFiles(nativeFiles);
    this.e2ee = options.e2ee?.create();
    this.client = createClient({
      ...server,
      store: storage.store,
      host: createHost(modules, host, sending.mayConnect),
      transports: transports.map((transport) => limitToForeground(transport, foreground, sending)),
      ...(this.media && { media: this.media }),
      ...(this.e2ee && wrappingKey && { e2ee: withWrappingKey(this.e2ee, wrappingKey) }),
    });
    this.push = options.push?.(this.client, modules.Platform.OS);
  }

  /**
   * Call this before `start`. Rejects if encryption cannot work, because a client without it would send new
   * conversations in plaintext.
   */
  async prepare(): Promise<void> {
    await this.#encryption?.check();
    await this.#storage.wrappingKey?.load();
    await this.#storage.files?.start();
  }

  async start(): Promise<void> {
    this.#storage.onOutboxChange = () => this.#sending.update();
    await this.draftFiles?.start(this.client);
    this.#sending.start();
    await this.client.start().catch((error: unknown) => {
      this.#sending.stop();
      throw error;
    });
    this.#sending.update();
    if (this.push !== undefined) this.#watchPush(this.push);
  }

  /** Keeps the session, the push registration and all data. */
  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.client.stop();
  }

  /** Call this before the sign-out, while the server still accepts the session. */
  async unregisterPush(): Promise<void> {
    this.#unsubscribe();
    // Firebase may wait for the network, which must not delay the sign-out.
    void this.push?.unregister();
    if (this.client.connection.get().phase === 'live')
      await this.client.push.registerDevice(undefined).catch(() => undefined);
  }

  /** Registers after each connection, which includes each return from the system settings, and updates the badge. */
  #watchPush(push: PushPort): void {
    const { client, pushState } = this;
    let wasLive = false;
    const update = (): void => {
      const isLive = client.connection.get().phase === 'live';
      const count = this.#badgeCountsReplies ? countBadge(client) : client.unread.get().messages;
      if (isLive) push.setBadge(count).catch(() => undefined);
      if (isLive && !wasLive)
        push.register().then(
          (status) => pushState.set({ status }),
          (error: Error) => pushState.set({ status: 'failed', error }),
        );
      wasLive = isLive;
    };
    this.#subscriptions = [
      client.connection.subscribe(update),
      client.unread.subscribe(update),
      ...(this.#badgeCountsReplies ? [unreadReplies(client).subscribe(update)] : []),
      client.on('deleted', ({ conversationId }) => {
        push.dismiss(conversationId).catch(() => undefined);
      }),
      watchTray(client, {
        list: async () => (await push.listShown?.()) ?? [],
        withdraw: ({ conversationId, sequence }) => push.dismiss(conversationId, sequence),
        subscribe: (fn) => this.foreground.subscribe(fn),
      }),
    ];
    update();
  }

  #listOutbox(): readonly OutboxEntry[] {
    const { machine } = getEngine(this.client).outbox;
    return machine.conversations().flatMap((id) => machine.getEntries(id));
  }

  #unsubscribe(): void {
    this.draftFiles?.stop();
    this.#sending.stop();
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
  }
}

/** Makes the encryption layer store its keys encrypted. */
function withWrappingKey(e2ee: EndToEnd, key: WrappingKey): E2eePort {
  return {
    connect: (client) => e2ee.connect(Object.assign(client, { loadWrappingKey: () => key.load() })),
    conversations: (port, context) => e2ee.conversations(port, context),
  };
}

/** React Native on Android rejects a request body that has no content type. */
const putWithType: PutPart = ({ url, headers = [] }, bytes, options) =>
  putPart(
    { url, headers: [{ name: 'content-type', value: 'application/octet-stream' }, ...headers] },
    bytes,
    options,
  );
