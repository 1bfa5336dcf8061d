import type { Row } from '../../message-interface.ts';

/** Whether the unread divider goes above this row. Service rows, imported messages and the user's own are never unread. */
export function startsUnread(row: Row, newFrom: number, markedFrom?: number): boolean {
  if (row.is === 'hole') return row.before > newFrom;
  if (markedFrom !== undefined && row.sequence === markedFrom) return true;
  if (row.is === 'service' || (row.is === 'message' && (row.mine || row.content?.origin)))
    return false;
  return row.sequence !== undefined && row.sequence >= newFrom;
}
