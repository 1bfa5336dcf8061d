import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { parseCassandraUrl } from './cassandra-url.ts';

describe('a Cassandra URL', () => {
  it('carries several hosts, options and any password', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), (password) => {
        const url = `cassandras://ana:${encodeURIComponent(password)}@a,[::1]:1/chat?dc=eu&ca=/ca.pem&replication=3`;
        assert.deepEqual(parseCassandraUrl(url), {
          hosts: ['a:9042', '[::1]:1'],
          keyspace: 'chat',
          isTls: true,
          caFile: '/ca.pem',
          credentials: { username: 'ana', password },
          dataCenter: 'eu',
          replication: '3',
          allowsUnsynced: false,
          allowsUnreplicated: false,
        });
      }),
    );
  });

  it('is invalid if any part is missing, unknown or ineffective', () => {
    const options = ['replication=3}', 'unsynced=no', 'ca=/ca.pem', 'tls=on'];
    for (const rest of [
      'a',
      'a,/chat',
      'a/ch"at',
      'u:%@a/chat',
      ...options.map((one) => `a/chat?${one}`),
    ])
      assert.equal(parseCassandraUrl(`cassandra://${rest}`), undefined, rest);
  });
});
