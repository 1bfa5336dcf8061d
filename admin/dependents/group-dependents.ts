/** Finds the groups that a user owns alone, and the user's invitations to groups. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../core/clock.ts';
import { ignoreReason } from '../../core/errors.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { encodeId, parseId, splitRawIds, type UserId } from '../../core/ids.ts';
import { toUserIds } from '../../api/methods/address.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import type { IdentityService } from '../../services/accounts/identity/identity.ts';
import type { Dependent, Found, Kind } from './contract.ts';

interface GroupDependentsOptions {
  readonly broker: Pick<BrokerClient, 'listOpenConversations' | 'query'>;
  readonly identity: Pick<IdentityService, 'findDisabledUsers'>;
  readonly clock: Clock;
}

export interface FoundInGroups extends Found {
  /** The names of the user's groups, by ID. */
  readonly names: ReadonlyMap<string, string>;
}

export const GROUP_KINDS: readonly Kind[] = ['owned_group', 'group_invite'];

const AT_ONCE = 32;
/** Disabling is urgent, and waits for this list. */
const DEADLINE_MS = 5_000;

export async function findGroupDependents(
  options: GroupDependentsOptions,
  userId: UserId,
): Promise<FoundInGroups> {
  const dependents: Dependent[] = [];
  const names = new Map<string, string>();
  const stop = new AbortController();
  const scan = async (): Promise<boolean> => {
    const all = await options.broker.listOpenConversations(parseId('usr', userId, 'user'));
    const queue = all.values();
    let isComplete = true;
    const work = async (): Promise<void> => {
      for (const key of queue) {
        if (stop.signal.aborted) return;
        try {
          dependents.push(...(await readGroup(options, userId, key, names)));
        } catch {
          isComplete = false;
        }
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    return isComplete;
  };
  const deadline = sleep(DEADLINE_MS, false, { signal: stop.signal });
  const isComplete = await Promise.race([scan(), deadline]).catch(() => false);
  stop.abort();
  return { dependents, names, incomplete: isComplete ? [] : GROUP_KINDS };
}

async function readGroup(
  { broker, identity, clock }: GroupDependentsOptions,
  userId: UserId,
  key: Uint8Array,
  names: Map<string, string>,
): Promise<Dependent[]> {
  const user = parseId('usr', userId, 'user');
  const conversationId = encodeId('cnv', key);
  const request = { conversationId };
  const view = await broker
    .query('Conversations.Get', key, request, user)
    .catch(ignoreReason('NOT_A_MEMBER', 'CONVERSATION_UNKNOWN'));
  if (view?.kind !== 'group' || view.groupDm || !view.me?.role) return [];
  names.set(conversationId, view.name);
  // An archived channel can be reopened.
  if (view.closed && !view.archived) return [];
  const group = { conversationId, conversationName: view.name };
  const { invites } = await broker.query('Conversations.ListInvites', key, request, user);
  const found = invites
    .filter(({ creatorUserId }) => creatorUserId === userId)
    .filter(({ uses, usesMax }) => usesMax === 0 || uses < usesMax)
    .filter(({ expireTimeMs }) => expireTimeMs === 0 || expireTimeMs > clock.nowMs())
    .map(({ inviteId }): Dependent => ({ kind: 'group_invite', id: inviteId, ...group }));
  if (view.me.role !== 'owner') return found;

  const { users, roles } = await broker.query('Link.Roster', key, request, user);
  const owners = splitRawIds(users).filter((_, index) => roles[index] === ROLE.owner);
  const others = toUserIds(owners).filter((id) => id !== userId);
  if (
    others.length === 0 ||
    (await identity.findDisabledUsers({ among: others })).length === others.length
  )
    found.push({ kind: 'owned_group', id: conversationId, ...group });
  return found;
}
