/** An account's public state, as `Keys.Get` returns it. */
import type { UserId } from '../protocol/contract.ts';

export interface PublishedKey {
  readonly userId: UserId;
  /** Base64-encoded. */
  readonly accountKey: string;
  readonly ready?: boolean;
  readonly stranded?: boolean;
  readonly packages?: number;
  readonly sinceTimeMs?: number;
}
