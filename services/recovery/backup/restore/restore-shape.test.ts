import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { Secret } from '../../../../platform/system/secret.ts';
import { describeShapeChanges } from './restore-shape.ts';

const NONE = new Secret('');
const DEFAULTS = { postgresUrl: NONE, mediaS3Url: NONE, mediaDir: '', clusterNodes: [] };
const MEMBERS = [1, 2].map((id) => ({ id, address: `host${id}:1`, role: 'broker' as const }));
const LOST = { config: DEFAULTS, before: MEMBERS, after: [] };

describe('the shape of a restored installation', () => {
  it('is inferred from the backups of released clusters', () => {
    for (const fields of [{}, { origin: 'running', stores: [] }] as const)
      assert.match(
        describeShapeChanges({ ...LOST, newest: { ...fields, mediaBytes: 1 } }).join(),
        /NODES=1=host1:1,2=host2:1.*PARLEY_POSTGRES_URL.*PARLEY_MEDIA_DIR or/,
      );
  });

  it('does not change if the cluster had already become a standalone server', () => {
    const newest = { origin: 'running', mediaBytes: 1, storageSettings: [] } as const;
    assert.deepEqual(describeShapeChanges({ ...LOST, newest }), []);
  });

  it('changes with the set of members, but not with their order', () => {
    const config = { ...DEFAULTS, clusterNodes: ['1=host1:1'] };
    const common = { config, before: MEMBERS, newest: { mediaBytes: 0 } };
    assert.deepEqual(describeShapeChanges({ ...common, after: MEMBERS.toReversed() }), []);
    assert.match(
      describeShapeChanges({ ...common, after: MEMBERS.slice(1) }).join(),
      /1, 2 to nodes 2\./,
    );
  });
});
