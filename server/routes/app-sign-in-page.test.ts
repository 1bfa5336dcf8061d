import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { HttpRequest, HttpResponse } from '../../gateways/http/exchange.ts';
import { withAppSignIn } from './app-sign-in-page.ts';

const WEB_CLIENT: HttpResponse = { status: 200, body: 'the web client' };
const pages = withAppSignIn('https://chat.example.org/', { handle: async () => WEB_CLIENT });

function get(path: string, query: Record<string, string>): Promise<HttpResponse | undefined> {
  const request: Partial<HttpRequest> = {
    method: 'GET',
    path,
    query: new URLSearchParams(query),
    headers: { host: 'proxy.example.org' },
  };
  return pages.handle(request as HttpRequest);
}

describe('the page that returns a sign-in to the mobile app', () => {
  it('links only to the app, names the public URL, and keeps the response as text', async () => {
    const query = { state: 'app.abc', error: 'denied', error_description: '<b>"No" & no</b>' };
    const { status, body } = (await get('/sign-in', query)) ?? assert.fail();
    assert.equal(status, 200);
    assert.ok(typeof body === 'string' && !body.includes('<b>'));
    const links = [...body.matchAll(/href="([^"]*)"/g)].map(([, href]) => href);
    assert.equal(links.length, 1);
    const [target, search] = String(links[0]).replaceAll('&amp;', '&').split('?');
    assert.equal(target, 'parley://sign-in/https%3A%2F%2Fchat.example.org');
    assert.deepEqual(Object.fromEntries(new URLSearchParams(search)), query);
  });

  it('leaves other sign-ins and other paths to the web client', async () => {
    assert.equal(await get('/sign-in', { state: 'appabc', code: 'x' }), WEB_CLIENT);
    assert.equal(await get('/sign-in', {}), WEB_CLIENT);
    assert.equal(await get('/', { state: 'app.abc' }), WEB_CLIENT);
  });
});
