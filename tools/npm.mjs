/** Runs npm during setup, which has to work on any machine and network. */
import { execFileSync } from 'node:child_process';
import { accessSync, constants, existsSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

export const NPM = process.platform === 'win32' ? 'npm.cmd' : 'npm';
const REGISTRY_ANSWER_MS = 5000;
const NO_ANSWER = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ENETUNREACH',
  'EHOSTUNREACH',
  'ETIMEDOUT',
  'ERR_SOCKET_TIMEOUT',
]);
const OUTER =
  /^npm_config_(dry_run|global|location|workspaces?|include_workspace_root|package_lock_only|omit|json)$/i;

/**
 * Setup may itself be run by npm, which passes its options through the environment. We remove the options that were
 * meant for the outer command. Otherwise `npm pack --dry-run`, for example, would prevent anything from being installed
 * here. If the home directory is read-only, or `sudo npm` left the cache owned by root, we put the cache in the
 * temporary directory so that the first start still works.
 */
export function npmEnvironment() {
  const kept = Object.entries(process.env).filter(([name]) => !OUTER.test(name));
  const env = Object.fromEntries(kept);
  const cache = env.npm_config_cache ?? join(homedir(), '.npm');
  if (isUsable(cache)) return env;
  // Use the numeric user ID, because a user in a container may not have a name.
  const own = join(tmpdir(), `parley-npm-cache-${process.getuid?.() ?? 'own'}`);
  return { ...env, npm_config_cache: own };
}

/** npm creates missing directories itself, so check the nearest ancestor that exists. */
function isUsable(folder) {
  if (!existsSync(folder)) return folder !== dirname(folder) && isUsable(dirname(folder));
  try {
    // The trailing dot makes the check fail unless the path is a directory.
    accessSync(`${folder}/.`, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Warns if the registry is unreachable, because npm would silently retry each package for minutes. */
export function warnIfRegistryUnreachable(env, cwd) {
  try {
    const once = ['--fetch-retries=0', `--fetch-timeout=${REGISTRY_ANSWER_MS}`];
    execFileSync(NPM, ['ping', ...once], { cwd, env, stdio: ['ignore', 'ignore', 'pipe'] });
  } catch (error) {
    const said = String(error.stderr ?? '');
    const code = /code ([A-Z_]+)/.exec(said)?.[1] ?? '';
    const [registry = 'the package registry'] = /https?:\/\/[^/\s]+/.exec(said) ?? [];
    const fix = getSuggestedFix(code);
    if (fix === undefined) return;
    process.stderr.write(
      `${registry} ${fix.what} (${code}). npm keeps retrying, which may take several minutes; press ` +
        `Ctrl-C to stop.\nThe first start needs access to the registry: ${fix.how}.\n`,
    );
  }
}

function getSuggestedFix(code) {
  if (NO_ANSWER.has(code))
    return {
      what: 'is not responding',
      how: 'check the network, or configure npm to use your proxy (npm config set proxy ...)',
    };
  // OpenSSL verification errors, most often caused by a TLS-intercepting proxy.
  if (/CERT|^UNABLE_TO_/.test(code))
    return {
      what: 'presented a certificate that this machine does not trust',
      how: "configure npm to trust the CA of your network's proxy (npm config set cafile <file>)",
    };
  return undefined;
}
