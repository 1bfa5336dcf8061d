// @gate
// @group identity
/** Tests how the names of erased users under a legal hold appear in PostgreSQL and in a hold export. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ExportSelection } from '../../../services/import-export/export/exports.ts';
import { withHeldNames } from '../../../services/import-export/export/held-names.ts';
import { useFreshIdentity } from '../accounts/identity-setup.ts';
import { toCaller } from '../accounts/identity-fixture.ts';

describe('the name of an erased user in a held conversation', () => {
  const fresh = useFreshIdentity();

  it('appears only in a held export, and is erased afterwards', async () => {
    const { erasures } = fresh.stores;
    const { identity } = fresh.node;
    const [ana, bob] = [await fresh.signUp('ana'), await fresh.signUp('bob')];
    const { userId } = ana.tokens;
    await identity.updateMe(toCaller(ana.tokens), { displayName: 'Ana Ruiz' });
    const times = { askTimeMs: 1, dueMs: 1, endTimeMs: 2 };
    const request = { userId, askedBy: 'self', messages: false, walked: '', parts: [] };
    await erasures.begin({ ...request, ...times, stage: 'account' });
    const exported = async (held: boolean): Promise<readonly string[]> => {
      const getUsers: ExportSelection['getUsers'] = (ids) =>
        identity.getUsers(toCaller(bob.tokens), ids);
      const wanted = withHeldNames({ held, getUsers, conversations: () => [] }, (ids) =>
        erasures.findHeldNames(ids),
      );
      return (await wanted.getUsers([userId])).map(({ displayName }) => displayName);
    };
    const parts = await erasures.eraseAccount(userId, { keepsName: true });
    assert.ok(parts.some(({ what }) => what === 'devices'));
    assert.deepEqual(
      [await exported(true), await exported(false)],
      [['Ana Ruiz'], ['Deleted user']],
    );
    await erasures.eraseAccount(userId, { keepsName: false });
    assert.deepEqual(await exported(true), ['Deleted user']);
    assert.deepEqual(await erasures.findHeldNames([userId, bob.tokens.userId]), []);
  });
});
