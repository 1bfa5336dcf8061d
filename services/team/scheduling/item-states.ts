/**
 * Defines the states of an item as SQL conditions and `set` clauses, which the scheduler and its restore rule share.
 * An `item` parameter is a table alias with its dot. The README describes the states and columns.
 */

const NOW_US = '(extract(epoch from clock_timestamp()) * 1000000)::bigint';

export const buildIsUnfinished = (item = ''): string => `${item}state not in ('sent', 'canceled')`;
export const buildIsSent = (item = ''): string => `${item}state = 'sent'`;
export const IS_SENDING = `state = 'sending'`;
export const IS_FAILED = `state = 'failed'`;
/** The log may already have an item that a restore repeats, so it cannot change until the worker has checked. */
export const IS_NO_REPEAT = 'client_seq >= 0';
/** The item waits for a claim, and the log cannot have it. */
export const IS_WAITING: string = `state = 'pending' and ${IS_NO_REPEAT}`;
export const IS_UNSENT: string = `state in ('pending', 'failed') and ${IS_NO_REPEAT}`;
/** Matches the sent messages that keep their content, because a backup may have pinned the logs without them. */
export const IS_KEPT = `attempt_at = 'infinity'`;

/** Returns the time at which the item was claimed or canceled. */
export const buildClaimTime = (item = ''): string => `to_timestamp(${item}client_seq / 1e6)`;

export const CLEAR = `encrypted = null, failure = null, media_ids = '{}', session_id = null, attempt_at = null`;
/** Updates `i`. A new number exceeds the lane's others even if the clock has moved back. */
export const SET_CLAIMED: string = `state = 'sending',
  client_seq = case when state = 'sending' or client_seq < 0 then abs(client_seq) else greatest(${NOW_US},
    (select max(abs(client_seq)) + 1 from scheduled_items o where o.user_id = i.user_id and o.lane = i.lane)) end`;
export const SET_SENT: string = `state = 'sent', ${CLEAR}`;
export const SET_KEPT: string = `state = 'sent', failure = null, ${IS_KEPT}`;
export const SET_CANCELED: string = `state = 'canceled', client_seq = ${NOW_US}, ${CLEAR}`;
export const SET_PENDING = `state = 'pending', failure = null`;
/**
 * Updates `t`. A negative number marks a repeat, whose next claim reuses the number. The early attempt time puts repeats
 * before every new claim.
 */
export const SET_REPEATED: string = `${SET_PENDING}, client_seq = -t.client_seq,
  attempt_at = to_timestamp(t.client_seq / 1e6 - 1e9)`;
export const buildSetFailed = (failure: string): string =>
  `state = 'failed', failure = ${failure}, attempt_at = null`;
/** A restore has brought the item back without sending it. No other failed item lacks a `failure`. */
export const SET_SUSPENDED: string = `${buildSetFailed('null')}, client_seq = 0`;
