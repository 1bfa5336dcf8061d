/** Test helper: captures the error that a call is rejected with. */
import assert from 'node:assert/strict';
import { ParleyError, type Reason } from '../../../core/errors.ts';

export async function captureRejection(promise: Promise<unknown>): Promise<ParleyError> {
  const thrown = await promise.then(
    () => assert.fail('it was accepted'),
    (cause: unknown) => cause,
  );
  assert.ok(thrown instanceof ParleyError, String(thrown));
  return thrown;
}

export async function assertRejected(promise: Promise<unknown>, reason: Reason): Promise<void> {
  assert.equal((await captureRejection(promise)).reason, reason);
}
