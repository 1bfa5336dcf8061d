/** Bounds and times of a store that no setting changes. */

/** Background tasks of a store at once: loads, reads for commands, flushes, walks of the journal. */
export const TASKS_MAX = 4096;
/** Sends are refused when this many times `flushBytesMax` waits for flushes. */
export const UNFLUSHED_TIMES_MAX = 2;
/** How often gateways are told through which index everything was sent. */
export const PROGRESS_MS = 200;
export const COUNTS_EVERY_PROGRESS = 5;
/** How long a stop waits for what is under way. */
export const DRAIN_MS = 5000;
/** Then this long for flushing. The rest is in the log, and a server must have ended within 10 s. */
export const FLUSH_AT_STOP_MS = 3000;
/** Then this long for the state store to close. Everything that matters is durable by then. */
export const CLOSE_MS = 1000;
/** Or this long, where the same process opens it again: that fails while it is still closing. */
export const CLOSE_TO_RENEW_MS = 30_000;
export const POLL_MS = 5;
