// @requires git-history
// @no-rerun
// @covers services/upgrades/group-dm services/import-export/import/store/imported-group services/import-export/imported-group broker/conversation/group-dm
/** Group DMs that version 0.3.0 imported as ordinary groups become group DMs after the upgrade. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  SECRET,
  writeMattermostExport,
  writeSlackExport,
} from '../system/imports/group-dm-exports.ts';
import { type Json, RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion, WAIT_MS } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

const FINISHED = 'finished converting imported group DMs';

describe('group DMs that version 0.3.0 imported', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  after(() => server.remove());

  it('are converted after the upgrade, and other groups are not', async () => {
    const released = await extractRelease('e89b1c86');
    await startVersion(server, released);
    const names = ['ann', 'bob', 'cid', 'dan', 'eve'];
    const users = await Promise.all(names.map((name) => new RestUser(server.url, name).signUp()));
    const getUser = (name: string): RestUser => users[names.indexOf(name)] ?? assert.fail();
    const call = (name: string, method: string, path: string, body?: Json): Promise<Json> =>
      new RestUser(server.url, name).request(method, path, body, getUser(name).token);
    const getIds = (members: readonly string[]): string[] =>
      members.map((name) => getUser(name).userId);
    const list = async (): Promise<Json[]> =>
      (await call('ann', 'GET', '/v1/conversations'))['conversations'] as Json[];
    const findPath = async (name: string): Promise<string> => {
      const found = (await list()).find((conversation) => conversation['name'] === name);
      assert.ok(found, name);
      return `/v1/conversations/${String(found['conversationId'])}`;
    };
    const runImport = async (program: string, folder: string): Promise<unknown> =>
      promisify(execFile)(process.execPath, [
        ...[join(program, '../../tools/parley.ts'), '--data-dir', server.dataDir],
        ...['import', folder, '--existing', 'same'],
      ]);

    // Each is recognized in another way: by Slack's description, by the members' names, and by its ID.
    const [byPurpose, byNames, byId] = [
      ['ann', 'bob', 'cid'],
      ['ann', 'bob', 'dan'],
      ['ann', 'cid', 'dan'],
    ] as const;
    for (const folder of [
      writeSlackExport(join(server.root, 'purpose'), byPurpose),
      writeSlackExport(join(server.root, 'names'), byNames, ''),
      writeMattermostExport(join(server.root, 'id'), byId),
    ])
      await runImport(released[1] ?? '', folder);
    await waitFor(async () => (await list())?.length === 6, 'the imported groups');
    const published = await findPath('Dr. ann, Dr. bob, Dr. cid');
    const renamed = await findPath('ann, bob, dan');
    assert.equal((await call('ann', 'PATCH', published, { channel: true }))['channel'], true);
    assert.equal((await call('ann', 'PATCH', renamed, { name: 'Lunch' }))['name'], 'Lunch');
    const { code } = await call('ann', 'POST', `${renamed}/invites`, {});
    const handmade = { requestId: randomUUID(), name: 'ann, bob, cid', members: getIds(byPurpose) };
    await call('ann', 'POST', '/v1/conversations', handmade);
    const preview = published.replace('conversations', 'channels');
    assert.match(JSON.stringify(await call('eve', 'GET', preview)), new RegExp(SECRET));

    const open = (members: readonly string[]): Promise<Json> =>
      call('ann', 'POST', '/v1/group-dms', { userIds: getIds(members) });
    await server.stop();
    await startVersion(server, CURRENT_VERSION);
    await waitFor(() => server.log.includes(FINISHED), 'the conversion', { timeoutMs: WAIT_MS });
    const kept = (await list()).filter(({ groupDm }) => groupDm !== true).map(({ name }) => name);
    const expected = ['Sales, Legal, HR', 'ann, bob, cid', 'private', 'private'];
    assert.deepEqual(kept.map(String).sort(), expected);
    for (const members of [byPurpose, byNames, byId]) {
      const path = `/v1/conversations/${String((await open(members))['conversationId'])}`;
      assert.match(
        JSON.stringify(await call('ann', 'GET', `${path}/messages`)),
        new RegExp(SECRET),
      );
      assert.equal(
        (await call('ann', 'PATCH', path, { channel: true }))['reason'],
        'ROLE_REQUIRED',
      );
    }
    assert.equal((await call('eve', 'GET', preview))['reason'], 'CONVERSATION_UNKNOWN');
    const accepted = await call('eve', 'POST', `/v1/invites/${String(code)}:accept`, {});
    assert.equal(accepted['reason'], 'INVITE_UNKNOWN');
  });
});
