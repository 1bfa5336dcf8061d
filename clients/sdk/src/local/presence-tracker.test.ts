import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FakeHost } from '../../test/fake-host.ts';
import { ANA, BO } from '../../test/client-fixture.ts';
import type { ClientFrame } from '../protocol/contract.ts';
import { Focus } from './focus.ts';

describe('presence of watched users (R050)', () => {
  it('puts watched users in focus and updates their stores from the frames', async () => {
    const host = new FakeHost(1);
    const frames: ClientFrame[] = [];
    const focus = new Focus(host, (frame) => frames.push(frame) > 0);
    const store = focus.people.store([ANA]);
    let changes = 0;
    const leave = store.subscribe(() => changes++);
    await host.advance(100);
    assert.deepEqual(frames, [{ focus: { conversations: [], users: [ANA] } }]);
    const typing = { typing: { conversationId: 'cnv_1', userId: BO } };
    const users = [{ userId: ANA, status: 'busy' as const }, { userId: BO }];
    assert.deepEqual(focus.consumePresence([{ presence: { users } }, typing]), [typing]);
    assert.deepEqual([...store.get()], [[ANA, { status: 'busy' }]]);
    assert.equal(changes, 1);
    focus.stop();
    assert.equal(store.get().size, 0, 'without a connection nobody is known to be there');
    focus.ready();
    assert.equal(frames.length, 2);
    leave();
    await host.advance(100);
    assert.deepEqual(frames.at(-1), { focus: { conversations: [], users: [] } });
  });
});
