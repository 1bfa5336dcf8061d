/** Connects one user's client to the device's storage, app state, network and notifications. */
import type { Client, ClientOptions } from '../client-interface.ts';
import { createClient } from '../client.ts';
import { longPollTransport } from '../connection/long-poll.ts';
import type { Transport } from '../connection/transport.ts';
import { webSocketTransport } from '../connection/websocket.ts';
import type { EndToEnd } from '../e2ee/e2ee-interface.ts';
import type { HostPort } from '../host.ts';
import { type MediaFiles, mediaFiles } from '../media/media-files.ts';
import { type PutPart, putPart } from '../media/put-part.ts';
import { Cell, type Store } from '../store.ts';
import type { NativeFiles } from './files-interface.ts';
import { limitToForeground } from './foreground-transport.ts';
import { createForeground, createHost } from './host.ts';
import type { NativeModules } from './native-modules.ts';
import type { CreatePush, PushPort, PushStatus } from './push-port.ts';
import { watchUnsent } from './unsent-reminder.ts';
import type { UserStorage } from './user-storage.ts';

export interface NativeOptions {
  readonly modules: NativeModules;
  /** Enables push notifications. Use `expoPush(Notifications)`. */
  readonly push?: CreatePush;
  /** Enables attachments. This replaces the global `Blob`, because React Native's class cannot hold bytes. */
  readonly files?: boolean;
  /** Default: WebSocket, and then long polling. */
  readonly transports?: readonly Transport[];
  /** The clock, timers and randomness. Default: the platform's. */
  readonly host?: HostPort;
}

export interface NativeSession {
  readonly url: string;
  readonly client: Client;
  /** Mark messages as read only while this is true. */
  readonly foreground: Store<boolean>;
  /** Undefined without the `files` option. */
  readonly media: MediaFiles | undefined;
  /** Undefined unless the `files` option is `expoFiles(FileSystem)`. */
  readonly files: NativeFiles | undefined;
  /** Undefined without the `e2ee` option, which is `nativeEncryption(subtle)` from `@parley/sdk/react-native-e2ee`. */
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
  readonly e2ee: EndToEnd | undefined;
  readonly push: PushPort | undefined;
  readonly pushState: Cell<PushRegistration> = new Cell({});
  readonly #storage: UserStorage;
  #subscriptions: (() => void)[] = [];

  constructor(
    options: NativeOptions,
    storage: UserStorage,
    server: Pick<ClientOptions, 'url' | 'credential'>,
  ) {
    const { modules, transports = [webSocketTransport(), longPollTransport()] } = options;
    this.#storage = storage;
    this.url = server.url;
    this.foreground = createForeground(modules);
    this.media = options.files ? mediaFiles({ shelf: storage.items, put: putWithType }) : undefined;
    this.client = createClient({
      ...server,
      store: storage.store,
      host: createHost(modules, options.host),
      transports: transports.map((transport) => limitToForeground(transport, this.foreground)),
      ...(this.media && { media: this.media }),
    });
    this.push = options.push?.(this.client, modules.Platform.OS);
  }

  async start(): Promise<void> {
    await this.client.start();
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
      if (isLive) push.setBadge(client.unread.get().messages).catch(() => undefined);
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
      client.on('deleted', ({ conversationId }) => {
        push.dismiss(conversationId).catch(() => undefined);
      }),
      watchUnsent(this.foreground, this.#storage.store, push),
    ];
    update();
  }

  #unsubscribe(): void {
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
  }
}

/** React Native on Android rejects a request body that has no content type. */
const putWithType: PutPart = ({ url, headers = [] }, bytes, options) =>
  putPart(
    { url, headers: [{ name: 'content-type', value: 'application/octet-stream' }, ...headers] },
    bytes,
    options,
  );
