/** Passes notifications to their providers, with a separate concurrency limit and circuit breaker for each destination. */
import type { Clock, Random } from '../../core/clock.ts';
import { counter, gauge, type Metered, type MetricSample } from '../../core/monitoring/observe.ts';
import { MINUTE } from '../../core/units.ts';
import { CircuitBreaker } from '../../platform/outbound/circuit-breaker.ts';
import type { PushProvider } from '../accounts/identity/contract.ts';
import type { Provider, PushResult, PushMessage, PushTarget } from './contract.ts';
import type { ApplicationProviders } from './application-providers.ts';
import { ThrottleBudget } from './throttle-budget.ts';

interface SenderOptions {
  /** The configured providers. */
  readonly providers: Readonly<Partial<Record<PushProvider, Provider>>>;
  readonly applications?: ApplicationProviders;
  readonly clock: Clock;
  readonly random: Random;
}

interface Push {
  readonly target: PushTarget;
  readonly message: PushMessage;
  readonly user: string;
}

interface Lane {
  readonly queue: { readonly push: Push; readonly done: (answer: PushResult) => void }[];
  inFlight: number;
}

interface Destination {
  readonly breaker: CircuitBreaker;
  readonly budget: ThrottleBudget;
  readonly healthy: Lane;
  /** Devices whose last request failed wait separately, because their requests may hang. */
  readonly failing: Lane;
  /** Grows with each response. It restarts at 1 after an outage, so that a recovering service is not flooded. */
  limit: number;
}

const LIMIT_FIRST = 8;
const LIMIT_MAX = 128;
const FAILING_SHARE = 1 / 4;
/** Longer than the longest wait between a notification's retries. */
const OUTAGE_REPORT_MS = 11 * MINUTE;
const QUEUE_MAX = 1_000;
/** The maximum number of destinations to track. We need a limit because users can supply arbitrary hosts. */
const PLACES_MAX = 1_000;
/** Deferred notifications are spread over this interval. */
const SPREAD_MS = 5_000;

export class Sender implements Metered {
  /** The number of notifications passed to `send`. */
  count = 0;
  readonly #options: SenderOptions;
  readonly #destinations = new Map<string, Destination>();
  /** These have no shared limit, and new credentials start without a backoff. Stopping a provider fails its queue. */
  readonly #ownDestinations = new WeakMap<Provider, Destination>();
  readonly #responseCounts = new Map<string, number>();

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  has(provider: PushProvider): boolean {
    return this.#options.providers[provider] !== undefined;
  }

  /** Never rejects. A result of `later` can also mean that the provider was never contacted. */
  send(
    target: PushTarget,
    message: PushMessage,
    user: string = target.device,
  ): Promise<PushResult> {
    const push = { target, message, user };
    this.count++;
    const { applications } = this.#options;
    const { application, provider: name } = target;
    if (!applications || application === undefined || (name !== 'apns' && name !== 'fcm'))
      return this.#sendShared(push);
    return applications.find(application, name).then(
      (own) => (own ? this.#sendOwn(own, push) : this.#sendShared(push)),
      () => this.#buildRetryResult("the application's settings are unavailable", SPREAD_MS),
    );
  }

  async #sendOwn(provider: Provider, push: Push): Promise<PushResult> {
    const place = this.#ownDestinations.get(provider) ?? this.#createDestination();
    this.#ownDestinations.set(provider, place);
    return { ...(await this.#enqueue(provider, place, push)), isOwn: true };
  }

  #sendShared(push: Push): Promise<PushResult> {
    const { target } = push;
    const provider = this.#options.providers[target.provider];
    if (provider === undefined)
      return Promise.resolve({
        is: 'refused',
        text: `this server has no credentials for ${target.provider}`,
      });
    const place = this.#getDestination(`${target.provider} ${provider.getFailureDomain(target)}`);
    return this.#enqueue(provider, place, push);
  }

  #enqueue(provider: Provider, place: Destination | undefined, push: Push): Promise<PushResult> {
    const lane = place?.breaker.isFailing(push.target.device, push.user) ? 'failing' : 'healthy';
    if (place === undefined || place[lane].queue.length >= QUEUE_MAX)
      return Promise.resolve(this.#buildRetryResult('too many requests in flight', 0));
    return new Promise((done) => {
      place[lane].queue.push({ push, done });
      this.#drainQueue(provider, place);
    });
  }

  async stop(): Promise<void> {
    const { providers } = this.#options;
    for (const { healthy, failing } of this.#destinations.values())
      for (const { done } of [...healthy.queue.splice(0), ...failing.queue.splice(0)])
        done(this.#buildRetryResult('the server is stopping', 0));
    await Promise.all(Object.values(providers).map((provider) => provider.stop()));
    await this.#options.applications?.stop();
  }

  metrics(): readonly MetricSample[] {
    const unavailable = [...this.#destinations.values()].filter(({ breaker }) =>
      breaker.wasDownWithin(OUTAGE_REPORT_MS),
    );
    return [
      gauge(
        'parley_push_places_away',
        'Push services that are currently unavailable',
        unavailable.length,
      ),
      ...[...this.#responseCounts].map(([key, value]): MetricSample => {
        const [provider = '', answer = ''] = key.split(' ');
        return {
          ...counter('parley_push_answers_total', 'Responses from push services', value),
          labels: { provider, answer },
        };
      }),
    ];
  }

  #drainQueue(provider: Provider, destination: Destination): void {
    const { healthy, failing, limit } = destination;
    const hasRoom = (): boolean => healthy.inFlight + failing.inFlight < limit;
    while (healthy.queue.length > 0 && hasRoom())
      void this.#sendNext(provider, destination, healthy);
    while (failing.queue.length > 0 && hasRoom() && failing.inFlight < limit * FAILING_SHARE)
      void this.#sendNext(provider, destination, failing);
  }

  async #sendNext(provider: Provider, destination: Destination, lane: Lane): Promise<void> {
    const next = lane.queue.shift();
    if (next === undefined) return;
    const { breaker, budget } = destination;
    const { target, message, user } = next.push;
    // A call is never retried, so it does not wait for its device's backoff.
    const waitMs =
      message.kind === 'call'
        ? breaker.getWaitMs()
        : Math.max(breaker.getWaitMs(target.device, user), budget.getWaitMs(target.device));
    if (waitMs > 0)
      return next.done(
        breaker.isOpen || breaker.getWaitMs() > 0
          ? this.#buildRetryResult('the push service is unavailable', waitMs)
          : {
              ...this.#buildRetryResult('the last request for this device failed', waitMs),
              failure: 'item',
            },
      );
    const end = breaker.begin(target.device, user);
    lane.inFlight++;
    const answer = await provider.send(target, message);
    lane.inFlight--;
    end(answer.failure ?? 'ok', answer.retryAfterMs);
    budget.record(target.device, answer.isThrottled === true);
    destination.limit = breaker.isOpen ? 1 : Math.min(LIMIT_MAX, destination.limit + 1);
    const key = `${target.provider} ${answer.is}`;
    this.#responseCounts.set(key, (this.#responseCounts.get(key) ?? 0) + 1);
    next.done(answer);
    this.#drainQueue(provider, destination);
  }

  #createDestination(): Destination {
    return {
      breaker: new CircuitBreaker(this.#options.clock),
      budget: new ThrottleBudget(this.#options.clock),
      healthy: { queue: [], inFlight: 0 },
      failing: { queue: [], inFlight: 0 },
      limit: LIMIT_FIRST,
    };
  }

  #buildRetryResult(text: string, ms: number): PushResult {
    return { is: 'later', text, retryAfterMs: ms + this.#options.random.unit() * SPREAD_MS };
  }

  #getDestination(name: string): Destination | undefined {
    let place = this.#destinations.get(name);
    if (place !== undefined) return place;
    if (this.#destinations.size >= PLACES_MAX)
      for (const [known, { healthy, failing }] of this.#destinations)
        if (healthy.inFlight + failing.inFlight === 0) this.#destinations.delete(known);
    if (this.#destinations.size >= PLACES_MAX) return undefined;
    place = this.#createDestination();
    this.#destinations.set(name, place);
    return place;
  }
}
