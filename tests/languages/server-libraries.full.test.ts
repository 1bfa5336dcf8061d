// @gate
// @requires python
// @no-rerun
/** Tests the packed Node and Python server libraries, current and released, against one real server. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, it } from 'mocha';
import { ROOT } from '../manual/blocks.ts';
import { describeContract } from './server-libraries/library-contract.ts';
import { useLibraries } from './server-libraries/library-fixture.ts';
import { describeLimits } from './server-libraries/library-limits.ts';
import { describeRealData } from './server-libraries/real-data.ts';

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

const FORKING_APP = `import os, sys, parley
client = parley.Parley(sys.argv[1], "token")
client.get_application()
if os.fork() == 0:
    client.get_application()
    os._exit(0)
os.wait()
client.get_application()
`;

describe('the server libraries', () => {
  const libraries = useLibraries();

  it('have types that check requests and results in Node', () =>
    libraries.runEach(async ({ library: { language, cwd } }) => {
      if (language !== 'js') return;
      writeFileSync(join(cwd, 'app.ts'), TYPED_APP);
      const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
      await run(process.execPath, [tsc, '--noEmit', '--strict', '--module', 'nodenext', 'app.ts'], {
        cwd,
      });
    }));

  it('reuse their connection in Python, but do not share it with a forked worker', () =>
    libraries.runEach(async ({ library: { language, driver, cwd }, proxy }) => {
      if (language !== 'python') return;
      const ports: unknown[] = [];
      proxy.steps = [1, 2, 3].map(() => (response) => {
        ports.push(response.socket?.remotePort);
        response.writeHead(200, { 'content-type': 'application/proto' }).end();
      });
      await run(driver[0], ['-c', FORKING_APP, proxy.url], { cwd });
      assert.deepEqual(
        ports.map((port) => port === ports[0]),
        [true, false, true],
      );
    }));

  describeContract(libraries);

  describeLimits(libraries);

  describeRealData(libraries);
});
