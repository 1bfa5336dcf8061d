// @covers services/import-export/import/store/imports.ts services/import-export/import/store/caught-up-members.ts
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { ApplicationsFixture } from '../applications/fixture.ts';
import { writeSlackExport } from './group-dm-exports.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

describe('a second import', () => {
  let fixture: ApplicationsFixture;

  before(async () => {
    fixture = await ApplicationsFixture.start({ PARLEY_RATE_LIMITS: 'off' });
  });
  after(() => fixture.stop());

  it('marks its own messages as read, but no live message or thread reply', async () => {
    const { url, root, dataDir } = fixture.server;
    const [ann, bob] = [
      await new RestUser(url, 'ann').signUp(),
      await new RestUser(url, 'bob').signUp(),
    ];
    const folder = writeSlackExport(`${root}/source`, ['ann', 'bob', 'cid']);
    writeFileSync(
      `${folder}/channels.json`,
      '[{"id":"C1","name":"quiet","members":["ann","bob"]}]',
    );
    const runImport = (): Promise<unknown> =>
      promisify(execFile)(process.execPath, [
        PARLEY,
        '--data-dir',
        dataDir,
        'import',
        folder,
        '--existing',
        'same',
      ]);
    const read = async (name: string) => {
      const all = (await bob.request('GET', '/v1/conversations'))['conversations'] as Json[];
      const found = all.find((each) => (each['groupDm'] === true ? 'dm' : each['name']) === name);
      return found as { conversationId: string; head: number; lastMessage: Json; me: Json };
    };
    await runImport();
    const [channel, dm] = [await read('private'), await read('dm')];
    assert.equal(channel.me['readThrough'], channel.head);
    await ann.sendText(channel.conversationId, 'live');
    const reply = await ann.request('POST', `/v1/conversations/${dm.conversationId}/messages`, {
      clientMessageId: randomUUID(),
      body: { message: { text: { body: 'live' }, threadRoot: dm.lastMessage['sequence'] } },
    });
    assert.ok(reply['sequence'], JSON.stringify(reply));
    const day = '[{"type":"message","user":"cid","text":"later","ts":"1600100001.000100"}]';
    mkdirSync(`${folder}/quiet`);
    for (const name of ['private', 'mpdm-1', 'quiet'])
      writeFileSync(`${folder}/${name}/2020-09-14.json`, day);
    await runImport();
    assert.equal((await read('private')).me['unreadCount'], 1);
    const { me } = await read('dm');
    assert.deepEqual([me['readThrough'], me['unreadCount'] ?? 0], [dm.me['readThrough'], 0]);
    const quiet = await read('quiet');
    assert.equal(quiet.me['readThrough'], quiet.lastMessage['sequence']);
  });
});
