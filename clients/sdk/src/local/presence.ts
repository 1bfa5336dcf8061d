/** A user's presence, both as others see it and as the user sets it. */
export interface Presence {
  readonly status: 'online' | 'away' | 'busy' | 'offline';
  readonly lastSeenTimeMs?: number;
}

export type OwnStatus = 'online' | 'away' | 'busy' | 'invisible';
