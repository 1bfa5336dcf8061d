/** Polls the accounts database for changes made on any node: ended sessions, contacts and profiles. */
import type { Clock } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import type { Stores } from '../../gateways/stores.ts';
import type {
  ContactChange,
  IdentityService,
  Revocation,
} from '../../services/identity/contract.ts';
import { PeopleWatch } from '../accounts/people-news.ts';
import { Revocations, appendRevocation } from '../accounts/revocations.ts';
import type { GatewayCalls } from '../threads/gateway-thread.ts';

interface AccountNewsParts {
  readonly identity: () => IdentityService;
  readonly gateway: () => Pick<GatewayCalls, 'revoked' | 'news'> | undefined;
  readonly stores: () => Stores | undefined;
  readonly clock: Clock;
  readonly tokenTtlMs: number;
  readonly log: Logger;
}

export class AccountNews {
  readonly #revocations: Revocations;
  readonly #people: PeopleWatch;

  constructor(parts: AccountNewsParts) {
    const { identity, gateway, stores } = parts;
    this.#revocations = new Revocations({
      ...parts,
      pending: (limit) => identity().pendingRevocations(limit),
      markAnnounced: (sessionIds) => identity().markAnnounced(sessionIds),
      revokedSince: (timeMs) => identity().revokedSince(timeMs),
      refuse: async (revocations) => gateway()?.revoked(revocations),
      append: (revocation) => appendRevocation(stores(), revocation),
    });
    this.#people = new PeopleWatch({
      ...parts,
      tellGateway: async (news) => gateway()?.news(news),
    });
  }

  ended(revocations: readonly Revocation[]): void {
    this.#revocations.ended(revocations);
  }

  tellLog(contact: ContactChange): Promise<void> {
    return this.#people.tellLog(contact);
  }

  /** Call this about once per second. Never throws. */
  look(): void {
    this.#revocations.sweep();
    this.#revocations.look();
    this.#people.look();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#revocations.stop(), this.#people.stop()]);
  }
}
