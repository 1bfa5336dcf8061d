/** Selects the connections that run a check at the end of their period. All others renew their position locally. */
import type { Random } from '../../core/clock.ts';
import type { SyncChecks } from '../../api/methods/contract.ts';
import { AUDIT_SHARE } from '../../api/validation/limits.ts';
import type { Feed } from '../../api/store-client/feed.ts';
import type { RouteScopes } from '../../api/store-client/route-scopes.ts';
import type { Routes } from './routes.ts';

interface CheckPolicyOptions {
  readonly routes: Routes;
  readonly scopes: RouteScopes;
  readonly feed: Feed;
  readonly random: Random;
  readonly auditShare?: number | undefined;
}

export class CheckPolicy implements SyncChecks {
  readonly #options: CheckPolicyOptions;
  #auditCredit = 0;
  generation = 0;

  constructor(options: CheckPolicyOptions) {
    this.#options = options;
  }

  deliversLateJoins(user: Uint8Array): boolean {
    const route = this.#options.routes.find(user);
    return route !== undefined && this.#options.scopes.deliversLateJoins(route);
  }

  isRequired(user: Uint8Array): boolean {
    const route = this.#options.routes.find(user);
    return route !== undefined && this.#options.scopes.needsDirectory(route);
  }

  drawAudit(): boolean {
    this.#auditCredit += this.#options.auditShare ?? AUDIT_SHARE;
    if (this.#auditCredit < 1) return false;
    // Connections call in a fixed order, so a fixed stride could select the same ones in every period.
    this.#auditCredit -= 0.5 + this.#options.random.unit();
    return true;
  }

  mayHaveForgotten(conversation: Uint8Array, timeMs: number): boolean {
    return this.#options.feed.mayHaveEvicted(conversation, timeMs);
  }

  checkAll(): void {
    this.generation++;
  }
}
