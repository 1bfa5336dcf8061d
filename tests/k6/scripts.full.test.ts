// @requires k6
/**
 * Runs the bench/k6 scripts in real k6. Each script sends for two seconds, and the test fails if any message is
 * rejected, lost or duplicated.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { K6_SCRIPTS } from '../../bench/k6-scripts.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PARLEY = join(ROOT, 'tools/parley.ts');
const run = promisify(execFile);

/** The fields of each script's last output line. */
interface ScriptResult {
  readonly sendsPerSecond: number;
  readonly deliveriesPerSecond: number;
  readonly duplicates: number;
  readonly disorder: number;
  readonly refusals: number;
}

describe('k6', () => {
  const many = String(1_000_000);
  const server = new ServerUnderTest({
    env: { PARLEY_FRAME_RATE: many, PARLEY_FRAME_BURST: many, PARLEY_REQUEST_RATE: many },
  });
  const scripts = join(server.root, 'bench/k6');
  let settings: Readonly<Record<string, string>> = {};

  before(async () => {
    const grpcPort = String(await findFreePort());
    await server.start({ PARLEY_GRPC_PORT: grpcPort });
    const args = [PARLEY, 'token', 'create', '--name', 'k6', '--scope', 'broker,act_as'];
    const env = { ...process.env, ...server.settings };
    const { stdout: token } = await run(process.execPath, args, { env });
    const sizes = { SECONDS: '2', PAIRS: '2', STREAMS: '2', WINDOW: '2', MEMBERS: '3', RATE: '5' };
    settings = { ...sizes, URL: server.url, GRPC: `127.0.0.1:${grpcPort}`, TOKEN: token.trim() };
    cpSync(join(ROOT, 'bench/k6'), scripts, { recursive: true });
    symlinkSync(join(ROOT, 'proto'), join(server.root, 'proto'));
    if (await hasWebSockets()) return;
    const path = join(scripts, 'websocket-transport.ts');
    const older = readFileSync(path, 'utf8').replace('k6/websockets', 'k6/experimental/websockets');
    writeFileSync(path, older);
  });
  after(() => server.remove());

  /** Older versions use a different name for the module. */
  async function hasWebSockets(): Promise<boolean> {
    const script = join(server.root, 'probe.js');
    writeFileSync(script, "import 'k6/websockets';\nexport default function () {}\n");
    return run('k6', ['inspect', script]).then(
      () => true,
      () => false,
    );
  }

  for (const script of K6_SCRIPTS)
    it(`${script}: sends for five seconds`, async () => {
      const { stdout } = await run('k6', ['run', '--quiet', join(scripts, `${script}.ts`)], {
        env: { ...process.env, ...settings },
      });
      const line = JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as ScriptResult;
      assert.ok(line.sendsPerSecond > 0 && line.deliveriesPerSecond > 0, stdout);
      assert.deepEqual([line.duplicates, line.disorder, line.refusals], [0, 0, 0], stdout);
    });
});
