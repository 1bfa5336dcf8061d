/** Defines the table of the erasures that a restore has undone. No migration creates it, and backups omit it. */

/** This table lets a repeated restore report or apply the erasures that the first attempt undid. */
export const UNDONE_ERASURES = 'parley_undone_erasures';
/** The columns that describe an erasure request. */
export const ERASURE = 'user_id, asked_by, asked_at, messages, ends_at';
export const CREATE_UNDONE_ERASURES: string = `create table if not exists ${UNDONE_ERASURES} as select ${ERASURE} from erasures with no data`;
