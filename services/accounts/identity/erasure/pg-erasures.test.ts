import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import { listServerTables } from './pg-erasures.ts';

describe('tables that are rewritten when an account is erased', () => {
  it('include only the server’s tables, not those of another program in the same database', async () => {
    const session: DatabaseSession = {
      run: async (text) =>
        typeof text === 'string' && text.includes('as needs')
          ? [
              { name: 'users', bare: 'users', needs: [] },
              { name: 'invoices', bare: 'invoices', needs: [] },
            ]
          : [
              { name: 'invoices', may_be_foreign: true, bytes: 1 },
              { name: 'users', may_be_foreign: true, bytes: 2 },
              { name: 'parley_push.unread', may_be_foreign: false, bytes: 3 },
            ],
    };
    const migrations = [{ number: 1, name: 'accounts', sql: 'create table users (id uuid)' }];
    const names = (await listServerTables(session, migrations)).map(({ name }) => name);
    assert.deepEqual(names, ['users', 'parley_push.unread']);
  });
});
