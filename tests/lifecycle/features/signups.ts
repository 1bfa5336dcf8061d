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
    // Postpone the notice to the admin, which would change her conversations in the middle of a comparison.
    await world.installation.withDatabase((session) =>
      session.run(`update signup_requests set created_at = now() + interval '1 day'`),
    );
    await world.callAdmin('SetSettings', { unset: ['PARLEY_SIGNUP_CHECK'] });
    assert.equal((await world.callAdmin('ListSignups'))['total'], 1);
  },
  observe: (world) => world.callAdmin('ListSignups'),
};
