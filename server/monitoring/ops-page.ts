/**
 * The operational endpoints on the HTTP port: /livez (the process is running), /readyz (the node is serving requests,
 * rather than starting up or draining) and /metrics.
 */
import type { HttpExchange, HttpResponse, HttpService } from '../../gateways/http/exchange.ts';

export interface OpsSources {
  /** Returns the reasons that the node is not ready, one per line. Empty if it is ready. */
  readonly notReady: () => readonly string[];
  /** Returns any problems that do not stop the node from serving requests, one per line. */
  readonly warnings: () => readonly string[];
  readonly metrics: () => Promise<string>;
}

const PATHS: ReadonlySet<string> = new Set(['/livez', '/readyz', '/metrics']);

export class OpsPages implements HttpService {
  readonly #sources: OpsSources;

  constructor(sources: OpsSources) {
    this.#sources = sources;
  }

  getMethods(path: string): readonly string[] {
    return PATHS.has(path) ? ['GET'] : [];
  }

  async handle({ request }: Pick<HttpExchange, 'request'>): Promise<HttpResponse> {
    switch (request.path) {
      case '/livez':
        return textResponse(200, 'live\n');
      case '/readyz': {
        const reasons = this.#sources.notReady();
        if (reasons.length > 0) return textResponse(503, `${reasons.join('\n')}\n`);
        return textResponse(200, `${['ready', ...this.#sources.warnings()].join('\n')}\n`);
      }
      default:
        return this.#sources.metrics().then(
          (text) => textResponse(200, text, 'text/plain; version=0.0.4; charset=utf-8'),
          () => textResponse(503, 'the metrics could not be collected\n'),
        );
    }
  }
}

function textResponse(
  status: number,
  body: string,
  type = 'text/plain; charset=utf-8',
): HttpResponse {
  return { status, headers: { 'content-type': type }, body };
}
