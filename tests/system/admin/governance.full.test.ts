// @gate
// @no-rerun
/** Tests administering a running server over HTTP with an account or a token, and checks the resulting audit log entries. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { AdminService } from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { execParley } from '../../harness/cli.ts';

const PASSWORD = 'correct horse';
const PAGE = 'https://console.example';

interface JsonResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly json: Readonly<Record<string, unknown>>;
}

/** Returns an access token's subject. */
function getTokenSubject(token: string): string {
  const [, claims = ''] = token.split('.');
  return (JSON.parse(Buffer.from(claims, 'base64url').toString()) as { sub: string }).sub;
}

describe('the operator API over HTTP and the audit log', () => {
  const server = new ServerUnderTest({
    env: { PARLEY_ALLOWED_ORIGINS: PAGE, PARLEY_REQUEST_RATE: '1000' },
  });
  let ana = '';
  let bob = '';
  let cid = '';

  before(async () => {
    await server.start();
    ana = await enter('signup', 'ana');
    bob = await enter('signup', 'bob');
    cid = await enter('signup', 'cid');
    await parley('user', 'role', 'ana', 'admin');
  });
  after(() => server.remove());

  async function parley(...args: string[]): Promise<string> {
    const env = { ...CLEAN_ENV, ...server.settings };
    const { stdout } = await execParley(args, { env });
    return stdout.trim();
  }

  async function post(path: string, body: object, headers = {}): Promise<JsonResponse> {
    const response = await fetch(`${server.url}${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
    });
    const { status, headers: received } = response;
    return { status, headers: received, json: (await response.json()) as JsonResponse['json'] };
  }

  async function enter(how: 'signup' | 'login', username: string): Promise<string> {
    const { json } = await post(`/v1/auth/${how}`, { username, password: PASSWORD });
    return (json['tokens'] as { accessToken: string }).accessToken;
  }

  const callAdmin = (
    method: string,
    token: string,
    body = {},
    headers = {},
  ): Promise<JsonResponse> =>
    post(`/parley.admin.v1.AdminService/${method}`, body, {
      ...(token === '' ? {} : { authorization: `Bearer ${token}` }),
      ...headers,
    });

  /** Returns the reason why ana's request is rejected, or undefined if it is allowed. */
  async function refused(path: string, body?: object): Promise<unknown> {
    const headers = { authorization: `Bearer ${ana}`, 'content-type': 'application/json' };
    const init = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${server.url}/v1/${path}`, { headers, ...init });
    return ((await response.json()) as { reason?: string }).reason;
  }

  /** Creates a group of three. */
  const newGroup = (): Promise<unknown> => {
    const members = [bob, cid].map(getTokenSubject);
    return refused('conversations', { requestId: randomUUID(), name: 'Crew', members });
  };

  it('rejects anonymous callers, non-admins and tokens without the scope on every method', async () => {
    const weak = await parley('token', 'create', '--name', 'weak', '--scope', 'chat');
    for (const { name } of AdminService.methods) {
      const reasons = await Promise.all(
        ['', 'pst_nonsense', bob, weak].map(
          async (token) => (await callAdmin(name, token)).json['reason'],
        ),
      );
      assert.deepEqual(
        reasons,
        ['TOKEN_INVALID', 'TOKEN_INVALID', 'ROLE_REQUIRED', 'SCOPE_REQUIRED'],
        name,
      );
    }
  });

  it('gives admins and scoped tokens the same results as the commands, from allowed origins', async () => {
    const token = await parley('token', 'create', '--name', 'ci', '--scope', 'admin');
    for (const who of [ana, token]) {
      const { status, headers, json } = await callAdmin(
        'ListUsers',
        who,
        { search: 'bo' },
        { origin: PAGE },
      );
      const [found] = json['users'] as { username: string }[];
      assert.deepEqual([status, found?.username], [200, 'bob']);
      assert.equal(headers.get('access-control-allow-origin'), PAGE);
      assert.match(headers.get('ratelimit-policy') ?? '', /q=1000/);
    }
    const foreign = await callAdmin('ListUsers', ana, {}, { origin: 'https://elsewhere.example' });
    assert.equal(foreign.json['reason'], 'ORIGIN_DENIED');
    const odd = await callAdmin('ListUsers', ana, { nobody: 1 });
    assert.equal(odd.json['reason'], 'UNKNOWN_FIELD');
    const me = await fetch(`${server.url}/v1/users/me`, {
      headers: { authorization: `Bearer ${ana}` },
    });
    assert.equal(((await me.json()) as { role?: string }).role, 'admin');
  });

  it('rejects a former admin immediately', async () => {
    const { json } = await callAdmin('SetUserRole', ana, { user: 'bob', role: 'admin' });
    assert.equal(json['changed'], true);
    assert.equal((await callAdmin('GetStatus', bob)).status, 200);
    await callAdmin('SetUserRole', ana, { user: 'bob', role: 'none' });
    assert.equal((await callAdmin('GetStatus', bob)).json['reason'], 'ROLE_REQUIRED');
  });

  it('records who performed each action and proves that the log was not altered', async () => {
    await post('/v1/auth/login', { username: 'bob', password: 'a wrong one' });
    await callAdmin('DisableUser', ana, { user: 'bob' });
    await parley('user', 'enable', 'bob');
    const list = async (filters: object): Promise<string[]> => {
      const { json } = await callAdmin('ListAudit', ana, filters);
      const entries = json['entries'] as Record<string, string>[];
      return entries.map(({ act, outcome, byName = '' }) => `${act} ${outcome} ${byName}`.trim());
    };
    // An action's outcome is logged after its response is sent.
    const isNoted = async (): Promise<boolean> =>
      (await list({ act: 'admin.enable-user' })).includes('admin.enable-user done');
    await waitFor(isNoted, 'the end of the last act');
    const sinceTimeMs = Date.now() - 300_000;
    assert.deepEqual(await list({ about: 'bob', sinceTimeMs, limit: 3 }), [
      'admin.enable-user done',
      'admin.disable-user done ana',
      'sign-in.failed LOGIN_FAILED',
    ]);
    const disabled = { by: 'ana', act: 'admin.disable-user' };
    assert.deepEqual(await list(disabled), ['admin.disable-user done ana']);
    assert.deepEqual(await list({ by: 'ci' }), ['admin.list-users done ci']);
    const csv = await parley('audit', 'export', '--act', 'sign-in.failed');
    assert.match(csv, /^\ufeff?"time \(UTC\)","act".*\r\n"20.*","sign-in.failed","LOGIN_FAILED"/);
    const lines = (await parley('audit', 'export', '--format', 'jsonl')).split('\n');
    assert.ok(lines.length > 20);
    assert.equal((JSON.parse(lines.at(-1) ?? '') as { act: string }).act, 'settings.started');
    const hash = await parley('audit', 'verify');
    assert.match(hash, /^[0-9a-f]{32}$/);
    assert.match(await parley('audit', 'verify', '--holds', hash), /^[0-9a-f]{32}$/);
    await assert.rejects(
      parley('audit', 'verify', '--holds', hash.replaceAll(/./g, '0')),
      /no longer exists/,
    );
  });

  it('applies valid settings immediately under traffic, and reports all invalid ones together without applying any', async () => {
    const set = (...wanted: string[]): Promise<JsonResponse> =>
      callAdmin('SetSettings', ana, { set: wanted });
    const wrong = await set('PARLEY_SIGNUP=maybe', 'PARLEY_GROUP_MEMBERS_MAX=1');
    assert.match(String(wrong.json['message']), /SIGNUP: "maybe".*\n.*MEMBERS_MAX: "1"/);
    assert.equal(await newGroup(), undefined);
    await set('signup=closed', 'features-off=edit,search', 'group-members-max=2');
    const closed = await post('/v1/auth/signup', { username: 'eve', password: PASSWORD });
    assert.equal(closed.json['reason'], 'SIGNUP_CLOSED');
    const meta = (await (await fetch(`${server.url}/v1/meta`)).json()) as { features: string[] };
    assert.ok(!meta.features.includes('edit') && !meta.features.includes('search'));
    assert.equal(await refused('search/messages?query=tide'), 'FEATURE_DISABLED');
    await waitFor(async () => (await newGroup()) === 'GROUP_FULL', 'groups have two members');
    await server.stop();
    await server.start();
    const table = await parley('settings', 'list');
    assert.match(table, /PARLEY_SIGNUP +set 20.* closed\n/);
    assert.match(table, /PARLEY_REQUEST_RATE +environment +1000 requests\/min\n/);
    await parley('settings', 'unset', 'signup', 'features-off', 'group-members-max');
    assert.equal(
      (await post('/v1/auth/signup', { username: 'eve', password: PASSWORD })).status,
      201,
    );
    await waitFor(
      async () => (await refused('search/messages?query=tide')) === undefined,
      'it searches',
    );
    const noted = await callAdmin('ListAudit', ana, { act: 'settings.started' });
    const [started] = noted.json['entries'] as { details: string }[];
    assert.match(started?.details ?? '', /PARLEY_REQUEST_RATE=1000/);
  });

  it('also records actions performed while no server is running', async () => {
    await server.stop();
    await parley('user', 'disable', 'bob');
    const output = await parley('audit', 'list', '--about', 'bob', '--limit', '1', '--json');
    assert.match(output, /"admin.disable-user".*"by":"system .*"from":"node 1".*"outcome":"done"/);
  });
});
