import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { encodeId, newRawId, type UserId } from '../../core/ids.ts';
import type { AuditEntry } from '../../services/accounts/audit/contract.ts';
import { ITEMS_MAX, type Found } from './contract.ts';
import { findGroupDependents, GROUP_KINDS } from './group-dependents.ts';
import { findKnownSecrets } from './known-secrets.ts';

function findBots(entries: Partial<AuditEntry>[], auditStartMs = 0): Promise<Found> {
  const bots = [100, 200].map((createTimeMs) => ({
    id: `at ${createTimeMs}`,
    name: 'ci',
    createTimeMs,
  }));
  return findKnownSecrets('bot', bots, {
    log: { list: async ({ act }) => entries.filter((entry) => entry.act === act) as AuditEntry[] },
    userId: 'olga',
    isForgotten: (timeMs) => timeMs < auditStartMs,
  });
}

describe('the dependents of a user', () => {
  const added = { act: 'admin.add-bot', about: 'CI', timeMs: 150 };
  const revealed = { act: 'admin.create-bot-token', about: 'at 200', outcome: 'done' };

  for (const [entry, ids] of [
    [{ ...added, outcome: 'done' }, ['at 100']],
    [{ ...added, outcome: 'begun' }, ['at 200']],
    [{ ...added, outcome: 'STEP_UP_REQUIRED' }, []],
    [revealed, ['at 200']],
  ] as const)
    it(`follow from ${entry.act} with the outcome ${entry.outcome}`, async () => {
      assert.deepEqual(
        (await findBots([entry])).dependents.map(({ id }) => id),
        ids,
      );
    });

  it('include items that are older than the audit log', async () => {
    assert.deepEqual((await findBots([], 200)).dependents, [
      { kind: 'bot', id: 'at 100', name: 'ci', creatorUnknown: true },
    ]);
  });

  it('are incomplete past the limit', async () => {
    const entries = Array.from({ length: ITEMS_MAX }, () => revealed);
    assert.deepEqual((await findBots(entries)).incomplete, []);
    assert.deepEqual((await findBots([...entries, revealed])).incomplete, ['bot']);
  });

  it('include a group whose other owner is disabled, even if another group is unavailable', async () => {
    const [olga, other, broken, group] = [newRawId(1), newRawId(2), newRawId(3), newRawId(4)];
    const responses: Record<string, object> = {
      'Conversations.Get': { kind: 'group', name: 'ops', me: { role: 'owner' } },
      'Conversations.ListInvites': { invites: [] },
      'Link.Roster': { users: Buffer.concat([olga, other]), roles: [ROLE.owner, ROLE.owner] },
    };
    const broker = {
      listOpenConversations: async () => [broken, group],
      query: async (method: string, key: Uint8Array) => {
        if (key === broken) throw new ParleyError('OVERLOADED', 'busy');
        return responses[method];
      },
    };
    const identity = { findDisabledUsers: async () => [encodeId('usr', other)] };
    const found = await findGroupDependents(
      { broker, identity } as never,
      encodeId('usr', olga) as UserId,
    );
    assert.deepEqual(
      found.dependents.map(({ id }) => id),
      [encodeId('cnv', group)],
    );
    assert.deepEqual(found.incomplete, GROUP_KINDS);
  });
});
