import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { divide, getSourceAddress, planProcesses, type PlanOptions } from './plan.ts';

const LOW = { files: 19_500, ports: 27_700 };
const HIGH = { ...LOW, files: 1_000_000 };
/** Source addresses have their own test. */
const MANY_PORTS = { ...LOW, ports: 1_000_000 };

function plan(
  options: Partial<PlanOptions>,
  limits = MANY_PORTS,
): ReturnType<typeof planProcesses> {
  return planProcesses({ users: 50_000, processes: 0, ...options }, limits);
}

describe('the processes of the sustained benchmark', () => {
  it('include edges only if the node cannot hold the sockets', () => {
    assert.deepEqual(plan({ users: 19_500 }), { generators: 2, heldBy: 'node', holders: 0 });
    assert.deepEqual(plan({ users: 19_600 }), { generators: 2, heldBy: 'edges', holders: 2 });
    assert.deepEqual(plan({ users: 100_000 }), { generators: 8, heldBy: 'edges', holders: 6 });
    assert.equal(plan({ users: 100_000 }, HIGH).heldBy, 'node');
  });

  it('follow the options', () => {
    assert.deepEqual(plan({ relays: true }), { generators: 4, heldBy: 'relays', holders: 3 });
    assert.deepEqual(plan({ edges: 5, processes: 3 }), {
      generators: 3,
      heldBy: 'edges',
      holders: 5,
    });
    assert.deepEqual(plan({ users: 200, edges: true, processes: 9 }), {
      generators: 2,
      heldBy: 'edges',
      holders: 1,
    });
  });

  it('leave room for whole communities', () => {
    const { generators, holders } = plan({ users: 1100 }, { ...LOW, files: 550 });
    assert.deepEqual([generators, holders], [3, 3]);
  });

  it('are rejected if they would run out of files', () => {
    assert.throws(() => plan({ edges: 0 }), /need 3 edges: raise --edges/);
    assert.throws(() => plan({ relays: 2 }), /need 3 relays: raise --relays/);
    assert.throws(() => plan({ processes: 2 }), /need 3 generators: raise --processes/);
    assert.throws(() => plan({ saveCosts: 'costs.json' }), /would distort the costs/);
  });

  it('connect from several addresses only if one has too few ports', () => {
    assert.equal(getSourceAddress(plan({ users: 11_000 }, LOW), 10_999), undefined);
    assert.equal(getSourceAddress(plan({ users: 11_100 }, LOW), 0), '127.0.0.2');
    const addresses = [0, 1107, 1108, 49_999].map((user) => getSourceAddress(plan({}, LOW), user));
    assert.deepEqual(addresses, ['127.0.0.2', '127.0.0.2', '127.0.0.3', '127.0.0.47']);
  });

  it('share the users without a remainder', () => {
    assert.deepEqual(divide(10, [1, 1, 1]), [3, 4, 3]);
    assert.deepEqual(divide(250, [300, 400, 300]), [75, 100, 75]);
    assert.deepEqual(divide(1000, [300, 400, 300]), [300, 400, 300]);
  });
});
