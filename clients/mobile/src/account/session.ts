/** Starts the SDK for the signed-in user, and erases the user's data at sign-out. */
import {
  type Client,
  ClientError,
  type Reason,
  createClient,
  longPollTransport,
  webSocketTransport,
} from '@parley/sdk';
import { type Auth, createAuth } from '@parley/sdk/auth';
import { type MediaFiles, mediaFiles, type PutPart, putPart } from '@parley/sdk/media';
import { sqliteStore } from '@parley/sdk/sqlite';
import { openDatabaseAsync } from 'expo-sqlite';
import { Platform } from 'react-native';
import { AppDatabase } from '../platform/app-database.ts';
import { limitToForeground } from '../platform/foreground-transport.ts';
import { createHost, FOREGROUND } from '../platform/host.ts';
import { SECURE_SESSIONS } from '../platform/secure-sessions.ts';
import { createPush } from '../push/create-push';
import type { PushPort } from '../push/push-port.ts';
import { watchUnsent } from '../push/unsent-reminder.ts';

export interface Session {
  readonly url: string;
  readonly auth: Auth;
  readonly client: Client;
  readonly media: MediaFiles;
  readonly push: PushPort;
}

export interface AccountState {
  /** The most recently used server. */
  readonly url?: string | undefined;
  readonly session?: Session;
}

export class Account {
  readonly #database = new AppDatabase();
  readonly #store = sqliteStore(() => openDatabaseAsync('messages.db'));
  #session: Session | undefined;
  #stopReminder: (() => void) | undefined;

  /** Resumes the stored session, even offline. Drafts and the outbox outlive a session, but only for the same user and server. */
  async load(): Promise<AccountState> {
    const url = await this.#database.loadServerUrl();
    const previousOwner = await this.#database.loadOwner();
    const stored = url === undefined ? undefined : await SECURE_SESSIONS.load();
    try {
      if (url !== undefined && stored !== undefined) {
        const owner = `${url} ${stored.userId}`;
        if (owner !== previousOwner) {
          await this.#erase({ keepUnsent: false });
          await this.#database.saveOwner(owner);
        }
        return { url, session: (this.#session ??= await this.#startSession(url)) };
      }
    } catch (error) {
      // A session that ended before the client's first start can never be resumed.
      if (!(error instanceof ClientError && hasSessionEnded(error.reason))) throw error;
    }
    // The iOS Keychain survives an uninstall, and a restored backup has the databases but not the tokens.
    await SECURE_SESSIONS.save(undefined);
    await this.#erase({ keepUnsent: previousOwner !== '' });
    return { url };
  }

  async chooseServer(url: string): Promise<Auth> {
    await this.#database.saveServerUrl(url);
    return createDeviceAuth(url);
  }

  /** Call `load` next, which finishes erasing the data. */
  async signOut({ keepUnsent }: { keepUnsent: boolean }): Promise<void> {
    if (!keepUnsent) await this.#database.saveOwner('');
    if (this.#session === undefined) return SECURE_SESSIONS.save(undefined);
    this.#stopReminder?.();
    const { auth, client, push } = this.#session;
    this.#session = undefined;
    // Firebase may wait for the network, which must not delay the sign-out.
    void push.unregister();
    if (client.connection.get().phase === 'live')
      await client.push.registerDevice(undefined).catch(() => undefined);
    await Promise.all([auth.signOut(), client.signOut(!keepUnsent)]);
  }

  async #erase({ keepUnsent }: { keepUnsent: boolean }): Promise<void> {
    await this.#store.open();
    await this.#store.wipe('cache');
    if (keepUnsent) return;
    await this.#store.wipe('own');
    await this.#database.clear();
  }

  async #startSession(url: string): Promise<Session> {
    const auth = createDeviceAuth(url);
    const media = mediaFiles({ shelf: this.#database, put: putWithContentType });
    const client = createClient({
      url,
      credential: (why, gatewayUrl) => auth.credential(why, gatewayUrl),
      store: this.#store,
      host: createHost(),
      transports: [webSocketTransport(), longPollTransport()].map((transport) =>
        limitToForeground(transport, FOREGROUND),
      ),
      media,
    });
    await client.start();
    const push = createPush(client);
    client.on('deleted', ({ conversationId }) => {
      push.dismiss(conversationId).catch(() => undefined);
    });
    this.#stopReminder = watchUnsent(FOREGROUND, this.#store, push);
    return { url, auth, client, media, push };
  }
}

export function hasSessionEnded(reason: Reason): boolean {
  return ['SESSION_REVOKED', 'TOKEN_INVALID', 'DEVICE_UNKNOWN'].includes(reason);
}

function createDeviceAuth(url: string): Auth {
  const name = `Parley for ${Platform.select({ ios: 'iOS', android: 'Android', default: 'mobile' })}`;
  return createAuth({ url, sessions: SECURE_SESSIONS, device: { name, platform: Platform.OS } });
}

/** React Native on Android rejects a request body that has no content type. */
const putWithContentType: PutPart = ({ url, headers = [] }, bytes, options) =>
  putPart(
    { url, headers: [{ name: 'content-type', value: 'application/octet-stream' }, ...headers] },
    bytes,
    options,
  );
