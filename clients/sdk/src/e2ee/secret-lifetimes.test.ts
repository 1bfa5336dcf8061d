import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { DM } from '../../test/e2ee-fixture.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import { DAY_MS } from './key-upkeep.ts';
import { SecretLifetimes } from './secret-lifetimes.ts';

describe('a secret that encrypts a lasting message', () => {
  it('does not fit a silent thread reply, to which the server applies the timer', async () => {
    const lasting = { sequence: 2, content: { sealed: { kind: 'app', countable: true } } };
    const client = {
      conversation: () => ({ messageTimerMs: DAY_MS }),
      call: async () => ({ messages: [lasting] }),
    };
    const lifetimes = new SecretLifetimes(client as unknown as E2eeClient, DM);
    assert.equal(await lifetimes.fits(1, { message: { silent: true } }), true);
    assert.equal(await lifetimes.fits(1, { message: { silent: true, threadRoot: 2 } }), false);
  });
});
