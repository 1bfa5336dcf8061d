/** Links and codes whose events need an empty database or a clock that the test controls. */
import assert from 'node:assert/strict';
import { ActiveCode, CODE_TTL_MS } from '../../../cluster/join/active-code.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import type { PgStores } from '../../../services/accounts/identity/pg-stores.ts';
import { PgEmailStore } from '../../../services/push/email/pg-email-store.ts';
import type { Effect } from '../table.ts';
import type { Walker } from '../walker.ts';

export interface EmptyDatabase {
  readonly stores: PgStores;
  readonly sql: (text: string) => Promise<unknown>;
  readonly signUp: () => Promise<UserId>;
}

interface Issuer {
  nowMs: number;
  readonly codes: ActiveCode;
}

const NODE = { node: 4, address: 'node-4:8082' };
const PAYLOAD = Uint8Array.of(1);

export const CODE_WALKERS: readonly Walker<EmptyDatabase>[] = [
  walkSetupLink('Creating the first admin', async ({ stores, signUp }) =>
    stores.administration.setRole(await signUp(), 'admin', Date.now()),
  ),
  walkSetupLink('24 hours', ({ sql }) =>
    sql("update setup_codes set expires_at = expires_at - interval '24 hours'"),
  ),
  walkSetupLink('Sign-up', ({ signUp }) => signUp()),
  walkJoinCode('Use', ({ codes }) => codes.redeem('proof')),
  walkJoinCode('Issuing a newer code', ({ codes }) => codes.issue(NODE, 'newer', PAYLOAD)),
  walkJoinCode('10 minutes', (issuer) => (issuer.nowMs += CODE_TTL_MS)),
  {
    event: 'Address change',
    rows: ['Unsubscribe link'],
    async prepare({ stores, signUp }) {
      const userId = await signUp();
      await stores.signIn.setEmail(userId, 'ana@example.org');
      const emails = new PgEmailStore(stores.database, stores.cipher);
      const { unsubscribeToken } =
        (await emails.findRecipient(toUuid('usr', userId))) ?? assert.fail();
      return {
        probes: {
          'Unsubscribe link': () =>
            attempt(() => emails.unsubscribe(unsubscribeToken), 'TOKEN_INVALID'),
        },
        trigger: () => stores.signIn.setEmail(userId, 'new@example.org'),
      };
    },
  },
];

function walkSetupLink(
  event: string,
  trigger: (database: EmptyDatabase) => Promise<unknown>,
): Walker<EmptyDatabase> {
  return {
    event,
    rows: ['Setup link'],
    async prepare(database) {
      const { setup } = database.stores;
      await setup.addCode('code');
      return {
        probes: {
          'Setup link': async () => ((await setup.isValidCode('code')) ? 'keeps' : 'ends'),
        },
        trigger: () => trigger(database),
      };
    },
  };
}

/** Probing uses a code up, so each probe issues a new code and repeats the event. */
function walkJoinCode(event: string, apply: (issuer: Issuer) => unknown): Walker<unknown> {
  return {
    event,
    rows: ['Node join code'],
    async prepare() {
      let isTriggered = false;
      const probe = (): Promise<Effect> => {
        const issuer: Issuer = { nowMs: 0, codes: new ActiveCode(() => issuer.nowMs) };
        issuer.codes.issue(NODE, 'proof', PAYLOAD);
        if (isTriggered) apply(issuer);
        return attempt(() => issuer.codes.redeem('proof'), 'BAD_FIELD');
      };
      return { probes: { 'Node join code': probe }, trigger: async () => (isTriggered = true) };
    },
  };
}

async function attempt(use: () => unknown, rejection: string): Promise<Effect> {
  try {
    await use();
    return 'keeps';
  } catch (error) {
    if (error instanceof ParleyError && error.reason === rejection) return 'ends';
    throw error;
  }
}
