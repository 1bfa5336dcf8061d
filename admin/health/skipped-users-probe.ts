/** Reports the new users that a default channel could not admit. */
import type { Database } from '../../platform/database/database.ts';
import { countSkipped } from '../../services/team/channels/skipped-users.ts';
import type { Finding } from './contract.ts';
import { formatCount } from './wording.ts';

export async function findSkippedUsers(database: Pick<Database, 'query'>): Promise<Finding[]> {
  return (await countSkipped(database)).map(({ conversationId, count }) => ({
    node: 0,
    what: `the default channel ${conversationId} is full, quarantined or unavailable, and has skipped ${formatCount(count, 'new user')}`,
    advice:
      'raise PARLEY_CHANNEL_MEMBERS_MAX, remove members, end the quarantine or fix any problems above, and the users join automatically; to stop waiting, turn off Default channel in its Details',
  }));
}
