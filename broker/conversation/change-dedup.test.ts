import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { appendChangeKey } from '../../core/commands/change-key.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { assertRejected, testId, getSequence, Shard } from './test-kit.ts';

const [ANA, BO, CEM] = [testId(1), testId(2), testId(3)];

type Change = Exclude<Parameters<typeof encodeCommand>[0], { readonly kind: 48 }>;
type ChangeByKind = { [K in Change['kind']]: Omit<Extract<Change, { kind: K }>, 'timeMs' | 'key'> };

/** Builds changes as a gateway sends them, and resends them after its Link fails. */
function setUpGroup(): {
  readonly shard: Shard;
  readonly id: Uint8Array;
  readonly named: (change: ChangeByKind[4 | 5 | 6 | 7 | 8], name: number) => Uint8Array;
} {
  const shard = new Shard();
  const { id } = shard.createGroup(ANA, [BO]);
  shard.setRole(id, ANA, BO, ROLE.admin);
  const named = (change: ChangeByKind[4 | 5 | 6 | 7 | 8], name: number): Uint8Array =>
    appendChangeKey(encodeCommand({ ...change, timeMs: 0, key: id }), testId(name, 9));
  return { shard, id, named };
}

describe('a duplicate group change', () => {
  it('does not conflict with itself, even though it depends on an etag', () => {
    const { shard, id, named } = setUpGroup();
    const ifVersion = shard.machine.view(id)?.version ?? 0;
    const kind = COMMAND_KIND.updateConversation;
    const rename = named({ kind, caller: ANA, name: 'Crew', ifVersion }, 1);
    const first = shard.apply(rename.slice());
    const again = shard.apply(rename.slice());
    assert.equal(again.row, undefined);
    assert.deepEqual(again.answer, { ...first.answer, replayed: true });
    // A second change that is conditional on the same version is rejected.
    const other = named({ kind, caller: ANA, name: 'Gang', ifVersion }, 2);
    assertRejected(shard.apply(other), 'VERSION_CONFLICT');
  });

  it('does not re-add a member who was removed in between', () => {
    const { shard, id, named } = setUpGroup();
    const add = named({ kind: COMMAND_KIND.addMembers, caller: ANA, users: [CEM], role: 0 }, 1);
    const sequence = getSequence(shard.apply(add.slice()));
    shard.remove(id, BO, CEM);
    assert.equal(getSequence(shard.apply(add.slice())), sequence);
    assert.equal(shard.machine.view(id)?.getMembership(CEM), 'left');
    // The same applies if the first attempt was a no-op.
    shard.add(id, ANA, [CEM]);
    const vain = named({ kind: COMMAND_KIND.addMembers, caller: ANA, users: [CEM], role: 0 }, 2);
    shard.apply(vain.slice());
    shard.remove(id, BO, CEM);
    shard.apply(vain.slice());
    assert.equal(shard.machine.view(id)?.getMembership(CEM), 'left');
  });

  it('gets the same response after its caller has lost permission', () => {
    const { shard, id, named } = setUpGroup();
    const kind = COMMAND_KIND.removeMember;
    const leave = named({ kind, caller: BO, user: BO }, 1);
    const sequence = getSequence(shard.apply(leave.slice()));
    shard.add(id, ANA, [CEM]);
    assert.equal(getSequence(shard.apply(leave.slice())), sequence);
    const close = named({ kind: COMMAND_KIND.closeConversation, caller: BO }, 2);
    assertRejected(shard.apply(close), 'NOT_A_MEMBER');
  });

  it('is remembered across a flush and a restart', () => {
    const { shard, id, named } = setUpGroup();
    const role = { kind: COMMAND_KIND.setRole, caller: ANA, user: BO } as const;
    const demote = named({ ...role, role: ROLE.member }, 1);
    const sequence = getSequence(shard.apply(demote.slice()));
    shard.setRole(id, ANA, BO, ROLE.admin);
    shard.flush();
    assert.ok(shard.machine.evict(id));
    assert.equal(getSequence(shard.apply(demote.slice())), sequence);
    assert.equal(shard.machine.view(id)?.member(BO, BO)?.role, ROLE.admin);
  });
});
