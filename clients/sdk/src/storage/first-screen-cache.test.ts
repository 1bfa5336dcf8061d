import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { bindMethods } from '../../test/store-methods.ts';
import { ANA, BO, CY, ClientFixture } from '../../test/client-fixture.ts';
import type { StorePort } from './store-port.ts';

/** More groups than fit on the first screen. */
const GROUPS = 60;

function uuid(i: number): string {
  return `00000000-0000-4000-8000-${String(i).padStart(12, '0')}`;
}

/** Simulates a device that has loaded only its first screen. */
function withoutRest(store: StorePort): StorePort {
  return {
    ...bindMethods(store),
    readCache: (table, range) =>
      table === 'conversations' && range.from.length === 0
        ? new Promise(() => undefined)
        : store.readCache(table, range),
  };
}

describe('the first screen at startup', () => {
  it('matches the top of the list, with pinned chats and names but without archived chats', async () => {
    const fixture = new ClientFixture();
    const { server } = fixture;
    server.postMessage(server.direct(ANA, BO), BO, 'long ago');
    server.postMessage(server.direct(ANA, CY), CY, 'put away');
    const before = await fixture.startDevice(ANA);
    const list = before.client.conversations({ filter: 'all' });
    before.client.direct(BO).arrange({ pinned: true });
    before.client.direct(CY).arrange({ archived: true });
    for (let i = 0; i < GROUPS; i++)
      server.postMessage(
        server.group(ANA, uuid(i), { name: `Group ${i}`, members: [BO] }),
        BO,
        'hi',
      );
    await fixture.advance(5_000);
    const rows = list.get().rows.slice(0, 10);
    assert.equal(rows[0]?.name, 'Bo');
    await before.client.stop();

    const next = fixture.createDevice(ANA, { store: withoutRest(before.store) });
    await next.client.start();
    const shown = next.client.conversations({ filter: 'all' }).get();
    assert.deepEqual(
      shown.rows.slice(0, 10).map(({ id, name }) => ({ id, name })),
      rows.map(({ id, name }) => ({ id, name })),
    );
    assert.equal(next.client.people.get(BO).get()?.displayName, 'Bo');
    assert.equal(shown.rows.length, 50);
  });
});
