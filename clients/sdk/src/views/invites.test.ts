import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toGroupCode } from '../protocol/invitation-url.ts';
import { ANA, BO, ClientFixture } from '../../test/client-fixture.ts';

describe('invitations', () => {
  it('are created with their limits and include a shareable link', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const group = ana.client.createGroup({ name: 'Crew', members: [] });
    const requests: unknown[] = [];
    fixture.server.onRequest = ({ call }) => {
      if (call?.method.endsWith('Invite') !== true) return undefined;
      requests.push(call.request);
      return { result: { inviteId: 'inv_1', code: 'abc', conversationId: group.id } };
    };
    const expires = new Date(5_000);
    const making = group.invites.create({ usesMax: 3, expires });
    await fixture.advance(100);
    assert.equal((await making).link, 'http://fake/join/abc');
    const { requestId, ...limits } = requests[0] as Record<string, unknown>;
    assert.match(String(requestId), /^[0-9a-f-]{36}$/);
    assert.deepEqual(limits, {
      conversationId: group.id,
      usesMax: 3,
      expireTimeMs: 5_000,
      targetUserId: '',
      accountsOnly: true,
    });
    const ending = group.invites.revoke('inv_1');
    await fixture.advance(100);
    await ending;
    assert.deepEqual(requests[1], { conversationId: group.id, inviteId: 'inv_1' });
    const forGuests = group.invites.create({ accountsOnly: false });
    await fixture.advance(100);
    await forGuests;
    assert.partialDeepStrictEqual(requests[2], { accountsOnly: false });
  });

  it('add the user to a group through their link, and the group is listed immediately', async () => {
    const fixture = new ClientFixture();
    const crewGroup = fixture.server.group(BO, '00000000-0000-4000-8000-000000000001', {
      name: 'Crew',
      members: [],
    });
    const ana = await fixture.startDevice(ANA);
    fixture.server.onRequest = ({ call }) => {
      if (call?.method !== 'Conversations.AcceptInvite') return undefined;
      assert.deepEqual(call.request, { code: 'abc' });
      const member = { role: 'member' as const, joinSequence: 1, read: 1, delivered: 1 };
      crewGroup.members.set(ANA, { ...member, historyFrom: 1 });
      return { result: crewGroup.getResource(ANA) };
    };
    const joining = ana.client.join('https://chat.example.org/join/abc');
    await fixture.advance(200);
    const group = await joining;
    assert.deepEqual([group.id, group.info.get().name], [crewGroup.id, 'Crew']);
    assert.equal(ana.client.conversations({ filter: 'all' }).get().rows[0]?.name, 'Crew');
  });

  it('are identified by their link or their code', () => {
    for (const text of ['abc', ' abc ', 'https://x/join/abc', 'https://x/join/abc?from=mail#top'])
      assert.equal(toGroupCode(text), 'abc');
  });
});

describe('features', () => {
  it('match those that the server reports', async () => {
    const fixture = new ClientFixture();
    const phone = fixture.createDevice(ANA);
    assert.equal(phone.client.features.get(), undefined);
    fixture.server.onFrame = (frame) => [
      frame.ready === undefined
        ? frame
        : { ...frame, ready: { ...frame.ready, features: ['edit'] } },
    ];
    await phone.client.start();
    await fixture.advance(500);
    assert.deepEqual([...(phone.client.features.get() ?? [])], ['edit']);
  });
});
