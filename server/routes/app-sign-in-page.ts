/** Hands the identity provider's response to the mobile app, so that the app needs no redirect URI of its own. */
import { getDirection } from '../../core/portable/i18n/languages.ts';
import { getHeader, type HttpRequest, type HttpResponse } from '../../gateways/http/exchange.ts';
import type { HttpPages } from '../../gateways/http/http-router.ts';
import { getStrings } from '../../platform/i18n/strings.ts';
import {
  APP_RETURN_URL,
  APP_STATE_PREFIX,
  RETURN_PATH,
} from '../../services/accounts/identity/sign-in/redirects.ts';

const HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy':
    "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
};

/** `pages` serves every other request, including the return of a sign-in that the web client started. */
export function withAppSignIn(publicUrl: string, pages: HttpPages | undefined): HttpPages {
  return {
    async handle(request) {
      const { method, path, query } = request;
      const isForApp = path === RETURN_PATH && query.get('state')?.startsWith(APP_STATE_PREFIX);
      if (!isForApp || method !== 'GET' || publicUrl === '') return pages?.handle(request);
      return renderPage(request, new URL(publicUrl).origin);
    },
  };
}

/**
 * Any app can claim a URL scheme, so the user must confirm (RFC 8252 §8.6). The link names this server, so that the app
 * never sends the response to another server that relayed the sign-in.
 */
function renderPage(request: HttpRequest, origin: string): HttpResponse {
  const { appSignIn: text, language } = getStrings(getHeader(request, 'accept-language'));
  // Serializing a query percent-encodes quotes and angle brackets.
  const query = request.query.toString().replaceAll('&', '&amp;');
  const body = `<!doctype html>
<html lang="${language}" dir="${getDirection(language)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${text.title}</title>
<style>
  main { font: 1rem/1.5 system-ui, sans-serif; max-width: 28rem; margin: 15vh auto; padding: 1rem }
  h1 { font-size: 1.4rem }
  a { display: inline-block; font-weight: 600; padding: 0.7rem 1.5rem; border-radius: 2rem; color: #fff; background: #0a6570; text-decoration: none }
</style>
<main><h1>${text.title}</h1><p>${text.warning}</p>
<a href="${APP_RETURN_URL}/${encodeURIComponent(origin)}?${query}">${text.open}</a></main>
</html>`;
  return { status: 200, headers: HEADERS, body };
}
