/** The assistant's HTTP routes. The rest of the module loads on first use. */
import { ParleyError } from '../../core/errors.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import { isBot } from '../../api/roles/bots.ts';
import { featureDisabled } from '../../api/methods/features.ts';
import { isGuest } from '../../api/roles/guests.ts';
import type { Admission } from '../../api/admission/admission.ts';
import type { HttpExchange, HttpResponse, HttpService } from '../../gateways/http/exchange.ts';
import { jsonResponse } from '../../gateways/http/http-error.ts';
import { toPeer } from '../../gateways/http/peer.ts';
import type { Assistant, AssistantDependencies } from './assistant.ts';

interface RoutesDependencies extends AssistantDependencies {
  readonly admission: Admission;
  readonly isEnabled: () => boolean;
}

const INFO = '/v1/assistant';
const SUMMARY = '/v1/assistant/summary';
const REPLIES = '/v1/assistant/replies';

export class AssistantRoutes implements HttpService {
  readonly #deps: RoutesDependencies;
  #assistant: Assistant | undefined;

  constructor(deps: RoutesDependencies) {
    this.#deps = deps;
  }

  getMethods(path: string): readonly string[] {
    if (path === INFO) return ['GET'];
    return path === SUMMARY || path === REPLIES ? ['POST'] : [];
  }

  getRoute(path: string): string {
    return path;
  }

  async handle(exchange: HttpExchange): Promise<HttpResponse> {
    const { admission, isEnabled, settings } = this.#deps;
    const caller = await admission.admitUser(toPeer(exchange));
    if (!isEnabled()) throw featureDisabled('assistant');
    if (isGuest(caller) || isBot(caller))
      throw new ParleyError(
        'SCOPE_REQUIRED',
        'guests and bots cannot use the assistant: sign in with a user account',
      );
    admission.requireUnconfined(caller, 'the assistant');
    const { path } = exchange.request;
    if (path === INFO)
      return jsonResponse(200, { host: new URL(settings.url).hostname, model: settings.model });
    const { Assistant } = await import('./assistant.ts');
    this.#assistant ??= new Assistant(this.#deps);
    return this.#assistant.handle(path === SUMMARY ? 'summary' : 'replies', exchange, caller);
  }

  metrics(): readonly MetricSample[] {
    return this.#assistant?.metrics() ?? [];
  }
}
