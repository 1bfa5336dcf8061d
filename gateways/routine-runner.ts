/**
 * Executes the requests that routines yield. Queries and commands go to the stores, and user and account lookups go to
 * the identity service. The requests from one yield are sent together. A failure is thrown into the routine.
 */
import type { Message } from '@bufbuild/protobuf';
import { BoundedQueue } from '../core/bounded-queue.ts';
import { sameBytes } from '../core/bytes.ts';
import { COMMAND_KIND, commandKind } from '../core/command.ts';
import { ParleyError, toParleyError } from '../core/errors.ts';
import { PassingMap } from '../core/passing-map.ts';
import type { Clock, Timers } from '../core/clock.ts';
import type { Logger } from '../core/observe.ts';
import type { Codec } from '../proto/codec.ts';
import { askEachLeader, type SpreadAsk } from './each-leader.ts';
import type { KnownUsers } from './known-users.ts';
import { queryNamed } from './methods.ts';
import type { IdentityPort, MediaPort, MessageJudge, SearchPort } from './ports.ts';
import type { Presence } from './presence/presence.ts';
import type { RateLimits } from './rate-limits.ts';
import type { ShownPeople } from './presence/shown-people.ts';
import type { ReadsPrivacy } from './reads-privacy.ts';
import type { IdentityMethod } from './api/method-names.ts';
import type { AnswerRead, Ask, Routine } from './api/routine.ts';
import type { Stores } from './stores.ts';

interface RoutineRunnerOptions {
  readonly stores: Stores;
  readonly users: KnownUsers;
  readonly readsPrivacy: ReadsPrivacy;
  readonly identity: IdentityPort;
  readonly presence: Pick<Presence, 'changed'>;
  readonly shownPeople: Pick<ShownPeople, 'read'>;
  readonly rates: Pick<RateLimits, 'looks' | 'claims'>;
  /** Absent if this server does not accept files. */
  readonly media?: MediaPort | undefined;
  /** Absent if this server has no message index. */
  readonly search?: SearchPort | undefined;
  /** Absent if messages are sent without an external check. */
  readonly judge?: MessageJudge | undefined;
  readonly log: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
}

type Outcome = (outcome: unknown) => void;

/** One user's running routines, and the routines queued behind them. */
interface CallerLane {
  running: number;
  readonly waiting: BoundedQueue<Started>;
}

interface Started {
  readonly routine: Routine<unknown>;
  readonly done: Outcome;
  readonly context: RunContext;
}

interface RunContext {
  /** The peer's address, for the identity service's own limits. */
  readonly address: string;
  /** The user ID, or '' while the user is unknown. */
  readonly caller: string;
  /** Set if the caller is a service. */
  readonly serviceToken?: string | undefined;
  /** Called when the routine starts waiting for responses, so that the frames it has pushed so far can be sent. */
  readonly stepped?: () => void;
  /**
   * Calls back once most of the routine's pushes have been sent, or with an error if the client has disconnected.
   * Absent if nothing is pushed.
   */
  readonly waitForSpace?: (go: Outcome) => void;
}

const NO_CONTEXT: RunContext = { address: '', caller: '' };

const RUNNING_MAX = 2048;
/** Limits how many pages one user has in memory at once. */
const RUNNING_PER_CALLER_MAX = 32;
const WAITING_PER_CALLER_MAX = 512;
const WAITING_MAX = 131_072;
const ACQUAINTANCES_AT_ONCE = 200;

export class RoutineRunner {
  readonly #options: RoutineRunnerOptions;
  readonly #waiting = new BoundedQueue<Started>(WAITING_MAX);
  readonly #lanes = new PassingMap<string, CallerLane>();
  #running = 0;

  constructor(options: RoutineRunnerOptions) {
    this.#options = options;
  }

  /** Calls `done` exactly once, with the routine's result or a ParleyError. */
  run(routine: Routine<unknown>, done: Outcome, context: RunContext = NO_CONTEXT): void {
    const started = { routine, done, context };
    const lane = this.#lanes.get(context.caller);
    if (lane !== undefined && lane.running >= RUNNING_PER_CALLER_MAX) {
      if (!lane.waiting.push(started)) done(tooMuch());
      return;
    }
    this.#enter(context.caller);
    if (this.#running < RUNNING_MAX) this.#begin(started);
    else if (!this.#waiting.push(started)) {
      this.#leave(context.caller)?.done(tooMuch());
      done(tooMuch());
    }
  }

  get runningCount(): number {
    return this.#running;
  }

  #enter(caller: string): void {
    if (caller === '') return;
    const lane = this.#lanes.get(caller);
    if (lane === undefined)
      this.#lanes.set(caller, {
        running: 1,
        waiting: new BoundedQueue(WAITING_PER_CALLER_MAX),
      });
    else lane.running++;
  }

  /** Returns the caller's next queued routine, if it may start. */
  #leave(caller: string): Started | undefined {
    const lane = this.#lanes.get(caller);
    if (lane === undefined) return undefined;
    lane.running--;
    const next = lane.running < RUNNING_PER_CALLER_MAX ? lane.waiting.shift() : undefined;
    if (next === undefined && lane.running === 0) this.#lanes.delete(caller);
    return next;
  }

  #begin(started: Started): void {
    this.#running++;
    this.#step(started, (routine) => routine.next([]));
  }

  #step(
    started: Started,
    move: (routine: Routine<unknown>) => IteratorResult<readonly Ask[], unknown>,
  ): void {
    let next: IteratorResult<readonly Ask[], unknown>;
    try {
      next = move(started.routine);
    } catch (error) {
      return this.#finish(started, this.#failure(error));
    }
    if (next.done === true) return this.#finish(started, next.value);
    this.#perform(next.value, started);
    started.context.stepped?.();
  }

  #finish(started: Started, outcome: unknown): void {
    this.#running--;
    const following = this.#leave(started.context.caller);
    started.done(outcome);
    this.#refill(following);
  }

  /** Fills a free slot. The longest-waiting routine has priority, followed by the caller's own next routine. */
  #refill(following: Started | undefined): void {
    const next = this.#running < RUNNING_MAX ? this.#waiting.shift() : undefined;
    if (next !== undefined) this.#begin(next);
    if (following !== undefined) this.run(following.routine, following.done, following.context);
  }

  #failure(error: unknown): ParleyError {
    const known = toParleyError(error);
    if (known.reason === 'INVARIANT')
      this.#options.log.error('a request failed', { cause: String(known.cause) });
    return known;
  }

  #perform(asks: readonly Ask[], started: Started): void {
    const answers: unknown[] = Array.from({ length: asks.length });
    let left = asks.length;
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
    if (asks.length === 0) this.#step(started, (routine) => routine.next([]));
    for (const [i, ask] of asks.entries())
      this.#ask(ask, started.context, (outcome) => settle(i, outcome));
  }

  #ask(ask: Ask, context: RunContext, done: Outcome): void {
    const { address, serviceToken } = context;
    const { users, identity, readsPrivacy, presence } = this.#options;
    switch (ask.ask) {
      case 'query':
        return this.#query(ask, done);
      case 'command':
        return this.#command(ask.bytes, done);
      case 'space':
        return this.#waitForSpace(context, done);
      case 'unknown-users':
        return users.unknown(ask.users, done);
      case 'look':
      case 'claim':
        return this.#count(ask, address, done);
      case 'end-guests':
        return this.#settle(identity.endGuests(ask.users), done);
      case 'identity': {
        const { caller } = ask;
        // The method name comes from the method table.
        const method = ask.method as IdentityMethod;
        identity.call(method, ask.request, { caller, address, serviceToken }).then(
          (answer) => {
            if (method === 'Users.UpdateMe' && caller !== undefined) {
              readsPrivacy.learn(caller.user, hidesReads(answer));
              presence.changed(caller.user);
            }
            done(answer);
          },
          (error: unknown) => done(this.#failure(error)),
        );
        return;
      }
      case 'presence':
        return this.#presence(ask, done);
      case 'media':
        return this.#media(ask, done);
      case 'search':
        return this.#search(ask, done);
      case 'mls-forms':
        return this.#mlsForms(ask, done);
      case 'judge':
        return this.#judge(ask, done);
      case 'set-status': {
        const { status, caller } = ask;
        identity.setStatus(caller, { status }).then(
          ({ userId, status: set }) => {
            presence.changed(caller.user);
            done({ userId, status: set });
          },
          (error: unknown) => done(this.#failure(error)),
        );
        return;
      }
      case 'friends':
        identity.acquaintances(ask.caller.user, ask.users).then(
          (known) => done(known.filter(({ isFriend }) => isFriend).map(({ user }) => user)),
          (error: unknown) => done(this.#failure(error)),
        );
        return;
      case 'disabled-users':
        return this.#settle(identity.disabledUsers(ask.users), done);
      case 'blocked':
        return this.#settle(this.#blocked(ask), done);
      case 'report':
        return this.#settle(identity.report(ask.caller, ask.matter), done);
    }
  }

  #settle(answer: Promise<unknown>, done: Outcome): void {
    answer.then(done, (error: unknown) => done(this.#failure(error)));
  }

  async #blocked({
    caller,
    users,
  }: Extract<Ask, { ask: 'blocked' }>): Promise<readonly Uint8Array[]> {
    const blocked: Uint8Array[] = [];
    for (let at = 0; at < users.length; at += ACQUAINTANCES_AT_ONCE) {
      const some = users.slice(at, at + ACQUAINTANCES_AT_ONCE);
      const known = await this.#options.identity.acquaintances(caller.user, some);
      for (const { user, isBlocked } of known) if (isBlocked) blocked.push(user);
    }
    return blocked;
  }

  /** Applies a per-minute rate limit. */
  #count(ask: Extract<Ask, { ask: 'look' | 'claim' }>, address: string, done: Outcome): void {
    const { rates, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const { isGranted, resetMs } =
      ask.ask === 'look'
        ? rates.looks.take(`@${address}`, nowMs)
        : rates.claims.take(ask.caller.userId, nowMs, ask.count);
    const what = ask.ask === 'look' ? 'invitation lookups' : 'key requests';
    const retryAfterMs = Math.ceil(resetMs);
    done(
      isGranted
        ? undefined
        : new ParleyError('RATE_LIMITED', `too many ${what} per minute`, {}, { retryAfterMs }),
    );
  }

  #search({ wanted }: Extract<Ask, { ask: 'search' }>, done: Outcome): void {
    const { search } = this.#options;
    if (search === undefined)
      return done(new ParleyError('FEATURE_DISABLED', 'search is disabled on this server'));
    search.findParts(wanted).then(done, (error: unknown) => done(this.#failure(error)));
  }

  #mlsForms({ messages }: Extract<Ask, { ask: 'mls-forms' }>, done: Outcome): void {
    import('./mls-forms.ts').then(
      ({ formOf }) => done(messages.map(formOf)),
      (error: unknown) => done(this.#failure(error)),
    );
  }

  #judge({ message }: Extract<Ask, { ask: 'judge' }>, done: Outcome): void {
    const { judge } = this.#options;
    if (judge === undefined) return done({ is: 'allow' });
    judge.judgeMessage(message).then(done, (error: unknown) => done(this.#failure(error)));
  }

  #media({ call, args }: Extract<Ask, { ask: 'media' }>, done: Outcome): void {
    const { media } = this.#options;
    if (media === undefined)
      return done(new ParleyError('FEATURE_DISABLED', 'file uploads are disabled on this server'));
    // The call names come from api/media-calls.ts, which knows the port's methods.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const method = Reflect.get(media, call) as (...args: readonly unknown[]) => Promise<unknown>;
    method.apply(media, [...args]).then(done, (error: unknown) => done(this.#failure(error)));
  }

  #presence({ users, caller }: Extract<Ask, { ask: 'presence' }>, done: Outcome): void {
    const { shownPeople, identity } = this.#options;
    const others = users.filter((user) => !sameBytes(user, caller.user));
    shownPeople.read(caller.user, others, (people) => {
      if (others.length === users.length) return done(people);
      identity.getStatus(caller, caller.userId).then(
        ({ userId, status, lastSeenTimeMs }) =>
          done([{ userId, status, lastSeenTimeMs }, ...people]),
        (error: unknown) => done(this.#failure(error)),
      );
    });
  }

  #command(bytes: Uint8Array, done: Outcome): void {
    const { stores, readsPrivacy } = this.#options;
    if (commandKind(bytes) !== COMMAND_KIND.mark) return stores.command(bytes, done);
    readsPrivacy.mark(bytes, (mark) => stores.command(mark, done));
  }

  /**
   * A routine that is waiting for a client to read gives up its slot, so that it does not delay other users or the
   * user's other devices. Once the client has read, the routine resumes immediately, even if that exceeds the limits.
   * This is safe because the routine then usually releases a page, and each connection runs only one resume or check at
   * a time.
   */
  #waitForSpace({ waitForSpace, caller }: RunContext, done: Outcome): void {
    if (waitForSpace === undefined) return done(undefined);
    this.#running--;
    this.#refill(this.#leave(caller));
    waitForSpace((outcome) => {
      this.#running++;
      this.#enter(caller);
      done(outcome);
    });
  }

  #query(ask: Extract<Ask, { ask: 'query' }>, done: Outcome): void {
    const { stores, clock, timers } = this.#options;
    const isSpread = askEachLeader(ask, done, {
      stores,
      clock,
      timers,
      askOne: (part, partDone) => this.#queryOne(part, true, partDone),
    });
    if (!isSpread) this.#queryOne(ask, false, done);
  }

  #queryOne(ask: SpreadAsk, isPart: boolean, done: Outcome): void {
    const form = queryNamed(ask.method);
    const { user, device } = ask.caller;
    let bytes: Uint8Array;
    try {
      bytes = form.input.encode(ask.request as Uint8Array);
    } catch (error) {
      return done(this.#failure(error));
    }
    this.#options.stores.query(
      { number: form.number, key: ask.key, user, device, isPart },
      bytes,
      (outcome) => {
        if (outcome instanceof ParleyError) return done(outcome);
        let answer: unknown;
        try {
          answer = readAnswer(form.output, outcome.bytes, ask.read);
        } catch (error) {
          return done(this.#failure(error));
        }
        done(answer);
      },
    );
  }
}

/** Whether the updated user, as returned by the identity service, hides read receipts. */
function hidesReads(user: object): boolean {
  const { privacy } = user as { readonly privacy?: { readonly reads?: string } };
  return privacy?.reads === 'none';
}

function readAnswer(codec: Codec<Message>, bytes: Uint8Array, read: AnswerRead): unknown {
  switch (read) {
    case 'whole':
      return codec.decodeAnswer(bytes);
    case 'opened':
      return codec.openAnswer(bytes);
    case 'bytes':
      return bytes;
  }
}

function tooMuch(): ParleyError {
  return new ParleyError(
    'OVERLOADED',
    'too many requests are in progress',
    {},
    { retryAfterMs: 1000 },
  );
}
