// @gate
// @no-rerun
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { IS_SOAK } from '../../../core/testing/soak.ts';
import { deriveSeeds } from '../../../core/testing/test-seed.ts';
import { HISTORY_KINDS } from '../../../services/import-export/import/read-history.ts';
import { describeWalkers } from '../../revocation/walker.ts';
import { IMPORT_WALKERS } from '../../revocation/walkers/imports.ts';
import { createZip, ImportJobClient } from '../../harness/users/import-job-client.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { describeDefaultChoices, FileHost } from './default-choices.ts';
import { Migration } from './migration.ts';
import {
  addNewMessages,
  change,
  exportWorkspace,
  NEW_MS,
  type Person,
  type Workspace,
} from './workspace.ts';

/** Ann stays active and in every chat, so that the test can tell narrowing from a failed import. */
function mutate(workspace: Workspace, seed: number, steps: number): void {
  const random = seededRandom(seed);
  const pick = <T>(list: readonly T[]): T =>
    list[Math.floor(random.unit() * list.length)] ?? assert.fail();
  const { people, chats } = workspace;
  for (let step = 0; step < steps; step++) {
    const person = pick(people.slice(1));
    const chat = pick(chats.filter(({ id }) => id !== 'general' && id !== 'pair'));
    const others = chat.members.filter((id) => id !== person.id);
    const fresh = `n${seed % 1000}x${step}`;
    const leave = () => (chat.members = others);
    pick<() => unknown>([
      leave,
      leave,
      () => Object.assign(chat, { members: [...others, person.id], banned: [] }),
      () => (chat.kind = chat.kind === 'private' ? 'public' : 'private'),
      () => (person.state = pick(['active', 'guest', 'deactivated', 'erased'] as const)),
      () => {
        for (const each of chats.filter(({ id }) => id !== 'pair'))
          each.members = each.members.filter((id) => id !== person.id);
      },
      () => (chat.admins = [person.id]),
      () => Object.assign(chat, { members: others, banned: [person.id] }),
      () => (chat.returned = [person.id]),
      () => (workspace.hasSecondTeam = random.unit() < 0.4),
      () => (person.username = fresh),
      () => {
        people.push({ id: fresh, username: person.username, state: 'active' });
        person.username = fresh;
        chat.members = [...others, fresh];
        chats[0]?.members.push(fresh);
      },
      () => {
        const members = ['ann', person.id];
        chats.push({ ...chat, id: fresh, kind: 'private', members, messages: [], banned: [] });
        chat.name = fresh;
      },
    ])();
  }
}

function subtract(all: ReadonlySet<string>, removed: ReadonlySet<string>): string[] {
  return [...all].filter((text) => !removed.has(text));
}

describe('a later import', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off', PARLEY_SHARDS: '2' } });
  const fileHost = new FileHost();
  before(async () => {
    await fileHost.start();
    await server.start({ PARLEY_SLACK_URL: fileHost.url }, 120_000);
  });
  after(async () => {
    fileHost.stop();
    await server.remove();
  });

  async function startTrial(format: (typeof HISTORY_KINDS)[number] = 'slack') {
    const migration = new Migration(server, format);
    await migration.run();
    addNewMessages(migration.workspace);
    const sees = async (person: string, text: string) => (await migration.read(person)).has(text);
    return { migration, sees, ...migration.workspace };
  }

  describeWalkers(IMPORT_WALKERS, () => server);
  describeDefaultChoices(server, fileHost);

  for (const [i, format] of HISTORY_KINDS.entries())
    for (const seed of deriveSeeds(IS_SOAK ? 40 : 4).map((each) => each * 3 + i))
      it(`shows nobody a new message that the second export alone would hide (${format}, seed ${seed})`, async () => {
        const [both, second] = [new Migration(server, format), new Migration(server, format)];
        const ignoreInterruption = (error: Error) => assert.equal(error.message, 'interrupted');
        for (const migration of [both, second]) {
          mutate(migration.workspace, 2 * seed, 2);
          if (migration === both) await both.run();
          mutate(migration.workspace, 2 * seed + 1, 6);
          addNewMessages(migration.workspace);
        }
        await second.run();
        const check = async (): Promise<void> => {
          for (const { id } of both.workspace.people) {
            const extra = subtract(await both.read(id), await second.read(id));
            assert.deepEqual(
              extra.filter((text) => text.startsWith('new-')),
              [],
              id,
            );
          }
        };
        const run = (writesMax: number): Promise<string> =>
          both.run({ writesMax }).catch((error: Error) => {
            if (!error.message.includes('--unclear-access')) throw error;
            return both.run({ writesMax, unclearAccess: 'remove' });
          });
        await run(seed % 10).catch(ignoreInterruption);
        await check();
        const report = await run(Infinity);
        await check();
        if (!report.includes('the name of a different, earlier channel'))
          assert.deepEqual(subtract(await second.read('ann'), await both.read('ann')), []);
        assert.ok((await both.read('ann')).has('new-general'));
      });

  it('replaces a removed owner, keeps message times, and lets a leaver rejoin a public channel', async () => {
    const { migration, sees, chats } = await startTrial();
    for (const id of ['hr', 'plans']) change(chats, id, { members: ['ann'] });
    assert.match(await migration.run(), /omits \(removed\): .*hr: w\d+-bob/);
    assert.equal(await sees('bob', 'new-hr'), false);
    assert.equal(await migration.getRole('ann', 'hr'), 'owner');
    const { lastMessage } = await migration.call('ann', 'GET', migration.getPath('hr'));
    assert.equal((lastMessage as Json)['timeMs'], NEW_MS);
    assert.equal(await migration.getRole('cid', 'plans'), undefined);
    await migration.call('cid', 'POST', `${migration.getPath('plans', 'channels')}:join`, {});
    assert.doesNotMatch(await migration.run(), /omits/);
    assert.equal(await migration.getRole('cid', 'plans'), 'member');
  });

  it('keeps the members, roles and visibility that people chose in Parley', async () => {
    const { migration, sees } = await startTrial();
    const path = migration.getPath('hr');
    const [cid, dan] = [migration.getUser('cid').userId, migration.getUser('dan').userId];
    await migration.call('bob', 'POST', `${path}/members`, { userIds: [dan] });
    await migration.call('bob', 'PATCH', `${path}/members/${cid}`, { role: 'admin' });
    assert.match(await migration.run(), /added in Parley\): .*dan/);
    assert.ok(await sees('dan', 'new-hr'));
    assert.equal(await migration.getRole('cid', 'hr'), 'admin');
    await migration.call('bob', 'PATCH', path, { channel: true });
    assert.match(await migration.run(), /made public in Parley/);
    assert.equal((await migration.call('ann', 'GET', path))['channel'], true);
  });

  for (const unclearAccess of ['keep', 'remove'] as const)
    it(`stops for someone who joined a channel that is now private, and can ${unclearAccess} them`, async () => {
      const { migration, sees, chats } = await startTrial();
      await migration.call('dan', 'POST', `${migration.getPath('plans', 'channels')}:join`, {});
      change(chats, 'plans', { kind: 'private' });
      await assert.rejects(migration.run(), /plans: w\d+-dan \(members who joined/);
      assert.equal(await sees('ann', 'new-general'), false);
      assert.ok(await sees('bob', 'old-plans'));
      await assert.rejects(migration.run({ unclearAccess, writesMax: 1 }), /interrupted/);
      await migration.run({ unclearAccess });
      assert.equal(await sees('dan', 'new-plans'), unclearAccess === 'keep');
      assert.equal(await sees('bob', 'new-plans'), false);
    });

  it('disables a new guest, but not the guests whom the operator enabled', async () => {
    const migration = new Migration(server, 'slack');
    const { people, prefix } = migration.workspace;
    const isDisabled = (id: string) =>
      migration.callAdmin(
        async (admin) => (await admin.getUser({ user: `${prefix}-${id}` })).disableTimeMs > 0,
      );
    change(people, 'bob', { state: 'guest' });
    change(people, 'dan', { state: 'deactivated' });
    await migration.run({ enableGuests: true });
    await migration.callAdmin((admin) => admin.enableUser({ user: `${prefix}-dan` }));
    change(people, 'cid', { state: 'guest' });
    await migration.run();
    assert.deepEqual(await Promise.all(['bob', 'cid', 'dan'].map(isDisabled)), [
      false,
      true,
      false,
    ]);
    assert.equal(await migration.getRole('cid', 'hr'), 'guest');
  });

  it('disables someone who has left the Mattermost team', async () => {
    const { migration, people, sees } = await startTrial('mattermost');
    change(people, 'bob', { state: 'teamless' });
    await migration.run();
    assert.deepEqual(
      [await sees('bob', 'new-general'), await sees('cid', 'new-general')],
      [false, true],
    );
  });

  it('stops for an erased person who was in no group', async () => {
    const migration = new Migration(server, 'parley');
    const { people } = migration.workspace;
    people.push({ id: 'eve', username: 'eve', state: 'active' });
    await migration.run();
    change(people, 'eve', { state: 'erased' });
    await assert.rejects(migration.run(), /eve \(active accounts of people whom/);
    await migration.run({ unclearAccess: 'remove' });
    assert.equal((await migration.read('eve')).size, 0);
  });

  describe('when someone takes the username of an erased person', () => {
    const REUSED = /w\d+-dan \(people with the username of/;

    function replaceDan({ people, chats }: Workspace, fields: Partial<Person> = {}): void {
      change(people, 'dan', { state: 'erased' });
      people.push({ id: 'eve', username: 'dan', state: 'active', ...fields });
      change(chats, 'hr', { members: ['ann', 'bob', 'cid', 'eve'] });
    }

    for (const format of ['slack', 'parley'] as const)
      it(`stops, and can separate the two even after an interruption (${format})`, async () => {
        const { migration, sees } = await startTrial(format);
        replaceDan(migration.workspace);
        await assert.rejects(migration.run(), REUSED);
        await assert.rejects(
          migration.run({ unclearAccess: 'remove', writesMax: 1 }),
          /interrupted/,
        );
        await migration.run({ unclearAccess: 'remove' });
        assert.equal((await migration.read('dan')).size, 0);
        assert.deepEqual(
          [await sees('eve', 'new-hr'), await sees('eve', 'old-pair')],
          [true, false],
        );
        await migration.run();
      });

    it('gives them the account if the operator keeps it', async () => {
      const { migration, sees } = await startTrial('parley');
      replaceDan(migration.workspace);
      await migration.run({ unclearAccess: 'keep' });
      assert.deepEqual([await sees('dan', 'new-hr'), await sees('dan', 'old-pair')], [true, true]);
    });

    it('gives the account to an admin who chose the new person as themselves', async () => {
      const { migration, sees } = await startTrial('parley');
      replaceDan(migration.workspace);
      await migration.run({ unclearAccess: 'remove', ownKey: 'eve' });
      assert.ok(await sees('dan', 'new-hr'));
    });

    for (const [existing, state] of [
      ['new', 'active'],
      ['same', 'deactivated'],
    ] as const)
      it(`asks about the erased person’s account without a merge (${existing}, ${state})`, async () => {
        const { migration } = await startTrial('parley');
        replaceDan(migration.workspace, { state });
        await assert.rejects(migration.run({ existing }), /w\d+-dan \(active accounts of people/);
      });

    describe('without a named source', () => {
      // The console's test also uses the default source.
      const other = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off', PARLEY_SHARDS: '1' } });
      before(() => other.start({}, 120_000));
      after(() => other.remove());

      it('merges the people of two Slack workspaces, each time', async () => {
        const migration = new Migration(other, 'slack');
        await migration.run({ source: 'slack' });
        replaceDan(migration.workspace);
        addNewMessages(migration.workspace);
        for (let run = 0; run < 2; run++) await migration.run({ source: 'slack' });
        assert.ok((await migration.read('dan')).has('new-hr'));
      });

      it('stops in Parley’s format, even if only the groups show the earlier import', async () => {
        const migration = new Migration(other, 'parley');
        for (const id of ['ann', 'bob', 'cid'])
          await new RestUser(other.url, `${migration.workspace.prefix}-${id}`).signUp();
        await migration.run({ source: 'parley' });
        replaceDan(migration.workspace);
        await assert.rejects(migration.run({ source: 'parley' }), REUSED);
      });
    });

    it('still merges the accounts of another source, each time', async () => {
      const { migration, sees, prefix } = await startTrial('parley');
      const source = `parley ${prefix} other`;
      await migration.run({ source });
      await migration.run({ source });
      assert.ok(await sees('dan', 'new-pair'));
    });
  });

  for (const format of HISTORY_KINDS)
    it(`does not merge a person with an account that the same import created (${format})`, async () => {
      const migration = new Migration(server, format);
      change(migration.workspace.people, 'bob', { username: 'dán' });
      for (let run = 0; run < 2; run++) {
        await migration.run();
        const [bob, dan] = [await migration.read('bob'), await migration.read('dan')];
        assert.deepEqual([bob.has('old-hr'), bob.has('old-pair')], [true, false]);
        assert.deepEqual([dan.has('old-hr'), dan.has('old-pair')], [false, true]);
      }
    });

  it('reports an active person whose account stays disabled', async () => {
    const migration = new Migration(server, 'parley');
    change(migration.workspace.people, 'bob', { state: 'deactivated' });
    await migration.run();
    change(migration.workspace.people, 'bob', { state: 'active' });
    assert.match(await migration.run(), /disabled or erased here.*: w\d+-bob$/m);
  });

  it('stops for a deactivated admin, a missing member list and an older export', async () => {
    const { migration, people, chats, prefix } = await startTrial();
    await migration.run();
    await migration.callAdmin((admin) =>
      admin.setUserRole({ user: `${prefix}-dan`, role: 'admin' }),
    );
    change(people, 'dan', { state: 'deactivated' });
    await assert.rejects(migration.run(), /dan \(admin accounts/);
    change(chats, 'hr', { members: [] });
    await assert.rejects(migration.run(), /lists no members/);
    change(chats, 'hr', { members: ['ann'] });
    for (const { messages } of chats) messages.pop();
    await assert.rejects(migration.run(), /older than an earlier one/);
  });

  it('does not give a channel’s history to the members of another that took its name', async () => {
    const { migration, sees, chats } = await startTrial('mattermost');
    const messages = [{ text: 'new-other', timeMs: NEW_MS }];
    change(chats, 'hr', { members: ['ann', 'dan'], messages });
    await assert.rejects(migration.run(), /none of their earlier messages/);
    assert.match(await migration.run({ unclearAccess: 'remove' }), /rename them/);
    assert.deepEqual([await sees('dan', 'old-hr'), await sees('bob', 'new-other')], [false, false]);
  });

  it('narrows the group of a deactivated creator who had an account before the import', async () => {
    const migration = new Migration(server, 'slack');
    await new RestUser(server.url, `${migration.workspace.prefix}-bob`).signUp();
    await migration.run();
    change(migration.workspace.people, 'bob', { state: 'deactivated' });
    addNewMessages(migration.workspace);
    assert.match(await migration.run(), /created in Parley\): w\d+-bob/);
    assert.match(
      JSON.stringify(await migration.call('ann', 'GET', migration.getPath('hr'))),
      /new-hr/,
    );
    const readable = await migration.read('bob');
    assert.deepEqual([readable.has('new-hr'), readable.has('new-general')], [false, true]);
  });

  for (const timeMs of [NEW_MS, NEW_MS - 1000, NEW_MS - 49_000])
    it(`stops before it adds a message from before an imported member’s history (${timeMs})`, async () => {
      const migration = new Migration(server, 'parley');
      const { chats } = migration.workspace;
      const messages = [{ id: 'old', text: 'old-hr', timeMs: NEW_MS - 1000 }];
      change(chats, 'hr', { returned: ['cid'], messages });
      await migration.run();
      messages.push({ id: 'new', text: 'new-hr', timeMs });
      await assert.rejects(migration.run(), /hr: w\d+-cid \(members whose history starts later/);
      await migration.run({ unclearAccess: 'remove' });
      assert.ok((await migration.read('bob')).has('new-hr'));
      assert.equal((await migration.read('cid')).has('new-hr'), false);
    });

  for (const count of [300, 1200])
    it(`keeps such a member if all ${count} earlier messages are already imported or deleted`, async () => {
      const migration = new Migration(server, 'parley');
      const messages = Array.from({ length: count }, (_, i) => ({
        text: `old-${i}`,
        timeMs: NEW_MS - count + i,
      }));
      change(migration.workspace.chats, 'hr', { returned: ['cid'], messages });
      await migration.run();
      const path = `${migration.getPath('hr')}/messages`;
      await migration.call('ann', 'DELETE', `${path}/${count - 10}`);
      // An export can list a message twice.
      messages.push(...messages.slice(-1), { text: 'new-hr', timeMs: NEW_MS + 2000 });
      await migration.run();
      assert.deepEqual(
        [...(await migration.read('cid'))].filter((text) => /\d|hr/.test(text)),
        ['new-hr'],
      );
    });

  it('applies a stricter history setting', async () => {
    const { migration, sees, chats } = await startTrial('parley');
    change(chats, 'hr', { isStrict: true });
    await migration.run();
    const userIds = [migration.getUser('dan').userId];
    await migration.call('bob', 'POST', `${migration.getPath('hr')}/members`, { userIds });
    assert.equal(await sees('dan', 'new-hr'), false);
  });

  it('lists the differences in the console’s dry run, and asks about unclear ones', async () => {
    const migration = new Migration(server, 'slack');
    const { workspace } = migration;
    const operator = await new RestUser(server.url, 'operator').signUp();
    await migration.callAdmin((admin) => admin.setUserRole({ user: 'operator', role: 'admin' }));
    const client = new ImportJobClient(operator, server.url);
    const check = async () => client.check(await createZip(exportWorkspace('slack', workspace)));
    const start = async (jobId: string, unclearAccess = '') => {
      await client.call('StartImportJob', { jobId, ownKey: 'bob', unclearAccess });
      return client.waitUntilIdle();
    };
    await start((await check()).jobId);
    const cid = await migration.callAdmin((admin) =>
      migration.signIn(admin, `${workspace.prefix}-cid`),
    );
    change(workspace.chats, 'hr', { members: ['ann', 'bob'] });
    change(workspace.people, 'dan', { state: 'deactivated' });
    addNewMessages(workspace);
    const { jobId, summary } = await check();
    assert.match(JSON.stringify(summary), /hr: w\d+-cid/);
    assert.doesNotMatch(JSON.stringify(summary), /operator|unclear/);
    await client.call('SetUserRole', { user: `${workspace.prefix}-dan`, role: 'admin' });
    assert.match((await start(jobId)).error ?? '', /dan \(admin accounts[^-]*$/);
    assert.equal((await client.attempt('StartImportJob', { jobId }))['status'], 400);
    assert.equal((await start(jobId, 'remove')).state, 'done');
    assert.match(JSON.stringify(await operator.request('GET', '/v1/conversations')), /new-hr/);
    const listed = JSON.stringify(await cid.request('GET', '/v1/conversations'));
    assert.deepEqual([listed.includes('new-plans'), listed.includes('new-hr')], [true, false]);
  });
});
