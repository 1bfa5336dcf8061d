/**
 * Syncs group membership with single sign-on. Users are added to the groups that the operator has mapped to their
 * identity provider groups, and removed from groups that they no longer belong to. The log only allows members to
 * change a group, so each change is made on behalf of the group's longest-standing owner.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { sameBytes } from '../../../core/bytes.ts';
import { COMMAND_KIND } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { ROLE } from '../../../core/commands/facts.ts';
import { parseId, type UserId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { Tasks } from '../../../core/concurrency/tasks.ts';
import type { Stores } from '../../../api/store-client/stores.ts';
import type { AuditLog } from '../audit/contract.ts';
import { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import { parseChatGroup, type Config } from '../../../platform/config/config-table.ts';

interface ProviderGroupsOptions {
  readonly config: Pick<Config, 'oidcChatGroups'>;
  /** Returns undefined while the node is starting. */
  readonly chats: () => Stores | undefined;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly log: Logger;
}

interface Membership {
  readonly userId: UserId;
  readonly conversationId: string;
  readonly belongs: boolean;
  readonly isRepeat?: boolean;
}

/** How long a sign-in waits for the group sync. If the sync takes longer, it continues in the background. */
const WAIT_MS = 2_000;
const SIGN_INS_MAX = 200;
const FAILURES_MAX = 100_000;

export class ProviderGroups {
  readonly #options: ProviderGroupsOptions;
  readonly #tasks: Tasks;
  /** The last recorded failure of each membership. */
  readonly #failures = new Map<string, string>();

  constructor(options: ProviderGroupsOptions) {
    this.#options = options;
    this.#tasks = new Tasks({ max: SIGN_INS_MAX, log: options.log });
  }

  /**
   * `groups` lists all groups that the provider reports. Never rejects. Failures are recorded and retried at the next
   * sign-in or check. With `isRepeat`, an unchanged failure is not recorded again.
   */
  async sync(userId: UserId, groups: readonly string[], isRepeat = false): Promise<void> {
    const places = this.#getMemberships(userId, groups).map((one) => ({ ...one, isRepeat }));
    if (places.length === 0) return;
    const settled = new Promise<unknown>((done) => {
      this.#tasks.run('SSO group sync', async () =>
        done(await Promise.all(places.map((place) => this.#reconcile(place)))),
      );
    }).catch((thrown: unknown) => {
      for (const place of places) this.#onFailure(place, thrown);
    });
    await Promise.race([settled, sleep(WAIT_MS, undefined, { ref: false })]);
  }

  /** Waits for in-flight work, which finishes when the node's Links close. */
  stop(): Promise<void> {
    return this.#tasks.stop();
  }

  /** Several provider groups may map to one local group, and membership in any of them is enough. */
  #getMemberships(userId: UserId, groups: readonly string[]): readonly Membership[] {
    const pairs = this.#options.config.oidcChatGroups.flatMap((text) => parseChatGroup(text) ?? []);
    const theirs = pairs.filter(({ group }) => groups.includes(group));
    return [...new Set(pairs.map((pair) => pair.conversationId))].map((conversationId) => ({
      userId,
      conversationId,
      belongs: theirs.some((pair) => pair.conversationId === conversationId),
    }));
  }

  async #reconcile(membership: Membership): Promise<void> {
    try {
      if (await this.#applyMembership(membership)) this.#audit(membership, 'done');
      this.#failures.delete(membership.userId + membership.conversationId);
    } catch (thrown) {
      // If the group does not exist, there is nothing to remove the user from.
      if (membership.belongs || toParleyError(thrown).reason !== 'CONVERSATION_UNKNOWN')
        this.#onFailure(membership, thrown);
    }
  }

  /** Returns false if no change was needed. */
  async #applyMembership({ userId, conversationId, belongs }: Membership): Promise<boolean> {
    const stores = this.#options.chats();
    if (stores === undefined) throw new ParleyError('BACKEND_UNAVAILABLE', 'the node is starting');
    const broker = new BrokerClient(stores);
    const key = parseId('cnv', conversationId, 'conversationId');
    if ((await broker.isMember(key, userId)) === belongs) return false;
    const user = parseId('usr', userId, 'userId');
    const head = { timeMs: 0, key, caller: await findActingOwner(broker, key, user, belongs) };
    const command = encodeCommand(
      belongs
        ? { ...head, kind: COMMAND_KIND.addMembers, users: [user], role: ROLE.member }
        : { ...head, kind: COMMAND_KIND.removeMember, user },
    );
    await broker.propose(command);
    return true;
  }

  #onFailure(membership: Membership, thrown: unknown): void {
    const { reason, message: cause } = toParleyError(thrown);
    const { userId, conversationId } = membership;
    const key = userId + conversationId;
    if (membership.isRepeat === true && this.#failures.get(key) === reason) return;
    if (this.#failures.size < FAILURES_MAX) this.#failures.set(key, reason);
    this.#audit(membership, reason);
    this.#options.log.warn(
      'cannot sync a group with the identity provider (PARLEY_OIDC_CHAT_GROUPS)',
      {
        userId,
        conversationId,
        reason,
        cause,
      },
    );
  }

  #audit({ userId, conversationId, belongs }: Membership, outcome: string): void {
    const act = belongs ? 'user.group.added' : 'user.group.removed';
    const details = { group: conversationId };
    this.#options.audit.enqueue({ act, by: '', from: 'provider', about: userId, outcome, details });
  }
}

/**
 * Returns the owner on whose behalf the user will be added or removed. Rejects if the server is not allowed to make the
 * change.
 */
async function findActingOwner(
  broker: BrokerClient,
  key: Uint8Array,
  user: Uint8Array,
  isAdding: boolean,
): Promise<Uint8Array> {
  const found = await broker.journal.readState(key, { through: 0, changesThrough: 0 });
  if (found?.conversation?.kind !== 'group')
    throw new ParleyError('CONVERSATION_UNKNOWN', 'group not found');
  // Removing a user is still allowed. Otherwise a group admin could stop a user from losing access by turning on
  // encryption.
  if (isAdding && found.conversation.encryption === 'mls')
    throw new ParleyError('ENCRYPTION_MISMATCH', 'only members can change an encrypted group');
  const [owner] = found.members
    .filter((member) => member.role === 'owner' && !sameBytes(member.user, user))
    .toSorted((a, b) => a.joinTimeMs - b.joinTimeMs);
  if (owner === undefined) throw new ParleyError('LAST_OWNER', 'the group has no other owner');
  return owner.user;
}
