// @covers clients/sdk/src/e2ee clients/sdk/src/encrypted broker/service broker/runtime/trims services/accounts/identity/keys
// @no-rerun
/** `npm run worlds -- --real` runs more worlds. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../../../core/testing/test-seed.ts';
import { describeFailure, runWorlds, WORLDS_PER_SERVER } from './run-worlds.ts';

const STEPS = 40;

describe('encrypted chats on a real server, after random actions', () => {
  it('let a new device of every member read exactly its history, and send', async () => {
    // Consecutive seeds select consecutive batches, so the runs take turns at restores and retention.
    const first = (TEST_SEED - 1) * WORLDS_PER_SERVER + 1;
    const { failures } = await runWorlds({ first, worlds: WORLDS_PER_SERVER, steps: STEPS });
    assert.equal(failures.map((failure) => describeFailure(failure, STEPS)).join('\n'), '');
  });
});
