/** Interfaces for the current user and other users. */
import type { OwnStatus } from './local/presence.ts';
import type {
  Device,
  DeviceId,
  Privacy,
  Session,
  Tokens,
  User,
  UserId,
} from './protocol/contract.ts';
import type { Store } from './store.ts';

export interface Credential {
  readonly token: string;
  readonly userId: UserId;
  readonly deviceId?: DeviceId;
  /** The token's remaining lifetime. An expired token is rejected without contacting the server. */
  readonly expiresInMs?: number;
  /**
   * Set if the server could not renew the token, in which case `token` is the last one. The client connects with that
   * token, which the server accepts during a database outage, and retries the renewal after this delay.
   */
  readonly retryAfterMs?: number;
}

/**
 * `start`: first use. `expiring`: the server warned that the credential is about to expire. `refused`: the server
 * rejected the last credential.
 */
export type CredentialWhy = 'start' | 'expiring' | 'refused';

/** Exchanges a refresh token over the client's open WebSocket, which saves an HTTP request and its TLS handshake. */
export type LiveRefresh = (refreshToken: string) => Promise<Tokens>;

export interface Me extends Store<User> {
  /** Omitted fields are left unchanged, and an empty string clears a field. Each field of `privacy` is updated independently. */
  update(change: {
    readonly username?: string;
    readonly displayName?: string;
    readonly title?: string;
    /** An IANA name, such as Europe/Berlin. */
    readonly timeZone?: string;
    readonly timeZoneHidden?: boolean;
    /** A different text without `statusEmoji` and `statusExpireTimeMs` replaces the whole status. */
    readonly statusText?: string;
    /** One emoji, or `:name:` for a custom emoji. */
    readonly statusEmoji?: string;
    /** A future time, or 0 for a status that does not expire. */
    readonly statusExpireTimeMs?: number;
    /** The ID of a file that was uploaded as is with `media.upload`. */
    readonly pictureMediaId?: string;
    readonly privacy?: Privacy;
  }): Promise<void>;
  /** The status that other users see while this user is connected. Fails with FEATURE_DISABLED if presence is turned off. */
  status(): Promise<OwnStatus>;
  setStatus(status: OwnStatus): Promise<void>;
}

export interface Devices {
  sessions(): Promise<readonly Session[]>;
  revoke(sessionId: string): Promise<void>;
  list(): Promise<readonly Device[]>;
  /** Signs the device out and removes it, along with the stored data that lets it read encrypted messages. */
  remove(deviceId: DeviceId): Promise<void>;
}

export type ContactState = 'friend' | 'blocked';

export interface People {
  /** Returns the cached user, and fetches the user if not already cached. */
  get(id: UserId): Store<User | undefined>;
  /** Omits disabled accounts unless you set `includeDisabled`. */
  search(text: string, options?: { readonly includeDisabled?: boolean }): Promise<readonly User[]>;
  /** This user's friends and blocked users. The list is synced across devices and is not visible to other users. */
  readonly contacts: Store<ReadonlyMap<UserId, ContactState>>;
  /**
   * If either user has blocked the other, they cannot message each other or see each other's presence. Pass `none` to
   * clear the state.
   */
  setContact(id: UserId, state: ContactState | 'none'): Promise<void>;
  /** Reports a user to the server's operators. To report a message, use `conversation.report`. */
  report(id: UserId, words: string): Promise<void>;
}
