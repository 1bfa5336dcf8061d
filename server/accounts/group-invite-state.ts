/** Reads the state of the group invitation that a sign-up code depends on. */
import { checkGroupInvite } from '../../api/conversations/invite-calls.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { type InviteAuthority, runRoutine } from '../../platform/broker-client/routine-runner.ts';
import type { InviteState } from '../../services/accounts/identity/invitations/pg-invite-queue.ts';
import type { PgStores } from '../../services/accounts/identity/pg-stores.ts';
import { isServerAdmin } from '../../services/team/channels/channel-authority.ts';

interface GroupInviteSource {
  readonly chats: () => Stores | undefined;
  readonly clock: Clock;
}

export async function queryGroupInviteState(
  { chats, clock }: GroupInviteSource,
  identity: Omit<InviteAuthority, 'isServerAdmin'>,
  { database }: Pick<PgStores, 'database'>,
  code: string,
): Promise<InviteState> {
  const stores = chats();
  if (stores === undefined)
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again in a moment');
  const invites: InviteAuthority = {
    getAccountState: (userId) => identity.getAccountState(userId),
    isSignupLinkRevoked: (groupCode) => identity.isSignupLinkRevoked(groupCode),
    isServerAdmin: (userId) => isServerAdmin(database, userId),
  };
  const broker = new BrokerClient(stores);
  return runRoutine(checkGroupInvite(code, clock.nowMs()), { broker, invites });
}
