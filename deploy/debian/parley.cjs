#!/usr/lib/parley/bin/node
/**
 * The Debian package's `parley` command. It runs with the service's settings, data and account, so that running it as
 * root never leaves files that the service cannot open.
 */
const { execFileSync } = require('node:child_process');
const { readFileSync } = require('node:fs');
const { parseEnv } = require('node:util');

const ACCOUNT = 'parley';
const HOME = '/var/lib/parley';
const SETTINGS = '/etc/parley/parley.env';
const PROGRAM = '/usr/lib/parley/tools/parley.cjs';
const EXIT_BAD_CONFIG = 78;
/** A quoted value, which can span lines, or a setting name without `=`. Keep in sync with settings-file.ts. */
const QUOTED_OR_MALFORMED =
  /^[ \t]*(?:[^\s#=][^\n=]*=[ \t]*(['"`])[^]*?\1|(?:export[ \t]+)?PARLEY_[^\n=]*$)/gm;
/** `parseEnv` ends a line only at LF. Keep in sync with settings-file.ts. */
const LINE_END = /\r\n?|[\x85\u2028\u2029]+(?=[ \t]*(?:#|export |PARLEY_|$))/g;

const given = process.argv.slice(2);
const isHelpOrVersion =
  given.length === 0 ||
  given[0] === 'help' ||
  given.some((word) => ['--help', '-h', '--version'].includes(word));
const env = isHelpOrVersion ? process.env : switchToServiceAccount();
// Re-exec, because Node reads some variables (NODE_EXTRA_CA_CERTS) before any program code runs.
process.execve(process.execPath, [process.execPath, PROGRAM, ...given], env);

/** Switches to the service account and returns its environment. */
function switchToServiceAccount() {
  const uid = Number(execFileSync('/usr/bin/id', ['-u', ACCOUNT]));
  if (process.getuid() === 0) {
    // The audit log uses this to identify the actor.
    process.env.SUDO_USER ??= 'root';
    process.initgroups(ACCOUNT, ACCOUNT);
    process.setgid(ACCOUNT);
    process.setuid(uid);
  } else if (process.getuid() !== uid)
    exitWithError(
      `the server's data is owned by the user ${ACCOUNT}: use sudo parley ${given[0]} …`,
      1,
    );
  return {
    PARLEY_DATA_DIR: `${HOME}/data`,
    ...parseSettings(readSettings()),
    ...process.env,
    HOME,
  };
}

/** `parseEnv` silently skips a line such as `PARLEY_SIGNUP: invite`, which would leave sign-up open. */
function parseSettings(text) {
  const malformed = [...text.matchAll(QUOTED_OR_MALFORMED)].find((match) => match[1] === undefined);
  if (malformed === undefined) return parseEnv(text);
  const line = text.slice(0, malformed.index).split('\n').length;
  return exitWithError(`${SETTINGS}, line ${line}: expected NAME=value`, EXIT_BAD_CONFIG);
}

function readSettings() {
  try {
    return readFileSync(SETTINGS, 'utf8').replace(LINE_END, '\n');
  } catch (error) {
    if (error.code === 'ENOENT') return '';
    return exitWithError(
      `${SETTINGS} cannot be read by the user ${ACCOUNT} (${error.code}): run chown root:${ACCOUNT} and chmod 640 on it`,
      EXIT_BAD_CONFIG,
    );
  }
}

function exitWithError(text, code) {
  process.stderr.write(`parley: ${text}\n`);
  process.exit(code);
}
