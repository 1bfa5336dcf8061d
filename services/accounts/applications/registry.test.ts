import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { describe, it } from 'mocha';
import type {
  ApplicationRecord,
  ApplicationTable,
  LockedApplications,
} from './application-table.ts';
import { ApplicationRegistry } from './registry.ts';

const NO_APNS = { topic: '', teamId: '', keyId: '', key: '', sandbox: false };
const NO_FCM = { serviceAccount: '', projectId: '', clientEmail: '' };
const APPLE_IDS = { ...NO_APNS, topic: 'org.example', teamId: 'TEAM123456', keyId: 'KEY1234567' };

/** The table holds one application. */
function createRegistry(): ApplicationRegistry {
  let stored: ApplicationRecord | undefined;
  const locked: Pick<LockedApplications, 'find' | 'save'> = {
    find: async () => stored,
    save: async (record) => void (stored = record),
  };
  const table: Pick<ApplicationTable, 'find' | 'write'> = {
    find: locked.find,
    write: (work) => work(locked as LockedApplications),
  };
  return new ApplicationRegistry({
    table: table as ApplicationTable,
    directory: { list: () => (stored ? [stored.application] : []), refresh: async () => undefined },
    configuredJwt: undefined,
    checkJwt: () => undefined,
    allowsPrivateUrls: false,
    onTokenRevoked: undefined,
    clock: { nowMs: () => 0, monotonicMs: () => 0 },
  });
}

describe('the application registry', () => {
  it('stores push credentials only with their key', async () => {
    const registry = createRegistry();
    const { application } = await registry.create('shop');
    await registry.update('shop', { disabledFeatures: { rules: [] }, apns: NO_APNS, fcm: NO_FCM });
    for (const change of [{ apns: APPLE_IDS }, { fcm: { ...NO_FCM, projectId: 'shop' } }])
      await assert.rejects(registry.update('shop', change), { reason: 'BAD_FIELD' });

    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const apns = { ...APPLE_IDS, key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })) };
    const disabledFeatures = { rules: [{ role: '*', conversationType: '*', features: ['edit'] }] };
    assert.deepEqual((await registry.get('shop')).application, application);
    assert.ok((await registry.update('shop', { disabledFeatures, apns })).changed);
  });
});
