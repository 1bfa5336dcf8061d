/** Tests what the CLI and the console's job do with linked files and deleted messages if the operator chooses nothing. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { runParley, type CliResult } from '../../harness/cli.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';
import {
  countImported,
  createZip,
  ImportJobClient,
  makeAdmin,
} from '../../harness/users/import-job-client.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';

/** Stands in for Slack's file host. */
export class FileHost {
  /** The paths that return 404. */
  readonly gone: Set<string> = new Set();
  url = '';
  readonly #server = createServer(({ url = '' }, response) =>
    response.writeHead(this.gone.has(url) ? 404 : 200).end('notes'),
  );

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

export function describeDefaultChoices(server: ServerUnderTest, host: FileHost): void {
  /** The user `name` has a channel of the same name. Message `n` is sent `n` seconds after the first and links to a file. */
  const createExport = (name: string, numbers: readonly number[]): Promise<Buffer> =>
    createZip({
      'users.json': [{ id: name, name }],
      'channels.json': [{ id: name, name, members: [name] }],
      [`${name}/2020-09-13.json`]: numbers.map((n) => ({
        ...{ user: name, text: `text ${n}`, ts: `${1_600_000_000 + n}.000100` },
        files: [{ id: `F${n}`, name: `${n}.txt`, size: 5, url_private: `${host.url}/${name}${n}` }],
      })),
    });

  /** Returns each message's text and the names of its files. */
  async function read(user: RestUser): Promise<readonly string[]> {
    const { conversations } = await user.request('GET', '/v1/conversations');
    const id = (conversations as Json[]).find(({ name }) => name === user.name)?.['conversationId'];
    const { messages } = await user.request('GET', `/v1/conversations/${String(id)}/messages`);
    type Message = { text: { body: string }; attachments?: { name: string }[] };
    return (messages as { content?: { message?: Message } }[])
      .flatMap(({ content }) => content?.message ?? [])
      .map(({ text, attachments = [] }) => [text.body, ...attachments.map((a) => a.name)].join());
  }

  describe('without options', () => {
    it('fetches linked files in the CLI, fails if one is missing, fetches it next time, and respects a hold', async () => {
      const user = await new RestUser(server.url, 'shell').signUp();
      const env = { ...CLEAN_ENV, PARLEY_DATA_DIR: server.dataDir, PARLEY_SLACK_URL: host.url };
      const parley = (...args: string[]): Promise<CliResult> => runParley(args, { env });
      const run = async (numbers: number[], ...flags: string[]): Promise<CliResult> => {
        const path = join(server.root, 'shell.zip');
        writeFileSync(path, await createExport('shell', numbers));
        return parley('import', path, '--existing', 'same', ...flags);
      };
      assert.equal((await run([1], '--no-fetch-files')).code, 0);
      assert.deepEqual(await read(user), ['text 1\n📎 1.txt']);
      host.gone.add('/shell2');
      const { code, output } = await run([1, 2, 3]);
      assert.deepEqual(await read(user), ['text 1,1.txt', 'text 2\n📎 2.txt', 'text 3,3.txt']);
      assert.match(output, /ERROR[^]*1 × files that were not fetched/);
      assert.equal(code, 1);
      host.gone.clear();
      assert.match((await run([2, 3])).output, /1 × messages .*--missing-messages keep or delete/);
      await parley('hold', 'add', user.name, '--reason', 'case 12');
      await waitFor(async () => /\bactive\b/.test((await parley('hold', 'list')).out), 'the hold');
      assert.equal((await run([2, 3], '--missing-messages', 'delete')).code, 0);
      assert.deepEqual(await read(user), ['text 2,2.txt', 'text 3,3.txt']);
      const path = join(server.root, 'held.zip');
      await parley('export', '--user', user.name, '--held', '--output', path);
      const archive = await openArchive(path, () => undefined);
      const held = [...archive.files.keys()].find((name) => name.startsWith('held/cnv_'));
      assert.match(await readText(await archive.open(held ?? assert.fail())), /text 1/);
      archive.close();
    });

    it('fetches linked files in the console, deletes a deleted message, and asks if it cannot tell', async () => {
      const user = await new RestUser(server.url, 'console').signUp();
      await makeAdmin(server.dataDir, user.name);
      const client = new ImportJobClient(user, server.url);
      const start = async (jobId: string, choices: Json = {}): Promise<void> => {
        await client.call('StartImportJob', { jobId, ownKey: user.name, ...choices });
        assert.equal((await client.waitUntilIdle()).state, 'done');
      };
      const first = await client.check(await createExport(user.name, [1, 2, 3, 4]));
      await start(first.jobId);
      assert.equal((await read(user))[0], 'text 1,1.txt');
      assert.equal(countImported(first, 'files'), 4, 'the dry run');
      const { jobId } = await client.check(await createExport(user.name, [2, 4]));
      const rejected = await client.attempt('StartImportJob', { jobId, ownKey: user.name });
      assert.match(String(rejected['message']), /missingMessages must be keep or delete/);
      await start(jobId, { missingMessages: 'keep' });
      assert.deepEqual(await read(user), ['text 1,1.txt', 'text 2,2.txt', 'text 4,4.txt']);
    });
  });
}
