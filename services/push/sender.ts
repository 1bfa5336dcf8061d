/** Passes notifications to their providers, with a separate concurrency limit for each destination. */
import type { Clock, Random } from '../../core/clock.ts';
import { counter, gauge, type Metered, type MetricSample } from '../../core/observe.ts';
import type { PushProvider } from '../identity/contract.ts';
import type { Provider, PushAnswer, PushMessage, PushTarget } from './contract.ts';
import { PushWindow } from './push-window.ts';

interface SenderOptions {
  /** The configured providers. */
  readonly providers: Readonly<Partial<Record<PushProvider, Provider>>>;
  readonly clock: Clock;
  readonly random: Random;
}

interface Waiting {
  readonly target: PushTarget;
  readonly message: PushMessage;
  readonly done: (answer: PushAnswer) => void;
}

interface Place {
  readonly window: PushWindow;
  readonly queue: Waiting[];
}

const QUEUE_MAX = 1_000;
/** Limited because users can supply their own hosts. */
const PLACES_MAX = 1_000;
/** Deferred notifications are spread over this interval. */
const SPREAD_MS = 5_000;

export class Sender implements Metered {
  readonly #options: SenderOptions;
  readonly #places = new Map<string, Place>();
  readonly #answers = new Map<string, number>();

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  has(provider: PushProvider): boolean {
    return this.#options.providers[provider] !== undefined;
  }

  /** Never rejects. `later` may mean that the provider was never contacted. */
  send(target: PushTarget, message: PushMessage): Promise<PushAnswer> {
    const provider = this.#options.providers[target.provider];
    if (provider === undefined)
      return Promise.resolve({
        is: 'refused',
        text: `this server has no credentials for ${target.provider}`,
      });
    const place = this.#placeOf(`${target.provider} ${provider.placeOf(target)}`);
    if (place === undefined || place.queue.length >= QUEUE_MAX)
      return Promise.resolve(this.#putOff('too many requests in flight', 0));
    return new Promise((done) => {
      place.queue.push({ target, message, done });
      this.#next(provider, place);
    });
  }

  async stop(): Promise<void> {
    const { providers } = this.#options;
    for (const { queue } of this.#places.values())
      for (const { done } of queue.splice(0)) done(this.#putOff('the server is stopping', 0));
    await Promise.all(Object.values(providers).map((provider) => provider.stop()));
  }

  metrics(): readonly MetricSample[] {
    const nowMs = this.#options.clock.monotonicMs();
    const away = [...this.#places.values()].filter(({ window }) => window.restUntilMs > nowMs);
    return [
      gauge('parley_push_places_away', 'Push services that are currently unavailable', away.length),
      ...[...this.#answers].map(([key, value]): MetricSample => {
        const [provider = '', answer = ''] = key.split(' ');
        return {
          ...counter('parley_push_answers_total', 'Responses from push services', value),
          labels: { provider, answer },
        };
      }),
    ];
  }

  #next(provider: Provider, place: Place): void {
    const { clock } = this.#options;
    const { window, queue } = place;
    while (queue.length > 0 && window.take(clock.monotonicMs())) {
      const next = queue.shift();
      if (next !== undefined) void this.#try(provider, place, next);
    }
    const restMs = window.restUntilMs - clock.monotonicMs();
    if (restMs > 0)
      for (const { done } of queue.splice(0))
        done(this.#putOff('the push service is unavailable', restMs));
  }

  async #try(provider: Provider, place: Place, { target, message, done }: Waiting): Promise<void> {
    const { clock, random } = this.#options;
    const answer = await provider.send(target, message);
    place.window.answered(answer, clock.monotonicMs(), random.unit());
    const key = `${target.provider} ${answer.is}`;
    this.#answers.set(key, (this.#answers.get(key) ?? 0) + 1);
    done(answer);
    this.#next(provider, place);
  }

  #putOff(text: string, ms: number): PushAnswer {
    return { is: 'later', text, retryAfterMs: ms + this.#options.random.unit() * SPREAD_MS };
  }

  #placeOf(name: string): Place | undefined {
    let place = this.#places.get(name);
    if (place !== undefined) return place;
    if (this.#places.size >= PLACES_MAX)
      for (const [known, { window, queue }] of this.#places)
        if (window.isIdle && queue.length === 0) this.#places.delete(known);
    if (this.#places.size >= PLACES_MAX) return undefined;
    place = { window: new PushWindow(), queue: [] };
    this.#places.set(name, place);
    return place;
  }
}
