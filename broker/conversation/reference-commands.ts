/** The commands that simulated users issue to a conversation state machine and its model in randomized tests. For tests only. */
import type { KeyState } from './reference-state.ts';

export type ModelCommand =
  | {
      readonly do: 'send';
      readonly kind: 'message' | 'edit' | 'delete' | 'reaction' | 'pin' | 'sealed';
      /** Used only for encrypted sends, where `target` holds the mlsEpoch. */
      readonly isCommit: boolean;
      readonly text: string;
      /** Used only for reactions. `removes` is true if the reaction is being removed. */
      readonly emoji: string;
      readonly removes: boolean;
      readonly outbox: string;
      readonly clientSeq: number;
      readonly after: number;
      readonly target: number;
      readonly targetIsClientSeq: boolean;
      readonly mentions: readonly string[];
      readonly mentionAll: boolean;
      readonly silent: boolean;
      readonly veto: boolean;
      readonly direct: boolean;
    }
  | { readonly do: 'trim'; readonly deletes: boolean; readonly sequence: number }
  | { readonly do: 'mark'; readonly read: number; readonly delivered: number }
  | {
      readonly do: 'create';
      readonly members: readonly string[];
      readonly settings: Settings;
      readonly isSealed: boolean;
    }
  | { readonly do: 'add'; readonly users: readonly string[]; readonly role: number }
  | { readonly do: 'remove'; readonly user: string }
  | { readonly do: 'role'; readonly user: string; readonly role: number }
  | { readonly do: 'update'; readonly name?: string; readonly settings: Settings }
  | { readonly do: 'close' }
  | { readonly do: 'mine'; readonly archived: boolean; readonly clearedThrough: number }
  | { readonly do: 'hide'; readonly sequence: number }
  | { readonly do: 'block'; readonly blocked: boolean };

export interface Settings {
  readonly historyAll: boolean;
  readonly sendAdminsOnly: boolean;
  readonly addMembersToo: boolean;
  readonly slowModeMs: number;
}

export function getSendKey(order: { readonly clientSeq: number }): string {
  return `key ${order.clientSeq}`;
}

/**
 * For sends without an outbox, the client message ID takes the place of the client sequence number and is treated as
 * part of the content.
 */
export function getSendContent(order: {
  readonly clientSeq: number;
  readonly text: string;
}): string {
  return `${order.clientSeq} ${order.text}`;
}

/** Returns the rejection reason if the send violates the encryption rules. */
export function checkEncryption(
  order: Extract<ModelCommand, { do: 'send' }>,
  keys: KeyState | undefined,
  isFirst: boolean,
): string | undefined {
  const isSealed = order.kind === 'sealed';
  if (keys === undefined) {
    const isFounding = isFirst && order.isCommit && order.target === 0;
    return isSealed && !isFounding ? 'ENCRYPTION_MISMATCH' : undefined;
  }
  if (!isSealed) return order.kind === 'delete' ? undefined : 'ENCRYPTION_MISMATCH';
  if (order.isCommit) return order.target === keys.mlsEpoch ? undefined : 'MLS_EPOCH_CONFLICT';
  const isFresh = keys.mlsCommit === keys.mlsEpoch && order.target === keys.mlsCommit;
  return isFresh ? undefined : 'STALE_MLS_EPOCH';
}

export const DEFAULT_SETTINGS: Settings = {
  historyAll: false,
  sendAdminsOnly: false,
  addMembersToo: false,
  slowModeMs: 0,
};
