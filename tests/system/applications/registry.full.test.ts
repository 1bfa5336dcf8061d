// @covers services/accounts/applications admin/application-service.ts services/backend/cleanup/application-cleanup.ts cli/app-commands.ts
// @no-rerun
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { RevocationReport } from '../../../services/recovery/backup/restore/revocation-report.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { Database } from '../../../platform/database/database.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { PASSWORD, PostgresUnderTest } from '../../log-engines/postgres-under-test.ts';
import { Backend } from '../server-api/backend.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));
const SECRET = 'a shared secret of at least 32 characters';
const JWT = {
  issuer: 'https://shop.example/auth/v1',
  audience: 'chat',
  secret: SECRET,
  claims: 'aal=aal2',
};
const PATIENT = { timeoutMs: 90_000 };

const send = (user: TestUser, conversation: string, body = 'hello') =>
  user.request(`POST /v1/conversations/${conversation}/messages`, {
    clientMessageId: randomUUID(),
    body: { message: { text: { body } } },
  });
const canSend = async (user: TestUser, conversation: string, body?: string) =>
  (await send(user, conversation, body)).status < 300;
const read = async (user: TestUser, conversation: string) =>
  JSON.stringify(await user.request(`GET /v1/conversations/${conversation}/messages`));

async function createGroup({ backend }: TestApplication, key: string, ...users: TestUser[]) {
  const members = users.map(({ userId }) => ({ user: `parley:${userId}` }));
  return String(
    (await backend.call(`PUT conversations/${key}`, { name: key, members }))['conversationId'],
  );
}

describe('managing applications', () => {
  let postgres: PostgresUnderTest;
  let url: string;
  let f: ApplicationsFixture;
  let agent: TestUser;

  async function parley(...args: string[]): Promise<string> {
    const env = { ...CLEAN_ENV, ...f.server.settings };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [PARLEY, ...args], {
      env,
    });
    return stdout || stderr;
  }

  async function exportAll(...args: string[]): Promise<string> {
    const path = join(f.server.root, `${randomUUID()}.zip`);
    await parley('export', ...args, '--output', path);
    const archive = await openArchive(path, () => undefined);
    let text = '';
    for (const name of archive.files.keys()) text += await readText(await archive.open(name));
    archive.close();
    return text;
  }

  const getAdvice = async () => {
    const { checks } = await f.admin.checkHealth({});
    const { notes, troubles } = checks.find(({ name }) => name === 'system') ?? assert.fail();
    assert.doesNotMatch(JSON.stringify(troubles), /application/);
    return notes.join('\n');
  };
  const waitForErasure = () =>
    waitFor(
      async () =>
        (await f.admin.listApplications({})).applications.every(
          ({ state }) => state !== 'deleting',
        ),
      'the erasure',
      PATIENT,
    );
  const waitForDismissal = (name: string) =>
    waitFor(
      async () => !(await f.admin.getApplication({ name })).removingStaff,
      'the dismissal',
      PATIENT,
    );

  before(async () => {
    postgres = await PostgresUnderTest.createPrimary();
    url = `postgres://parley:${encodeURIComponent(PASSWORD)}@127.0.0.1:${postgres.port}/postgres?sslmode=disable`;
    f = await ApplicationsFixture.start({
      PARLEY_POSTGRES_URL: url,
      PARLEY_WEBHOOK_PRIVATE: 'off',
    });
    agent = await f.createStaff('agent');
  });
  after(async () => {
    await f.stop();
    await postgres.remove();
  });

  it('creates one application for concurrent retries, and rejects unsafe requests', async () => {
    const results = await Promise.all(
      [1, 2, 3].map(() => f.admin.createApplication({ name: 'acme' })),
    );
    assert.equal(new Set(results.map(({ application }) => application?.number)).size, 1);
    assert.equal(results.filter(({ changed }) => changed).length, 1);
    for (const name of ['', 'default', 'Acme', 'a\0', 'a'.repeat(65)])
      await assert.rejects(f.admin.createApplication({ name }), /BAD_FIELD/);
    await assert.rejects(f.admin.deleteApplication({ name: 'default' }), /cannot be deleted/);
    for (const [application, scope] of [
      ['acme', 'admin'],
      ['acme', 'edge'],
      ['', 'server'],
      ['nope', 'server'],
    ] as const)
      await assert.rejects(
        f.admin.createToken({ name: 'x', application, scopes: [scope] }),
        /BAD_FIELD/,
      );
    const first = await f.admin.listApplications({ limit: 1 });
    const second = await f.admin.listApplications({ after: first.applications[0]?.key });
    assert.deepEqual(
      [...first.applications, ...second.applications].map(({ name }) => name),
      ['acme', 'default'],
    );
    assert.match(
      JSON.stringify(await f.admin.listAudit({ about: 'acme' })),
      /admin.create-application/,
    );
  });

  it('works from the command line', async () => {
    await parley('app', 'create', 'cli');
    const token = (await parley('token', 'create', '--app', 'cli')).trim();
    assert.match(token, /^pst_app_/);
    assert.match(await parley('token', 'list'), /server {2}cli {2}\(app cli\)/);
    assert.equal(await parley('app', 'admit', 'cli', 'agent'), `parley:${agent.userId}\n`);
    const path = join(f.server.root, 'settings.json');
    writeFileSync(
      path,
      '{"policy":{"grants":[{"role":"*","conversationType":"order","permissions":["call"]}]}}',
    );
    assert.match(
      await parley('app', 'update', 'cli', '--settings', path, '--requests-per-minute', '600'),
      /type order: call\nDisabled +none\nStaff +agent[^]*600 requests/,
    );
    assert.match(await parley('app', 'dismiss', 'cli', 'agent'), /is dismissed/);
    await assert.rejects(parley('app', 'delete', 'cli'), /add --yes/);
    assert.equal((await new Backend(f.server.url, token).call('GET application'))['name'], 'cli');
  });

  it('lets a backend change only its own settings, and never reveals secrets', async () => {
    const { backend } = await f.createApplication('acme');
    const { etag } = await backend.call<{ etag: string }>('GET application');
    const change = () => backend.request('PATCH application', { jwt: JWT }, { 'if-match': etag });
    const results = await Promise.all([change(), change()]);
    assert.deepEqual(
      new Set(results.map(({ json }) => json.reason)),
      new Set([undefined, 'VERSION_CONFLICT']),
    );
    const stored = await backend.call('GET application');
    assert.partialDeepStrictEqual(stored['jwt'], { claims: 'aal=aal2,client_id!=*' });
    assert.deepEqual(await backend.call('PATCH application', { jwt: stored['jwt'] }), stored);
    const database = new Database({ target: { url }, poolMax: 1 });
    const rows = await database.session((session) =>
      session.run(`select encode(encrypted, 'escape') from applications`),
    );
    await database.stop();
    assert.ok(
      !JSON.stringify([results, stored, rows, await f.admin.listAudit({})]).includes(SECRET),
    );
    const own = f.server.url.replace('http', 'https');
    for (const [body, expected] of [
      [{ staff: [] }, /staff/],
      [{ requestsPerMinute: 1 }, /requestsPerMinute/],
      [{ jwt: { ...JWT, claim: 'aal=aal2' } }, /claim/],
      [{ jwt: { ...JWT, claims: '' } }, /aal=aal2 .* aal=aal1,aal=aal2/],
      [
        { policy: { grants: [{ role: '*', conversationType: '*', permissions: ['fly'] }] } },
        /"fly"/,
      ],
      [{ sendHook: { url: own, secret: `whsec_${btoa(SECRET)}` } }, /private network/],
      [{ jwt: { ...JWT, secret: '', jwksUrl: own } }, /private network/],
    ] as const)
      assert.match((await backend.request('PATCH application', body)).json.message ?? '', expected);
    await assert.rejects(f.createApplication('rival', { jwt: JWT }), /accepts the same JWTs/);
  });

  it('does not advise tightening the built-in application', async () => {
    await (await f.openBuiltIn()).signIn('customer');
    assert.doesNotMatch(await getAdvice(), /tighten|JWT/);
    await parley('app', 'tighten', '--yes');
    assert.doesNotMatch(await getAdvice(), /tighten/);
  });

  it('removes dismissed staff from the conversations of that application only', async () => {
    const [shop, builtIn] = [await f.createApplication('shop'), await f.openBuiltIn()];
    const buyer = await shop.signIn('buyer');
    await assert.rejects(builtIn.admit(buyer), /user of an application/);
    await Promise.all([shop.admit(agent), builtIn.admit(agent)]);
    const group = await createGroup(shop, 'order', buyer, agent);
    const closed = await createGroup(shop, 'closed', buyer, agent);
    await shop.backend.call('POST conversations/closed/close', {});
    const users = ['buyer', `parley:${agent.userId}`];
    const direct = String(
      (await shop.backend.call('POST conversations:direct', { users }))['conversationId'],
    );
    const other = await createGroup(builtIn, 'order', agent);
    const workspace = `direct:${(await f.createStaff('colleague')).userId}`;
    const probe = () =>
      Promise.all([group, closed, direct, other, workspace].map((id) => canSend(agent, id)));
    assert.deepEqual(await probe(), [true, false, true, true, true]);
    await f.admin.dismissStaff({ name: 'shop', user: 'agent' });
    await waitForDismissal('shop');
    await shop.backend.call('POST conversations/closed/reopen', {});
    assert.deepEqual(await probe(), [false, false, false, true, true]);
    for (const id of [group, direct]) {
      assert.match(await read(buyer, id), /hello/);
      assert.match(await read(agent, id), /NOT_A_MEMBER/);
    }
    await f.admin.dismissStaff({ name: 'default', user: 'agent' });
    await waitForDismissal('default');
    assert.deepEqual(await probe(), [false, false, false, false, true]);
  });

  it('ends access on deletion, and finishes the erasure after a kill, except under holds', async () => {
    const [gone, kept] = [await f.createApplication('gone'), await f.createApplication('kept')];
    const [ann, suspect, bystander] = [
      await gone.signIn('ann'),
      await gone.signIn('suspect'),
      await kept.signIn('ann'),
    ];
    await gone.admit(agent);
    const [plain, held] = [
      await createGroup(gone, 'plain', ann, agent),
      await createGroup(gone, 'held', agent),
    ];
    assert.ok(await canSend(ann, plain, 'erase me'));
    assert.ok(await canSend(agent, held, 'held conversation'));
    assert.ok(await canSend(suspect, await createGroup(gone, 'own', suspect, agent), 'held user'));
    assert.ok(await canSend(bystander, await createGroup(kept, 'plain', bystander), 'keep me'));
    for (const id of [held, suspect.userId]) await f.admin.addHold({ of: id, reason: 'case 1' });
    await f.admin.deleteApplication({ name: 'gone' });
    assert.equal((await gone.backend.request('GET users/ann')).status, 401);
    assert.equal(await canSend(ann, plain), false);
    await f.server.kill();
    await f.server.start({}, PATIENT.timeoutMs);
    const reused = await f.createApplication('gone');
    assert.equal((await reused.backend.request('GET users/ann')).json.reason, 'USER_UNKNOWN');
    await waitForErasure();
    assert.equal(
      (await ann.request('POST /v1/auth/refresh', { refreshToken: ann.refreshToken })).status,
      401,
    );
    await waitFor(
      async () => (await f.admin.getErasure({ user: ann.userId })).state === 'resting',
      'the user',
      PATIENT,
    );
    assert.doesNotMatch(await read(agent, plain), /erase me/);
    const exported = await exportAll('--everything', '--held');
    assert.deepEqual(
      ['erase me', 'keep me', 'held conversation', 'held user'].map((text) =>
        exported.includes(text),
      ),
      [false, true, true, true],
    );
  });

  it('restores a deleted application, but not the memberships of dismissed staff', async () => {
    const [mistake, shop] = [
      await f.createApplication('mistake'),
      await f.createApplication('shop'),
    ];
    const ann = await mistake.signIn('ann');
    const group = await createGroup(mistake, 'order', ann);
    assert.ok(await canSend(ann, group, 'bring me back'));
    await shop.admit(agent);
    const support = await createGroup(shop, 'support', agent);
    const place = join(f.server.root, 'backups');
    await parley('backup', 'to', place);
    await f.admin.deleteApplication({ name: 'mistake' });
    await f.admin.dismissStaff({ name: 'shop', user: 'agent' });
    await f.createApplication('mistake');
    await Promise.all([waitForErasure(), waitForDismissal('shop')]);
    await f.server.stop();
    rmSync(f.server.dataDir, { recursive: true });
    const name = `mistake-${mistake.id}`;
    const { revocations } = JSON.parse(await parley('restore', place, '--dry-run', '--json')) as {
      revocations: RevocationReport;
    };
    const deletion = revocations.applied.find(({ kind }) => kind === 'application.deleted');
    const undo = ['--undo', deletion?.id ?? assert.fail()];
    assert.ok((await parley('restore', place, ...undo, '--json')).includes(name));
    await f.server.start({}, PATIENT.timeoutMs);
    // The deletion revoked the application's tokens, so undoing it makes them valid again.
    assert.equal((await mistake.backend.request('GET application')).status, 200);
    const returned = await (await f.createApplication(name)).signIn('ann');
    assert.match(await read(returned, group), /bring me back/);
    await waitFor(
      async () => (await send(agent, support)).status === 403,
      'the dismissal',
      PATIENT,
    );
  });

  it('serves its users on a node that starts during a database outage', async () => {
    const late = await f.createApplication('late');
    const ann = await late.signIn('ann');
    const group = await createGroup(late, 'order', ann);
    await f.server.stop();
    assert.ok(!readFileSync(join(f.server.dataDir, 'known-applications.json')).includes(SECRET));
    await postgres.kill();
    await f.server.start({}, PATIENT.timeoutMs);
    assert.ok(await canSend(ann, group));
  });
});
