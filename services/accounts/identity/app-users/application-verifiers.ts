/** Selects the JWT verifier of an application. Verifiers are created on first use, so an idle application has none. */
import { isDeepStrictEqual } from 'node:util';
import { BUILT_IN, type ApplicationId } from '../../../../core/rules/application.ts';
import { BoundedMap } from '../../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import type { Application, ApplicationDirectory } from '../../applications/contract.ts';
import type { JwksFetcher } from './jwks-cache.ts';
import { FIELD_NAMES, VARIABLE_NAMES } from '../../../../platform/config/jwt/jwt-setting-names.ts';
import {
  isJwtConflict,
  type ApplicationJwt,
} from '../../../../platform/config/jwt/jwt-settings.ts';
import { AppJwtVerifier } from './jwt-verifier.ts';

interface VerifiersOptions {
  readonly applications: Pick<ApplicationDirectory, 'get' | 'find' | 'list'>;
  /** The PARLEY_APP_JWT_* variables, which apply to the built-in application unless it has its own settings. */
  readonly configured: ApplicationJwt | undefined;
  /** Applies the outbound rules to the URLs that backends set. The operator's own URL is exempt. */
  readonly fetcher: JwksFetcher;
  readonly clock: Clock;
}

interface CachedVerifier {
  readonly jwt: ApplicationJwt;
  readonly verifier: AppJwtVerifier;
}

const VERIFIERS_MAX = 1_000;

export class ApplicationVerifiers {
  readonly #options: VerifiersOptions;
  readonly #cache = new BoundedMap<ApplicationId, CachedVerifier>(VERIFIERS_MAX);

  constructor(options: VerifiersOptions) {
    this.#options = options;
  }

  /** An empty name selects the built-in application. Returns undefined if it does not exist or has no JWT settings. */
  async find(
    name: string,
  ): Promise<(CachedVerifier & { readonly application: Application }) | undefined> {
    const { applications, configured, fetcher, clock } = this.#options;
    const application = await applications.find(name || BUILT_IN);
    const jwt = application?.jwt ?? (application?.id === BUILT_IN ? configured : undefined);
    if (application === undefined || jwt === undefined) return undefined;
    let cached = this.#cache.get(application.id);
    if (jwt !== configured) this.#rejectConflict([application]);
    if (cached === undefined || !isDeepStrictEqual(cached.jwt, jwt)) {
      if (jwt === configured) this.#rejectConflict(applications.list());
      const source =
        jwt === configured ? { names: VARIABLE_NAMES } : { names: FIELD_NAMES, fetcher };
      cached = { jwt, verifier: new AppJwtVerifier({ ...jwt, ...source }, clock) };
    }
    this.#cache.set(application.id, cached);
    return { ...cached, application };
  }

  /** An application's settings are checked when they are saved, but the variables can change afterwards. */
  #rejectConflict(others: readonly Application[]): void {
    const { applications, configured } = this.#options;
    if (configured === undefined || applications.get(BUILT_IN)?.jwt !== undefined) return;
    if (!others.some(({ jwt }) => jwt !== undefined && isJwtConflict(jwt, configured))) return;
    throw new ParleyError(
      'TOKEN_INVALID',
      'the PARLEY_APP_JWT_* settings accept the same JWTs as a named application: ask the operator to give them different audiences',
    );
  }
}
