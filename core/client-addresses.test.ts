import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ClientAddresses, isAddressRange } from './client-addresses.ts';

const PROXIES = new ClientAddresses(['10.0.0.0/8', '192.0.2.1', 'fd00:1::/32']);

describe('client addresses', () => {
  it('are the peer address for an untrusted peer, regardless of what it claims', () => {
    const noProxies = new ClientAddresses([]);
    for (const addresses of [noProxies, PROXIES])
      assert.equal(addresses.resolve('203.0.113.7', '198.51.100.1'), '203.0.113.7');
    assert.equal(noProxies.resolve('10.0.0.1', '198.51.100.1'), '10.0.0.1');
    assert.equal(PROXIES.resolve('192.0.2.2', '198.51.100.1'), '192.0.2.2');
  });

  it('are the rightmost untrusted address behind trusted proxies', () => {
    for (const [peer, forwardedFor, expected] of [
      ['10.0.0.1', '198.51.100.1', '198.51.100.1'],
      ['192.0.2.1', '6.6.6.6, 198.51.100.1', '198.51.100.1'],
      ['fd00:1::9', '6.6.6.6,198.51.100.1 , 10.1.1.1,192.0.2.1', '198.51.100.1'],
      ['::ffff:10.0.0.1', '198.51.100.1', '198.51.100.1'],
      ['10.0.0.1', '6.6.6.6, ::ffff:198.51.100.1', '198.51.100.1'],
      ['10.0.0.1', '198.51.100.1:50123', '198.51.100.1'],
      ['10.0.0.1', '[2001:db8:1:2:3::4]:50123', '2001:db8:1:2::/64'],
    ] as const)
      assert.equal(PROXIES.resolve(peer, forwardedFor), expected, `${peer} ${forwardedFor}`);
  });

  it('fall back to the last trusted address when proxies report nothing further or an invalid address', () => {
    for (const [forwardedFor, expected] of [
      ['', '10.0.0.1'],
      ['10.2.2.2', '10.2.2.2'],
      ['198.51.100.1, unknown', '10.0.0.1'],
      ['198.51.100.1, 10.2.2.2, ', '10.0.0.1'],
      ['198.51.100.1, _hidden, 10.2.2.2', '10.2.2.2'],
    ] as const)
      assert.equal(PROXIES.resolve('10.0.0.1', forwardedFor), expected, forwardedFor);
    assert.equal(PROXIES.resolve('', '198.51.100.1'), '');
  });

  it('are grouped by /64 for IPv6 and treated as IPv4 when mapped, in any notation', () => {
    const noProxies = new ClientAddresses([]);
    for (const [peer, expected] of [
      ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2::/64'],
      ['2001:0DB8:0001:0002:ffff:0000:0000:0001', '2001:db8:1:2::/64'],
      ['2001:db8::1', '2001:db8:0:0::/64'],
      ['2001:db8:0:0:1::', '2001:db8:0:0::/64'],
      ['1:2:3::', '1:2:3:0::/64'],
      ['fe80::1%eth0', 'fe80:0:0:0::/64'],
      ['::1', '0:0:0:0::/64'],
      ['0000:0000:0000:0000:0000:0000:0000:0001', '0:0:0:0::/64'],
      ['0000:0000:0000:0000:0000:ffff:7f00:0001', '127.0.0.1'],
      ['::ffff:127.0.0.1', '127.0.0.1'],
    ] as const)
      assert.equal(noProxies.resolve(peer, ''), expected, peer);
  });

  it('accept single addresses and CIDR blocks as ranges, for IPv4 and IPv6', () => {
    for (const good of [
      '10.0.0.1',
      '10.0.0.0/8',
      '0.0.0.0/0',
      '::1',
      'fd00::/8',
      '2001:db8::1/128',
    ])
      assert.ok(isAddressRange(good), good);
    for (const bad of [
      '',
      'proxy',
      '10.0.0',
      '10.0.0.0/33',
      '10.0.0.0/',
      '10.0.0.0/-1',
      '10.0.0.0/8/8',
      '10.0.0.1:80',
      'fd00::/129',
      '::ffff:10.0.0.0/104',
    ])
      assert.ok(!isAddressRange(bad), bad);
  });
});
