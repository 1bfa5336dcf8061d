import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { canVoteIn } from './can-vote.ts';

describe('voting without permission to post', () => {
  it('is allowed only for members of an open, unencrypted group', () => {
    const outsider = {
      canSend: false,
      kind: 'group',
      encrypted: false,
      closed: false,
      archivedForAll: false,
    } as const;
    const member = { ...outsider, role: 'member' } as const;
    assert.equal(canVoteIn(member), true);
    assert.equal(canVoteIn(outsider), false);
    for (const change of [
      { kind: 'direct' },
      { encrypted: true },
      { closed: true },
      { archivedForAll: true },
    ] as const)
      assert.equal(canVoteIn({ ...member, ...change }), false);
  });
});
