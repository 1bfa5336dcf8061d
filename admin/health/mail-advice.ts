/** Names the users whom email does not reach. One person's mailbox never fails a check. */
import type { Config } from '../../platform/config/config-table.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readNumber, readUserId } from '../../platform/database/rows.ts';
import { FAILED_INVITEES } from '../../services/accounts/identity/invitations/pg-claims.ts';
import { FAILED_INVITES } from '../../services/accounts/identity/invitations/pg-invite-queue.ts';
import { formatCount } from './wording.ts';
import { DEFERRED_EMAILS } from '../../services/push/email/pg-email-store.ts';

const NAMED_MAX = 5;
const COUNT_FAILED_INVITES: Statement = {
  name: 'health_mail_invites',
  text: `select count(*) as total from ${FAILED_INVITES} having count(*) > 0`,
  isRead: true,
};

export async function listMailAdvice(
  database: Pick<Database, 'query'>,
  { mailNotifications }: Pick<Config, 'mailNotifications'>,
): Promise<string[]> {
  const describe = async (what: string, source: string, advice: string): Promise<string[]> => {
    const text = `select user_id, count(*) over () as total from ${source} order by user_id limit ${NAMED_MAX}`;
    const rows = await database.query({ name: `health_mail_${what}`, text, isRead: true }, []);
    if (rows[0] === undefined) return [];
    const total = readNumber(rows[0], 'total');
    const users = rows.map((row) => readUserId(row)).join(', ') + (total > NAMED_MAX ? ', …' : '');
    return [
      `The mail server has not accepted the ${what} for ${formatCount(total, 'user')} (${users}). ${advice}`,
    ];
  };
  const invitations = await describe(
    'invitations',
    FAILED_INVITEES,
    'Run "parley invite imported list" to see its replies.',
  );
  const [failed] = await database.query(COUNT_FAILED_INVITES, []);
  if (failed !== undefined)
    invitations.push(
      `The mail server has not accepted the invitations for ${formatCount(readNumber(failed, 'total'), 'new user')}. Run "parley invite list" to see its replies, and revoke those with a wrong address.`,
    );
  if (mailNotifications === 'off') return invitations;
  const notifications = await describe(
    'notifications',
    DEFERRED_EMAILS,
    'Parley retries for up to 30 days, and logs the replies. Ask them to check their address and mailbox, or run "parley user disable" for those who have left.',
  );
  return [...invitations, ...notifications];
}
