// @gate
// @group broker
/** Compares an application's group with a model of plain objects, and with a replica that restarts at random. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { deriveKeyedGroup, SYSTEM_USER } from '../../core/rules/system-user.ts';
import type { ApplyResult } from './contract.ts';
import { Shard, testId } from './test-kit.ts';

const ACTIONS = ['upsert', 'added', 'role', 'removed', 'ban', 'unban', 'mute', 'send', 'announce', 'delete', 'read', 'leave', 'add', 'lock', 'recreate'] as const; // biome-ignore format: one line reads best
/** Enough users to make the group store its members in pages. */
const USERS = 20;
const GROUP = deriveKeyedGroup('key');
const HEADER = { timeMs: 0, key: GROUP, caller: SYSTEM_USER };

interface Step {
  readonly action: (typeof ACTIONS)[number];
  readonly user: number;
  readonly value: number;
  readonly restarts: boolean;
}

const listUsers = ({ user, value }: Step): number[] => [user, value, (user + value) % USERS];
/** Deletions are rare, so that the group can grow. */
const isRecreation = ({ value }: Step): boolean => value < 3;
const toCustom = ({ value }: Step): string =>
  JSON.stringify({ text: 'é'.repeat((value % 3) * 900) });

class GroupModel {
  custom = '';
  locks = 0;
  readonly members = new Map<number, { role: number; read: number }>();
  /** Each row holds the sender of a message that counts as unread (-1 for the system), or the row's kind. */
  readonly rows: (number | 'fact' | 'deleted')[] = [];
  readonly #banned = new Set<number>();
  readonly #mutedUntilMs = new Map<number, number>();
  readonly #everJoined = new Set<number>();

  /** Returns the reason if the step is rejected. */
  apply(step: Step, nowMs: number): string | undefined {
    const { action, user, value } = step;
    if (action === 'added') return this.#add(listUsers(step), value % 3);
    if (action === 'upsert') {
      if (this.custom !== toCustom(step)) this.rows.push('fact');
      this.custom = toCustom(step);
    } else if (action === 'role') {
      const members = listUsers(step).flatMap((each) => this.members.get(each) ?? []);
      if (members.some(({ role }) => role !== value % 3)) this.rows.push('fact');
      for (const member of members) member.role = value % 3;
    } else if (action === 'lock') {
      const locks = (this.locks | user) & ~value;
      if (locks !== this.locks) this.rows.push('fact');
      this.locks = locks;
    } else if (action === 'recreate') {
      if (isRecreation(step)) this.#recreate();
    } else if (action === 'ban') {
      this.#banned.add(user);
      this.#remove([user]);
    } else if (action === 'delete') {
      if ((this.rows[value] ?? 'fact') === 'fact') return 'MESSAGE_UNKNOWN';
      if (this.rows[value] !== 'deleted') this.rows.push('fact');
      this.rows[value] = 'deleted';
    } else if (action === 'removed') this.#remove([user, value]);
    else if (action === 'unban') this.#banned.delete(user);
    else if (action === 'mute') this.#mutedUntilMs.set(user, nowMs + value * 10);
    else if (action === 'announce') this.rows.push(-1);
    else return this.#applyAsUser(step, nowMs);
    return undefined;
  }

  #applyAsUser({ action, user, value }: Step, nowMs: number): string | undefined {
    const member = this.members.get(user);
    if (!this.#everJoined.has(user)) return 'CONVERSATION_UNKNOWN';
    if (action === 'leave') this.#remove([user]);
    else if (member === undefined) return 'NOT_A_MEMBER';
    else if (action === 'read') member.read = this.rows.length;
    else if (action === 'add')
      return member.role === ROLE.member ? 'ROLE_REQUIRED' : this.#add([value], ROLE.member);
    else if ((this.#mutedUntilMs.get(user) ?? 0) > nowMs) return 'ROLE_REQUIRED';
    else this.rows.push(user);
    return undefined;
  }

  #add(users: readonly number[], role: number): string | undefined {
    if (users.some((user) => this.#banned.has(user))) return 'BLOCKED';
    const absent = users.filter((user) => !this.members.has(user));
    if (absent.length > 0) this.rows.push('fact');
    for (const user of absent) {
      this.members.set(user, { role, read: this.rows.length });
      this.#everJoined.add(user);
    }
    return undefined;
  }

  #recreate(): void {
    this.rows.fill('fact').push('fact', 'fact');
    for (const state of [this.members, this.#banned, this.#mutedUntilMs]) state.clear();
    this.custom = '';
    this.locks = 0;
  }

  #remove(users: readonly number[]): void {
    if (users.some((user) => this.members.has(user))) this.rows.push('fact');
    for (const user of users) this.members.delete(user);
  }
}

function runStep(shard: Shard, step: Step): ApplyResult {
  const { action, value } = step;
  const user = testId(step.user);
  const send = { to: GROUP, from: SYSTEM_USER, clientSeq: shard.index };
  const restrict = { ...HEADER, kind: COMMAND_KIND.restrictUser, user };
  const upsert = {
    ...HEADER,
    kind: COMMAND_KIND.upsertGroup,
    applicationKey: 'key',
    settings: {},
    members: [],
  };
  switch (action) {
    case 'lock':
      return shard.apply(
        encodeCommand({ ...upsert, extension: { lock: step.user, unlock: value } }),
      );
    case 'recreate':
      if (isRecreation(step))
        shard.apply(
          encodeCommand({ ...HEADER, kind: COMMAND_KIND.setLifecycle, state: 'deleted' }),
        );
      return shard.apply(encodeCommand(upsert));
    case 'upsert': {
      const description = 'd'.repeat(value % 3);
      return shard.apply(encodeCommand({ ...upsert, custom: toCustom(step), description }));
    }
    case 'added':
    case 'role':
    case 'removed': {
      const users = (action === 'removed' ? [step.user, value] : listUsers(step)).map((each) =>
        testId(each),
      );
      const kind = COMMAND_KIND.manageMembers;
      return shard.apply(
        encodeCommand({ ...HEADER, kind, change: action, role: value % 3, users }),
      );
    }
    case 'ban':
    case 'unban':
      return shard.apply(encodeCommand({ ...restrict, isBanned: action === 'ban' }));
    case 'mute':
      return shard.apply(
        encodeCommand({ ...restrict, mutedUntilMs: shard.nowMs + 1 + value * 10 }),
      );
    case 'send':
      return shard.send({ ...send, from: user });
    case 'announce':
      return shard.send({ ...send, mentions: [user] });
    case 'delete':
      return shard.send({ ...send, bodyKind: BODY_KIND.delete, target: value + 1 });
    case 'read':
      return shard.mark(GROUP, user, { read: shard.index });
    case 'leave':
      return shard.remove(GROUP, user, user);
    case 'add':
      return shard.add(GROUP, user, [testId(value)]);
  }
}

function compareView(shard: Shard, model: GroupModel): void {
  const view = shard.machine.view(GROUP) ?? assert.fail();
  assert.deepEqual(
    [view.locks, view.head, view.memberCount, view.application],
    [model.locks, model.rows.length, model.members.size, { key: 'key', custom: model.custom }],
  );
  for (const [user, { role, read }] of model.members) {
    const unread = model.rows.slice(read).filter((row) => typeof row === 'number' && row !== user);
    const me = view.me(testId(user));
    assert.deepEqual([me?.role, me?.unreadCount], [role, unread.length]);
  }
}

describe("an application's group", () => {
  it('behaves as the model does, and a replica that restarts stays equal in every byte', async () => {
    const step = fc.record({
      action: fc.constantFrom(...ACTIONS, 'added', 'added', 'send', 'unban'),
      user: fc.nat(USERS - 1),
      value: fc.nat(USERS - 1),
      restarts: fc.boolean(),
    });
    const first: Step = { action: 'upsert', user: 0, value: 0, restarts: false };
    const property = fc.property(fc.array(step, { maxLength: 250, size: 'max' }), (steps) => {
      const [leader, follower, model] = [new Shard(), new Shard(), new GroupModel()];
      for (const shard of [leader, follower]) shard.settings({});
      for (const each of [first, ...steps]) {
        if (each.restarts) follower.restart();
        const applied = runStep(leader, each);
        assert.deepEqual(runStep(follower, each), applied);
        const reason = applied.answer.is === 'refused' ? applied.answer.reason : undefined;
        assert.equal(reason, model.apply(each, leader.nowMs));
        compareView(follower, model);
      }
      for (const shard of [leader, follower]) shard.flush();
      assert.deepEqual(follower.stored, leader.stored);
    });
    await fc.assert(property, { numRuns: 30 });
  });
});
