/** Makes the indexes write again what a database lost when it went back in time. */
import { decreasePositions } from '../../platform/journal/shared-positions.ts';
import type { DatabaseSession } from '../../platform/database/database.ts';

/** An indexer runs ahead of its saved position, and returns to that position only if it decreases. */
export function rewindIndexers(session: DatabaseSession): Promise<void> {
  return decreasePositions(session, '^(search|queries)');
}
