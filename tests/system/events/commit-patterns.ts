/** Replays the commits of released stream clients against PostgreSQL, with simulated time. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import type { Database } from '../../../platform/database/database.ts';
import { EventTables } from '../../../services/backend/events/event-tables.ts';
import { MemberProgress } from '../../../services/backend/events/member-progress.ts';
import type { ApplicationsFixture } from '../applications/fixture.ts';

/** `a3` delivers a page of three events to member a, `A` is its commit, and a number is a pause in seconds. */
const CASES = [
  ['never commits', 'a1 b1 1 a1 3600', false],
  ['commits every five minutes', 'a1 1 A 299 a1 1 A 400 a1 200', false],
  ['commits every 100 events, after a backlog', 'a100 A a100 A a100 A 9 a1 3600', false],
  ['commits every second event', 'a1 a1 A a1 a1 A 9 a1 3600', false],
  ['commits a page unless it has just committed', 'a1 A 20 a1 A 1 a1 3600', false],
  ['receives a page after such a deferred commit', 'a1 A 20 a1 A 1 a1 3600 a1 50', false],
  ['hangs on that page', 'a1 A 20 a1 A 1 a1 3600 a1 61', true],
  ['commits in batches beside one that commits every page', 'b1 B b1 B a1 a1 A 9 a1 3600', false],
  ['commits every page, and is busy', 'a1 A a1 A 9 a1 50', false],
  ['commits every page, and hangs', 'a1 A a1 A 9 a1 61', true],
  ['hangs on its first event', 'a1 b1 B b1 B 61', true],
  ['hangs after commits that were 25 s apart', 'a1 A 25 a1 A 40 a1 61', true],
  ['pauses after commits that were 31 s apart', 'a1 A 31 a1 A 40 a1 61', false],
  ['is as slow as it was before', 'a1 A a1 A 9 a1 1000 A 9 a1 1000', false],
  [
    'hangs for an hour, after a hang that lasted all night',
    'a1 A a1 A 9 a1 50000 A 9 a1 3601',
    true,
  ],
] as const;

export function describeCommitPatterns(getFixture: () => ApplicationsFixture): void {
  describe('without a timeout of their own', () => {
    let database: Database;
    before(() => void (database = getFixture().openDatabase()));
    after(() => database.stop());
    for (const [behavior, script, yields] of CASES)
      it(`a member ${yields ? 'loses' : 'keeps'} its share if it ${behavior}`, async () =>
        assert.equal(await (await replay(database, script)).shouldYield(), yields));

    it('a member on standby returns when the member that replaced it hangs too', async () => {
      const { shouldYield, remove } = await replay(database, 'a1 A a1 A 9 a1 b1 61');
      await remove('a');
      assert.equal(await shouldYield(), true);
      await remove('idle');
      assert.equal(await shouldYield(), false);
    });

    it('a member that commits in batches gets no longer timeout from a quiet night', async () => {
      const { readTimeoutSeconds } = await replay(database, 'a1 50000 a1 A');
      assert.equal(await readTimeoutSeconds(), 60);
    });
  });
}

/** Returns queries about member a's state afterward. */
async function replay(database: Database, script: string) {
  const tables = new EventTables(database);
  const progress = new MemberProgress({ database, tables });
  const group = randomUUID();
  const run = (text: string, value: string) => database.query({ name: '', text }, [group, value]);
  const join = async (member: string) => {
    const stream = (await progress.open(group, member, 0)) ?? assert.fail();
    await run(
      `insert into parley_consumers.workers values ('events ' || $1, $2, false, now() + '1 h')`,
      member,
    );
    return { ...stream };
  };
  const [a, b] = [await join('a'), await join('b')];
  await join('idle');
  const shifts = ['progress_at', 'delivered_at', 'committed_at'].map(
    (at) => `${at} = ${at} - $2::interval`,
  );
  for (const step of script.split(' ')) {
    const stream = /a/i.test(step) ? a : b;
    if (/^\d/.test(step))
      await run(`update parley_events.streams set ${shifts.join()} where name = $1`, `${step} s`);
    else if (step.length === 1) await progress.recordCommit(group, stream);
    else {
      stream.page++;
      await progress.recordDelivery(group, stream, Number(step.slice(1)));
    }
  }
  const timeout = `select extract(epoch from timeout) as seconds from parley_events.streams
    where name = $1 and member = $2`;
  return {
    shouldYield: () => progress.shouldYield(group, 'a', a),
    readTimeoutSeconds: async () => Number((await run(timeout, 'a'))[0]?.['seconds']),
    remove: (member: string) =>
      run(
        `delete from parley_consumers.workers where consumer = 'events ' || $1 and worker = $2`,
        member,
      ),
  };
}
