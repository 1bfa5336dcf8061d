/** The bot features of a conversation: interactive messages, commands, and incoming webhook URLs that post to a group. */
import type { Sequence, UserId } from './protocol/contract.ts';

export interface Webhook {
  /** The user that the webhook posts as. */
  readonly hookId: UserId;
  readonly name: string;
  /**
   * The webhook URL, which accepts the same payloads as Slack's incoming webhooks. It is only returned when the webhook
   * is created.
   */
  readonly url?: string;
  readonly creatorUserId?: UserId;
  readonly createTimeMs?: number;
  /** Why the webhook is rejecting posts. Not set while the webhook is working. */
  readonly stopReason?: 'creator_not_admin' | 'removed_from_group';
}

export interface Bots {
  /** Presses a button in a bot's message. The bot responds with an edit or a new message. */
  press(sequence: Sequence, buttonId: string): Promise<void>;
  /** Runs one of a bot's hidden commands, such as `/remind me at noon`. Other commands are sent as messages. */
  run(bot: UserId, text: string): Promise<void>;
  /** Lists a group's webhooks, newest first. For owners and admins only. */
  webhooks(): Promise<readonly Webhook[]>;
  createWebhook(name: string): Promise<Webhook>;
  revokeWebhook(hookId: UserId): Promise<void>;
}
