/** A user's presence. The same type is used for reading other users' presence and for setting your own. */
export interface Presence {
  readonly status: 'online' | 'away' | 'busy' | 'offline';
  readonly lastSeenTimeMs?: number;
}

export type OwnStatus = 'online' | 'away' | 'busy' | 'invisible';
