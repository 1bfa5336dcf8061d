/** Passes notifications to their providers, with a separate concurrency limit for each destination. */
import type { Clock, Random } from '../../core/clock.ts';
import { counter, gauge, type Metered, type MetricSample } from '../../core/observe.ts';
import type { PushProvider } from '../accounts/identity/contract.ts';
import type { Provider, PushResult, PushMessage, PushTarget } from './contract.ts';
import { PushWindow } from './push-window.ts';
import type { ApplicationProviders } from './application-providers.ts';

interface SenderOptions {
  /** The configured providers. */
  readonly providers: Readonly<Partial<Record<PushProvider, Provider>>>;
  readonly applications?: ApplicationProviders;
  readonly clock: Clock;
  readonly random: Random;
}

interface QueuedPush {
  readonly target: PushTarget;
  readonly message: PushMessage;
  readonly done: (answer: PushResult) => void;
}

interface Destination {
  readonly window: PushWindow;
  readonly queue: QueuedPush[];
}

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
  send(target: PushTarget, message: PushMessage): Promise<PushResult> {
    this.count++;
    const { applications } = this.#options;
    const { application, provider: name } = target;
    if (!applications || application === undefined || (name !== 'apns' && name !== 'fcm'))
      return this.#sendShared(target, message);
    return applications.find(application, name).then(
      (own) => (own ? this.#sendOwn(own, target, message) : this.#sendShared(target, message)),
      () => this.#buildRetryResult("the application's settings are unavailable", SPREAD_MS),
    );
  }

  async #sendOwn(
    provider: Provider,
    target: PushTarget,
    message: PushMessage,
  ): Promise<PushResult> {
    const place = this.#ownDestinations.get(provider) ?? { window: new PushWindow(), queue: [] };
    this.#ownDestinations.set(provider, place);
    return { ...(await this.#enqueue(provider, place, target, message)), isOwn: true };
  }

  #sendShared(target: PushTarget, message: PushMessage): Promise<PushResult> {
    const provider = this.#options.providers[target.provider];
    if (provider === undefined)
      return Promise.resolve({
        is: 'refused',
        text: `this server has no credentials for ${target.provider}`,
      });
    const place = this.#getDestination(`${target.provider} ${provider.getFailureDomain(target)}`);
    return this.#enqueue(provider, place, target, message);
  }

  #enqueue(
    provider: Provider,
    place: Destination | undefined,
    target: PushTarget,
    message: PushMessage,
  ): Promise<PushResult> {
    if (place === undefined || place.queue.length >= QUEUE_MAX)
      return Promise.resolve(this.#buildRetryResult('too many requests in flight', 0));
    return new Promise((done) => {
      place.queue.push({ target, message, done });
      this.#drainQueue(provider, place);
    });
  }

  async stop(): Promise<void> {
    const { providers } = this.#options;
    for (const { queue } of this.#destinations.values())
      for (const { done } of queue.splice(0))
        done(this.#buildRetryResult('the server is stopping', 0));
    await Promise.all(Object.values(providers).map((provider) => provider.stop()));
    await this.#options.applications?.stop();
  }

  metrics(): readonly MetricSample[] {
    const nowMs = this.#options.clock.monotonicMs();
    const unavailable = [...this.#destinations.values()].filter(
      ({ window }) => window.restUntilMs > nowMs,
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
    const { clock } = this.#options;
    const { window, queue } = destination;
    while (queue.length > 0 && window.tryAcquire(clock.monotonicMs())) {
      const next = queue.shift();
      if (next !== undefined) void this.#attempt(provider, destination, next);
    }
    const restMs = window.restUntilMs - clock.monotonicMs();
    if (restMs > 0)
      for (const { done } of queue.splice(0))
        done(this.#buildRetryResult('the push service is unavailable', restMs));
  }

  async #attempt(
    provider: Provider,
    destination: Destination,
    { target, message, done }: QueuedPush,
  ): Promise<void> {
    const { clock, random } = this.#options;
    const answer = await provider.send(target, message);
    destination.window.onResult(answer, clock.monotonicMs(), random.unit());
    const key = `${target.provider} ${answer.is}`;
    this.#responseCounts.set(key, (this.#responseCounts.get(key) ?? 0) + 1);
    done(answer);
    this.#drainQueue(provider, destination);
  }

  #buildRetryResult(text: string, ms: number): PushResult {
    return { is: 'later', text, retryAfterMs: ms + this.#options.random.unit() * SPREAD_MS };
  }

  #getDestination(name: string): Destination | undefined {
    let place = this.#destinations.get(name);
    if (place !== undefined) return place;
    if (this.#destinations.size >= PLACES_MAX)
      for (const [known, { window, queue }] of this.#destinations)
        if (window.isIdle && queue.length === 0) this.#destinations.delete(known);
    if (this.#destinations.size >= PLACES_MAX) return undefined;
    place = { window: new PushWindow(), queue: [] };
    this.#destinations.set(name, place);
    return place;
  }
}
