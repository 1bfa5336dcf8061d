// @covers services/accounts/identity platform/database services/recovery/migration
/** Copies a standalone server's accounts to a PostgreSQL that other nodes can reach. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import {
  EmbeddedPostgres,
  formatPostgresUrl,
} from '../../../platform/postgres/embedded-postgres.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));
const PASSWORD = 'correct horse';

describe('accounts copied to another PostgreSQL', () => {
  const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
  let other: EmbeddedPostgres;
  let url = '';

  before(async () => {
    await server.start();
    const dataDir = join(server.root, 'other');
    mkdirSync(dataDir);
    other = new EmbeddedPostgres({ dataDir });
    url = formatPostgresUrl(await other.start());
  });
  after(async () => {
    await server.stop();
    await other.stop();
    await server.remove();
  });

  function copy(more: Readonly<Record<string, string>>): readonly [number | null, string] {
    const env = { ...CLEAN_ENV, ...server.settings, ...more };
    const args = [PARLEY, 'user', 'copy'];
    const { status, stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
    return [status, stderr];
  }

  async function post(path: string, body: object): Promise<Response> {
    const headers = { 'content-type': 'application/json' };
    return fetch(`${server.url}/v1/auth/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
  }

  it('stay signed in, can sign in again and keep their keys', async () => {
    const signedUp = await post('signup', {
      username: 'ana',
      password: PASSWORD,
      displayName: 'Ána "漢"',
    });
    const { tokens } = (await signedUp.json()) as {
      tokens: { accessToken: string; deviceId: string };
    };
    const authorization = `Bearer ${tokens.accessToken}`;
    const put = async (path: string, body: object): Promise<number> => {
      const headers = { authorization, 'content-type': 'application/json' };
      const method = path === 'keys' ? 'POST' : 'PUT';
      const init = { method, headers, body: JSON.stringify(body) };
      return (await fetch(`${server.url}/v1/${path}`, init)).status;
    };
    const accountKey = Buffer.alloc(32, 7).toString('base64');
    assert.equal(await put('keys', { accountKey, packages: ['AAEC'] }), 200);
    // A linked device's entry has a key and a signature.
    const sealed = Buffer.alloc(32 + 64, 3).toString('base64');
    const entry = { name: `device/${tokens.deviceId}`, sealed };
    assert.equal(await put('keys/vault', entry), 200);
    const [status, output] = copy({ PARLEY_POSTGRES_URL: url });
    assert.equal(status, 1, 'a running server keeps its accounts');
    assert.match(output, /in use by process/);

    await server.stop();
    assert.match(copy({})[1], /set PARLEY_POSTGRES_URL/);
    assert.deepEqual(copy({ PARLEY_POSTGRES_URL: url }), [
      0,
      '1 account copied. Start the server with the same PARLEY_POSTGRES_URL.\n',
    ]);
    assert.match(
      copy({ PARLEY_POSTGRES_URL: url })[1],
      /already contains accounts; nothing was copied/,
    );

    await server.start({ PARLEY_POSTGRES_URL: url });
    const get = (path: string): Promise<Response> =>
      fetch(`${server.url}/v1/${path}`, { headers: { authorization } });
    const me = await get('users/me');
    assert.equal(me.status, 200);
    assert.match(await me.text(), /Ána \\"漢\\"/);
    const { accounts } = (await (await get('keys')).json()) as { accounts: object[] };
    const [{ sinceTimeMs: _, ...keys } = {}] = accounts as Record<string, unknown>[];
    assert.deepEqual({ ...keys, userId: '' }, { userId: '', accountKey, ready: true, packages: 1 });
    assert.deepEqual(await (await get('keys/vault')).json(), {
      entries: [{ ...entry, version: 1 }],
    });
    assert.equal((await post('login', { username: 'ana', password: PASSWORD })).status, 200);
  });
});
