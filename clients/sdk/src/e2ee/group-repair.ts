/** Re-creates a group if this account cannot derive its latest secret, so that it can read later messages. */
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import { getReason, isPermanentError } from '../protocol/errors.ts';
import type { ConversationKeys } from './conversation-keys.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import { CHECK_MS, RETRY_MS } from './key-upkeep.ts';

interface GroupRepairDependencies {
  readonly getClient: () => E2eeClient;
  readonly checkAccount: () => Promise<void>;
  readonly sleep: (ms: number) => Promise<void>;
  /** Tries to decrypt and repair the conversation again within this time. */
  readonly retryLater: (id: ConversationId, ms: number) => void;
}

/** Re-creations by this device, between which it could not process any other commit. */
interface Streak {
  readonly count: number;
  readonly commit: Sequence;
  readonly atMs: number;
}

/** The maximum random delay per member. */
const SPREAD_MS = 100;
/** Two accounts that cannot open each other's Welcome would otherwise take turns forever. */
const STREAK_MAX = 3;

export class GroupRepair {
  readonly #deps: GroupRepairDependencies;
  readonly #running = new Map<ConversationId, Promise<void>>();
  /** Has at most one entry per conversation of the account. */
  readonly #streaks = new Map<ConversationId, Streak>();

  constructor(deps: GroupRepairDependencies) {
    this.#deps = deps;
  }

  /** Never rejects. A failed attempt is retried. */
  run(id: ConversationId, keys: ConversationKeys): Promise<void> {
    const running =
      this.#running.get(id) ??
      this.#repair(id, keys)
        .catch((error: unknown) => this.#deps.retryLater(id, getRetryMs(error)))
        .finally(() => this.#running.delete(id));
    this.#running.set(id, running);
    return running;
  }

  async #repair(id: ConversationId, keys: ConversationKeys): Promise<void> {
    if (!(await keys.isLost())) return;
    const client = this.#deps.getClient();
    const last = this.#streaks.get(id);
    const latest = await keys.chain.getLatest();
    const streak = last?.commit === latest?.sequence ? last : undefined;
    const { count = 0, atMs = 0 } = streak ?? {};
    if (count >= STREAK_MAX && client.host.monotonicMs() - atMs < CHECK_MS)
      return this.#deps.retryLater(id, CHECK_MS);
    // Only one member needs to re-create the group, and each attempt consumes a key package from every member.
    const { memberCount = 0 } = client.conversation(id) ?? {};
    if (memberCount > 2) await this.#deps.sleep(client.host.random() * memberCount * SPREAD_MS);
    // If another device has reset the keys, the new group would have the replaced key instead of the new one.
    await this.#deps.checkAccount();
    if (!(await keys.isLost())) return;
    const { commit = 0 } = (await keys.getSecret(true)) ?? {};
    this.#streaks.set(id, { count: count + 1, commit, atMs: client.host.monotonicMs() });
    // The account's other devices respond to the commit by saving the secrets that they have.
    this.#deps.retryLater(id, RETRY_MS);
  }
}

/** A member without usable keys is unlikely to get them soon, and each attempt may consume other members' key packages. */
export function getRetryMs(error: unknown): number {
  return isPermanentError(error) || getReason(error) === 'KEYS_EXHAUSTED' ? CHECK_MS : RETRY_MS;
}
