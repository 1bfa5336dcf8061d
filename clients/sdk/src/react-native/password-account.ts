/** Starts the SDK for a user who signs in to Parley itself, and erases the user's data at sign-out. */
import { type Auth, createAuth, type SessionStore, type StoredSession } from '../auth.ts';
import { ClientError } from '../protocol/errors.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import { assertModules } from './native-modules.ts';
import { installPolyfills } from './polyfills.ts';
import { createSecureItem } from './secure-item.ts';
import { DeviceSession, type NativeOptions, type NativeSession } from './session.ts';
import { StorageSlots } from './storage-slots.ts';
import type { DatabaseNames } from './user-storage.ts';

export interface PasswordAccountOptions extends NativeOptions {
  /** Appears in the user's list of devices. */
  readonly deviceName: string;
  /** The names of the SQLite files. Further users' files add a number. Default: `parley.db` and `parley-items.db`. */
  readonly databases?: DatabaseNames;
}

export interface PasswordAccountState {
  /** The most recently used server. */
  readonly url?: string | undefined;
  readonly session?: NativeSession;
  /** Sends requests as the session's user, such as `deleteAccount`. Do not sign in or out with it. */
  readonly auth?: Auth | undefined;
}

/** Create one instance, outside your components. */
export class PasswordAccount {
  readonly #options: PasswordAccountOptions;
  readonly #slots: StorageSlots;
  readonly #sessions: SessionStore;
  #session: DeviceSession | undefined;
  #auth: Auth | undefined;
  #chosenUrl: string | undefined;
  #loading: Promise<PasswordAccountState> | undefined;

  constructor(options: PasswordAccountOptions) {
    const { modules, databases = { messages: 'parley.db', items: 'parley-items.db' } } = options;
    assertModules(modules);
    installPolyfills(options);
    this.#options = options;
    this.#slots = new StorageSlots(options, databases);
    this.#sessions = createSecureItem<StoredSession>(modules, 'parley.session');
  }

  /** Resumes the stored session, even offline. Drafts and the outbox outlive a session, and wait for the same user and server. */
  load(): Promise<PasswordAccountState> {
    return (this.#loading ??= this.#load().finally(() => (this.#loading = undefined)));
  }

  /** Sign in with the result, and then call `load`. Signs out first, so that no other server receives the stored tokens. */
  async chooseServer(url: string): Promise<Auth> {
    this.#chosenUrl = url;
    await this.signOut({ keepUnsent: true });
    await this.#slots.settings.writeSetting('server', url);
    return this.#createAuth(url, {
      load: async () => (this.#chosenUrl === url ? this.#sessions.load() : undefined),
      save: async (session) => {
        if (this.#chosenUrl !== url)
          throw new ClientError('STEP_EXPIRED', 'another server was chosen: sign in there');
        await this.#sessions.save(session);
      },
    });
  }

  async signOut({ keepUnsent = false }: { keepUnsent?: boolean } = {}): Promise<void> {
    await this.#loading?.catch(() => undefined);
    // If the app is killed from here on, the next `load` finishes erasing the data.
    if (!keepUnsent) await this.#slots.release();
    const session = this.#session;
    this.#session = undefined;
    if (session === undefined) await this.#sessions.save(undefined);
    else {
      await session.unregisterPush();
      await Promise.all([
        this.#createAuth(session.url).signOut(),
        session.client.signOut(!keepUnsent),
      ]);
    }
    await this.#slots.clean();
  }

  async #load(): Promise<PasswordAccountState> {
    const url = await this.#slots.settings.readSetting('server');
    const { owner: previousOwner } = await this.#slots.readCurrent();
    const stored = url === undefined ? undefined : await this.#sessions.load();
    try {
      if (url !== undefined && stored !== undefined) {
        const owner = `${url} ${stored.userId}`;
        if (owner !== previousOwner) {
          await this.#session?.unregisterPush();
          await this.#session?.stop();
          this.#session = undefined;
          await this.#slots.select(owner);
        }
        this.#session ??= await this.#startSession(url);
        return { url, session: this.#session, auth: this.#auth };
      }
    } catch (error) {
      // A session that ended before the client's first start can never be resumed.
      if (!(error instanceof ClientError && hasSessionEnded(error.reason))) throw error;
    }
    // The iOS Keychain survives an uninstall, and a restored backup has the databases but not the tokens.
    await this.#sessions.save(undefined);
    await this.#slots.clean();
    return { url };
  }

  async #startSession(url: string): Promise<DeviceSession> {
    const auth = (this.#auth = this.#createAuth(url));
    const { storage } = await this.#slots.readCurrent();
    const session = new DeviceSession(this.#options, storage, {
      url,
      credential: (...args) => auth.credential(...args),
    });
    await session.prepare();
    await session.start();
    return session;
  }

  #createAuth(url: string, sessions: SessionStore = this.#sessions): Auth {
    const device = { name: this.#options.deviceName, platform: this.#options.modules.Platform.OS };
    return createAuth({ url, sessions, device });
  }
}

export function hasSessionEnded(reason: Reason): boolean {
  return ['SESSION_REVOKED', 'TOKEN_INVALID', 'DEVICE_UNKNOWN'].includes(reason);
}
