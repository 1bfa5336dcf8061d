import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'mocha';
import { checkSearchEngine } from './rest-client.ts';

// The Elasticsearch build that the other tests use lacks the analyzers that it needs to create API keys.
describe('an API key in the search URL', () => {
  const engine = createServer(({ url = '', headers }, response) => {
    const isAccepted = headers.authorization === 'ApiKey a+b/c==' && !url.includes('api_key');
    response.writeHead(isAccepted ? 200 : 401).end('{}');
  });
  const check = (key: string): Promise<unknown> =>
    checkSearchEngine(`http://127.0.0.1:${(engine.address() as AddressInfo).port}?api_key=${key}`);

  before(() => once(engine.listen(0, '127.0.0.1'), 'listening'));
  after(() => engine.close().closeAllConnections());

  it('is sent only in the Authorization header', async () =>
    assert.equal(await check('a+b/c=='), undefined));

  it('is not quoted when the engine rejects it', async () =>
    assert.match(JSON.stringify(await check('revoked')), /^(?!.*revoked).*401.*api_key/));
});
