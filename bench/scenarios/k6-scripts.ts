/**
 * `npm run bench -- k6 <script>` runs a script from bench/k6 against a locally started server or a given URL. k6 is a
 * separate program and must be on the PATH.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePort } from '../../core/testing/free-port.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import type { BenchOptions } from '../options.ts';
import { listenForPushes } from '../../tests/harness/peers/push-service.ts';
import { attachServer, startServer } from '../load/server-process.ts';
import type { SustainedOptions } from './sustained/node.ts';

export const K6_SCRIPTS: readonly string[] = [
  'smoke',
  'ramp',
  'soak',
  'reconnect',
  'pairs',
  'poll',
  'connect',
  'rest',
  'grpc',
  'group',
  'publish',
  'sizing',
  'capacity',
];

/** Maps each script setting to its command-line option. */
const SETTINGS = [
  ['SECONDS', 'seconds'],
  ['BYTES', 'bytes'],
  ['PAIRS', 'pairs'],
  ['STREAMS', 'pairs'],
  ['WINDOW', 'window'],
  ['MEMBERS', 'members'],
  ['RATE', 'rate'],
  ['USERS', 'users'],
  ['MINUTES', 'minutes'],
] as const;

/**
 * As in `sustained`, offline users get notifications, and devices refresh their tokens as often as real ones. The work
 * budget would throttle the one token that creates all users.
 */
const CAPACITY_SETTINGS = {
  PARLEY_RATE_LIMITS: 'off',
  PARLEY_PUSH_PRIVATE: 'on',
  PARLEY_ACCESS_TOKEN_TTL_MS:
    process.env['PARLEY_ACCESS_TOKEN_TTL_MS'] ?? String(CONFIG_TABLE.accessTokenTtlMs.default),
};

/** The temporary server is deleted with its users. It shares the cores with k6, so k6 collects garbage less often. */
const CAPACITY_K6_SETTINGS = { K6_NO_TEARDOWN: 'true', GOGC: process.env['GOGC'] ?? '400' };

const SCRIPTS = fileURLToPath(new URL('../k6', import.meta.url));

/** Returns the path to k6, or undefined if it is not installed. */
function findK6(path: string): string | undefined {
  return path
    .split(delimiter)
    .map((folder) => join(folder, 'k6'))
    .find((file) => {
      try {
        accessSync(file, constants.X_OK);
        return true;
      } catch {
        return false;
      }
    });
}

/**
 * Runs k6 and returns its exit code. The last line on stdout is the script's JSON result. Options that are not
 * specified fall back to the script's own defaults, because k6 can only generate a tenth as much load as our generator.
 */
export async function runK6(
  script: string,
  options: BenchOptions & Pick<SustainedOptions, 'users' | 'minutes'>,
  isGiven: (option: string) => boolean,
): Promise<number> {
  const k6 = findK6(process.env['PATH'] ?? '');
  if (k6 === undefined) {
    process.stderr.write(
      'k6 is not on the PATH, so nothing was run. With Go: go install go.k6.io/k6/v2@latest\n',
    );
    return 1;
  }
  if (!K6_SCRIPTS.includes(script))
    throw new TypeError(`unknown script ${script}; available scripts: ${K6_SCRIPTS.join(', ')}`);
  const settings: Record<string, number> = {};
  for (const [setting, option] of SETTINGS)
    if (isGiven(option)) settings[setting] = options[option];
  if (options.url !== undefined) {
    const { url } = await attachServer(options.url);
    // Ctrl-C also reaches k6, which needs time to remove its users.
    process.on('SIGINT', () => undefined);
    // For an external server, GRPC and TOKEN come from the caller's environment.
    return spawnK6(k6, script, { ...settings, URL: url });
  }
  if (script !== 'capacity')
    return withServer({}, (more) => spawnK6(k6, script, { ...settings, ...more }));
  const push = await listenForPushes(() => undefined);
  return withServer(CAPACITY_SETTINGS, (more) =>
    spawnK6(k6, script, { ...settings, ...more, ...CAPACITY_K6_SETTINGS, PUSH_URL: push.url }),
  ).finally(push.stop);
}

async function withServer(
  env: Readonly<Record<string, string>>,
  use: (settings: Readonly<Record<string, string>>) => Promise<number>,
): Promise<number> {
  const grpcPort = await findFreePort();
  const server = await startServer({ ...env, PARLEY_GRPC_PORT: String(grpcPort) });
  try {
    const token = await server.createServiceToken('server,broker,act_as');
    return await use({ URL: server.url, GRPC: `127.0.0.1:${grpcPort}`, TOKEN: token });
  } finally {
    await server.stop();
  }
}

async function spawnK6(
  k6: string,
  script: string,
  settings: Readonly<Record<string, string | number>>,
): Promise<number> {
  const child = spawn(k6, ['run', '--quiet', '--no-usage-report', join(SCRIPTS, `${script}.ts`)], {
    // k6 passes its environment on to scripts. Using the environment keeps the token out of `ps` output.
    env: {
      ...process.env,
      ...Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, String(value)])),
    },
    stdio: 'inherit',
  });
  const [code] = (await once(child, 'exit')) as [number | null];
  return code ?? 1;
}
