/** Polls the accounts database for changes made on any node: ended sessions, contacts, profiles, applications and signing keys. */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import { readChangeHorizon } from '../../platform/database/change-horizon.ts';
import {
  type ContactChange,
  type Revocation,
  type VerificationKeys,
  PRELOAD_JOB,
  REVOCATION_JOB,
  SIGNING_KEY_JOB,
} from '../../services/accounts/identity/contract.ts';
import { DUE_BOT_TOKENS } from '../../services/accounts/identity/bots/pg-bots.ts';
import {
  SUSPENSIONS,
  LAST_TOKEN_REVOCATION,
} from '../../services/accounts/identity/service-tokens/pg-service-tokens.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { IdentityService } from '../../services/accounts/identity/identity.ts';
import { BackendGrace } from '../../services/backend/server-api/backend-grace.ts';
import {
  type AccountLog,
  BackendPreload,
  LAST_PRELOAD_CHANGE,
  type PreloadSources,
} from '../../services/backend/server-api/backend-preload.ts';
import { listRevokedSessions } from '../../services/accounts/access/grace-revocations.ts';
import { GraceSwitch } from '../../services/accounts/access/grace-switch.ts';
import { UserWatcher } from '../../services/accounts/access/user-watcher.ts';
import { Revocations, appendRevocation } from '../../services/accounts/access/revocations.ts';
import type { GatewayCalls } from '../threads/gateway-thread.ts';
import type { WorkProbe } from '../../platform/database/work-probe.ts';
import { runRoutine } from '../../platform/broker-client/routine-runner.ts';
import { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { type Job, RETRY_MS } from '../../platform/jobs/job.ts';
import { TriggeredJob } from '../../platform/jobs/triggered-job.ts';
import type { NodeDirectory } from '../../services/accounts/applications/node-directory.ts';
import { SIGNING_KEY_COUNT } from '../../services/accounts/identity/sessions/pg-secrets.ts';

interface AccountWatcherDependencies {
  readonly identity: () => IdentityService;
  readonly accounts: () => PreloadSources;
  readonly preloadsBackends: boolean;
  readonly gateway: () =>
    | Pick<GatewayCalls, 'onRevoked' | 'onUserEvents' | 'setDatabaseOutage' | 'reloadKeys'>
    | undefined;
  readonly cacheKeys: (keys: VerificationKeys) => void;
  readonly stores: () => Stores | undefined;
  readonly clock: Clock;
  readonly tokenTtlMs: number;
  readonly log: Logger;
}

const LAST_BACKEND_CHANGE = `select greatest((${LAST_TOKEN_REVOCATION}),
  (select max(suspended_at) from users where suspended_at is not null), (select max(suspended_at) from ${SUSPENSIONS}))`;

export class AccountWatcher {
  readonly backends: BackendGrace;
  readonly preload: BackendPreload | undefined;
  readonly grace: GraceSwitch;
  readonly #revocations: Revocations;
  readonly #users: UserWatcher;
  readonly #deps: AccountWatcherDependencies;
  readonly #jobs: Job[] = [];

  constructor(deps: AccountWatcherDependencies) {
    const { identity, gateway, stores, log } = deps;
    this.#deps = deps;
    const broker = (): BrokerClient | undefined => {
      const started = stores();
      return started && new BrokerClient(started);
    };
    const accountLog: AccountLog = {
      append: (revocation) => appendRevocation(stores(), revocation),
      listRevokedSessions: async (user) => {
        const started = broker();
        if (started !== undefined)
          return runRoutine(listRevokedSessions(user), { broker: started });
        throw new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting');
      },
    };
    const shared = { ...deps, ...accountLog, timers: REAL_TIMERS };
    this.preload = deps.preloadsBackends ? new BackendPreload(shared) : undefined;
    this.backends = new BackendGrace({ ...shared, preload: this.preload });
    this.grace = new GraceSwitch({
      onChange: (startMs) => {
        this.backends.setOutage(startMs !== undefined);
        gateway()
          ?.setDatabaseOutage(startMs)
          .catch((error: unknown) =>
            log.warn('the gateway was not notified of a database outage', { cause: String(error) }),
          );
      },
      log,
    });
    const readHorizon = (): Promise<number> => readChangeHorizon(deps.accounts().database);
    this.#revocations = new Revocations({
      ...deps,
      onPollSuccess: () => this.grace.onPollSuccess(),
      timers: REAL_TIMERS,
      readHorizon,
      listPending: (limit) => identity().listPendingRevocations(limit),
      markAnnounced: (sessionIds) => identity().markAnnounced(sessionIds),
      listRevokedSince: (timeMs, horizon) => identity().listRevokedSince(timeMs, horizon),
      rejectSessions: async (revocations) => gateway()?.onRevoked(revocations),
      append: (revocation) => appendRevocation(stores(), revocation),
    });
    this.#users = new UserWatcher({
      ...deps,
      broker,
      timers: REAL_TIMERS,
      readHorizon,
      notifyGateway: async (events) => gateway()?.onUserEvents(events),
    });
  }

  onRevoked(revocations: readonly Revocation[]): void {
    this.#revocations.announce(revocations);
  }

  propagateContact(contact: ContactChange): Promise<void> {
    return this.#users.propagateContact(contact);
  }

  /** Workers also need the applications, whereas only gateways call `start`. */
  followApplications(probe: WorkProbe, applications: NodeDirectory): void {
    const job = applications.createRefreshJob(probe, { timers: REAL_TIMERS, log: this.#deps.log });
    this.#jobs.push(job);
    job.start();
  }

  /** Polls now, and then whenever the probe finds something to read. */
  start(probe: WorkProbe): void {
    const { backends } = this;
    const shared = {
      ...REVOCATION_JOB,
      timers: REAL_TIMERS,
      log: this.#deps.log,
      retryMsMax: RETRY_MS,
    };
    const whenRevoked = probe.whenTime(LAST_BACKEND_CHANGE, (ms) => backends.onProbe(ms));
    const job = new TriggeredJob(whenRevoked, { ...shared, run: () => backends.poll() });
    const botJob = new TriggeredJob(probe.whenExists(DUE_BOT_TOKENS), {
      ...shared,
      run: () => this.#deps.identity().disconnectSuspendedBots(),
    });
    this.#jobs.push(job, botJob);
    job.start();
    botJob.start();
    this.#revocations.start(probe);
    this.#users.start(probe);
    this.#followKeys(probe);
    if (this.preload !== undefined) this.#startPreload(probe, this.preload);
  }

  #startPreload(probe: WorkProbe, preload: BackendPreload): void {
    const whenChanged = probe.whenTime(LAST_PRELOAD_CHANGE, (ms) => preload.isDue(ms));
    const options = { ...PRELOAD_JOB, timers: REAL_TIMERS, log: this.#deps.log };
    const job = new TriggeredJob(whenChanged, { ...options, run: () => preload.load() });
    this.#jobs.push(job);
    job.start();
  }

  #followKeys(probe: WorkProbe): void {
    const { identity, gateway, cacheKeys, log } = this.#deps;
    let known: VerificationKeys | undefined;
    const run = async (): Promise<void> => {
      const keys = await identity().getVerificationKeys();
      if (isDeepStrictEqual(keys, known)) return;
      await gateway()?.reloadKeys();
      cacheKeys(keys);
      known = keys;
    };
    const whenRotated = probe.whenNumber(
      SIGNING_KEY_COUNT,
      (count) => count !== known?.keys.length,
    );
    const timing = { timers: REAL_TIMERS, firstWait: 0, retryMsMax: RETRY_MS };
    const job = new TriggeredJob(whenRotated, { ...SIGNING_KEY_JOB, ...timing, log, run });
    this.#jobs.push(job);
    job.start();
  }

  async stop(): Promise<void> {
    for (const job of this.#jobs) void job.stop();
    await Promise.all([this.#revocations.stop(), this.#users.stop()]);
  }
}
