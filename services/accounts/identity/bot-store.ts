/** Storage for bot data other than the accounts. Each method is atomic. */
import type { DeviceId, SessionId, UserId } from '../../../core/ids.ts';

/**
 * `chat`: can do everything that a member can. `send`: can only send messages. `hook`: can only send messages to one
 * conversation, through a URL that does not require a separate token.
 */
export type BotScope = 'chat' | 'send' | 'hook';

export interface BotTokenRow {
  readonly userId: UserId;
  readonly deviceId: DeviceId;
  /** A token is valid as long as its session is. */
  readonly sessionId: SessionId;
  readonly scope: BotScope;
  /** For a webhook, the only conversation that it can post to. Otherwise ''. */
  readonly conversationId: string;
  /** The user who created the hook. */
  readonly creatorId: UserId | undefined;
  readonly createTimeMs: number;
}

export interface BotTokenRecord extends BotTokenRow {
  readonly isRevoked: boolean;
  readonly isSuspended: boolean;
}

export interface BotAddress {
  readonly url: string;
  /** The secret used to sign requests to the URL. */
  readonly secret: string;
}

export interface BotSummary {
  readonly userId: UserId;
  /** The number of active tokens. */
  readonly tokens: number;
}

export interface BotStore {
  insertBotToken(row: BotTokenRow, hash: Uint8Array): Promise<void>;
  findBotToken(hash: Uint8Array): Promise<BotTokenRecord | undefined>;
  /** Lists a conversation's active hooks, or all active hooks if the ID is '', newest first. */
  listHooks(conversationId: string, limit: number): Promise<readonly BotTokenRow[]>;
  /** Sets the URL that receives the bot's updates. Pass undefined to remove it. */
  setBotUrl(userId: UserId, at: BotAddress | undefined): Promise<void>;
  /** Lists the URLs of bots that are not disabled. */
  listBotUrls(limit: number): Promise<readonly (BotAddress & { readonly userId: UserId })[]>;
  /** `commands` must already be serialized for storage. */
  setCommands(userId: UserId, commands: string, timeMs: number): Promise<void>;
  /** Lists the bots that are not disabled, oldest first, starting after `after`. */
  listBots(after: UserId | undefined, limit: number): Promise<readonly BotSummary[]>;
}
