// @gate
// @group notification-models
// @no-rerun
import { describe } from 'mocha';
import { MemoryLedger } from '../../services/push/testing/memory-ledger.ts';
import { MemoryUnreadStore } from '../../services/push/testing/memory-unread-store.ts';
import { testPushModel } from './push-model.ts';

describe('the push worker with its state in memory', () => {
  testPushModel(8, async (clock) => ({
    tables: new MemoryLedger(clock),
    unread: new MemoryUnreadStore(clock),
  }));
});
