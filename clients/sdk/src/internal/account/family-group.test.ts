import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Conversation, Invites } from '../../conversation-interface.ts';
import { listUsableInvites, mailGroupInvites } from './family-group.ts';
import { getInvitationName } from './invitation-name.ts';

/** Like the server, this invites one address in each call. Returns the outcomes and the group's remaining invitations. */
async function invite(addresses: readonly string[], capacity = 50) {
  const open = new Map<string, number>();
  let count = 0;
  const invites = {
    create: ({ usesMax }: { usesMax: number }) => {
      if (open.size === capacity) return Promise.reject(new Error('full'));
      const code = `code${++count}`;
      open.set(code, usesMax);
      return Promise.resolve({ code, inviteId: code });
    },
    revoke: (inviteId: string) => Promise.resolve(open.delete(inviteId)),
  };
  const results = await mailGroupInvites({ invites } as unknown as Conversation, addresses, {
    ttlMs: 0,
    describeError: (error) => (error as Error).message,
    mail: ([email = '', ...remaining]) =>
      Promise.resolve({
        invites: [{ email, ...(email.startsWith('bad') && { trouble: 'disabled' }) }],
        remaining,
      }),
  });
  return [results.map(({ email, trouble = 'sent' }) => `${email} ${trouble}`), [...open].join(' ')];
}

describe('emailed invitations into a group', () => {
  it('give each address its own group invitation', async () => {
    assert.deepEqual(await invite(['ana', 'bo']), [['ana sent', 'bo sent'], 'code1,1 code2,1']);
  });

  it('leave no group invitation for an address that fails', async () => {
    assert.deepEqual(await invite(['bad1', 'bad2']), [['bad1 disabled', 'bad2 disabled'], '']);
  });

  it('report the remaining addresses if the group runs out of invitations', async () => {
    const outcomes = ['ana sent', 'bo full', 'cy full'];
    assert.deepEqual(await invite(['ana', 'bo', 'cy'], 1), [outcomes, 'code1,1']);
    await assert.rejects(invite(['ana'], 0), /full/);
  });
});

describe('a group’s list of links', () => {
  it('omits and revokes a link whose sign-up link was revoked, unless it admitted guests', async () => {
    const all = [
      { inviteId: 'plain' },
      { inviteId: 'active', signupLink: 'active' },
      { inviteId: 'ended', signupLink: 'revoked' },
      { inviteId: 'guests', signupLink: 'revoked', guestCount: 1 },
    ];
    const revoked: string[] = [];
    const invites = { list: async () => all, revoke: async (id: string) => revoked.push(id) };
    const listed = await listUsableInvites(invites as unknown as Invites);
    assert.deepEqual(
      [listed.map(({ inviteId }) => inviteId), revoked],
      [['plain', 'active', 'guests'], ['ended']],
    );
  });
});

describe('an invitation to an encrypted group', () => {
  it('has the workspace’s name only for a family’s newcomer', () => {
    const preview = { name: '', memberCount: 1, encrypted: true };
    assert.deepEqual(
      [
        getInvitationName(preview, { name: 'Ruiz' }),
        getInvitationName(preview, { name: 'Ruiz' }, true),
        getInvitationName(preview, { name: 'Ruiz', isTeam: true }),
        getInvitationName({ ...preview, name: 'Lunch' }, { name: 'Ruiz' }),
      ],
      ['Ruiz', '', '', 'Lunch'],
    );
  });
});
