/** Store limits and timeouts that are not configurable. */

/**
 * The maximum number of concurrent background tasks per store. These include loads, reads on behalf of commands,
 * flushes and journal scans. At startup, each of up to 4,096 shards has a scan.
 */
export const TASKS_MAX = 8192;
/** How often to send gateways a progress update, which tells them the index up to which everything has been sent. */
export const PROGRESS_MS = 200;
export const COUNTS_EVERY_PROGRESS = 5;
/** How long shutdown waits for in-flight work. */
export const DRAIN_MS = 5000;
/**
 * How long shutdown waits for the final flush after draining. Any unflushed data is still in the log, and the server
 * has to exit within 10 s.
 */
export const FLUSH_AT_STOP_MS = 3000;
/** How long shutdown waits for the state store to close after flushing. All essential data is durable by then. */
export const CLOSE_MS = 1000;
export const POLL_MS = 5;
