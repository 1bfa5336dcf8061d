/** The port through which broker.v1 translates an application's IDs and confines a token to its application. */
import type { ApplicationId } from '../../core/rules/application.ts';
import type { Address } from '../methods/address.ts';

/** Parley's IDs, and the application's references that can replace them. Unused fields are empty. */
export type SendNames = Readonly<
  Record<'as' | 'to' | 'sender' | 'conversation' | 'recipient', string>
>;

export interface ResolvedSend {
  readonly as: string;
  readonly to: string;
  /** True if the token may act as the sender only inside the application's conversations. */
  readonly isStaff: boolean;
}

export interface ReadTarget {
  readonly raw: Uint8Array;
  readonly conversationId: string;
  /** Empty unless the request named the conversation by its key. */
  readonly conversationKey: string;
  readonly application: ApplicationId;
  /** Whether responses include the application's IDs, which needs the accounts database. */
  readonly withIds: boolean;
}

/** Every method uses the application's current settings, so a change also applies to open streams. */
export interface BackendAccess {
  /** Returns true if the send needs no call to `resolveSend`. */
  allowsSend(application: ApplicationId, sender: Uint8Array, address: Address): boolean;
  resolveSend(application: ApplicationId, names: SendNames): Promise<ResolvedSend>;
  /** Returns false if the sender shared one of the files as another application's staff. */
  allowsFiles(
    application: ApplicationId,
    senderUserId: string,
    mediaIds: readonly string[],
  ): Promise<boolean>;
  hasConversation(application: ApplicationId, conversation: Uint8Array): Promise<boolean>;
  /** Does not check access, because a subscribed conversation may not exist yet. */
  parseTarget(
    application: ApplicationId,
    names: Readonly<Record<'conversationId' | 'conversation', string>>,
    idField: string,
  ): ReadTarget;
  /** Returns the conversation's key. Rejects with CONVERSATION_UNKNOWN if it is missing or outside the application. */
  requireConversation(application: ApplicationId, conversationId: string): Promise<string>;
  formatUsers(
    application: ApplicationId,
    userIds: readonly string[],
  ): Promise<Record<string, string>>;
}
