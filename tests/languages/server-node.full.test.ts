// @covers clients/server-node tests/languages/server-libraries docs/build/server-libraries.md proto/parley/server
// @no-rerun
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Release } from '../../tools/releases.ts';
import { RELEASES_WITH_LIBRARIES, getReleasedTarball } from '../compat/packed-sdk.ts';
import { ROOT } from '../manual/blocks.ts';
import { describeServerLibrary } from './server-libraries/library-contract.ts';

const run = promisify(execFile);

const TYPED_APP = `
import { createParley, type ParleyEvent, verifyWebhook } from '@parley/server';
const parley = createParley({ url: undefined, token: undefined });
export const expiresInMs: number = (await parley.issueTokens({ user: 'ana' })).expiresInMs;
await parley.upsertConversation({ key: 'a', members: [{ user: 'ana' }], custom: { a: [1] }, keepMs: 1 });
await parley.uploadFile({ data: new Uint8Array(1) });
for await (const message of parley.iterateMessages({ after: 0 })) message.sequence.toFixed();
export const event: ParleyEvent = await verifyWebhook({ secret: '', body: '', headers: new Headers() });
// @ts-expect-error The types reject unknown fields.
await parley.upsertUser({ userId: 'ana' });
// @ts-expect-error Results are plain objects.
(await parley.getUser({ user: 'ana' })).$typeName;
`;

describe('the packed Node server library', () => testLibrary());
for (const release of RELEASES_WITH_LIBRARIES)
  describe(`the Node server library of ${release.name}`, () => testLibrary(release));

function testLibrary(release?: Release): void {
  const cwd = mkdtempSync(join(tmpdir(), 'parley-server-node-'));

  before(async () => {
    const tarball = release
      ? getReleasedTarball(release.commit, 'server-node')
      : await packLibrary(cwd);
    writeFileSync(join(cwd, 'package.json'), '{"type":"module","private":true}');
    await run('npm', ['install', '--prefer-offline', '--no-audit', tarball], {
      cwd,
    });
    cpSync(new URL('server-libraries/driver.mjs', import.meta.url), join(cwd, 'driver.mjs'));
  });
  after(() => rmSync(cwd, { recursive: true, force: true }));

  it('has types that check requests and results', async () => {
    writeFileSync(join(cwd, 'app.ts'), TYPED_APP);
    const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
    await run(process.execPath, [tsc, '--noEmit', '--strict', '--module', 'nodenext', 'app.ts'], {
      cwd,
    });
  });

  describeServerLibrary({
    language: 'js',
    isReleased: release !== undefined,
    driver: [process.execPath, join(cwd, 'driver.mjs')],
    async runBackend(code, device, env) {
      mkdirSync(join(cwd, 'chat-token'), { recursive: true });
      writeFileSync(join(cwd, 'chat-token/route.js'), code);
      writeFileSync(
        join(cwd, 'auth.js'),
        `export const getSignedInUser = () => ({ id: 'dora', name: 'Dora' });`,
      );
      const program = `import { POST } from './chat-token/route.js';
        const body = JSON.stringify({ device: process.argv[1] });
        console.log(await (await POST(new Request('http://localhost', { method: 'POST', body }))).text());`;
      const args = ['--input-type=module', '--eval', program, device];
      return (await run(process.execPath, args, { cwd, env })).stdout;
    },
  });
}

async function packLibrary(cwd: string): Promise<string> {
  const pack = ['pack', '-w', 'clients/server-node', '--json', '--pack-destination', cwd];
  const [packed] = JSON.parse((await run('npm', pack, { cwd: ROOT })).stdout) as {
    filename: string;
  }[];
  return `./${packed?.filename}`;
}
