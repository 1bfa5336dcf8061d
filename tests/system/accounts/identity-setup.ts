/**
 * Setup for identity tests. Each suite gets its own database, which is emptied before each test, and a node that uses
 * it. All suites share one PostgreSQL server, which the first suite starts and the last one stops.
 */
import { after, before, beforeEach } from 'mocha';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import type { PgStores } from '../../../services/accounts/identity/pg-stores.ts';
import type { SignInResult } from '../../../services/accounts/identity/contract.ts';
import { IdentityFixture, type Node } from './identity-fixture.ts';

export const CLIENT_ORIGIN = { address: '203.0.113.7' } as const;
export const PASSWORD = 'correct horse battery';

export interface FreshIdentity {
  readonly bench: IdentityFixture;
  readonly target: DatabaseTarget;
  readonly stores: PgStores;
  /** The current test's node. */
  readonly node: Node;
  signUp(username: string, device?: object): Promise<SignInResult & { created: boolean }>;
}

const shared = { suites: 0, bench: undefined as IdentityFixture | undefined };

/** Call this inside `describe`. */
export function useFreshIdentity(): FreshIdentity {
  const bench = (shared.bench ??= new IdentityFixture());
  shared.suites++;
  let target: DatabaseTarget;
  let stores: PgStores;
  let node: Node;
  before(async () => {
    await bench.start();
    target = await bench.createDatabase();
    ({ stores } = await bench.createNode(target));
  });
  after(() => (--shared.suites === 0 ? bench.stop() : bench.closeNodes()));
  beforeEach(async () => {
    await bench.clearAccounts(target);
    node = await bench.createNodeOnPool(stores);
  });
  return {
    bench,
    get target() {
      return target;
    },
    get stores() {
      return stores;
    },
    get node() {
      return node;
    },
    signUp: (username, device = {}) =>
      node.identity.signUp({ username, password: PASSWORD, device }, CLIENT_ORIGIN),
  };
}
