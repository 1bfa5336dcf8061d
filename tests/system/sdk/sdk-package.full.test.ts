// @covers clients/sdk/ docs/build/sdk api/ gateways/ proto/
/**
 * Tests the SDK in the form that users install. The `npm pack` output must be complete, and released versions must keep
 * working.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { installSdk, getReleasedTarball } from '../../compat/packed-sdk.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const TSC = join(ROOT, 'node_modules/typescript/bin/tsc');
const run = promisify(execFile);

const APP = `
import { type Client, createClient, type Row, webLocks } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { indexedDbStore } from '@parley/sdk/indexeddb';
const auth = createAuth({ url: 'http://localhost:8080' });
const locks = webLocks();
export const client: Client = createClient({
  url: 'http://localhost:8080',
  credential: auth.credential,
  store: indexedDbStore('parley'),
  ...(locks === undefined ? {} : { locks }),
});
export const rows: readonly Row[] = client.direct('usr_x').timeline().get().rows;
// @ts-expect-error The types reject unknown methods.
client.sendEverything();
`;

describe('the packed SDK', () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-sdk-package-'));

  let today = '';

  before(async () => {
    const pack = ['pack', '--json', '--pack-destination', folder];
    const { stdout } = await run('npm', pack, { cwd: join(ROOT, 'clients/sdk') });
    const [made] = JSON.parse(stdout) as { filename: string }[];
    today = join(folder, made?.filename ?? '');
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  describe('in an application', () => {
    let app = '';

    before(async () => {
      app = await installSdk(today, folder);
    });

    it('has all its entry points, with matching types', async () => {
      writeFileSync(join(app, 'app.ts'), APP);
      const strict = ['--noEmit', '--strict', '--module', 'nodenext', '--types', ''];
      await run(process.execPath, [TSC, ...strict, join(app, 'app.ts')], { cwd: app });
      const { stdout } = await evaluated();
      assert.equal(stdout, 'function websocket\n');
    });

    it('has the source of every source map', () => {
      const maps = globSync(join(app, 'node_modules/@parley/sdk/dist/**/*.map'));
      const broken = maps.filter((path) => {
        const map = JSON.parse(readFileSync(path, 'utf8')) as {
          sources: string[];
          sourcesContent?: string[];
        };
        const isPacked = (source: string): boolean => existsSync(join(dirname(path), source));
        return map.sourcesContent === undefined && !map.sources.every(isPacked);
      });
      assert.ok(maps.some((path) => path.endsWith('.d.ts.map')));
      assert.equal(broken.length, 0, `${broken.length} maps have no source, such as ${broken[0]}`);
    });

    function evaluated(): ReturnType<typeof run> {
      const text = `import { createClient } from '@parley/sdk'; import '@parley/sdk/auth';
        import '@parley/sdk/indexeddb'; import { nodeWebSocket } from '@parley/sdk/node';
        console.log(typeof createClient, (await nodeWebSocket()).name)`;
      const options = ['--input-type=module', '--eval', text];
      return run(process.execPath, options, { cwd: app });
    }
  });

  describe('using the released names', () => {
    const server = new ServerUnderTest();

    before(() => server.start());
    after(() => server.remove());

    for (const [what, tarballOf] of [
      ['the released SDK', () => getReleasedTarball()],
      ['that of today', () => today],
    ] as const)
      it(`${what} supports sending, delivery, reads, edits and history`, async () => {
        const app = await installSdk(tarballOf(), folder);
        cpSync(join(ROOT, 'tests/compat/talk.mjs'), join(app, 'talk.mjs'));
        const names = basename(app).toLowerCase();
        const options = { cwd: app, timeout: 60_000 };
        const { stdout } = await run(process.execPath, ['talk.mjs', server.url, names], options);
        assert.deepEqual(JSON.parse(stdout), {
          isDerivedId: true,
          sequence: 1,
          unread: 1,
          history: ['Hello, Bob', 'Hello Ana'],
          quoted: 1,
          names: ['function', 'function'],
        });
      });
  });
});
