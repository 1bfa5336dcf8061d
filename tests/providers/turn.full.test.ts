// @requires coturn
// @covers services/team/calls deploy/coturn
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { ServiceChecks } from '../../admin/service-checks.ts';
import { defaultConfig } from '../../server/testing/default-config.ts';
import { Secret } from '../../platform/system/secret.ts';
import { checkTurnServer } from '../../services/team/calls/turn-check.ts';
import { Coturn } from '../harness/peers/coturn.ts';

describe('the TURN check of parley doctor, over UDP and TCP', () => {
  const coturn = new Coturn();
  before(() => coturn.start());
  after(() => coturn.stop());

  async function check(secret: string): Promise<string> {
    const turnUrls = [coturn.url, `${coturn.url}?transport=tcp`];
    const config = defaultConfig({ turnUrls, turnSecret: new Secret(secret) });
    const { troubles } = await new ServiceChecks(config, () => assert.fail()).checkThisNode();
    return troubles.map(({ what }) => `${what}\n`).join('');
  }

  it('finds no problem in a working server', async () => {
    assert.equal(await check(coturn.secret), '');
  });

  it('reports a wrong secret', async () => {
    assert.match(await check('another long secret'), /^(.*rejected the credentials\n){2}$/);
  });

  it('suggests TLS for a turns: URL whose port does not serve it', async () => {
    const url = coturn.url.replace('turn:', 'turns:');
    const diagnosis = await checkTurnServer(url, new Secret(coturn.secret), Date.now(), 200);
    assert.match(diagnosis?.fix ?? '', /TLS/);
  });

  it('reports a private relay address', async () => {
    await coturn.stop();
    await coturn.start(false);
    assert.match(await check(coturn.secret), /^(.*denies its own relay address.*\n){2}$/);
  });

  it('reports a stopped server', async () => {
    await coturn.stop();
    assert.match(await check(coturn.secret), /^(cannot use the TURN server .*refused.*\n){2}$/);
  });
});
