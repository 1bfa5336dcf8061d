/** A sign-up that waits for approval. */
import assert from 'node:assert/strict';
import { ANONYMOUS, PASSWORD, type Feature } from '../world.ts';

export const signupRequests: Feature<void> = {
  fillsAfterUpgrade: true,
  fillsLast: true,
  async fill(world) {
    await world.callAdmin('SetSettings', { set: ['PARLEY_SIGNUP_CHECK=approval'] });
    const applicant = { username: 'applicant', password: PASSWORD };
    await world.getRejection(ANONYMOUS, 'POST /v1/auth/signup', applicant);
    await world.callAdmin('SetSettings', { unset: ['PARLEY_SIGNUP_CHECK'] });
    assert.equal((await world.callAdmin('ListSignups'))['total'], 1);
  },
  observe: (world) => world.callAdmin('ListSignups'),
};
