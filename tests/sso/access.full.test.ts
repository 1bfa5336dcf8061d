// @gate
// @no-rerun
import { after, before, describe } from 'mocha';
import { describeWalkers } from '../revocation/walker.ts';
import { SSO_WALKERS } from '../revocation/walkers/sso.ts';
import { SsoProvider } from './sso-provider.ts';
import { Company } from './company.ts';
import { describeSsoSequences } from './sso-suite.ts';

describe('access follows the identity provider', () => {
  const company = new Company(new SsoProvider({ rotatesTokens: true }));
  before(() => company.start());
  after(() => company.stop());

  describeWalkers(SSO_WALKERS, () => company);
  describeSsoSequences(company);
});
