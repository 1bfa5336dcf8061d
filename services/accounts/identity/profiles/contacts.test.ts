import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { quarantinedError } from '../../../../core/quarantine-error.ts';
import { VirtualTime } from '../../../../core/testing/virtual-time.ts';
import type { PgContacts } from './pg-contacts.ts';
import { Contacts } from './contacts.ts';
import type { ContactChange } from '../contract.ts';

describe('reconciling contacts', () => {
  it('continues after a quarantined conversation, whose change stays pending', async () => {
    const changes = [1, 2].map((updateTimeMs) => ({ updateTimeMs }) as ContactChange);
    const settled: ContactChange[] = [];
    const store: Partial<PgContacts> = {
      listUnsettled: async () => changes,
      markAllSettled: async (change) => void settled.push(change),
    };
    await new Contacts({
      store: store as PgContacts,
      accounts: { findAccounts: async () => [] },
      filterVisible: async () => [],
      clock: new VirtualTime(),
      propagateContact: async (change) => {
        if (change === changes[0]) throw quarantinedError('conversation');
      },
    }).reconcile();
    assert.deepEqual(settled, changes.slice(1));
  });
});
