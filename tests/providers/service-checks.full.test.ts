// @covers admin/service-checks cli/doctor
/** Tests the service checks in `parley doctor`, all within a single process. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { ServiceChecks } from '../../admin/service-checks.ts';
import { loadConfig } from '../../platform/config/config.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { SsoProvider } from '../sso/sso-provider.ts';
import { Inbox } from '../harness/peers/inbox.ts';

describe('service checks', () => {
  const [provider, inbox] = [new SsoProvider(), new Inbox()];
  before(() => Promise.all([provider.start(), inbox.start()]));
  after(() => Promise.all([provider.stop(), inbox.stop()]));

  async function check(settings: object, overrides: Partial<Config> = {}): Promise<string[]> {
    const env = {
      PARLEY_PUBLIC_URL: 'http://localhost',
      ...provider.settings,
      ...inbox.settings,
      ...settings,
    };
    const { config } = loadConfig({ flags: [], env, workingDir: '/srv', readText: () => '' });
    const checks = new ServiceChecks({ ...config, ...overrides }, () => assert.fail('one node'));
    return (await checks.checkThisNode()).troubles.map(({ what, advice }) => `${what}; ${advice}`);
  }

  it('working services produce no findings, and no email is sent', async () => {
    assert.deepEqual(await check({}), []);
    assert.equal(inbox.count, 0);
  });

  it('a wrong SMTP password is reported', async () => {
    const url = inbox.settings['PARLEY_SMTP_URL']?.replace('p%40ss', 'wrong');
    assert.match(
      (await check({ PARLEY_SMTP_URL: url })).join(),
      /AUTH.*535.*username and password/,
    );
  });

  it('each unreachable service is reported by its setting, without its password', async () => {
    const address = `127.0.0.1:${await findFreePort()}`;
    const login = `parley:top-secret@${address}`;
    const settings = {
      PARLEY_POSTGRES_URL: `postgres://${login}/parley`,
      PARLEY_KAFKA_URL: `kafka://${login}`,
      PARLEY_OIDC_ISSUER: `http://${address}`,
      PARLEY_SMTP_URL: `smtp://${login}`,
      PARLEY_REDIS_URL: `redis://${login}`,
    };
    const findings = await check(settings);
    assert.deepEqual(
      findings.map(
        (finding) => /\((PARLEY_\w+)\): .*connection was refused/.exec(finding)?.[1] ?? finding,
      ),
      Object.keys(settings),
    );
    assert.doesNotMatch(findings.join(), /top-secret/);
    assert.deepEqual(await check(settings, { roles: ['broker'] }), []);
  });
});
