import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { findPrimary, parseHostUrls } from './postgres-hosts.ts';

describe('a PostgreSQL URL with several hosts', () => {
  it('yields one URL per host, each with the same login, database and options', async () => {
    const host = fc
      .tuple(
        fc.constantFrom('db', 'db-2.example.org', '10.0.0.9', '[::1]', '[2001:db8::7]'),
        fc.option(fc.integer({ min: 1, max: 65_535 })),
      )
      .map(([name, port]) => (port === null ? name : `${name}:${port}`));
    const hostList = fc.array(host, { minLength: 2, maxLength: 5 });
    const attributes = fc.constantFrom('read-write', 'primary', 'any');
    await fc.assert(
      fc.property(hostList, fc.string(), attributes, (hosts, password, attribute) => {
        const login = `parley:${encodeURIComponent(password).replaceAll('%2C', ',')}`;
        const query = `?sslmode=verify-full&target_session_attrs=${attribute}`;
        const format = (listed: string): string => `postgresql://${login}@${listed}/chat${query}`;
        assert.deepEqual(parseHostUrls(format(hosts.join())), { urls: hosts.map(format) });
      }),
    );
  });

  it('leaves a single-host URL unchanged, even with commas elsewhere', () => {
    for (const url of [
      '',
      'postgres://parley:a,b@db/parley',
      'postgres://parley:a@b,c d%@db:5432',
      'postgres://db/a,b?options=-csearch_path=a,b&target_session_attrs=standby',
      'postgres://parley@/parley?host=/run/a,b',
    ])
      assert.deepEqual(parseHostUrls(url), { urls: [url] });
  });

  it('is rejected if it is malformed or selects a standby, without being quoted', () => {
    const getProblem = (rest: string): string => {
      const parsed = parseHostUrls(`postgres://parley:${rest}`);
      return 'problem' in parsed ? parsed.problem : 'accepted';
    };
    for (const rest of [
      ...['hunter2@a,/db', 'hunter2@a,,b', 'hunter2@a:x,b', 'hunter2@a:70000,b', 'hunter2@::1,b'],
      ...['hunter2@a,b?host=c', 'hunter2%@a,b', '1,hunter2/x@a/db', '1,hunter2?x@a/db'],
      ...['hunter2@a,b/db?port=5432,5433', 'hunter2@/db?host=a,b'],
    ]) {
      assert.match(getProblem(rest), /invalid host list/, rest);
      assert.doesNotMatch(getProblem(rest), /hunter2/);
    }
    for (const attribute of ['standby', 'prefer-standby', 'read-only', 'other'])
      assert.match(getProblem(`x@a,b?target_session_attrs=${attribute}`), /select the primary/);
  });
});

describe('the search for the primary', () => {
  const behaviors = {
    primary: () => Promise.resolve(),
    standby: () => Promise.reject(new Error('read-only')),
    frozen: () => new Promise<void>(() => undefined),
  };

  async function search(hosts: readonly (keyof typeof behaviors)[], first: number) {
    const open = new Set<number>();
    const found = await findPrimary<number>({
      hostCount: hosts.length,
      first,
      create: (host) => host,
      open: (host) => {
        open.add(host);
        return behaviors[hosts[host] ?? 'standby']();
      },
      drop: (host) => void open.delete(host),
      isStopped: () => false,
      waitHeadStart: () => new Promise((resolve) => setImmediate(resolve)),
    });
    const result = 'failures' in found ? found.failures.map(({ client }) => client) : found.host;
    return { result, open: [...open] };
  }

  it('passes frozen and read-only hosts, and closes their connections', async () => {
    assert.deepEqual(await search(['primary', 'frozen', 'standby'], 1), { result: 0, open: [0] });
  });

  it('stays with the first host while it accepts writes', async () => {
    assert.deepEqual(await search(['primary', 'primary'], 1), { result: 1, open: [1] });
  });

  it('reports every host if none is the primary', async () => {
    assert.deepEqual(await search(['standby', 'standby'], 0), { result: [0, 1], open: [] });
  });
});
