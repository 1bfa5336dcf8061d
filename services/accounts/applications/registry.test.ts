import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ApplicationTable } from './application-table.ts';
import { NodeDirectory } from './node-directory.ts';
import { ApplicationRegistry } from './registry.ts';
import { FEATURE_LEVEL } from '../../../broker/conversation/features.ts';

describe('the application registry', () => {
  it('writes nothing until every node is upgraded', async () => {
    let level = 0;
    const registry = new ApplicationRegistry({
      table: {} as ApplicationTable,
      directory: new NodeDirectory(),
      configuredJwt: undefined,
      checkJwt: () => undefined,
      allowsPrivateUrls: false,
      areNodesUpgraded: async (needed) => level >= needed,
      onTokenRevoked: undefined,
      clock: { nowMs: () => 0, monotonicMs: () => 0 },
    });
    const rejection = { reason: 'FEATURE_DISABLED' };
    await assert.rejects(registry.create('shop'), rejection);
    await assert.rejects(registry.tighten(), rejection);
    await assert.rejects(registry.update('default', {}, 60), rejection);
    level = FEATURE_LEVEL.applications;
    for (const change of [
      { disabledFeatures: { rules: [{ role: '*', conversationType: '*', features: ['edit'] }] } },
      { apns: { topic: '', teamId: '', keyId: '', key: 'key', sandbox: false } },
      { fcm: { serviceAccount: '{}', projectId: '', clientEmail: '' } },
    ])
      await assert.rejects(registry.update('shop', change), rejection);
  });
});
