/** The operations on channels that need the accounts database. services/team/channels implements them. */
import type { ConversationProperties, NameClaim } from '../../core/commands/command.ts';
import type { ParleyError } from '../../core/errors.ts';

export interface WantedName {
  readonly conversationId: string;
  readonly name: string;
}

export type NameReservation = WantedName & NameClaim;

/** An action that a server admin's role in the channel would not allow. */
export interface AdminOverride {
  readonly userId: string;
  readonly deviceId: string;
  readonly conversationId: string;
  readonly action: string;
  /** The IDs or field names that the action affects. */
  readonly targets: readonly string[];
}

export interface ChannelOperations {
  /** Rejects with `rule: taken` if another active channel has the name. Requires every shard to be available. */
  reserveName(wanted: WantedName): Promise<NameReservation>;
  /** Never fails, because the reservation also expires. */
  releaseName(reservation: NameReservation): Promise<void>;
  /** The result is never cached. */
  isServerAdmin(userId: string): Promise<boolean>;
  /** Resolves once the audit entry is durable. */
  recordOverride(override: AdminOverride): Promise<void>;
}

interface Listing extends Pick<ConversationProperties, 'channel' | 'archived'> {
  readonly name: string;
  readonly closed: boolean;
}

export type ListingChange = { readonly [K in keyof Listing]?: Listing[K] | undefined };

/** The log rejects a command with this claim if a concurrent change makes the command list a new name. */
export const EMPTY_CLAIM: NameClaim = { name: '', untilMs: 0 };

/** Returns the name that a change would add to the directory, or undefined if it adds none. */
export function findNewName(before: Listing, change: ListingChange): string | undefined {
  const { name = before.name, channel = before.channel } = change;
  const { archived = before.archived, closed = before.closed } = change;
  const wasListed = before.channel && !before.archived && !before.closed;
  return !channel || archived || closed || (wasListed && name === before.name) ? undefined : name;
}

/** False if the command may still be applied, in which case its name must stay reserved. */
export function isFinalRejection({ code }: ParleyError): boolean {
  return !['unavailable', 'deadline_exceeded', 'internal', 'unknown'].includes(code);
}
