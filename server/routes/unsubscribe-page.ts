/** One-click unsubscribe (RFC 8058). Only a POST changes the setting, because mail scanners open every link. */
import type { Admission } from '../../api/admission/admission.ts';
import { ignoreReason } from '../../core/errors.ts';
import type { HttpExchange, HttpResponse, HttpService } from '../../gateways/http/exchange.ts';
import { UNSUBSCRIBE_PATH, type UnsubscribeCalls } from '../../services/push/email/contract.ts';
import { getStrings, type ServerStrings } from '../../platform/i18n/strings.ts';
import { getDirection } from '../../core/portable/i18n/languages.ts';

const HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy':
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'",
  // With `no-referrer`, the form would send `Origin: null`, which the router rejects.
  'referrer-policy': 'strict-origin',
};

export class UnsubscribePage implements HttpService {
  readonly #admission: Pick<Admission, 'admitSignedLink'>;
  readonly #calls: UnsubscribeCalls;

  constructor(admission: Pick<Admission, 'admitSignedLink'>, calls: UnsubscribeCalls) {
    this.#admission = admission;
    this.#calls = calls;
  }

  getMethods(path: string): readonly string[] {
    return path === UNSUBSCRIBE_PATH ? ['GET', 'POST'] : [];
  }

  getRoute(): string {
    return UNSUBSCRIBE_PATH;
  }

  async handle(exchange: HttpExchange): Promise<HttpResponse> {
    const { query } = exchange.request;
    const strings = getStrings(query.get('lang') ?? '');
    if (exchange.verb === 'GET') {
      const form = `<form method="post"><button>${strings.missedMessages.unsubscribe}</button></form>`;
      return renderPage(200, strings, strings.missedMessages.question, form);
    }
    const isDone = await this.#admission
      .admitSignedLink(exchange, () => this.#calls.unsubscribeEmail(query.get('token') ?? ''))
      .then(() => true, ignoreReason('TOKEN_INVALID'));
    return isDone
      ? renderPage(200, strings, strings.missedMessages.unsubscribed)
      : renderPage(403, strings, strings.missedMessages.invalidLink);
  }
}

/** The page contains nothing from the request. */
function renderPage(
  status: number,
  strings: ServerStrings,
  title: string,
  form = '',
): HttpResponse {
  const body = `<!doctype html>
<html lang="${strings.language}" dir="${getDirection(strings.language)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${title}</title>
<style>
  main { font: 1rem/1.5 system-ui, sans-serif; max-width: 28rem; margin: 15vh auto; padding: 1rem }
  h1 { font-size: 1.4rem }
  button { font: inherit; font-weight: 600; padding: 0.7rem 1.5rem; border: 0; border-radius: 2rem; color: #fff; background: #0a6570 }
</style>
<main><h1>${title}</h1><p>${strings.missedMessages.settingsNote}</p>${form}</main>
</html>`;
  return { status, headers: HEADERS, body };
}
