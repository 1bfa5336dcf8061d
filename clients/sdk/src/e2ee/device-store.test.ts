/** Tests the on-device storage for encryption state on platforms with IndexedDB. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { useIndexedDb } from '../../test/fake-indexeddb.ts';
import { DeviceStore } from './device-store.ts';

function createFakeDevice(user: string) {
  const kept = new Map<string, { key: readonly (string | number)[]; value: unknown }>();
  return {
    kept,
    me: () => user,
    read: async (prefix: readonly (string | number)[]) =>
      [...kept.values()].filter(({ key }) => prefix.every((part, i) => key[i] === part)),
    write: async (puts: readonly { key: readonly (string | number)[]; value?: unknown }[]) => {
      for (const { key, value } of puts)
        if (value === undefined) kept.delete(key.join());
        else kept.set(key.join(), { key, value });
    },
  };
}

describe('encryption state on a device', () => {
  useIndexedDb();

  it('is encrypted in the database, readable after a restart, and appears empty elsewhere', async () => {
    const device = createFakeDevice('usr_shelf1');
    await new DeviceStore(device).write([['ring', 'cnv_talk'], { secret: 'plain to see' }]);
    assert.doesNotMatch(JSON.stringify([...device.kept.values()]), /plain/);
    const again = new DeviceStore(device);
    assert.deepEqual(await again.read('ring', 'cnv_talk'), { secret: 'plain to see' });
    assert.deepEqual([...(await again.all('ring')).keys()], ['cnv_talk']);
    const copy = new DeviceStore({ ...device, me: () => 'usr_shelf2' });
    assert.equal(await copy.read('ring', 'cnv_talk'), undefined);
    assert.equal((await copy.all('ring')).size, 0);
  });
});
