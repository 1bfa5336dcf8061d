/** A shared test suite that checks each implementation against the contract in shard-log.ts. */
import assert from 'node:assert/strict';
import { it } from 'mocha';
import { UNCOMMITTED_BYTES_MAX, type GroupMember, type LogGroup } from './log-group.ts';

/** Returns payloads that all have different contents. */
function createPayloads(from: number, count: number, bytes = 8): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => new Uint8Array(bytes).fill(from + i));
}

function getAppliedCommands({ applied }: GroupMember): (number | undefined)[] {
  return applied.filter(({ kind }) => kind === 'command').map(({ payload }) => payload.at(-1));
}

/** Returns the index of the last entry. */
async function commitBatch(
  group: LogGroup,
  owner: GroupMember,
  batch: Uint8Array[],
): Promise<number> {
  const appended = owner.log.append(batch);
  assert.ok(appended.ok);
  const last = appended.first + batch.length - 1;
  await group.until(() => owner.applied.length >= last);
  assert.deepEqual(
    owner.applied.slice(appended.first - 1, last),
    batch.map((payload, i) => {
      return { index: appended.first + i, term: appended.term, kind: 'command', payload };
    }),
  );
  return last;
}

async function assertConverged(group: LogGroup, owner: GroupMember): Promise<void> {
  const { length } = owner.applied;
  await group.until(() => group.members.every(({ applied }) => applied.length >= length));
  for (const { applied } of group.members)
    assert.deepEqual(applied.slice(0, length), owner.applied.slice(0, length));
}

export function shardLogContract(start: (replicas: number) => LogGroup): void {
  for (const replicas of [1, 3]) {
    it(`commits appended entries once, in order, at the reported indexes (${replicas})`, async () => {
      const group = start(replicas);
      const owner = await group.waitForOwner();
      for (let from = 1; from < 200; from += 2)
        await commitBatch(group, owner, createPayloads(from, 2));
      assert.deepEqual(
        getAppliedCommands(owner),
        createPayloads(1, 200).map(([first]) => first),
      );
      await assertConverged(group, owner);
    });

    it(`becomes ready and serves reads only after its claim is applied (${replicas})`, async () => {
      const group = start(replicas);
      for (const member of group.members) member.isApplying = false;
      await group.until(() => group.members.some(({ log }) => log.committed > 0));
      assert.ok(group.members.every(({ log }) => !log.isReady && !log.readIndex(1)));
      for (const member of group.members) member.isApplying = true;
      const { applied, terms } = await group.waitForOwner();
      assert.ok(applied.some(({ kind, term }) => kind === 'claim' && term === terms.at(-1)));
    });

    it(`returns a read index that covers all earlier commits (${replicas})`, async () => {
      const group = start(replicas);
      const owner = await group.waitForOwner();
      const last = await commitBatch(group, owner, createPayloads(1, 3));
      assert.ok(owner.log.readIndex(7));
      assert.equal(owner.reads.size, 0);
      await group.until(() => owner.reads.has(7));
      assert.ok((owner.reads.get(7) ?? 0) >= last);
    });
  }
  defineReplicationTests(start);
  defineVolumeTests(start);
}

function defineReplicationTests(start: (replicas: number) => LogGroup): void {
  it('accepts neither entries nor reads when another replica owns it', async () => {
    const group = start(3);
    const owner = await group.waitForOwner();
    const others = group.members.filter((member) => member !== owner);
    await group.until(() => others.every(({ log }) => log.isFollowing));
    for (const { log } of others) {
      assert.deepEqual(log.append(createPayloads(1, 1)), { ok: false, why: 'not_owner' });
      assert.equal(log.readIndex(1), false);
    }
  });

  it('keeps committed entries under the next owner, and none that the previous owner added later', async () => {
    const group = start(3);
    const old = await group.waitForOwner();
    await commitBatch(group, old, createPayloads(1, 3));
    group.deaf.add(old.id);
    const next = await group.waitForOwner();
    assert.ok((next.terms.at(-1) ?? 0) > (old.applied.at(-1)?.term ?? Infinity));
    old.log.append(createPayloads(99, 1));
    await commitBatch(group, next, createPayloads(4, 2));
    await group.time.advance(500);
    group.deaf.clear();
    await assertConverged(group, next);
    assert.deepEqual(getAppliedCommands(old), [1, 2, 3, 4, 5]);
    assert.ok(old.terms.includes(0));
  });

  it('serves no reads from an owner that has not yet learned of its successor', async () => {
    const group = start(3);
    const old = await group.waitForOwner();
    await commitBatch(group, old, createPayloads(1, 1));
    // Freeze the old leader's process, so that it does not step down on its own.
    const tick = old.log.tick.bind(old.log);
    old.log.tick = () => undefined;
    group.deaf.add(old.id);
    await commitBatch(group, await group.waitForOwner(), createPayloads(2, 1));
    assert.ok(old.log.readIndex(7));
    await group.time.advance(1000);
    assert.equal(old.reads.has(7), false);
    old.log.tick = tick;
    group.deaf.clear();
    await group.until(() => old.reads.has(7));
    assert.equal(old.reads.get(7), undefined);
  });
}

function defineVolumeTests(start: (replicas: number) => LogGroup): void {
  it('accepts a large batch in full, and rejects an oversized batch in full', async () => {
    const group = start(1);
    const owner = await group.waitForOwner();
    const bytes = UNCOMMITTED_BYTES_MAX / 16;
    const taken = commitBatch(group, owner, createPayloads(1, 14, bytes));
    assert.deepEqual(owner.log.append(createPayloads(50, 3, bytes)), {
      ok: false,
      why: 'overloaded',
    });
    await taken;
    await commitBatch(group, owner, createPayloads(15, 1));
    assert.equal(getAppliedCommands(owner).length, 15);
  });
}
