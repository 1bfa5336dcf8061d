import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { after, describe, it } from 'mocha';
import { isDeclaredPublic, setOutboundProxy } from './proxy.ts';
import { parseDomainRule, parseHostRule, parseProxyUrl } from './proxy-settings.ts';

describe('the proxy URL', () => {
  it('has the default port of its scheme', () => {
    const address = { host: '::1', port: 443, isTls: true, authorization: '' };
    assert.deepEqual(parseProxyUrl('https://[::1]/'), address);
    assert.equal(parseProxyUrl('http://proxy.example')?.port, 80);
  });

  it('carries any percent-encoded password', () =>
    fc.assert(
      fc.property(
        fc.string({ unit: fc.constantFrom(...Array.from('a1:@/#?%+ \\é😀')) }),
        (password) => {
          const proxy = parseProxyUrl(
            `http://corp%5Cana:${encodeURIComponent(password)}@proxy:3128`,
          );
          const login = Buffer.from(`corp\\ana:${password}`).toString('base64');
          assert.equal(proxy?.authorization, `Basic ${login}`);
        },
      ),
    ));

  it('is rejected without a scheme, for SOCKS, and if the password is not encoded', () => {
    const urls = [
      'proxy:3128',
      'socks5://proxy',
      'http://a:12#3@proxy',
      'http://a:12/3@proxy',
      'http://a:5%@proxy',
    ];
    assert.deepEqual(urls.filter(parseProxyUrl), []);
  });
});

describe('an entry of the bypass list', () => {
  const cases = [
    [
      'corp.example',
      'corp.example a.b.corp.example CORP.example.',
      'xcorp.example corp.example.org',
    ],
    ['.Corp.Example', 'corp.example a.corp.example', 'example'],
    ['*.corp.example', 'a.corp.example', 'xcorp.example'],
    ['bücher.example', 'xn--bcher-kva.example', 'bucher.example'],
    ['search:443', 'search', 'research'],
    ['search:9200', '', 'search'],
    ['10.0.0.0/8', '10.1.2.3', '11.0.0.1 10.example'],
    ['10.0.0.7', '10.0.0.7', '110.0.0.7 10.0.0.70'],
    ['::1', '::1 0:0::1', '::2'],
    ['[::1]:443', '::1', '::2'],
    ['fd00::/8', 'fd12::1', 'fe80::1'],
    ['*', 'a.example ::1', ''],
  ] as const;
  for (const [text, matched, others] of cases)
    it(`${text} matches only its own hosts`, () => {
      const rule = parseHostRule(text) ?? assert.fail('rejected');
      const hosts = `${matched} ${others}`.trim().split(' ');
      assert.equal(hosts.filter((host) => rule(host, 443)).join(' '), matched);
    });

  it('is rejected if it could never match', () => {
    const texts = [
      'http://corp.example',
      'a.example b.example',
      'a.example;b',
      '10.*',
      '10.0.0.0/33',
      '10.1',
      'a/8',
      'a:70000',
      '.',
      '<local>',
    ];
    assert.deepEqual(texts.filter(parseHostRule), []);
  });

  it('never throws, whatever its text', () =>
    fc.assert(
      fc.property(fc.oneof(fc.string(), fc.stringMatching(/^[\d.:/[\]%*af]{0,20}$/)), (text) => {
        parseHostRule(text)?.(text, 443);
      }),
    ));
});

describe('a domain that is declared public', () => {
  after(() => setOutboundProxy(undefined));

  it('covers only valid host names', () => {
    setOutboundProxy({ url: 'http://proxy.example', bypass: [], publicHosts: ['push.example'] });
    const valid = ['push.example', 'a-1.push.example.', `${'a.'.repeat(119)}aa.push.example`];
    const invalid = ['a;.push.example', 'a..push.example', `${'a.'.repeat(121)}push.example`];
    assert.deepEqual(
      [...valid, ...invalid].filter((host) => isDeclaredPublic(host, 443)),
      valid,
    );
  });

  it('cannot be a wildcard, an address or a range', () =>
    assert.deepEqual(
      ['*', '*.', '10.0.0.7', '0x7f.1', '::1', '10.0.0.0/8'].filter(parseDomainRule),
      [],
    ));
});
