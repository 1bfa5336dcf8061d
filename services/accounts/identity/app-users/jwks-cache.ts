/** Caches an application's JWKS, and keeps using it for a limited time while its URL is unavailable. */
import {
  createRemoteJWKSet,
  customFetch,
  errors,
  type CryptoKey,
  type JWSHeaderParameters,
} from 'jose';
import type { Clock } from '../../../../core/clock.ts';
import type { PublicFetch } from '../../../../platform/outbound/public-fetch.ts';
import { outboundFetch } from '../../../../platform/outbound/outbound-fetch.ts';

export type JwksFetcher = Pick<PublicFetch, 'fetch'>;

const BYTES_MAX = 64 * 1024;
const DEADLINE_MS = 5_000;
const FRESH_MS = 10 * 60_000;
/** Limits how long a withdrawn key keeps working if the JWKS cannot be reloaded. */
const AGE_MS_MAX = 60 * 60_000;
/** Anyone can send an unknown key ID, so the JWKS is refetched at most this often. */
const COOLDOWN_MS = 5_000;

export class JwksCache {
  readonly #jwks: ReturnType<typeof createRemoteJWKSet>;
  readonly #clock: Clock;
  #loadedMs = -Infinity;
  #nextLoadMs = -Infinity;
  #lastLoad: Promise<void> = Promise.resolve();

  constructor(url: string, clock: Clock, fetcher?: JwksFetcher) {
    // This class decides when to reload, because jose rejects every token once its own cache has expired.
    const options = {
      cacheMaxAge: Infinity,
      cooldownDuration: Infinity,
      [customFetch]: fetcher === undefined ? outboundFetch : () => fetchJwks(fetcher, url),
    };
    this.#jwks = createRemoteJWKSet(new URL(url), options);
    this.#clock = clock;
  }

  async getKey(header: JWSHeaderParameters): Promise<CryptoKey> {
    const ageMs = this.#clock.monotonicMs() - this.#loadedMs;
    try {
      if (ageMs >= FRESH_MS) await this.#reload();
    } catch (error) {
      if (ageMs >= AGE_MS_MAX) throw error;
    }
    try {
      return await this.#jwks(header);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
      await this.#reload();
      return this.#jwks(header);
    }
  }

  /** During a load and its cooldown, returns the outcome of that load. */
  #reload(): Promise<void> {
    if (this.#clock.monotonicMs() >= this.#nextLoadMs) this.#lastLoad = this.#load();
    return this.#lastLoad;
  }

  async #load(): Promise<void> {
    this.#nextLoadMs = Infinity;
    try {
      await this.#jwks.reload();
      this.#loadedMs = this.#clock.monotonicMs();
    } finally {
      this.#nextLoadMs = this.#clock.monotonicMs() + COOLDOWN_MS;
    }
  }
}

async function fetchJwks(fetcher: JwksFetcher, url: string): Promise<Response> {
  const { status, body, isCut } = await fetcher.fetch({
    url,
    method: 'GET',
    headers: { accept: 'application/json, application/jwk-set+json', 'user-agent': 'Parley' },
    bytesMax: BYTES_MAX,
    deadlineMs: DEADLINE_MS,
  });
  if (status !== 200) throw new errors.JOSEError(`HTTP status ${status}`);
  if (isCut) throw new errors.JOSEError(`it is larger than ${BYTES_MAX} bytes`);
  return new Response(body.toString());
}
