// @requires curl grpcurl openssl
// @covers docs/ README.md cli/
/** Runs each unmarked shell block in the manual against one real server, and checks the syntax of the marked blocks. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  cpSync,
  createWriteStream,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { ZipFile } from 'yazl';
import { call, type Account } from '../harness/users/accounts.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { loadCommands } from '../compat/public-names/cli-names.ts';
import { Inbox } from '../harness/peers/inbox.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { isShell, readManualBlocks, ROOT } from './blocks.ts';

const COMMANDS = readFileSync(new URL('commands.sh', import.meta.url), 'utf8');
const BLOCKS = readManualBlocks().filter(isShell);
const SLACK_EXPORT = {
  'users.json': [{ id: 'U1', name: 'mira', profile: { real_name: 'Mira' } }],
  'channels.json': [{ id: 'C1', name: 'general', created: 1_400_000_000, members: ['U1'] }],
  'general/2014-05-13.json': [{ type: 'message', user: 'U1', text: 'Hi', ts: '1400000001.000200' }],
};

describe('the shell examples of the manual', () => {
  const server = new ServerUnderTest();
  const backups = join(server.root, 'backups');
  const inbox = new Inbox();
  /** A mock for the reader's own services, such as a webhook receiver. */
  const receiver = createServer((_request, response) => response.writeHead(204).end());
  let receiverUrl = '';
  /** Replaces the addresses, paths and placeholders in the manual with this test's values. */
  let replacements: (readonly [RegExp, string])[] = [];
  /** The shell variables that the manual assumes. */
  let variables: Record<string, string> = {};

  before(async () => {
    await Promise.all([inbox.start(), once(receiver.listen(0, '127.0.0.1'), 'listening')]);
    receiverUrl = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    mkdirSync(backups);
    const port = String(await findFreePort());
    await server.start({
      ...inbox.settings,
      PARLEY_HTTP_PORT: port,
      PARLEY_PUBLIC_URL: `http://127.0.0.1:${port}`,
      PARLEY_WEBHOOK_PRIVATE: 'on',
    });
    await createFixtures();
  });

  after(async () => {
    await server.remove();
    receiver.close();
    await inbox.stop();
  });

  const runnable = BLOCKS.filter(({ marker }) => marker === undefined);
  for (const page of new Set(runnable.map((block) => block.page)))
    it(`${page} runs`, async () => {
      const folder = await createWorkingFolder();
      let output = '';
      for (const { code } of runnable.filter((block) => block.page === page))
        output += await runBlock(inReaderShell(code), folder, output);
    });

  it('fail on an HTTP error, a failed command, an unknown program and a foreign address', async () => {
    for (const [code, error] of [
      ['echo "$(curl -s $url/v1/users/me)"', /returned error: 401/],
      ['parley user role nobody-here admin', /USER_UNKNOWN/],
      ['node docs/examples/bot.mjs pbt_wrong', /ended without output/],
      ['ls', /command not found/],
      ['echo https://elsewhere.invalid/', /is not a server of this test/],
      ['echo pbt_…', /no value for the placeholder/],
    ] as const)
      await assert.rejects(runBlock(code, await createWorkingFolder()), error, code);
  });

  it('have valid syntax and existing parley commands and flags where they are marked', async () => {
    const commands = await loadCommands();
    for (const { page, code } of BLOCKS.filter(({ marker }) => marker !== undefined)) {
      const { status, stderr } = spawnSync('bash', ['-n'], { input: code, encoding: 'utf8' });
      assert.equal(status, 0, `${page}: ${stderr}`);
      const calls = /(?:^|sudo |-- |npm run (?:--silent )?)parley (?:-- )?([^#\n]*)/gm;
      for (const [, words = ''] of code.matchAll(calls)) {
        const line = `parley ${words} `;
        const path = commands.filter(({ name }) => line.startsWith(`${name} `));
        assert.ok(path.at(-1)?.action !== undefined, `${page}: unknown command: ${line}`);
        for (const flag of line.match(/(?<= )--[\w-]+/g) ?? [])
          assert.ok(
            path.some(({ flags }) => flags.includes(flag)),
            `${page}: unknown flag ${flag}: ${line}`,
          );
      }
    }
  });

  /** A placeholder without a fixture, such as `pbt_…`, is replaced with the last matching value in `earlierOutput`. */
  async function runBlock(code: string, cwd: string, earlierOutput = ''): Promise<string> {
    const script = localize(code).replaceAll(/([a-z]+_)…/g, (placeholder, prefix: string) => {
      const value = earlierOutput.match(new RegExp(`\\b${prefix}\\S+`, 'g'))?.at(-1);
      return value ?? assert.fail(`no value for the placeholder ${placeholder}`);
    });
    for (const [origin] of script.matchAll(/\b[a-z][a-z+]*:\/\/[^\s/'"]+/g))
      assert.ok(
        [server.url, receiverUrl].includes(origin),
        `${origin} is not a server of this test: mark the block as not run`,
      );
    const env = {
      ...CLEAN_ENV,
      ...variables,
      ROOT,
      NODE: process.execPath,
      HOME: cwd,
      SERVER_HOST: new URL(server.url).host,
      PARLEY_DATA_DIR: server.dataDir,
    };
    const args = ['--norc', '-euo', 'pipefail', '-c', `${COMMANDS}\n${script}`];
    return promisify(execFile)('bash', args, { cwd, env }).then(
      ({ stdout }) => stdout,
      ({ stdout, stderr }: { stdout: string; stderr: string }) =>
        assert.fail(`This block failed:\n${script}\n\n${stdout}\n${stderr}`),
    );
  }

  function localize(text: string): string {
    return replacements.reduce((result, [from, to]) => result.replaceAll(from, to), text);
  }

  /** Creates the users `ana` and `bob`, and a group with a message and an incoming webhook. */
  async function createFixtures(): Promise<void> {
    const [ana, bob] = [await signUp('ana'), await signUp('bob')];
    const group = { requestId: randomUUID(), name: 'crew', members: [bob.userId] };
    const groupId = String((await post('/v1/conversations', group, ana))['conversationId']);
    const path = `/v1/conversations/${groupId}`;
    const body = { message: { text: { body: 'Hello' } } };
    const { messageId, sequence } = await post(`${path}/messages`, { body }, ana);
    const hook = await post(`${path}/hooks`, { name: 'CI' }, ana);
    replacements = [
      [/https:\/\/chat\.example\.org/g, server.url],
      [/https:\/\/\w+\.example(?=\/)/g, receiverUrl],
      [/(127\.0\.0\.1|localhost):8080\b/g, new URL(server.url).host],
      [/127\.0\.0\.1:8081\b/g, /gRPC (\S+),/.exec(server.readyLine)?.[1] ?? ''],
      // The port on which the example webhook receiver listens.
      [/(?<=[ '])9000\b/g, '0'],
      [/\/mnt\/backups\/parley/g, backups],
      // PARLEY_BACKUP_TO is not set on the server, because its own low-priority backups would block the examples'
      // backups.
      [/(?<=parley backup (to|test|list))$/gm, ` ${backups}`],
      [/\/hooks\/phk_…/g, String(hook['path'])],
      [/direct:usr_…/g, `direct:${ana.userId}`],
      [/usr_…/g, bob.userId],
      [/cnv_\w+\/\d+/g, `${groupId}/${String(sequence)}`],
      [/cnv_(…|\w+)/g, groupId],
      [/msg_(…|\w+)/g, String(messageId)],
    ];
    const adminToken = await runBlock('parley token create --name manual --scope admin', ROOT);
    variables = {
      url: server.url,
      token: ana.accessToken,
      auth: `authorization: Bearer ${ana.accessToken}`,
      user: bob.userId,
      TOKEN: adminToken.trim(),
    };
  }

  async function signUp(username: string): Promise<Account> {
    const { tokens } = await post('/v1/auth/signup', { username, password: 'correct horse' });
    return tokens as Account;
  }

  async function post(path: string, body: object, as?: Account): Promise<Record<string, unknown>> {
    const response = await call(server.url, 'POST', path, {
      body,
      ...(as && { token: as.accessToken }),
    });
    assert.ok(response.status < 300, JSON.stringify(response.body));
    return response.body;
  }

  /** Creates a folder with the input files and the example programs, and points the programs at the test server by default. */
  async function createWorkingFolder(): Promise<string> {
    const folder = mkdtempSync(join(server.root, 'page-'));
    const examples = join(folder, 'docs/examples');
    cpSync(join(ROOT, 'docs/examples'), examples, { recursive: true });
    for (const name of readdirSync(examples).filter((each) => each.endsWith('.mjs')))
      writeFileSync(join(examples, name), localize(readFileSync(join(examples, name), 'utf8')));
    for (const name of ['node_modules', 'proto']) symlinkSync(join(ROOT, name), join(folder, name));
    writeFileSync(join(folder, 'tides.pdf'), '%PDF-1.4\n%%EOF\n');
    const zip = new ZipFile();
    for (const [name, content] of Object.entries(SLACK_EXPORT))
      zip.addBuffer(Buffer.from(JSON.stringify(content)), name);
    zip.end();
    await pipeline(zip.outputStream, createWriteStream(join(folder, 'slack-export.zip')));
    return folder;
  }
});

/** A reader runs a page's blocks in one shell, so a block keeps the functions and variables of the earlier ones. */
function inReaderShell(script: string): string {
  const state = '"$HOME/.shell-state"';
  const save = `{ declare -f; declare -p $(compgen -v -X '[!a-z]*'); } >${state}`;
  return `[[ ! -f ${state} ]] || source ${state}\n${script}\n${save}`;
}
