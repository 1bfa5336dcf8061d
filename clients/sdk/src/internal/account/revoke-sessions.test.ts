import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Devices } from '../../account-interface.ts';
import type { Session } from '../../protocol/contract.ts';
import { removeDevices, withKeyHolders } from './revoke-sessions.ts';

const session = (sessionId: string, deviceId: string, current = false): Session => ({
  sessionId,
  deviceId,
  current,
});
const SESSIONS = [
  session('s1', 'here', true),
  session('s2', 'here'),
  session('s3', 'phone'),
  session('s4', 'phone'),
  session('s5', 'lost'),
];

function createRecordingDevices(missing?: string): {
  readonly notes: string[];
  readonly devices: Devices;
} {
  const notes: string[] = [];
  const devices = {
    revoke: async (id: string) => void notes.push(`signed out ${id}`),
    remove: async (id: string) => {
      if (id === missing) throw new TypeError('no network');
      notes.push(`removed ${id}`);
    },
  };
  return { notes, devices: devices as unknown as Devices };
}

describe('signing devices out permanently', () => {
  it('removes each device once, and never the current device', async () => {
    const { notes, devices } = createRecordingDevices();
    const ended = SESSIONS.slice(1);
    assert.deepEqual(await removeDevices({ devices, sessions: SESSIONS, ended }), [
      'phone',
      'lost',
    ]);
    assert.deepEqual(notes, ['signed out s2', 'removed phone', 'removed lost']);
  });

  it('requires a key change as soon as one device is removed', async () => {
    const { devices } = createRecordingDevices('phone');
    const sessions = SESSIONS;
    assert.deepEqual(await removeDevices({ devices, sessions, ended: SESSIONS.slice(2) }), [
      'lost',
    ]);
    await assert.rejects(
      removeDevices({ devices, sessions, ended: SESSIONS.slice(2, 4) }),
      /no network/,
    );
    const older = SESSIONS.slice(1, 2);
    assert.deepEqual(await removeDevices({ devices, sessions, ended: older }), []);
  });

  it('lists and can remove a device that holds keys but has no session', async () => {
    const known = [{ deviceId: 'tablet', name: 'Old tablet' }];
    const sessions = withKeyHolders(SESSIONS, ['here', 'tablet', 'hidden'], known);
    const ended = sessions.slice(SESSIONS.length);
    assert.deepEqual(
      ended.map(({ deviceName }) => deviceName),
      ['Old tablet', ''],
    );
    assert.deepEqual(
      await removeDevices({ devices: createRecordingDevices().devices, sessions, ended }),
      ['tablet', 'hidden'],
    );
  });
});
