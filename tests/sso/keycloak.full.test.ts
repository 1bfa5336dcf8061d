// @requires jdk maven
// @covers services/accounts/identity/sign-in/sso/open-id services/accounts/identity/sign-in/sso/provider
// @no-rerun
import { after, before, describe, it } from 'mocha';
import { describeWalkers } from '../revocation/walker.ts';
import { SSO_WALKERS } from '../revocation/walkers/sso.ts';
import { Company } from './company.ts';
import { Keycloak } from './keycloak.ts';
import { describeSsoSequences } from './sso-suite.ts';

describe('access follows a real Keycloak', () => {
  const keycloak = new Keycloak();
  const company = new Company(keycloak);
  before(function () {
    this.timeout(720_000);
    return company.start();
  });
  after(() => company.stop());

  describeWalkers(SSO_WALKERS, () => company);
  describeSsoSequences(company);

  describe('a client without the offline_access scope', () => {
    it('signs users in with a session limit', async () => {
      await keycloak.removeOfflineScope();
      const user = await company.hire();
      await user.waitForLink('select from provider_accounts where limited_since is not null');
      await user.call('GET /v1/users/me');
    });
  });
});
