/**
 * Executes the requests that routines yield. Queries and commands go to the stores, and user and account lookups go to
 * the identity service. Requests from the same yield are sent together. If a request fails, the error is thrown into
 * the routine.
 */
import type { Message } from '@bufbuild/protobuf';
import { BoundedQueue } from '../../core/collections/bounded-queue.ts';
import { sameBytes } from '../../core/bytes.ts';
import { COMMAND_KIND, commandKind } from '../../core/commands/command.ts';
import { ParleyError, toParleyError, retryError } from '../../core/errors.ts';
import { TransientMap } from '../../core/collections/transient-map.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Codec } from '../../proto/codec.ts';
import { scatterGather, type ScatterRequest } from '../store-client/scatter-gather.ts';
import type { KnownUsers } from './known-users.ts';
import { limitBlockerLookup } from './blocker-lookup.ts';
import { getQuery } from '../codecs/methods.ts';
import type { IdentityPort, MediaPort, MessageModerator, SearchPort } from '../routines/ports.ts';
import type { Presence } from './presence/presence.ts';
import type { RateLimits } from '../admission/rate-limits.ts';
import { requireGranted } from '../admission/request-rate.ts';
import type { PresenceFilter } from './presence/presence-filter.ts';
import type { ReadsPrivacy } from './reads-privacy.ts';
import type { DecodeMode, RoutineRequest, Routine } from '../routines/routine.ts';
import type { Stores } from '../store-client/stores.ts';
import { computeTimeCost, toReadAccount, type WorkBudget } from '../admission/work-budget.ts';
import { runSearchSlice } from './search-pacer.ts';
import { ConnectQueue, RENEWAL_POLICY } from './connect-queue.ts';
import { SyncQueue } from './sync-queue.ts';

interface RoutineRunnerOptions {
  readonly limits: { readonly roundTripMs: number };
  readonly work: WorkBudget;
  readonly stores: Stores;
  readonly users: KnownUsers;
  readonly readsPrivacy: ReadsPrivacy;
  readonly identity: IdentityPort;
  readonly presence: Pick<Presence, 'onStatusChange'>;
  readonly shownPeople: Pick<PresenceFilter, 'read'>;
  readonly rates: Pick<RateLimits, 'looks' | 'claims' | 'presses'>;
  /** Absent if this server does not accept files. */
  readonly media?: MediaPort | undefined;
  /** Absent if this server does not have a message search index. */
  readonly search?: SearchPort | undefined;
  /** Absent if messages are not checked by an external service before they are sent. */
  readonly moderator?: MessageModerator | undefined;
  readonly log: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
}

type OutcomeCallback = (outcome: unknown) => void;

/** One user's running routines, and the routines queued behind them. Reads have a lane of their own. */
interface CallerLane {
  running: number;
  readonly waiting: BoundedQueue<RoutineTask>;
}

interface RoutineTask {
  readonly routine: Routine<unknown>;
  readonly done: OutcomeCallback;
  readonly context: RunContext;
  /** Empty if the caller has not been identified. */
  readonly lane: string;
  /** Set once the routine has started to search. This account then pays for its queries. */
  searchAccount?: string;
}

interface RunContext {
  /** The peer's address, which the identity service uses to enforce its own limits. */
  readonly address: string;
  /** Set for an anonymous request that came directly from the server's own machine. */
  readonly isLocal?: boolean | undefined;
  /** The user ID, or '' if the user has not been identified yet. */
  readonly caller: string;
  /** Set for a call that only reads. It waits while the caller's reads are in debt. */
  readonly isRead?: boolean | undefined;
  /** Set if the caller is a service. */
  readonly serviceToken?: string | undefined;
  /** Set for event reads. Aborted once the request has ended or its client has disconnected. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the routine starts waiting for responses, so that the frames it has pushed so far can be sent. */
  readonly onStep?: () => void;
  /**
   * Calls back once most of the frames that the routine pushed have been sent, or with an error if the client has
   * disconnected. Absent if the routine does not push frames.
   */
  readonly waitForSpace?: (go: OutcomeCallback) => void;
}

const NO_CONTEXT: RunContext = { address: '', caller: '' };

const RUNNING_MAX = 2048;
/** Limits how many pages can be in memory at once for a single user. */
const RUNNING_PER_CALLER_MAX = 32;
const WAITING_PER_CALLER_MAX = 512;
const WAITING_MAX = 131_072;
const ACQUAINTANCES_AT_ONCE = 200;

export class RoutineRunner {
  /** Resumes and checks wait here before they call `run`. */
  readonly syncs: SyncQueue;
  /** Requests for a new access token wait here before they call `run`. */
  readonly renewals: ConnectQueue;
  readonly #options: RoutineRunnerOptions;
  readonly #waiting = new BoundedQueue<RoutineTask>(WAITING_MAX);
  readonly #lanes = new TransientMap<string, CallerLane>();
  #running = 0;

  constructor(options: RoutineRunnerOptions) {
    this.#options = options;
    this.syncs = new SyncQueue(options);
    this.renewals = new ConnectQueue(options, RENEWAL_POLICY);
  }

  /** Calls `done` exactly once, with the routine's result or a ParleyError. */
  run(routine: Routine<unknown>, done: OutcomeCallback, context: RunContext = NO_CONTEXT): void {
    const { caller, isRead = false } = context;
    const key = isRead && caller !== '' ? toReadAccount(caller) : caller;
    const started = { routine, done, context, lane: key };
    const lane = this.#lanes.get(key);
    if (lane !== undefined && lane.running >= RUNNING_PER_CALLER_MAX) {
      if (!lane.waiting.push(started)) done(overloadedError());
      return;
    }
    this.#enterLane(key);
    const { work } = this.#options;
    if (!isRead || !work.isThrottled(key)) return this.#takeSlot(started);
    // A throttled read keeps its place in its own lane, but takes no slot that others need.
    work.waitForTurn(key).then(
      () => this.#takeSlot(started),
      (error: unknown) => this.#rejectLane(started, this.#toError(error)),
    );
  }

  #takeSlot(task: RoutineTask): void {
    if (this.#running < RUNNING_MAX) this.#start(task);
    else if (!this.#waiting.push(task)) this.#rejectLane(task, overloadedError());
  }

  /** Rejects a routine that has not started, and those behind it, which would have to wait even longer. */
  #rejectLane(task: RoutineTask, error: ParleyError): void {
    const rejected = [task];
    const waiting = this.#lanes.get(task.lane)?.waiting;
    for (let next = waiting?.shift(); next !== undefined; next = waiting?.shift())
      rejected.push(next);
    this.#leaveLane(task.lane);
    for (const { done } of rejected) done(error);
  }

  get runningCount(): number {
    return this.#running;
  }

  #enterLane(caller: string): void {
    if (caller === '') return;
    const lane = this.#lanes.get(caller);
    if (lane === undefined)
      this.#lanes.set(caller, {
        running: 1,
        waiting: new BoundedQueue(WAITING_PER_CALLER_MAX),
      });
    else lane.running++;
  }

  /** Returns the caller's next queued routine, if it is allowed to start. */
  #leaveLane(caller: string): RoutineTask | undefined {
    const lane = this.#lanes.get(caller);
    if (lane === undefined) return undefined;
    lane.running--;
    const next = lane.running < RUNNING_PER_CALLER_MAX ? lane.waiting.shift() : undefined;
    if (next === undefined && lane.running === 0) this.#lanes.delete(caller);
    return next;
  }

  #start(started: RoutineTask): void {
    this.#running++;
    this.#step(started, (routine) => routine.next([]));
  }

  #step(
    started: RoutineTask,
    move: (routine: Routine<unknown>) => IteratorResult<readonly RoutineRequest[], unknown>,
  ): void {
    let next: IteratorResult<readonly RoutineRequest[], unknown>;
    try {
      next = move(started.routine);
    } catch (error) {
      return this.#finish(started, this.#toError(error));
    }
    if (next.done === true) return this.#finish(started, next.value);
    this.#executeAll(next.value, started);
    started.context.onStep?.();
  }

  #finish(started: RoutineTask, outcome: unknown): void {
    this.#running--;
    const following = this.#leaveLane(started.lane);
    started.done(outcome);
    this.#refill(following);
  }

  /** Fills a free slot. The longest-waiting routine has priority, followed by the caller's own next routine. */
  #refill(following: RoutineTask | undefined): void {
    const next = this.#running < RUNNING_MAX ? this.#waiting.shift() : undefined;
    if (next !== undefined) this.#start(next);
    if (following !== undefined) this.run(following.routine, following.done, following.context);
  }

  #toError(error: unknown): ParleyError {
    const known = toParleyError(error);
    if (known.reason === 'INVARIANT')
      this.#options.log.error('a request failed', { cause: String(known.cause) });
    return known;
  }

  #executeAll(requests: readonly RoutineRequest[], started: RoutineTask): void {
    const answers: unknown[] = Array.from({ length: requests.length });
    let left = requests.length;
    let failed: ParleyError | undefined;
    const settle = (i: number, outcome: unknown): void => {
      answers[i] = outcome;
      if (outcome instanceof ParleyError) failed ??= outcome;
      if (--left > 0) return;
      const error = failed;
      this.#step(started, (routine) =>
        error === undefined ? routine.next(answers) : routine.throw(error),
      );
    };
    if (requests.length === 0) this.#step(started, (routine) => routine.next([]));
    for (const [i, request] of requests.entries())
      this.#execute(request, started, (outcome) => settle(i, outcome));
  }

  #execute(request: RoutineRequest, task: RoutineTask, done: OutcomeCallback): void {
    const { context } = task;
    const { address, isLocal, serviceToken, signal } = context;
    const { users, identity, readsPrivacy, presence, timers } = this.#options;
    switch (request.ask) {
      case 'query':
        return this.#query(request, task, done);
      case 'command':
        return this.#sendCommand(request.bytes, done);
      case 'space':
        return this.#waitForSpace(task, done);
      case 'unknown-users':
        return users.unknown(request.users, done);
      case 'invite-lookup':
      case 'claim':
        return this.#applyRateLimit(request, address, done);
      case 'end-guests':
        return this.#settle(identity.revokeGuests(request.users), done);
      case 'identity': {
        const { method, caller } = request;
        const from = { caller, address, isLocal, serviceToken, signal };
        identity.call(method, request.request, from).then(
          (answer) => {
            if (method === 'Users.UpdateMe' && caller !== undefined) {
              readsPrivacy.update(caller.user, hidesReadReceipts(answer));
              presence.onStatusChange(caller.user);
            }
            done(answer);
          },
          (error: unknown) => done(this.#toError(error)),
        );
        return;
      }
      case 'presence':
        return this.#getPresence(request, done);
      case 'media':
        return this.#callMedia(request, done);
      case 'search':
        return this.#search(request, context, done);
      case 'search-turn':
        return this.#resumeSearch(request, task, done);
      case 'mls-forms':
        return this.#parseMlsForms(request, done);
      case 'moderate':
        return this.#checkMessage(request, done);
      case 'set-status': {
        const { status, caller } = request;
        identity.setStatus(caller, { status }).then(
          ({ userId, status: set }) => {
            presence.onStatusChange(caller.user);
            done({ userId, status: set });
          },
          (error: unknown) => done(this.#toError(error)),
        );
        return;
      }
      case 'friends':
        identity.getRelationships(request.caller.user, request.users).then(
          (known) => done(known.filter(({ isFriend }) => isFriend).map(({ user }) => user)),
          (error: unknown) => done(this.#toError(error)),
        );
        return;
      case 'names':
        return this.#settle(identity.getNames(request.userIds), done);
      case 'app-users':
        return this.#settle(identity.findAppUsers(request.users), done);
      case 'channels':
        return this.#settle(identity.callChannels(request.call, request.argument), done);
      case 'outreach':
        return this.#settle(identity.countOutreach(request.userId, request.outreach), done);
      case 'app-role':
        return this.#settle(identity.findAppRole(request.user), done);
      case 'account-state':
        return this.#settle(identity.getAccountState(request.userId), done);
      case 'signup-revoked':
        return this.#settle(identity.isSignupLinkRevoked(request.groupCode), done);
      case 'blocked':
        return this.#settle(this.#findBlocked(request), done);
      case 'blockers':
        return this.#settle(limitBlockerLookup(this.#findBlocked(request), timers), done);
      case 'check':
        return this.#settle(request.run(), done);
      case 'button-press':
        return this.#settle(this.#recordButtonPress(request), done);
      case 'report':
        return this.#settle(identity.report(request.caller, request.matter), done);
    }
  }

  #resumeSearch(
    { userId, entitiesRead }: Extract<RoutineRequest, { ask: 'search-turn' }>,
    task: RoutineTask,
    done: OutcomeCallback,
  ): void {
    // A mention lookup is part of a send, so it must not wait for the user's searches.
    const account = `${task.context.isRead === true ? 'search' : 'mentions'}:${userId}`;
    task.searchAccount = account;
    runSearchSlice(this.#options, { account, entitiesRead }, () => done(undefined)).catch(
      (error: unknown) => done(this.#toError(error)),
    );
  }

  #settle(answer: Promise<unknown>, done: OutcomeCallback): void {
    answer.then(done, (error: unknown) => done(this.#toError(error)));
  }

  async #findBlocked({
    ask,
    caller,
    users,
  }: Extract<RoutineRequest, { ask: 'blocked' | 'blockers' }>): Promise<readonly Uint8Array[]> {
    const blocked: Uint8Array[] = [];
    for (let at = 0; at < users.length; at += ACQUAINTANCES_AT_ONCE) {
      const some = users.slice(at, at + ACQUAINTANCES_AT_ONCE);
      const known = await this.#options.identity.getRelationships(caller.user, some);
      for (const { user, isBlocked, blocksViewer } of known)
        if (ask === 'blocked' ? isBlocked : blocksViewer) blocked.push(user);
    }
    return blocked;
  }

  async #recordButtonPress({
    press,
  }: Extract<RoutineRequest, { ask: 'button-press' }>): Promise<void> {
    const { rates, clock, identity } = this.#options;
    requireGranted(rates.presses.take(press.userId, clock.monotonicMs()));
    await identity.recordButtonPress(press);
  }

  /** Applies a per-minute rate limit. */
  #applyRateLimit(
    request: Extract<RoutineRequest, { ask: 'invite-lookup' | 'claim' }>,
    address: string,
    done: OutcomeCallback,
  ): void {
    const { rates, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const { isGranted, resetMs } =
      request.ask === 'invite-lookup'
        ? rates.looks.take(`@${address}`, nowMs)
        : rates.claims.take(request.caller.userId, nowMs, request.count);
    const what = request.ask === 'invite-lookup' ? 'invitation lookups' : 'key requests';
    const retryAfterMs = Math.ceil(resetMs);
    done(
      isGranted
        ? undefined
        : retryError('RATE_LIMITED', `too many ${what} per minute`, retryAfterMs),
    );
  }

  #search(
    { wanted }: Extract<RoutineRequest, { ask: 'search' }>,
    { caller }: RunContext,
    done: OutcomeCallback,
  ): void {
    const { search } = this.#options;
    if (search === undefined)
      return done(new ParleyError('FEATURE_DISABLED', 'search is disabled on this server'));
    search.findParts(wanted, caller).then(done, (error: unknown) => done(this.#toError(error)));
  }

  #parseMlsForms(
    { messages }: Extract<RoutineRequest, { ask: 'mls-forms' }>,
    done: OutcomeCallback,
  ): void {
    import('./mls-message-kind.ts').then(
      ({ classifyMlsMessage }) => done(messages.map(classifyMlsMessage)),
      (error: unknown) => done(this.#toError(error)),
    );
  }

  #checkMessage(
    { message }: Extract<RoutineRequest, { ask: 'moderate' }>,
    done: OutcomeCallback,
  ): void {
    const { moderator } = this.#options;
    if (moderator === undefined) return done({ is: 'allow' });
    moderator.moderateMessage(message).then(done, (error: unknown) => done(this.#toError(error)));
  }

  #callMedia(
    { call, args }: Extract<RoutineRequest, { ask: 'media' }>,
    done: OutcomeCallback,
  ): void {
    const { media } = this.#options;
    if (media === undefined)
      return done(new ParleyError('FEATURE_DISABLED', 'file uploads are disabled on this server'));
    // `callMedia` checks the arguments against the method's type.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const method = Reflect.get(media, call) as (...args: readonly unknown[]) => Promise<unknown>;
    method.apply(media, [...args]).then(done, (error: unknown) => done(this.#toError(error)));
  }

  #getPresence(
    { users, caller }: Extract<RoutineRequest, { ask: 'presence' }>,
    done: OutcomeCallback,
  ): void {
    const { shownPeople: shownUsers, identity } = this.#options;
    const others = users.filter((user) => !sameBytes(user, caller.user));
    shownUsers.read(caller.user, others, (people) => {
      if (others.length === users.length) return done(people);
      identity.getStatus(caller, caller.userId).then(
        ({ userId, status, lastSeenTimeMs }) =>
          done([{ userId, status, lastSeenTimeMs }, ...people]),
        (error: unknown) => done(this.#toError(error)),
      );
    });
  }

  #sendCommand(bytes: Uint8Array, done: OutcomeCallback): void {
    const { stores, readsPrivacy } = this.#options;
    this.syncs.onSend();
    if (commandKind(bytes) !== COMMAND_KIND.mark) return stores.command(bytes, done);
    readsPrivacy.mark(bytes, (mark) => stores.command(mark, done));
  }

  /**
   * A routine that is waiting for a slow client gives up its slot, so that it does not delay other users or the user's
   * other devices. Once the client catches up, the routine continues immediately, even if that exceeds the limits. This
   * is safe because the routine then usually releases a page, and each connection runs only one resume or check at a
   * time.
   */
  #waitForSpace({ context, lane }: RoutineTask, done: OutcomeCallback): void {
    const { waitForSpace, isRead = false } = context;
    // A live connection checks the work budget itself, when it encodes the page.
    if (waitForSpace === undefined)
      return done(isRead ? this.#options.work.checkPage(lane) : undefined);
    this.#running--;
    this.#refill(this.#leaveLane(lane));
    waitForSpace((outcome) => {
      this.#running++;
      this.#enterLane(lane);
      done(outcome);
    });
  }

  #query(
    request: Extract<RoutineRequest, { ask: 'query' }>,
    task: RoutineTask,
    done: OutcomeCallback,
  ): void {
    const { stores, clock, timers } = this.#options;
    const isSpread = scatterGather(request, done, {
      stores,
      clock,
      timers,
      queryLeader: (part, partDone) => this.#queryOne(part, true, task, partDone),
    });
    if (!isSpread) this.#queryOne(request, false, task, done);
  }

  #queryOne(
    request: ScatterRequest,
    isPart: boolean,
    task: RoutineTask,
    done: OutcomeCallback,
  ): void {
    const form = getQuery(request.method);
    const { user, device } = request.caller;
    let bytes: Uint8Array;
    try {
      bytes = form.input.encode(request.request);
    } catch (error) {
      return done(this.#toError(error));
    }
    this.#options.stores.query(
      { number: form.number, key: request.key, user, device, isPart },
      bytes,
      (outcome) => {
        if (outcome instanceof ParleyError) return done(outcome);
        this.#chargeQuery(task, outcome.costUs);
        let answer: unknown;
        try {
          answer = decodeResponse(form.output, outcome.bytes, request.read);
        } catch (error) {
          return done(this.#toError(error));
        }
        done(answer);
      },
    );
  }

  /** The budget for reads also pays for the queries of resumes and writes, which never wait for it. */
  #chargeQuery({ context: { caller }, searchAccount }: RoutineTask, costUs: number): void {
    if (caller === '') return;
    this.#options.work.charge(
      searchAccount ?? toReadAccount(caller),
      computeTimeCost(costUs / 1000),
    );
  }
}

/** Whether the updated user, as returned by the identity service, hides read receipts. */
function hidesReadReceipts(user: object): boolean {
  const { privacy } = user as { readonly privacy?: { readonly reads?: string } };
  return privacy?.reads === 'none';
}

function decodeResponse(codec: Codec<Message>, bytes: Uint8Array, read: DecodeMode): unknown {
  switch (read) {
    case 'whole':
      return codec.decodeResponse(bytes);
    case 'opened':
      return codec.openResponse(bytes);
    case 'bytes':
      return bytes;
  }
}

function overloadedError(): ParleyError {
  return retryError('OVERLOADED', 'too many requests are in progress');
}
