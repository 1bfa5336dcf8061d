// @requires git-history
// @no-rerun
// @gate
/** `parley import` narrows the access that a released version's import granted. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, describe, it } from 'mocha';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { createZip } from '../harness/users/import-job-client.ts';
import {
  addNewMessages,
  change,
  createWorkspace,
  exportWorkspace,
  type Workspace,
} from '../system/later-imports/workspace.ts';
import { type Json, RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease, type Version } from './versions.ts';

for (const commit of IS_SOAK ? ['aff3c3ec', 'e89b1c86', '7215239b'] : ['311129c1'])
  describe(`an import that follows one by release ${commit}`, () => {
    const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
    after(() => server.remove());

    it('names unclear access, and hides new messages from those who lost access', async () => {
      const released = await extractRelease(commit);
      await startVersion(server, released);
      const ann = await new RestUser(server.url, 'w-ann').signUp();
      const dan = await new RestUser(server.url, 'w-dan').signUp();
      const [workspace, reused] = [createWorkspace('w'), createWorkspace('v')];
      const importInto = async (
        given: Workspace,
        [, program = '']: Version,
        ...flags: string[]
      ) => {
        const file = join(server.root, 'export.zip');
        writeFileSync(
          file,
          await createZip(exportWorkspace(given === reused ? 'parley' : 'slack', given)),
        );
        return promisify(execFile)(process.execPath, [
          ...[join(program, '../../tools/parley.ts'), '--data-dir', server.dataDir],
          ...['import', file, '--existing', 'same', ...flags],
        ]);
      };
      const runImport = (version: Version, ...flags: string[]) =>
        importInto(workspace, version, ...flags);
      await runImport(released);
      change(workspace.chats, 'hr', { members: ['ann', 'bob', 'cid', 'dan'] });
      await runImport(released);
      await importInto(reused, released, '--source', 'v');
      await server.stop();
      await startVersion(server, CURRENT_VERSION);

      // A second Slack workspace, whose people have the accounts that the release created.
      for (let run = 0; run < 2; run++)
        await importInto(createWorkspace('v'), CURRENT_VERSION, '--source', 'second');
      change(reused.people, 'dan', { state: 'erased' });
      reused.people.push({ id: 'eve', username: 'dan', state: 'active' });
      await assert.rejects(importInto(reused, CURRENT_VERSION, '--source', 'v'), {
        stderr: /v-dan \(people with the username/,
      });

      change(workspace.chats, 'hr', { members: ['ann'] });
      change(workspace.chats, 'trio', { members: ['ann', 'bob'] });
      change(workspace.chats, 'plans', { kind: 'private', members: [] });
      change(workspace.people, 'bob', { state: 'deactivated' });
      addNewMessages(workspace);
      const stderr = /hr: w-dan[^]*ERROR[^]*unclear access[^]*plans: w-cid/;
      await assert.rejects(runImport(CURRENT_VERSION, '--dry-run'), { code: 1, stderr });
      await assert.rejects(runImport(CURRENT_VERSION), {
        stderr: /plans: w-cid.*--unclear-access/,
      });
      change(workspace.chats, 'plans', { members: ['ann'] });
      assert.match((await runImport(CURRENT_VERSION)).stderr, /\(disabled\)\s+w-bob/);

      const get = ({ name, token }: RestUser, path: string): Promise<Json> =>
        new RestUser(server.url, name).request('GET', `/v1/${path}`, undefined, token);
      const paths = ((await get(ann, 'conversations'))['conversations'] as Json[])
        .map(({ conversationId }) => String(conversationId))
        .flatMap((id) => [`conversations/${id}/messages`, `channels/${id}`]);
      const read = async (user: RestUser): Promise<string> => {
        const text = JSON.stringify(await Promise.all(paths.map((path) => get(user, path))));
        return [...new Set(text.match(/(?<="new-)\w+/g))].sort().join();
      };
      assert.equal(await read(ann), 'general,hr,pair,plans,trio');
      assert.equal(await read(dan), 'general,pair');
    });
  });
