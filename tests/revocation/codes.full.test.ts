// @gate
import { after, before, describe } from 'mocha';
import type { DatabaseTarget } from '../../platform/database/database-target.ts';
import { IdentityFixture, type Node } from '../system/accounts/identity-fixture.ts';
import { CLIENT_ORIGIN, PASSWORD } from '../system/accounts/identity-setup.ts';
import { describeWalkers } from './walker.ts';
import { CODE_WALKERS } from './walkers/codes.ts';

describe('when setup links, join codes and unsubscribe links end', () => {
  const fixture = new IdentityFixture();
  let target: DatabaseTarget;
  let node: Node;
  before(async () => {
    await fixture.start();
    target = await fixture.createDatabase();
    node = await fixture.createNode(target);
  });
  after(() => fixture.stop());

  describeWalkers(CODE_WALKERS, async () => {
    await fixture.clearAccounts(target);
    await fixture.query(target, 'delete from setup_codes');
    const account = { username: 'ana', password: PASSWORD };
    return {
      stores: node.stores,
      sql: (text: string) => fixture.query(target, text),
      signUp: async () => (await node.identity.signUp(account, CLIENT_ORIGIN)).tokens.userId,
    };
  });
});
