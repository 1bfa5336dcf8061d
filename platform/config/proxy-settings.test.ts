import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { findProxy, setOutboundProxy } from '../outbound/proxy.ts';
import { loadConfig } from './config.ts';
import { applyProxySettings, getProxyWarnings } from './proxy-settings.ts';

describe('the outbound proxy settings', () => {
  /** Returns the warnings. */
  function apply(env: Record<string, string>): string {
    const { config } = loadConfig({ flags: [], env, workingDir: '/srv', readText: () => '' });
    applyProxySettings(config);
    return getProxyWarnings(config, env).join();
  }
  afterEach(() => setOutboundProxy(undefined));

  it('do not adopt HTTPS_PROXY, and warn about it without its value', () => {
    const warning = apply({ HTTPS_PROXY: 'http://ana:hunter2@old.example' });
    assert.match(warning, /^(?!.*hunter2).*HTTPS_PROXY.*PARLEY_OUTBOUND_PROXY_URL/);
    assert.equal(findProxy('push.example', 443), undefined);
  });

  it('override the standard variables, and bypass loopback by default', () => {
    const standard = { HTTPS_PROXY: 'http://old.example', NO_PROXY: '*' };
    assert.equal(apply({ ...standard, PARLEY_OUTBOUND_PROXY_URL: 'http://new.example' }), '');
    assert.deepEqual(
      ['push.example', 'localhost', '127.0.0.1', '::1'].map((host) => findProxy(host, 443)?.host),
      ['new.example', undefined, undefined, undefined],
    );
  });

  it('reject an invalid URL without quoting it', () =>
    assert.throws(
      () => apply({ PARLEY_OUTBOUND_PROXY_URL: 'ana:hunter2@proxy.example:3128' }),
      /^(?!.*hunter2).*PARLEY_OUTBOUND_PROXY_URL: must be an http/s,
    ));
});
