/** Routes a token refresh to the database or, with PARLEY_OUTAGE_REFRESH and during a confirmed outage, to the account log. */
import { withDeadline } from '../../platform/system/deadline.ts';
import { ANONYMOUS } from '../../api/methods/caller.ts';
import { readDirectory } from '../../api/sync/directory.ts';
import { parseId, SEQUENCE_MAX } from '../../core/ids.ts';
import { getApplicationOfId } from '../../core/rules/application.ts';
import { toParleyError } from '../../core/errors.ts';
import { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { runRoutine } from '../../platform/broker-client/routine-runner.ts';
import { isDependencyLost } from '../../platform/system/dependency-state.ts';
import {
  issueOutageTokens,
  toLoggedState,
  uncheckedSessionError,
  type LoggedState,
} from '../../services/accounts/access/outage-tokens.ts';
import type { Caller, RefreshResult, Tokens } from '../../services/accounts/identity/contract.ts';
import type { StoredKey } from '../../services/accounts/identity/ports.ts';
import { SigningKeys } from '../../services/accounts/identity/sessions/signing-keys.ts';
import type { Accounts, AccountsOptions } from './accounts.ts';

interface OutageRefreshOptions extends AccountsOptions {
  readonly opened: () => Accounts | undefined;
  /** The keys that the node saved before it started. */
  readonly cachedKeys: readonly StoredKey[] | undefined;
  readonly probe: () => Promise<unknown>;
  /** Returns true if other nodes can reach the database, and can therefore check a session fully. */
  readonly isAlone: () => boolean;
}

const READ_MS = 500;
/** These queries share the main thread's limit on pending store requests with backends' messages. */
const IN_FLIGHT_MAX = 1_000;

export class OutageRefresh {
  readonly #options: OutageRefreshOptions;
  readonly #cachedKeys: SigningKeys | undefined;
  readonly #waiting = new Set<(error: Error) => void>();
  #inFlight = 0;

  constructor(options: OutageRefreshOptions) {
    const { cachedKeys, config } = options;
    this.#options = options;
    const fail = (): Promise<never> => Promise.reject(uncheckedSessionError());
    const store = { listKeys: fail, insertKeys: fail };
    this.#cachedKeys =
      cachedKeys &&
      new SigningKeys({ ...options, store, tokenIssuer: config.tokenIssuer }, cachedKeys);
  }

  /** Stops waiting for the rotations in flight. If one commits later, the client's token is the previous one, and still valid. */
  onOutage(): void {
    for (const reject of this.#waiting) reject(uncheckedSessionError());
  }

  async refresh(token: string, isCurrentOnly = false): Promise<RefreshResult> {
    const { opened, probe, isAlone } = this.#options;
    const identity = opened()?.identity;
    if (identity !== undefined && !isDependencyLost('database'))
      try {
        return await new Promise((resolve, reject) => {
          this.#waiting.add(reject);
          void identity
            .refresh(token, isCurrentOnly)
            .then(resolve, reject)
            .finally(() => this.#waiting.delete(reject));
        });
      } catch (thrown) {
        if (toParleyError(thrown).reason !== 'BACKEND_UNAVAILABLE') throw thrown;
        // Clients can make a rotation fail by filling the pool, so only the probe decides.
        if (!isDependencyLost('database')) await probe();
        if (!isDependencyLost('database')) throw thrown;
      }
    if (isAlone() || this.#inFlight >= IN_FLIGHT_MAX) throw uncheckedSessionError();
    this.#inFlight++;
    return { tokens: await this.#issue(token).finally(() => this.#inFlight--) };
  }

  #issue(token: string): Promise<Tokens> {
    const { config, clock, applications } = this.#options;
    const opened = this.#options.opened();
    return issueOutageTokens(
      {
        keys: opened?.identity.signingKeys ?? this.#cachedKeys,
        readLog: (session) => queryLoggedState(this.#options, session),
        findSession: async (sessionId) => {
          if (opened === undefined) throw uncheckedSessionError();
          return withDeadline(opened.sessionStore.findSession(sessionId), READ_MS);
        },
        hasApplication: (userId) => applications.get(getApplicationOfId(userId)) !== undefined,
        accessTokenTtlMs: config.accessTokenTtlMs,
        clock,
      },
      token,
    );
  }
}

export async function queryLoggedState(
  { chats }: Pick<AccountsOptions, 'chats'>,
  session: Caller,
): Promise<LoggedState> {
  const stores = chats();
  if (stores === undefined) throw uncheckedSessionError();
  const caller = { ...ANONYMOUS, user: parseId('usr', session.userId, 'userId') };
  const read = readDirectory(caller, SEQUENCE_MAX, { skipDeliveryWait: true });
  const directory = await runRoutine(read, { broker: new BrokerClient(stores) }).catch(() => {
    throw uncheckedSessionError();
  });
  return toLoggedState(directory, session);
}
