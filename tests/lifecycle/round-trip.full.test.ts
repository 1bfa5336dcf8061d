// @covers services/import-export services/recovery/inventory services/team cli/export- cli/import- proto/parley/v1 tests/lifecycle
// @no-rerun
/** Exports a server that uses every feature, imports the file on a second server, and compares what users see. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openArchive } from '../../services/import-export/formats/archive.ts';
import { OMISSIONS } from '../../platform/service/export-omissions.ts';
import type { ReportEntry } from '../../services/import-export/import/import-report.ts';
import type { Json } from '../harness/users/rest-user.ts';
import { CURRENT_VERSION } from '../upgrade/versions.ts';
import { listDifferences } from './differences.ts';
import { ExportedView } from './exported-view.ts';
import { FeatureRunner } from './feature-runner.ts';
import { upload } from './features/files.ts';
import { Installation } from './installation.ts';
import { SETTINGS } from './lifecycle.ts';
import { OutsideServices } from './outside-services.ts';
import { PASSWORD, WAIT, World, type Caller, type Commit, type User } from './world.ts';

const DAY_MS = 86_400_000;
const READERS = ['ana', 'bob', 'cem', 'dan', 'busy', 'removed', 'sam'];

describe('an export that is imported on a second server', function () {
  this.timeout(600_000);
  const root = mkdtempSync(join(tmpdir(), 'parley-round-trip-'));
  const [archive, links] = [join(root, 'all.zip'), join(root, 'links.csv')];
  const outside = new OutsideServices();
  const users = new Map<string, User>();
  const worlds: World[] = [];
  let source: World;
  let target: World;
  let exportOutput = '';
  let leftOut: readonly ReportEntry[] = [];

  async function start(name: string, shards: number): Promise<World> {
    const installation = new Installation({
      root: join(root, name),
      layout: {
        version: CURRENT_VERSION,
        members: [{ id: 1, address: '' }],
        shards,
        isMigrated: false,
      },
      s3: undefined,
      allocatePort: findFreePort,
      settings: { ...SETTINGS, ...outside.settings, PARLEY_SHARDS: String(shards) },
    });
    const world = new World(installation, outside);
    worlds.push(world);
    await installation.start();
    return world;
  }

  async function runImport(...flags: string[]): Promise<readonly ReportEntry[]> {
    const { stdout, stderr } = await target.installation
      .getNode(0)
      .tryRun(['import', archive, '--json', ...flags]);
    assert.ok(stdout.startsWith('{'), stderr);
    return (JSON.parse(stdout) as { leftOut: ReportEntry[] }).leftOut;
  }

  async function assertSameViews(): Promise<void> {
    const differences: string[] = [];
    for (const name of READERS) {
      const expected = await new ExportedView(source, await source.logIn(name)).read();
      const actual = await new ExportedView(target, getUser(name)).read();
      differences.push(...listDifferences(expected, actual, {}, name));
    }
    assert.ok(differences.length === 0, differences.join('\n'));
  }

  const getUser = (name: string): User => users.get(name) ?? assert.fail(`${name} has no account`);

  before(async () => {
    await outside.start(findFreePort);
    [source, target] = await Promise.all([start('source', 2), start('target', 1)]);
    await source.setUp();
    const features = new FeatureRunner(source, {});
    await features.fill(true);
    await features.write();
    await fillTeamData(source);
    const exported = await source.installation
      .getNode(0)
      .tryRun(['export', '--everything', '--output', archive]);
    assert.equal(exported.code, 0, exported.stderr);
    exportOutput = exported.stderr;
    leftOut = await runImport('--links', links);
    for (const [link] of readFileSync(links, 'utf8').matchAll(/http[^\s,]+/g)) {
      const { username = '', invite: inviteCode } = Object.fromEntries(new URL(link).searchParams);
      if (READERS.includes(username))
        users.set(
          username,
          await target.authenticate('signup', { username, inviteCode, password: PASSWORD }),
        );
    }
  });

  after(async () => {
    await Promise.all([outside.stop(), ...worlds.map(({ installation }) => installation.close())]);
    rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  });

  it('prints what it omits, and fails to import only the applications', () => {
    for (const { what } of Object.values(OMISSIONS)) assert.ok(exportOutput.includes(what), what);
    assert.deepEqual(
      leftOut.filter(({ expected, what }) => !expected && !what.includes('of applications')),
      [],
    );
  });

  it('shows every user the same data, apart from the declared omissions', assertSameViews);

  it('changes nothing when the import is repeated', async () => {
    await runImport();
    await assertSameViews();
  });

  it('keeps removed and banned users out, and muted users silent', async () => {
    const id = await findConversation(target, getUser('ana'), 'deck');
    const join = `POST /v1/channels/${id}:join`;
    assert.match((await target.request(getUser('dan'), join, {})).text, /you were removed/);
    assert.match((await target.request(getUser('sam'), join, {})).text, /you are banned/);
    await assert.rejects(target.send(getUser('cem'), id, 'Hello'), /you are muted/);
    await target.call(getUser('busy'), join, {});
  });

  it('sends scheduled messages, and delivers reminders to the imported Reminders group', async () => {
    const ana = getUser('ana');
    const { items } = await target.call<{ items: Json[] }>(ana, 'GET /v1/scheduled');
    for (const { itemId } of items)
      await target.call(ana, `PATCH /v1/scheduled/${String(itemId)}`, { dueTimeMs: 1 });
    await waitForScheduled(target, ana);
    assert.equal(
      (await target.readTexts(ana, await findConversation(target, ana, 'Reminders'))).length,
      2,
    );
    assert.ok(
      (await target.readTexts(ana, await findConversation(target, ana, 'Later'))).includes(
        'Scheduled 1',
      ),
    );
  });

  it('names the author of a forwarded message in a user’s index.html, but not who was removed', async () => {
    const path = join(root, 'bob.zip');
    await source.installation.getNode(0).run('export', '--user', 'bob', '--output', path);
    const zip = await openArchive(path, (problem) => assert.fail(problem));
    let lines = '';
    for (const name of zip.files.keys())
      if (name.endsWith('.jsonl')) lines += await text(await zip.open(name));
    const page = await text(await zip.open('index.html'));
    zip.close();
    assert.match(
      page,
      /Forwarded from<\/span>(<span lang="\w+">[^<]+<\/span>)+ cem Ærø 🛶<\/small><\/p><p>The tide is out/,
    );
    assert.doesNotMatch(lines, /"(restrictions|followers|unfollowers)"/);
  });
});

/** Adds the data in which features refer to each other, which is what an import must translate. */
async function fillTeamData(world: World): Promise<void> {
  const { ana, bob, service } = world.shared;
  const [cem, dan, sam, busy] = [
    await world.signUp('cem'),
    await world.signUp('dan'),
    await world.logIn('sam'),
    await world.logIn('busy'),
  ];
  const deck = await world.createGroup('deck', { channel: true, members: [] });
  const path = `/v1/conversations/${deck}`;
  await world.call(ana, `PATCH ${path}?updateMask=description&updateMask=membersCanPin`, {
    description: 'First line\nSecond line',
    membersCanPin: false,
  });
  for (const user of [bob, cem, dan, busy])
    await world.call(user, `POST /v1/channels/${deck}:join`, {});
  const original = await world.send(cem, deck, 'The tide is out');
  const direct = await world.send(ana, `direct:${bob.userId}`, 'The tide is out', {
    forwardOf: original.messageId,
  });
  const entities = [
    { type: 'channel', offset: 0, length: 5, conversationId: deck },
    { type: 'mention', offset: 6, length: 4, userId: cem.userId },
  ];
  await world.send(bob, direct.conversationId, '', {
    text: { body: '#deck @cem https://example.com', entities },
    card: { url: 'https://example.com', title: 'Example', description: 'A page' },
    custom: { schema: 'com.example.tide/1', data: btoa('low') },
    fallback: 'Low tide',
  });
  const deleted = await world.send(ana, deck, 'A mistake');
  await world.send(dan, deck, 'Reply', { threadRoot: deleted.sequence });
  await world.send(cem, deck, 'Broadcast', { threadRoot: deleted.sequence, threadBroadcast: true });
  await world.call(ana, `DELETE ${path}/messages/${deleted.sequence}`);
  await world.call(bob, `PATCH ${path}/threads/${deleted.sequence}`, { following: true });
  await world.call(cem, `PATCH ${path}/threads/${deleted.sequence}`, { following: false });
  await world.call(bob, `PUT ${path}/messages/${original.sequence}/reactions/:harbour:`);
  await world.call(ana, `DELETE ${path}/members/${dan.userId}`);
  await world.call(busy, `DELETE ${path}/members/${busy.userId}`);
  const moderated = `/v1/server/conversations/parley:${deck}`;
  await world.call(service, `PUT ${moderated}/bans/parley:${sam.userId}`, {});
  await world.call(service, `PUT ${moderated}/mutes/parley:${cem.userId}`, {
    untilMs: Date.now() + DAY_MS,
  });
  await fillPersonalData(world, original, deleted.sequence);
  // An import can add its new accounts to a default channel, so every account is a member of this one.
  const { users } = await world.callAdmin<{ users: Json[] }>('ListUsers');
  const lobby = await world.createGroup('lobby', { channel: true });
  // The list includes application users, whom the server rejects.
  for (const { userId, disableTimeMs } of users)
    if (!disableTimeMs)
      await world.request(ana, `POST /v1/conversations/${lobby}/members`, { userIds: [userId] });
  // Ana cannot add a user whom she has blocked.
  await world.call(await world.logIn('sailor0'), `POST /v1/channels/${lobby}:join`, {});
  await world.call(ana, `POST /v1/channels/${lobby}:setDefault`, { isDefault: true });
}

async function fillPersonalData(
  world: World,
  { conversationId, sequence }: Commit,
  threadRoot: number,
): Promise<void> {
  const { ana, bob } = world.shared;
  const peer = await world.signUp('newcomer');
  const folder = randomUUID();
  for (const [kind, key, value] of [
    ['draft', conversationId, '{"text":"Unsent"}'],
    ['draft', `${conversationId}/${threadRoot}`, '{"text":"Unsent reply"}'],
    ['saved', `${conversationId}/${sequence}`, '{"timeMs":1}'],
    ['unread', conversationId, '{"from":1,"through":1,"count":1}'],
    ['folder', folder, '{"name":"Work","position":1}'],
    ['folderItem', conversationId, folder],
  ])
    await world.call(bob, 'POST /v1/user-data', { kind, key, value });
  const schedule = (user: Caller, item: object): Promise<unknown> =>
    world.call(user, 'POST /v1/scheduled', { requestId: randomUUID(), conversationId, ...item });
  const attachment = {
    mediaId: await upload(world, bob, Buffer.from('Plan')),
    name: 'plan.txt',
    mimeType: 'text/plain',
  };
  const message = { text: { body: 'Tomorrow' }, threadRoot, attachments: [attachment] };
  await schedule(bob, { message, dueTimeMs: Date.now() + DAY_MS });
  const first = { conversationId: `direct:${peer.userId}`, message: { text: { body: 'Welcome' } } };
  await schedule(bob, { ...first, dueTimeMs: Date.now() + DAY_MS });
  await schedule(ana, { sequence, dueTimeMs: 1 });
  await waitFor(
    async () =>
      (await listConversations(world, ana)).some(
        ({ name, lastMessage }) =>
          name === 'Reminders' && JSON.stringify(lastMessage ?? '').includes('reminder'),
      ),
    'the reminder',
    WAIT,
  );
}

async function listConversations(world: World, user: Caller): Promise<Json[]> {
  return (await world.call<{ conversations: Json[] }>(user, 'GET /v1/conversations?pageSize=200'))
    .conversations;
}

async function findConversation(world: World, user: Caller, wanted: string): Promise<string> {
  const found = (await listConversations(world, user)).filter(({ name }) => name === wanted);
  assert.equal(found.length, 1, `conversations named ${wanted}`);
  return String(found[0]?.['conversationId']);
}

async function waitForScheduled(world: World, user: Caller): Promise<void> {
  await waitFor(
    async () => !(await world.call(user, 'GET /v1/scheduled'))['items'],
    'the scheduled items',
    WAIT,
  );
}
