/** createClient and the implementation of the public client API. */
import type { Devices, Me } from './account-interface.ts';
import type {
  Client,
  ClientOptions,
  ConnectionState,
  Events,
  FoundStore,
  MessageQuery,
  Push,
} from './client-interface.ts';
import type { Conversation, ListQuery, ListWindow } from './conversation-interface.ts';
import type { Store } from './store.ts';
import type { ConversationId, Device, Session, User, UserId } from './protocol/contract.ts';
import type { OwnStatus, Presence } from './local/presence.ts';
import { Engine } from './engine.ts';
import { DevicePush } from './local/push.ts';
import { ClientError } from './protocol/errors.ts';
import { MessageSearch } from './views/message-search.ts';
import type { UserStore } from './people/users.ts';

interface OwnPresence {
  readonly status?: OwnStatus;
}

export function createClient(options: ClientOptions): Client {
  return new LiveClient(options);
}

/** Gives the SDK's optional modules access to a client's components. */
export function getEngine(client: Client): Engine {
  return LiveClient.getEngine(client as LiveClient);
}

class LiveClient implements Client {
  readonly connection: Store<ConnectionState>;
  readonly me: Me;
  readonly devices: Devices;
  readonly people: UserStore;
  readonly unread: Store<{ readonly messages: number; readonly mentions: number }>;
  readonly push: Push;
  readonly features: Store<ReadonlySet<string> | undefined>;
  readonly encrypted: Client['encrypted'];
  readonly #engine: Engine;

  constructor(options: ClientOptions) {
    const engine = new Engine(options);
    this.#engine = engine;
    this.connection = engine.connection.state;
    this.people = engine.people;
    this.unread = engine.unread;
    this.features = engine.account.features;
    this.encrypted = engine.encrypted;
    this.me = {
      get: () => engine.account.user.get(),
      subscribe: (fn) => engine.account.user.subscribe(fn),
      update: async (change) => {
        const { privacy, ...others } = change;
        const parts = Object.keys(privacy ?? {}).map((part) => `privacy.${part}`);
        const request = { user: change, updateMask: [...Object.keys(others), ...parts] };
        engine.myself.setUser(await engine.callWhenReady<User>('Users.UpdateMe', request));
      },
      status: async () => {
        const request = { userIds: [engine.me()] };
        const { users = [] } = await engine.callWhenReady<{ users?: OwnPresence[] }>(
          'Presence.Get',
          request,
        );
        return users[0]?.status ?? 'online';
      },
      setStatus: async (status) => {
        await engine.callWhenReady('Presence.Set', { status });
      },
    };
    const listAll = async <T>(
      method: string,
      field: 'sessions' | 'devices',
      request = {},
    ): Promise<T[]> => {
      const { [field]: items = [], nextPageToken: pageToken = '' } = await engine.callWhenReady<{
        sessions?: T[];
        devices?: T[];
        nextPageToken?: string;
      }>(method, request);
      return pageToken === ''
        ? items
        : [...items, ...(await listAll<T>(method, field, { pageToken }))];
    };
    this.devices = {
      sessions: () => listAll<Session>('Auth.ListSessions', 'sessions'),
      revoke: async (sessionId) => {
        await engine.callWhenReady('Auth.RevokeSession', { sessionId });
      },
      list: () => listAll<Device>('Devices.List', 'devices'),
      remove: async (deviceId) => {
        await engine.callWhenReady('Devices.Remove', { deviceId });
      },
    };
    this.push = new DevicePush({
      url: options.url,
      deviceId: () => engine.account.deviceId,
      ask: (method, request) => engine.callWhenReady(method, request),
    });
  }

  static getEngine(client: LiveClient): Engine {
    return client.#engine;
  }

  start(): Promise<void> {
    return this.#engine.start();
  }

  stop(): Promise<void> {
    return this.#engine.stop();
  }

  signOut(wipe: boolean): Promise<void> {
    return this.#engine.signOut(wipe);
  }

  takeOver(): Promise<void> {
    return this.#engine.tabs?.isFollowing ? Promise.resolve() : this.#engine.takeOver();
  }

  conversations(query: ListQuery): ListWindow {
    return this.#engine.list(query);
  }

  call<T>(method: string, request: object): Promise<T> {
    return this.#engine.callWhenReady<T>(method, request);
  }

  conversation(id: ConversationId): Conversation {
    if (id && !/^(cnv_|direct:)/.test(id))
      throw new ClientError('BAD_ID', 'not a conversation id: for a key, use openConversation');
    return this.#engine.conversation(id);
  }

  openConversation(key: string): Promise<Conversation> {
    return this.#engine.openConversation(key);
  }

  direct(user: UserId): Conversation {
    return this.#engine.direct(user);
  }

  openGroupDm(users: readonly UserId[]): Promise<Conversation> {
    return this.#engine.openGroupDm(users);
  }

  createGroup(group: { readonly name: string; readonly members: readonly UserId[] }): Conversation {
    return this.#engine.createGroup(group);
  }

  async join(invitation: string): Promise<Conversation> {
    return this.#engine.conversation(await this.#engine.groups.join(invitation));
  }

  search(query: MessageQuery): FoundStore {
    return new MessageSearch(this.#engine, query);
  }

  presence(users: readonly UserId[]): Store<ReadonlyMap<UserId, Presence>> {
    return this.#engine.focus.people.store(users);
  }

  on<E extends keyof Events>(event: E, fn: (x: Events[E]) => void): () => void {
    return this.#engine.on(event, fn);
  }
}
