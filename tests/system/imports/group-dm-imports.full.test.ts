// @covers services/import-export/import/store/imported-group services/import-export/imported-group services/import-export/import/importer
/** Tests the import of a group DM whose export lists no members, as some Slack export tools write it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { ApplicationsFixture } from '../applications/fixture.ts';
import { SECRET, writeSlackExport } from './group-dm-exports.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

describe('an imported group DM without a member list', () => {
  let fixture: ApplicationsFixture;

  before(async () => {
    fixture = await ApplicationsFixture.start({ PARLEY_RATE_LIMITS: 'off' });
  });
  after(() => fixture.stop());

  it('admits its authors when the import is repeated with --add-authors', async () => {
    const { url, root, dataDir } = fixture.server;
    const bob = await new RestUser(url, 'bob').signUp();
    const folder = writeSlackExport(`${root}/source`, ['ann', 'bob', 'cid']);
    writeFileSync(`${folder}/mpims.json`, '[{"id":"G1","name":"mpdm-1","members":null}]');
    for (const options of [[], ['--add-authors']])
      await promisify(execFile)(process.execPath, [
        ...[PARLEY, '--data-dir', dataDir, 'import', folder, '--existing', 'same'],
        ...options,
      ]);
    const { conversations } = await bob.request('GET', '/v1/conversations');
    const found = (conversations as Json[]).find(({ groupDm }) => groupDm === true);
    assert.ok(found, 'the author is a member');
    const path = `/v1/conversations/${String(found['conversationId'])}/messages`;
    assert.match(JSON.stringify(await bob.request('GET', path)), new RegExp(SECRET));
  });
});
