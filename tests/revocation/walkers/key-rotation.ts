/** A signing key rotation, on identity services that share a database. */
import assert from 'node:assert/strict';
import { toParleyError } from '../../../core/errors.ts';
import { LocalVerifier } from '../../../services/accounts/access/token-verifier.ts';
import { AccessTokenVerifier } from '../../../services/accounts/identity/sessions/access-token-verifier.ts';
import type { Node } from '../../system/accounts/identity-fixture.ts';
import {
  CLIENT_ORIGIN,
  PASSWORD,
  type FreshIdentity,
} from '../../system/accounts/identity-setup.ts';
import type { Walker } from '../walker.ts';

export const TTL_MS = 600_000;
const FORGED = 'Access token forged with an old signing key';

export async function createVerifier({ identity, clock }: Node): Promise<LocalVerifier> {
  return new LocalVerifier({
    verifier: new AccessTokenVerifier({ keys: await identity.getVerificationKeys() }),
    loadKeys: () => identity.getVerificationKeys(),
    clock,
    timers: clock,
    accessTokenTtlMs: TTL_MS,
    getBotSession: (token) => identity.getBotSession(token),
    listRevokedSessions: () => Promise.resolve([]),
  });
}

export const KEY_ROTATION_WALKERS: readonly Walker<FreshIdentity>[] = [
  {
    event: 'Key rotation',
    rows: [FORGED, 'Session'],
    async prepare({ bench }) {
      const target = await bench.createDatabase();
      const node = await bench.createNode(target);
      // This node never reloads, so it keeps signing fresh tokens with the old key.
      const stale = await bench.createNode(target);
      const verifier = await createVerifier(node);
      const login = { username: 'ann', password: PASSWORD };
      let { tokens } = await node.identity.signUp(login, CLIENT_ORIGIN);
      return {
        probes: {
          [FORGED]: async () => {
            const forged = await stale.identity.logIn(login, CLIENT_ORIGIN);
            try {
              await verifier.verify(forged.tokens.accessToken);
              return 'keeps';
            } catch (error) {
              assert.equal(toParleyError(error).reason, 'TOKEN_EXPIRED');
              return 'ends';
            }
          },
          Session: async () => {
            ({ tokens } = await node.identity.refresh(tokens.refreshToken));
            await verifier.verify(tokens.accessToken);
            return 'keeps';
          },
        },
        async trigger() {
          await node.identity.rotateSigningKey();
          await verifier.reloadKeys();
          for (const { clock } of [node, stale]) clock.advanceSync(TTL_MS);
        },
      };
    },
  },
];
