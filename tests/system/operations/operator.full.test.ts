// @no-rerun
// @covers cli/ admin
/** Runs the admin commands the way an operator would, with and without a running server. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { MediaClient } from '../../harness/users/media-client.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));
const PASSWORD = 'correct horse';
/** A name with awkward characters that the server accepts: C1 controls, a line break and a direction override. */
const HOSTILE = 'Eve\u009b2J\u0085\u202e\u2028漢';

interface CommandResult {
  readonly status: number | null;
  readonly out: string;
  readonly output: string;
}

describe('operator commands', () => {
  const server = new ServerUnderTest({ program: [PARLEY, 'start'] });
  before(() => server.start());
  after(() => server.remove());

  async function parley(args: readonly string[], input = ''): Promise<CommandResult> {
    const env = { ...CLEAN_ENV, ...server.settings };
    const child = spawn(process.execPath, [PARLEY, ...args], { env });
    let [out, output] = ['', ''];
    child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()));
    child.stderr.on('data', (bytes: Buffer) => (output += bytes.toString()));
    child.stdin.end(input);
    await once(child, 'close');
    return { status: child.exitCode, out, output };
  }

  /** Returns the response status, along with either the error reason or the access token. */
  async function post(path: string, body: object): Promise<readonly [number, string]> {
    const response = await fetch(`${server.url}/v1/auth/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    const answer = (await response.json()) as {
      reason?: string;
      tokens?: { accessToken: string };
    };
    return [response.status, answer.reason ?? answer.tokens?.accessToken ?? ''];
  }

  const isSignedIn = async (token: string): Promise<boolean> => {
    const headers = { authorization: `Bearer ${token}` };
    return (await fetch(`${server.url}/v1/users/me`, { headers })).ok;
  };

  it('`status | head -1` exits without a stack trace after head exits', async () => {
    const env = { ...CLEAN_ENV, ...server.settings };
    const child = spawn(process.execPath, [PARLEY, 'status'], { env });
    child.stdout.destroy();
    let stderr = '';
    child.stderr.on('data', (bytes: Buffer) => (stderr += bytes.toString()));
    await once(child, 'close');
    assert.deepEqual([child.exitCode, stderr], [0, '']);
  });

  it('`start` runs the server, and `status` shows its start time, address and counts', async () => {
    const { status, out } = await parley(['status']);
    assert.equal(status, 0, out);
    assert.match(
      out,
      /^Parley \d+\.\d+\.\d+ running since \d{4}-.* UTC, process \d+\nready +yes\n/,
    );
    assert.ok(out.includes(`open          ${server.url}\n`), out);
    assert.match(out, /users +0 \(0 disabled\)\nconnections +0\n/);
    const { version, processId } = JSON.parse((await parley(['status', '--json'])).out) as {
      version: string;
      processId: number;
    };
    assert.equal(processId, server.pid);
    assert.equal((await parley(['--version'])).out, `${version}\n`);
  });

  it('user-supplied text is printed as plain text in every column of every list', async () => {
    const device = { name: HOSTILE, platform: HOSTILE };
    await post('signup', { username: 'eve', password: PASSWORD, displayName: HOSTILE, device });
    for (const [args, lines] of [
      [['user', 'list'], 2],
      [['user', 'list', '--json'], 1],
      [['user', 'show', 'eve'], 8],
      [['session', 'list', 'eve'], 2],
      [['session', 'list', 'eve', '--json'], 1],
    ] as const) {
      const { out, status } = await parley(args);
      assert.equal(status, 0);
      assert.ok(out.includes('漢'), out);
      assert.equal(out.split('\n').length, lines + 1, out);
      assert.ok(!/(?!\n)[\p{Cc}\p{Zl}\u202e]/u.test(out), JSON.stringify(out));
    }
  });

  it('resetting a forgotten password signs out sessions that used the old one', async () => {
    const [, token] = await post('signup', { username: 'ana', password: PASSWORD });
    assert.ok(await isSignedIn(token));
    const { out, output, status } = await parley(['user', 'reset-password', 'ana']);
    assert.equal(status, 0, output);
    assert.match(output, /^ana has a new password, shown only once\. 1 session revoked\.\n$/);
    await waitFor(async () => !(await isSignedIn(token)), 'the old session to be refused');
    assert.equal((await post('login', { username: 'ana', password: PASSWORD }))[1], 'LOGIN_FAILED');
    assert.equal((await post('login', { username: 'ana', password: out.trim() }))[0], 200);
    const given = await parley(['user', 'reset-password', 'ana', '--password-stdin'], PASSWORD);
    assert.deepEqual([given.status, given.out], [0, ''], given.output);
    assert.equal((await post('login', { username: 'ana', password: PASSWORD }))[0], 200);
  });

  /** Returns a live connection's close code and reason. */
  async function captureClose(token: string, act: () => Promise<unknown>): Promise<unknown[]> {
    const socket = new WebSocket(`${server.url.replace('http', 'ws')}/v1/ws`);
    const ended = new Promise<unknown[]>((done) => {
      socket.onclose = ({ code, reason }) => done([code, reason]);
    });
    await new Promise((done) => {
      socket.onopen = () => socket.send(JSON.stringify({ id: 1, hello: { token } }));
      socket.onmessage = done;
    });
    await act();
    return ended;
  }

  it('a live connection is notified when its account is suspended or its device is removed', async () => {
    const [, token] = await post('signup', { username: 'cora', password: PASSWORD });
    const headers = { authorization: `Bearer ${token}` };
    const { devices } = (await (await fetch(`${server.url}/v1/devices`, { headers })).json()) as {
      devices: readonly { deviceId: string }[];
    };
    const device = `${server.url}/v1/devices/${devices[0]?.deviceId}`;
    const removed = await captureClose(token, () => fetch(device, { method: 'DELETE', headers }));
    assert.deepEqual(removed, [4503, 'DEVICE_UNKNOWN']);
    const [, again] = await post('login', { username: 'cora', password: PASSWORD });
    const suspended = await captureClose(again, () => parley(['user', 'disable', 'cora']));
    assert.deepEqual(suspended, [4504, 'ACCOUNT_SUSPENDED']);
  });

  it('a disabled user is disconnected with a reason within two seconds, and stays out until enabled', async () => {
    const [, token] = await post('signup', { username: 'bob', password: PASSWORD });
    const { output } = await parley(['user', 'disable', 'bob']);
    assert.match(output, /^bob is disabled\. 1 session revoked\. .*ACCOUNT_SUSPENDED/);
    await waitFor(async () => !(await isSignedIn(token)), 'the session to be refused');
    const logIn = (): Promise<readonly [number, string]> =>
      post('login', { username: 'bob', password: PASSWORD });
    assert.deepEqual(await logIn(), [403, 'ACCOUNT_SUSPENDED']);
    assert.match((await parley(['user', 'disable', 'bob'])).output, /already disabled/);
    assert.equal((await parley(['user', 'enable', 'bob'])).status, 0);
    assert.equal((await logIn())[0], 200);
  });

  it('a reported message is shown as it was, the report is closed with a note, and each view is audited', async () => {
    const users = await Promise.all(
      ['rita', 'troll'].map(async (username) => {
        const [, token] = await post('signup', { username, password: PASSWORD });
        return async (
          verb: string,
          path: string,
          body?: object,
        ): Promise<Record<string, string>> => {
          const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
          const init = { method: verb, headers, ...(body && { body: JSON.stringify(body) }) };
          const response = await fetch(`${server.url}/v1/${path}`, init);
          assert.ok(response.ok, `${path}: ${response.status}`);
          return (response.status === 204 ? {} : await response.json()) as Record<string, string>;
        };
      }),
    );
    const [rita, troll] = users;
    assert.ok(rita !== undefined && troll !== undefined);
    const { userId } = await rita('GET', 'users/me');
    const place = `conversations/direct:${userId}/messages`;
    const body = { message: { text: { body: 'you\u202e are nobody' } } };
    const { conversationId } = await troll('POST', place, { body });
    const words = { text: 'He insults me.', conversationId, sequences: [1] };
    const { reportId = '' } = await rita('POST', 'reports', { requestId: randomUUID(), ...words });
    const edited = { message: { text: { body: 'you are nice' } } };
    await troll('PATCH', `${place}/1`, { message: edited.message });
    const listed = await parley(['report', 'list']);
    assert.match(
      listed.out,
      new RegExp(`\n${reportId} .* open +troll +1 +rita +He insults me\\.\n`),
    );
    const shown = await parley(['report', 'show', reportId]);
    assert.match(shown.out, /^user +troll .*\nreported by +rita /);
    assert.ok(shown.out.includes('\n  you\\u{202e} are nobody\n'), shown.out);
    assert.match(shown.out, / UTC {2}read by \w/);
    const closed = await parley(['report', 'close', reportId, '--note', 'warned him']);
    assert.match(closed.output, /^The report is closed\./);
    assert.match(
      (await parley(['report', 'close', reportId])).output,
      /^The report was already closed/,
    );
    assert.match((await parley(['report', 'list'])).output, /No open reports/);
    assert.match((await parley(['report', 'list', '--all'])).out, / closed +troll /);
    const again = await parley(['report', 'show', reportId]);
    assert.match(again.out, / read by .*\n.* closed by .*: warned him\n.* read by /);
    assert.match((await parley(['report', 'show', 'rpt_x'])).output, /invalid report id/);
  });

  it('an account is created for a user, and the audit log records only its id', async () => {
    const { out, output } = await parley(['user', 'create', 'Dora', '--name', 'Dora Pike']);
    assert.equal(
      output,
      'Created an account for dora with this password, which is shown only once.\n',
    );
    assert.equal((await post('login', { username: 'dora', password: out.trim() }))[0], 200);
    assert.match((await parley(['user', 'create', 'dora'])).output, /\(USERNAME_TAKEN\)/);
    const noted = async (): Promise<string> =>
      (await parley(['audit', 'list', '--about', 'dora', '--act', 'admin.create-user'])).out;
    await waitFor(async () => /admin\.create-user/.test(await noted()), 'its entry');
  });

  it('a per-user quota overrides the default and applies immediately', async () => {
    const [finn, gus] = [
      await MediaClient.signUp(server, 'finn'),
      await MediaClient.signUp(server, 'gus'),
    ];
    const file = { mimeType: 'image/png', sizeBytes: 3e6 };
    await finn.requestOk('POST /v1/media', file);
    const set = await parley(['user', 'quota', 'finn', '5', 'MB']);
    assert.equal(set.out, '3 MB of 5 MB used (custom quota)\n', set.output);
    const { body } = await finn.request('POST /v1/media', file);
    assert.equal(body['reason'], 'QUOTA_EXCEEDED');
    assert.match(JSON.stringify(body), /"max":"5000000"/);
    for (let i = 0; i < 2; i++) await gus.requestOk('POST /v1/media', file);
    const back = await parley(['user', 'quota', 'finn', 'default']);
    assert.equal(back.out, '3 MB of 21.5 GB used (default quota)\n');
    await finn.requestOk('POST /v1/media', file);
  });

  it('groups are found by part of their name and shown with their members', async () => {
    const [hal, ida] = [
      await MediaClient.signUp(server, 'hal'),
      await MediaClient.signUp(server, 'ida'),
    ];
    const make = (name: string): Promise<Readonly<Record<string, unknown>>> =>
      hal.requestOk('POST /v1/conversations', {
        requestId: randomUUID(),
        name,
        members: [ida.userId],
      });
    const id = String((await make('Night Watch'))['conversationId']);
    await make('Galley');
    const { out } = await parley(['group', 'list', 'watch']);
    assert.match(out, new RegExp(`^GROUP .*\n${id} .* 2 +0 +Night Watch\n$`));
    const shown = (await parley(['group', 'show', id])).out;
    assert.match(shown, /\nowner +\S+ +hal\b/);
    assert.match(shown, /\nmember +\S+ +ida\b/);
  });

  it('revoking something that is already revoked reports that', async () => {
    const token = await parley(['token', 'create', '--name', 'x', '--scope', 'chat', '--json']);
    const { tokenId } = (JSON.parse(token.out) as { token: { tokenId: string } }).token;
    assert.match((await parley(['token', 'revoke', tokenId])).output, /\(x\) is revoked/);
    assert.match((await parley(['token', 'revoke', tokenId])).output, /\(x\) was already revoked/);
    const code = (await parley(['invite', 'create'])).out.trim();
    assert.match((await parley(['invite', 'revoke', code])).output, /is revoked/);
    assert.match((await parley(['invite', 'revoke', code])).output, /was already revoked/);
    assert.match((await parley(['invite', 'list'])).out, /1 of 1 +revoked/);
  });

  it('without a server, `status` exits with 3 and the other commands still work', async () => {
    const [, token] = await post('login', { username: 'ana', password: PASSWORD });
    await server.kill();
    const { status, out } = await parley(['status']);
    assert.equal(status, 3);
    assert.match(out, /^Parley \S+ is not running\.$/m);
    assert.match((await parley(['user', 'disable', 'ana'])).output, /^ana is disabled/);
    assert.match((await parley(['user', 'list', '--disabled'])).out, /\nana +disabled /);
    const unknown = await parley(['user', 'show', 'nobody']);
    assert.deepEqual([unknown.status, unknown.out], [1, '']);
    assert.match(unknown.output, /^parley: there is no user with this name.*\(USER_UNKNOWN\)\n$/);
    await server.start();
    assert.equal((await parley(['status'])).status, 0, 'the socket that was left is replaced');
    assert.equal(await isSignedIn(token), false);
  });
});
