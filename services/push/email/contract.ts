/** The types and interfaces of email notifications. All IDs are UUIDs, unless their name ends in `Id`. */
import type { Config } from '../../../platform/config/config-table.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';
import type { Queue } from '../../../platform/jobs/queue-job.ts';
import type { Recipient } from '../push-tables.ts';

export const UNSUBSCRIBE_PATH = '/v1/unsubscribe';

/** Both values can change at run time. */
export type EmailSettings = Pick<Config, 'mailNotifications' | 'mailNotificationDelayMs'>;

export interface UnsubscribeCalls {
  /** Rejects with TOKEN_INVALID unless the token was sent to the account's current address. */
  unsubscribeEmail(token: string): Promise<void>;
}

export interface EmailStatusLookup {
  /** Returns '' if the server sends no email to this kind of account, or to anyone. */
  getStatus(user: string): Promise<'' | 'ready' | 'no_address'>;
}

/** The messages of one conversation that a user did not read in time. */
export interface MissedMessages {
  readonly user: string;
  readonly conversation: string;
  readonly epoch: number;
  /** Ascending. */
  readonly sequences: readonly number[];
}

export interface EmailRecipient extends Omit<Recipient, 'targets'> {
  readonly address: string;
  readonly language: string;
  readonly isSubscribed: boolean;
  /** True if the account was imported, and its owner has never signed in. */
  readonly isUnclaimed: boolean;
  /** True if the user has no session, and may have lost access at the identity provider. */
  readonly omitsText?: boolean;
  readonly unsubscribeToken: string;
}

/** A user whose email is due. Each method ends the claim. */
export interface DueEmail {
  readonly user: string;
  /** How many times in a row the mail server has deferred or rejected this email. */
  readonly deferrals: number;
  postpone(waitMs: number, deferrals?: number): Promise<void>;
  /** Like `postpone`, but the queue still lists the email as pending, so `doctor` reports its failure. */
  retry(waitMs: number, deferrals: number): Promise<void>;
  /** Removes the user from the queue, unless messages were added after the claim. */
  finish(): Promise<void>;
}

export interface EmailStore {
  readonly queue: Queue<DueEmail>;
  /**
   * Ignores users who receive no email, and messages at or before one that was already added. A user who is not in the
   * queue yet becomes due after `waitMs`.
   */
  add(missed: readonly MissedMessages[], waitMs: number): Promise<void>;
  /** Returns as many conversations as one email lists, oldest first. */
  list(user: string): Promise<readonly MissedMessages[]>;
  remove(missed: readonly MissedMessages[]): Promise<void>;
  /** Returns undefined if the user has no usable address. */
  findRecipient(user: string): Promise<EmailRecipient | undefined>;
}

export const MISSED_MESSAGES_JOB: JobKind = {
  name: 'finding missed messages',
  table: 'parley_consumers.positions',
};
export const EMAIL_JOB: JobKind = { name: 'sending email notifications', table: 'email_queue' };
