/**
 * - `durable`: cannot be recreated. Backups contain it, and restores bring it back.
 * - `derived`: the server rebuilds it from durable state. A restore resets it.
 * - `temporary`: describes work in progress, or one process, disk or store. Backups omit it.
 */
export type StateKind = 'durable' | 'derived' | 'temporary';
