import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { EncryptionPhase } from '../../e2ee/e2ee-interface.ts';
import { assessHistoryRisk, type KeyDeletion } from './history-risk.ts';
import type { LinkedDevice } from './linked-devices.ts';

const PHONE: LinkedDevice = { deviceId: 'phone', name: '', lastUsedMs: 1, isSignedIn: true };

function assess(action: KeyDeletion, devices?: LinkedDevice[], phase: EncryptionPhase = 'ready') {
  return assessHistoryRisk(action, {
    state: { phase, hasRecovery: false },
    hasChats: true,
    devices,
  });
}

describe('the risk to the history without a recovery key', () => {
  it('remains at sign-out although another linked device has a session', () => {
    assert.equal(assess('sign-out', [PHONE]), 'needs-device');
    assert.equal(assess('sign-out', [{ ...PHONE, isSignedIn: false }]), 'lost');
  });

  it('is assumed while the devices or the keys are unknown', () => {
    assert.equal(assess('sign-out'), 'lost');
    assert.equal(assess('sign-out', [], 'starting'), 'lost');
    assert.equal(assess('others'), 'only-here');
  });

  it('applies only to the removal of a linked device', () => {
    assert.equal(assess(['phone'], [PHONE]), 'only-here');
    assert.equal(assess(['phone'], [PHONE], 'locked'), 'needs-device');
    assert.equal(assess(['tablet'], [PHONE]), 'none');
  });
});

describe('the risk to the history with a legacy recovery key', () => {
  const state = { phase: 'ready', hasRecovery: true, recoveryProblem: 'legacy' } as const;

  it('is unchanged at sign-out, which keeps the key valid', () => {
    assert.equal(
      assessHistoryRisk('sign-out', { state, hasChats: true, devices: [] }),
      'needs-key',
    );
  });
});
