import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { rankGateways, computeLoad, type GatewayAddress } from './gateway-list.ts';

function gateway(url: string, rest: Partial<GatewayAddress> = {}): GatewayAddress {
  return { url, region: '', load: 0, draining: false, ...rest };
}

function getRanking(gateways: readonly GatewayAddress[], region = ''): string {
  return rankGateways(gateways, region)
    .map(({ url }) => url)
    .join('');
}

describe('gateway list for clients', () => {
  it('puts the least loaded gateway first and a draining gateway last', () => {
    const draining = gateway('d', { draining: true });
    assert.equal(
      getRanking([draining, gateway('b', { load: 0.4 }), gateway('a', { load: 0.1 })]),
      'abd',
    );
  });

  it('keeps the queried gateway, which is listed first, ahead in a tie', () => {
    assert.equal(getRanking([gateway('b'), gateway('a'), gateway('c')]), 'bac');
  });

  it('puts gateways in the requested region first regardless of load, unless they are draining', () => {
    const all = [
      gateway('a'),
      gateway('e', { region: 'eu', load: 0.9 }),
      gateway('f', { region: 'eu', draining: true }),
    ];
    assert.equal(getRanking(all, 'eu'), 'eaf');
    assert.equal(getRanking(all), 'aef');
    assert.equal(getRanking(all, 'us'), 'aef');
  });

  it('merges nodes behind one URL into one gateway, which is draining only when all of them are', () => {
    const one = gateway('a', { draining: true, load: 0.9 });
    assert.deepEqual(rankGateways([one, gateway('a', { load: 0.2 })], ''), [
      gateway('a', { load: 0.2 }),
    ]);
  });

  it('reports load in hundredths, so that it does not reveal the number of users', () => {
    assert.deepEqual(
      [computeLoad(0, 10), computeLoad(4, 1000), computeLoad(1234, 10_000)],
      [0, 0, 0.12],
    );
  });
});
