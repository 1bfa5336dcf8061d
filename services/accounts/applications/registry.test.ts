import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { describe, it } from 'mocha';
import type {
  ApplicationRecord,
  ApplicationTable,
  LockedApplications,
} from './application-table.ts';
import { ApplicationRegistry } from './registry.ts';
import { FEATURE_LEVEL } from '../../../broker/conversation/features.ts';

const NO_APNS = { topic: '', teamId: '', keyId: '', key: '', sandbox: false };
const NO_FCM = { serviceAccount: '', projectId: '', clientEmail: '' };
const APPLE_IDS = { ...NO_APNS, topic: 'org.example', teamId: 'TEAM123456', keyId: 'KEY1234567' };

/** The table holds one application. */
function createRegistry(getLevel: () => number): ApplicationRegistry {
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
    areNodesUpgraded: async (needed) => getLevel() >= needed,
    onTokenRevoked: undefined,
    clock: { nowMs: () => 0, monotonicMs: () => 0 },
  });
}

describe('the application registry', () => {
  it('writes nothing until every node is upgraded', async () => {
    const registry = createRegistry(() => 0);
    const rejection = { reason: 'FEATURE_DISABLED' };
    await assert.rejects(registry.create('shop'), rejection);
    await assert.rejects(registry.tighten(), rejection);
    await assert.rejects(registry.update('default', {}, 60), rejection);
  });

  it('stores no disabled features or push credentials while a node runs 0.4.0', async () => {
    let level: number = FEATURE_LEVEL.applications;
    const registry = createRegistry(() => level);
    const { application } = await registry.create('shop');
    // These changes skip the level check, so they must store nothing that would count as a finished upgrade.
    await registry.update('shop', { disabledFeatures: { rules: [] }, apns: NO_APNS, fcm: NO_FCM });
    for (const change of [{ apns: APPLE_IDS }, { fcm: { ...NO_FCM, projectId: 'shop' } }])
      await assert.rejects(registry.update('shop', change), { reason: 'BAD_FIELD' });

    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const apns = { ...APPLE_IDS, key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })) };
    const disabledFeatures = { rules: [{ role: '*', conversationType: '*', features: ['edit'] }] };
    for (const change of [
      { disabledFeatures },
      { apns },
      { fcm: { ...NO_FCM, serviceAccount: '{}' } },
    ])
      await assert.rejects(registry.update('shop', change), {
        reason: 'FEATURE_DISABLED',
        message: /disabledFeatures, apns and fcm require every node.*finish the upgrade/,
      });
    assert.deepEqual((await registry.get('shop')).application, application);

    level = FEATURE_LEVEL.applicationFeatures;
    assert.ok((await registry.update('shop', { disabledFeatures, apns })).changed);
  });
});
