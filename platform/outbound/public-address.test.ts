import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:https';
import { PassThrough } from 'node:stream';
import { describe, it } from 'mocha';
import { validateUrl, createGuardedAgents, isPublic, type DialTarget } from './public-address.ts';

const PRIVATE = [
  '127.0.0.1',
  '10.1.2.3',
  '172.31.0.1',
  '192.168.1.1',
  '169.254.1.1',
  '100.64.0.1',
  '0.0.0.0',
  '224.0.0.1',
  '::1',
  '::',
  'fe80::1',
  'fd00::1',
  '::ffff:127.0.0.1',
  '64:ff9b::7f00:1',
  '2002:7f00:1::',
];

describe('user-supplied hosts', () => {
  /** Returns the address that a request for the URL would connect to, without making any network requests. */
  async function dialed(
    url: string,
    addresses: readonly string[],
    allowsPrivate = false,
  ): Promise<DialTarget | string> {
    const dialings: DialTarget[] = [];
    const { https } = createGuardedAgents({
      allowsPrivate,
      resolve: () => Promise.resolve(addresses),
      dial: (to) => {
        dialings.push(to);
        return new PassThrough().destroy(new Error('not in a test'));
      },
    });
    const outgoing = request(url, { agent: https });
    const failed = once(outgoing, 'error');
    outgoing.end();
    const [error] = (await failed) as [Error];
    https.destroy();
    return dialings[0] ?? error.message;
  }
  /** Returns the reason why the connection is rejected. */
  const rejection = async (url: string, addresses: readonly string[] = []): Promise<string> => {
    const to = await dialed(url, addresses);
    return typeof to === 'string' ? to : 'connected';
  };

  it('an address counts as public only if it is globally reachable', () => {
    assert.deepEqual(PRIVATE.filter(isPublic), []);
    assert.deepEqual(['8.8.8.8', '2a00:1450::1'].map(isPublic), [true, true]);
  });

  it('a connection uses exactly the validated address, with the original host name', async () => {
    assert.deepEqual(await dialed('https://push.example/x', ['93.184.216.34']), {
      address: '93.184.216.34',
      port: 443,
      tlsName: 'push.example',
    });
  });

  it('no connection is made to a private address or to a name that resolves to one', async () => {
    assert.match(await rejection('https://inner.example/x', ['10.0.0.1']), /private network/);
    assert.match(await rejection('https://127.0.0.1/x'), /private network/);
    assert.match(await rejection('https://[::1]/x'), /private network/);
  });

  it('a public address is chosen if there are several addresses', async () => {
    const to = await dialed('https://push.example/x', ['10.0.0.1', '93.184.216.34']);
    assert.equal(typeof to === 'string' ? to : to.address, '93.184.216.34');
  });

  it('a setting allows private networks, including cleartext connections to them', async () => {
    const to = await dialed('https://push.lan/x', ['192.168.1.5'], true);
    assert.equal(typeof to === 'string' ? to : to.address, '192.168.1.5');
    assert.equal(validateUrl('http://push.lan/x', { allowsPrivate: true }), undefined);
    assert.equal(
      validateUrl('http://push.example/x', { allowsPrivate: false }),
      'it must use HTTPS',
    );
    assert.equal(
      validateUrl('https://a:b@push.example/x', { allowsPrivate: true }),
      'it must not contain a username',
    );
  });
});
