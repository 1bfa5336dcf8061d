import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SlabWriter } from '../../core/wire/record.ts';
import { Routes, type Outlet } from './routes.ts';

function createId(n: number): Uint8Array {
  return new Uint8Array(16).fill(n);
}

function createOutlet(): Outlet {
  return {
    out: new SlabWriter(
      () => undefined,
      () => undefined,
    ),
    isWritable: true,
    admit: () => true,
    planned: [],
    takesArrivals: true,
  };
}

describe('routes (R056)', () => {
  it('a user can be served by several gateways, and by one gateway under several handles', () => {
    const routes = new Routes();
    const [a, b] = [createOutlet(), createOutlet()];
    routes.add(a, 1, createId(1));
    routes.add(b, 1, createId(1));
    routes.add(b, 2, createId(1));
    assert.equal(routes.get(createId(1))?.length, 3);
    routes.remove(b, 1);
    routes.remove(b, 1);
    assert.deepEqual(
      routes.get(createId(1))?.map(({ outlet: at, handle }) => [at === a, handle]),
      [
        [true, 1],
        [false, 2],
      ],
    );
  });

  it('a handle reassigned to another user is removed from the first user', () => {
    const routes = new Routes();
    const a = createOutlet();
    routes.add(a, 7, createId(1));
    routes.add(a, 7, createId(2));
    assert.equal(routes.get(createId(1)), undefined);
    assert.equal(routes.get(createId(2))?.length, 1);
    assert.equal(routes.userCount, 1);
  });

  it('closing a Link removes only its own routes', () => {
    const routes = new Routes();
    const [a, b] = [createOutlet(), createOutlet()];
    for (let n = 1; n <= 50; n++) routes.add(n % 2 === 0 ? a : b, n, createId(n));
    routes.drop(a);
    assert.equal(routes.userCount, 25);
    assert.equal(routes.get(createId(2)), undefined);
    assert.equal(routes.get(createId(3))?.[0]?.handle, 3);
  });
});
