import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCleartextWarning, getCleartextWarnings } from './cleartext-warnings.ts';
import { Secret } from '../system/secret.ts';
import { defaultConfig } from '../../server/testing/default-config.ts';

describe('cleartext connection warnings', () => {
  it('warns about a remote search engine without TLS, and omits the password', async () => {
    const searchUrl = new Secret('http://ana:hunter2@search:9200');
    const searchPreviousUrl = new Secret('http://[::1]:9200');
    assert.deepEqual(await getCleartextWarnings(defaultConfig({ searchUrl, searchPreviousUrl })), [
      'PARLEY_SEARCH_URL connects in cleartext to search:9200: use https:// to connect with TLS',
    ]);
  });

  it('warns about a remote Redis that receives unread counts without TLS', async () => {
    const pushRedisUrl = new Secret('redis://localhost,redis://:hunter2@a:6379,rediss://b');
    assert.deepEqual(await getCleartextWarnings(defaultConfig({ pushRedisUrl })), [
      'PARLEY_PUSH_REDIS_URL connects in cleartext to a:6379: use rediss:// to connect with TLS',
    ]);
  });

  it('include the setting, the host and the fix, but never the password', async () => {
    const expected = {
      'kafka://localhost?ca=/ca.pem': /^ca= in SETTING has no effect.*kafkas:/,
      'kafka://ana:hunter2@localhost,two': /^SETTING .*cleartext to Kafka at two:9092.*kafkas:/,
      'postgres://ana:hunter2@localhost,two/chat':
        /cleartext to the database at two: .*sslmode=verify-full to SETTING/,
      'postgres://ana:hunter2@one/chat?sslmode=require': /at one .*verify-full to SETTING/,
    };
    for (const [url, pattern] of Object.entries(expected)) {
      const warning = (await getCleartextWarning(url, 'SETTING')) ?? '';
      assert.match(warning, pattern);
      assert.doesNotMatch(warning, /hunter2/);
    }
  });

  it('are omitted with TLS, for local connections, and when the URL opts out', async () => {
    for (const url of [
      ...['', 'kafkas://one?ca=/ca.pem', 'kafka://localhost,127.0.0.1:9093,[::1]:9092'],
      ...['postgres://localhost/chat', 'postgres:///chat?host=/run/postgresql'],
      ...['postgres://one/chat?sslmode=verify-full', 'postgres://one/chat?sslmode=disable'],
      'postgres://one/chat?sslrootcert=/no/ca.pem',
    ])
      assert.equal(await getCleartextWarning(url, 'SETTING'), undefined, url);
  });

  it('cover a gRPC port that other machines can reach without TLS', async () => {
    const exposed = defaultConfig({ grpcHost: '0.0.0.0' });
    assert.match((await getCleartextWarnings(exposed)).join(), /set PARLEY_GRPC_TLS_CERT_FILE/);
    assert.deepEqual(await getCleartextWarnings({ ...exposed, grpcTlsCertFile: 'cert.pem' }), []);
    assert.deepEqual(await getCleartextWarnings({ ...exposed, roles: ['broker'] }), []);
  });

  it('cover the event copy and the log engine', async () => {
    const url = new Secret('kafka://one');
    const warnings = await getCleartextWarnings(defaultConfig({ kafkaUrl: url, logUrl: url }));
    assert.deepEqual(
      warnings.map((warning) => warning.split(' ')[0]),
      ['PARLEY_KAFKA_URL', 'PARLEY_LOG_URL'],
    );
  });
});
