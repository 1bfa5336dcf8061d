// @requires bindfs caddy envsubst etcd haproxy iptables minio namespaces openssl python
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FAULTS } from './faults.ts';
import { measureAvailability } from './measure-availability.ts';
import { ROOT } from './programs.ts';

const SLOWDOWN = 3;

describe('three hosts with the high-availability recipe', () => {
  it('recover from every fault without a restart, a false alarm or the loss of acknowledged data (R207, R209)', async () => {
    const { faults, acknowledged, problems } = await measureAvailability(
      Object.keys(FAULTS),
      ROOT,
      SLOWDOWN,
    );
    assert.deepEqual(problems, []);
    assert.deepEqual(Object.keys(faults), Object.keys(FAULTS));
    assert.ok(acknowledged.messages > 0 && acknowledged.files > 0);
  });
});
