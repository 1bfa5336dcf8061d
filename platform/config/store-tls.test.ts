import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { loadConfig } from './config.ts';
import { assertLogEngineTls } from './store-tls.ts';

function load(env: Record<string, string>): void {
  loadConfig({ flags: [], env, workingDir: '/', readText: () => '' });
}

describe('connections to remote stores', () => {
  for (const [name, url, fix] of [
    ['PARLEY_POSTGRES_URL', 'postgres://a:hunter2@db/p', /sslmode=verify-full/],
    ['PARLEY_POSTGRES_URL', 'postgres://a:hunter2@localhost,db:5433/p', /sslmode=verify-full/],
    ['PARLEY_POSTGRES_URL', 'postgres://a:hunter2@localhost/p?host=db', /sslmode=verify-full/],
    ['PARLEY_POSTGRES_URL', 'postgres://a:hunter2@db/p?sslmode=require', /does not verify/],
    ['PARLEY_POSTGRES_STANDBY_URL', 'postgres://db/p?sslmode=prefer&sslrootcert=/ca', /not verify/],
    ['PARLEY_LOG_URL', 'postgres://a:hunter2@db/p?schema=logs', /sslmode=verify-full/],
    ['PARLEY_LOG_URL', 'kafka://a:hunter2@localhost,db', /kafkas:/],
    ['PARLEY_KAFKA_URL', 'kafka://a:hunter2@db:9092/p', /kafkas:/],
    ['PARLEY_REDIS_URL', 'rediss://a,redis://:hunter2@db', /rediss:/],
    ['PARLEY_PUSH_REDIS_URL', 'redis://db', /rediss:/],
    ['PARLEY_HISTORY_URL', 'cassandra://a:hunter2@localhost,db/p', /cassandras:/],
  ] as const)
    it(`reject ${name}=${url} unless its host is listed`, () => {
      for (const PARLEY_CLEARTEXT_HOSTS of ['', 'db2,10.0.0.0/8'])
        assert.throws(
          () => load({ [name]: url, PARLEY_CLEARTEXT_HOSTS }),
          ({ message }: Error) =>
            new RegExp(`- ${name} .*add db to PARLEY_CLEARTEXT_HOSTS$`).test(message) &&
            fix.test(message) &&
            !message.includes('hunter2'),
        );
      load({ [name]: url, PARLEY_CLEARTEXT_HOSTS: 'db' });
    });

  it('are accepted if they are local, verified, or explicitly unprotected', () => {
    for (const rest of [
      ...['localhost/p', '127.0.0.2/p', '[::1]/p', 'a@/p?host=/run/pg', '%2Frun%2Fpg/p', '/p'],
      ...['db/p?sslmode=verify-full', 'db/p?ssl=true', 'db/p?sslrootcert=/ca'],
      ...['db/p?sslmode=require&sslrootcert=/ca', 'db/p?sslmode=disable', 'db/p?sslmode=no-verify'],
    ])
      load({ PARLEY_POSTGRES_URL: `postgres://${rest}` });
    load({
      PARLEY_KAFKA_URL: 'kafkas://db?ca=/ca',
      PARLEY_LOG_URL: 'kafka://[::1]',
      PARLEY_REDIS_URL: 'redis://LOCALHOST,rediss://db',
      PARLEY_HISTORY_URL: 'cassandras://db/p',
      PARLEY_SEARCH_URL: 'http://db:9200',
      PARLEY_BACKUP_TO: 'http://KEY:SECRET@db/bucket',
    });
  });

  it('include the address of a log move', () => {
    assert.throws(() => assertLogEngineTls('kafka://db', []), /kafkas:.*PARLEY_LOG_URL overrides/);
    assertLogEngineTls('kafka://db', ['db:9092']);
  });

  it('match a range only against addresses inside it', () => {
    const PARLEY_CLEARTEXT_HOSTS = '10.0.0.0/8,fd00::/8';
    load({ PARLEY_CLEARTEXT_HOSTS, PARLEY_KAFKA_URL: 'kafka://10.255.0.1,[fd00::1]' });
    assert.throws(
      () => load({ PARLEY_CLEARTEXT_HOSTS, PARLEY_KAFKA_URL: 'kafka://11.0.0.1' }),
      /cleartext/,
    );
  });

  it('include a database that only PGHOST names, and a name that looks like a loopback address', () => {
    assert.throws(() => load({ PARLEY_POSTGRES_URL: 'postgres:///p', PGHOST: 'db' }), /add db to/);
    assert.throws(() => load({ PARLEY_POSTGRES_URL: 'postgres://127.example.org/p' }), /cleartext/);
  });

  it('reject options that would be ignored, on any host', () => {
    for (const [name, url, cause] of [
      ['PARLEY_KAFKA_URL', 'kafka://localhost?ca=/ca', /ca=.*kafkas:/],
      ['PARLEY_LOG_URL', 'kafka://db?ca=/ca', /ca=.*kafkas:/],
      ['PARLEY_KAFKA_URL', 'kafkas://db?sasl=plain', /sasl=.*user/],
      ['PARLEY_POSTGRES_URL', 'postgres://db/p?sslmode=disable&sslrootcert=/ca', /sslrootcert/],
      ['PARLEY_POSTGRES_URL', 'postgres://db/p?sslmode=disabled', /unknown sslmode/],
    ] as const)
      assert.throws(() => load({ [name]: url, PARLEY_CLEARTEXT_HOSTS: '*' }), cause);
  });
});
