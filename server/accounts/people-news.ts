/**
 * Propagates user changes from the accounts database, regardless of the node on which they were made. Contact changes
 * go to the log of the two users' conversation, and all changes go to this node's gateway. Every node polls for changes
 * itself, so nothing depends on messages between nodes.
 */
import type { Clock } from '../../core/clock.ts';
import { COMMAND_KIND } from '../../core/command.ts';
import { encodeCommand } from '../../core/command-codec.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { directConversationRaw, parseId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import type { Stores } from '../../gateways/stores.ts';
import type {
  ContactChange,
  IdentityService,
  PeopleNews,
} from '../../services/identity/contract.ts';

interface PeopleNewsParts {
  readonly identity: () => Pick<IdentityService, 'newsSince' | 'settleContacts'>;
  readonly stores: () => Pick<Stores, 'command'> | undefined;
  readonly tellGateway: (news: PeopleNews) => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The maximum delay before another node's row becomes visible. That node's clock may be behind, and its write may be slow. */
const LATE_MS = 60_000;
const SETTLE_MS = 60_000;
/** A failure is logged at most this often, although it is retried every second. */
const FAILED_MS = 60_000;

export class PeopleWatch {
  readonly #parts: PeopleNewsParts;
  /** All changes before this time are known locally. */
  #lookedMs: number;
  /** The changes already sent to the gateway, with their timestamps. They are retained for as long as a poll could return them again. */
  readonly #told = new Map<string, number>();
  #looking: Promise<void> | undefined;
  #isWanted = false;
  #settledMs: number;
  #failedMs = -Infinity;
  #isStopped = false;

  constructor(parts: PeopleNewsParts) {
    this.#parts = parts;
    this.#lookedMs = parts.clock.nowMs();
    this.#settledMs = parts.clock.monotonicMs();
  }

  /** Resolves once the change is in the log, and rejects if that cannot be confirmed. Retries are harmless. */
  async tellLog({ ownerId, userId, state }: ContactChange): Promise<void> {
    const caller = parseId('usr', ownerId, 'ownerId');
    const peer = parseId('usr', userId, 'userId');
    const command = encodeCommand({
      kind: COMMAND_KIND.setBlock,
      timeMs: 0,
      key: directConversationRaw(caller, peer),
      caller,
      peer,
      blocked: state === 'blocked',
    });
    const stores = this.#parts.stores();
    if (stores === undefined)
      throw new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again in a moment');
    await new Promise<void>((done, fail) =>
      stores.command(command, (outcome) => {
        if (outcome instanceof ParleyError) fail(outcome);
        else done();
      }),
    );
    this.look();
  }

  /** Polls for changes and notifies the gateway. Call it periodically. Never throws. */
  look(): void {
    this.#isWanted = true;
    if (this.#isStopped || this.#looking !== undefined) return;
    this.#looking = this.#run()
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#looking = undefined;
      });
  }

  /** Stops starting new work and waits for running work to finish. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#looking;
  }

  async #run(): Promise<void> {
    const { identity, clock } = this.#parts;
    while (this.#isWanted && !this.#isStopped) {
      this.#isWanted = false;
      await this.#tellNew();
    }
    if (clock.monotonicMs() - this.#settledMs < SETTLE_MS) return;
    this.#settledMs = clock.monotonicMs();
    await identity().settleContacts();
  }

  async #tellNew(): Promise<void> {
    const { identity, tellGateway, clock } = this.#parts;
    const nowMs = clock.nowMs();
    const sinceMs = this.#lookedMs - LATE_MS;
    const news = await identity().newsSince(sinceMs);
    const isNew = (name: string, timeMs: number): boolean => this.#told.get(name) !== timeMs;
    const contacts = news.contacts.filter((one) => isNew(nameOf(one), one.updateTimeMs));
    const profiles = news.profiles.filter((one) => isNew(one.userId, one.updateTimeMs));
    if (contacts.length + profiles.length > 0) await tellGateway({ contacts, profiles });
    for (const one of contacts) this.#told.set(nameOf(one), one.updateTimeMs);
    for (const { userId, updateTimeMs } of profiles) this.#told.set(userId, updateTimeMs);
    for (const [name, timeMs] of this.#told) if (timeMs < sinceMs) this.#told.delete(name);
    this.#lookedMs = nowMs;
  }

  #failed(error: unknown): void {
    const { reason } = toParleyError(error);
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#failedMs < FAILED_MS) return;
    this.#failedMs = nowMs;
    this.#parts.log.warn('publishing contact and name changes failed and will be retried', {
      reason,
    });
  }
}

function nameOf({ ownerId, userId }: ContactChange): string {
  return `${ownerId} ${userId}`;
}
