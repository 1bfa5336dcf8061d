/** Refreshes during a database outage and after a failover, with a real identity service and the broker's account directory. */
import assert from 'node:assert/strict';
import { Directory } from '../../../broker/account/directory.ts';
import { COMMAND_KIND } from '../../../core/commands/command.ts';
import { decodeCommand } from '../../../core/commands/command-codec.ts';
import { toParleyError } from '../../../core/errors.ts';
import { newRawId, parseId } from '../../../core/ids.ts';
import {
  issueOutageTokens,
  toLoggedState,
} from '../../../services/accounts/access/outage-tokens.ts';
import type { Caller, Tokens } from '../../../services/accounts/identity/contract.ts';
import { LoggedChats } from '../../../services/accounts/privacy/personal-chats.ts';
import {
  CLIENT_ORIGIN,
  PASSWORD,
  type FreshIdentity,
} from '../../system/accounts/identity-setup.ts';
import type { Walker } from '../walker.ts';
import { TTL_MS } from './key-rotation.ts';

const ROW = 'Refresh during an outage';

export async function createOutageSubject({
  bench,
  stores,
  target,
}: Pick<FreshIdentity, 'bench' | 'stores' | 'target'>) {
  const log = new Directory();
  log.applyMembership(newRawId(1), 1, true);
  const readLog = async (session: Caller) =>
    toLoggedState({ open: log.open(), revokedSessions: log.revokedSessions() }, session);
  const node = await bench.createNodeOnPool(stores, {}, undefined, {
    addsOutageClaims: true,
    isRevokedInLog: async (session) => (await readLog(session)) === 'revoked',
  });
  const { identity, clock } = node;
  const { tokens } = await identity.signUp({ username: 'ann', password: PASSWORD }, CLIENT_ORIGIN);
  return {
    node,
    log,
    tokens,
    revokeInLog: () => log.revoke(parseId('ses', tokens.sessionId, 'sid')),
    loseRefreshes: () => bench.query(target, 'update sessions set refresh_count = 1'),
    async refresh(times: number, from: Tokens = tokens): Promise<Tokens> {
      let last = from;
      for (let i = 0; i < times; i++) last = (await identity.refresh(last.refreshToken)).tokens;
      return last;
    },
    refreshInOutage: (token: string = tokens.refreshToken, isReadable = false) =>
      issueOutageTokens(
        {
          ...{ keys: identity.signingKeys, readLog, clock, accessTokenTtlMs: TTL_MS },
          findSession: async (id) =>
            isReadable ? stores.sessions.findSession(id) : assert.fail('unreachable'),
          hasApplication: () => true,
        },
        token,
      ),
  };
}

type Subject = Awaited<ReturnType<typeof createOutageSubject>>;

/** During an outage, anyone can start a DM with an erased user's ID. */
async function eraseAndMessage({ log, tokens, revokeInLog }: Subject): Promise<void> {
  const broker = {
    hasQuarantinedCommands: async () => false,
    propose: async (bytes: Uint8Array) => {
      const command = decodeCommand(bytes);
      if (command.kind === COMMAND_KIND.accountForgotten) log.erase();
      if (command.kind === COMMAND_KIND.accountSessionRevoked) log.revoke(command.session);
    },
  };
  revokeInLog();
  await new LoggedChats({ broker } as never).deleteDirectory(tokens.userId);
  log.applyMembership(newRawId(2), 1, true);
}

function createWalker(
  event: string,
  trigger: (subject: Subject) => unknown,
): Walker<FreshIdentity> {
  return {
    event,
    rows: [ROW],
    async prepare(fixture) {
      await fixture.bench.clearAccounts(fixture.target);
      const subject = await createOutageSubject(fixture);
      const toEnd = (error: unknown) => {
        assert.match(toParleyError(error).reason, /SESSION_REVOKED|BACKEND_UNAVAILABLE/);
        return 'ends' as const;
      };
      return {
        probes: { [ROW]: () => subject.refreshInOutage().then(() => 'keeps' as const, toEnd) },
        trigger: async () => trigger(subject),
      };
    },
  };
}

export const OUTAGE_WALKERS: readonly Walker<FreshIdentity>[] = [
  createWalker('Revocation in the account log', (subject) => subject.revokeInLog()),
  createWalker('Erasure', eraseAndMessage),
  createWalker('Key rotation', ({ node }) => node.identity.rotateSigningKey()),
  createWalker('Later refreshes', (subject) => subject.refresh(2)),
  {
    event: 'Refresh lost in a failover',
    rows: ['Session'],
    async prepare({ bench }) {
      // The shared database is emptied before each test.
      const target = await bench.createDatabase();
      const subject = await createOutageSubject({
        bench,
        target,
        ...(await bench.createNode(target)),
      });
      let { tokens } = subject;
      const probe = async () => {
        tokens = await subject.refresh(1, tokens);
        return 'keeps' as const;
      };
      return { probes: { Session: probe }, trigger: subject.loseRefreshes };
    },
  },
];
