/**
 * Loads the configuration and validates it against the table (config-table.ts). Flags override the environment, which
 * overrides the defaults. All problems are reported at once, and the result is frozen and fully populated. Other
 * modules never read process.env. Instead, each module receives its own slice of the configuration (config-slices.ts).
 */
import { resolve } from 'node:path';
import { Command } from 'commander';
import { NODE_ID_MAX } from '../../core/wire/node-ids.ts';
import { getErrorCode, ParleyError } from '../../core/errors.ts';
import { parseHostUrls, parseStandbyUrls } from '../../core/postgres-hosts.ts';
import type { ConfigEntry } from './config-entry.ts';
import { CLUSTER_NODE, CONFIG_TABLE, type Config, type Role } from './config-table.ts';
import { parseInteger, toPlainText } from './config-text.ts';
import { validateEdgeConfig } from './edge-settings.ts';
import { SHARE_MINIMUMS } from './memory-budget.ts';
import { isLoopbackHost } from './node-address.ts';
import { PRESETS } from './presets.ts';
import { Secret } from '../system/secret.ts';
import { describeUnknownName } from './setting-names.ts';
import { validateSignInConfig } from './sign-in-settings.ts';
import { findStoreTlsProblems } from './store-tls.ts';
import { hidePassword } from '../outbound/url-credentials.ts';

export type { Config } from './config-table.ts';

/** Where settings are read from. Tests supply their own sources. */
export interface ConfigSources {
  /** The arguments after the program name. */
  readonly flags: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly workingDir: string;
  /** Reads a secret from the file named by `<NAME>_FILE`. Throws if the file cannot be read. */
  readonly readText: (path: string) => string;
  /** Reads the settings file next to the data directory (settings-file.ts). The environment takes precedence over it. */
  readonly readSettingsFile?: (dataDir: string) => ConfigSources['env'];
  /** Returns the problems that only this machine's file system can reveal (volumes.ts). */
  readonly validatePaths?: (config: Config, origins: ConfigOrigins) => readonly string[];
}

/** The source of a setting's value. `file` is the settings file next to the data directory. */
export type ConfigOrigin = 'flag' | 'environment' | 'file' | 'default';
export type ConfigOrigins = Readonly<Record<keyof Config, ConfigOrigin>>;

export interface LoadedConfig {
  readonly config: Config;
  readonly origins: ConfigOrigins;
  /** Problems that do not prevent startup, such as an unknown PARLEY_ variable. */
  readonly warnings: readonly string[];
}

type ConfigName = keyof Config;
type Value = string | number | readonly string[] | Secret;

/** Returns the setting names in table order. */
export function listConfigNames(): readonly ConfigName[] {
  return Object.keys(CONFIG_TABLE).filter((name): name is ConfigName =>
    Object.hasOwn(CONFIG_TABLE, name),
  );
}

/** `httpPort` → `PARLEY_HTTP_PORT`. */
export function toEnvName(name: ConfigName): string {
  return `PARLEY_${name.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}

export function listEnvNames(): readonly string[] {
  return listConfigNames().map(toEnvName);
}

/** `httpPort` → `--http-port`. */
export function toFlagName(name: ConfigName): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** Returns a commander command with all flags, for `--help` and for parsing. */
export function createConfigCommand(name: string): Command {
  const command = new Command(name).allowUnknownOption().allowExcessArguments();
  for (const setting of listConfigNames()) {
    const entry = CONFIG_TABLE[setting];
    if (entry.type === 'secret') continue;
    const summary = toPlainText(entry.doc).replace(/\.( .*)?$/s, '');
    const doc = `${summary} (${toEnvName(setting)})`;
    command.option(`${toFlagName(setting)} <${entry.unit === '' ? 'value' : entry.unit}>`, doc);
  }
  return command;
}

/** Returns the fully populated configuration. Throws a single BAD_FIELD whose message lists every problem, one per line. */
export function loadConfig(given: ConfigSources): LoadedConfig {
  const problems: string[] = [];
  const flags = readFlags(given.flags, problems);
  const sources = { ...given, env: withSettingsFile(given, flags['dataDir']) };
  const values: Record<string, Value> = {};
  const origins: Record<string, ConfigOrigin> = {};
  const garbledSecrets: string[] = [];
  for (const name of listConfigNames()) {
    const entry: ConfigEntry = CONFIG_TABLE[name];
    const flag = flags[name];
    const named =
      typeof flag === 'string'
        ? { source: toFlagName(name), text: flag }
        : readFromEnv(name, entry, sources, problems);
    origins[name] = getOrigin(named?.source, given.env);
    if (named?.source === `${toEnvName(name)}_FILE` && /[\0\ufffd]/.test(named.text))
      garbledSecrets.push(`${named.source} ${GARBLED_SECRET}`);
    values[name] =
      named === undefined
        ? parseValue(entry, formatPresetDefault(name, values['preset']), sources.workingDir)
        : parseSetting(named, entry, sources.workingDir, problems);
  }
  const config = toConfig(values);
  // Every name in the table was assigned an origin above.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const known = Object.freeze(origins) as ConfigOrigins;
  if (problems.length === 0) checkConstraints(config, problems, given.env['PGHOST']);
  if (problems.length === 0) problems.push(...(given.validatePaths?.(config, known) ?? []));
  // Also report unknown variables, because a missing setting is often caused by a misspelled name.
  if (problems.length > 0) problems.push(...findUnknownVariables(sources.env));
  if (problems.length > 0)
    throw new ParleyError('BAD_FIELD', `invalid configuration:\n- ${problems.join('\n- ')}`);
  const warnings = [
    ...garbledSecrets,
    ...findUnknownVariables(sources.env),
    ...findIgnoredVariables(sources.env, given.env),
  ];
  return { config: Object.freeze(config), origins: known, warnings };
}

/** Applies changed settings, given as strings, and returns the new configuration along with any problems. */
export function applyConfigChanges(
  config: Config,
  texts: ReadonlyMap<ConfigName, string>,
): { readonly config: Config; readonly problems: readonly string[] } {
  const problems: string[] = [];
  const values: Record<string, Value> = { ...config };
  for (const [name, text] of texts)
    values[name] = parseSetting(
      { source: toEnvName(name), text },
      CONFIG_TABLE[name],
      '/',
      problems,
    );
  const changed = toConfig(values);
  if (problems.length === 0) checkConstraints(changed, problems);
  return { config: Object.freeze(changed), problems };
}

function getOrigin(source: string | undefined, env: ConfigSources['env']): ConfigOrigin {
  if (source === undefined) return 'default';
  if (source.startsWith('--')) return 'flag';
  return env[source] === undefined ? 'file' : 'environment';
}

function withSettingsFile(
  { env, workingDir, readSettingsFile }: ConfigSources,
  flag: unknown,
): ConfigSources['env'] {
  const named = typeof flag === 'string' ? flag : env[toEnvName('dataDir')];
  const beside = readSettingsFile?.(resolve(workingDir, named ?? CONFIG_TABLE.dataDir.default));
  // Setting a secret's `_FILE` variable in the environment also overrides the secret in the settings file.
  const kept = Object.entries(beside ?? {}).filter(([name]) => env[`${name}_FILE`] === undefined);
  return { ...Object.fromEntries(kept), ...env };
}

interface RawSetting {
  /** The setting's name as the user wrote it, for error messages. */
  readonly source: string;
  readonly text: string;
}

function readFromEnv(
  name: ConfigName,
  entry: ConfigEntry,
  sources: ConfigSources,
  problems: string[],
): RawSetting | undefined {
  const env = toEnvName(name);
  const text = sources.env[env];
  const file = sources.env[`${env}_FILE`];
  if (file !== undefined && entry.type !== 'secret' && !listEnvNames().includes(`${env}_FILE`))
    problems.push(`${env}_FILE: only a secret can be read from a file; set ${env} instead`);
  if (entry.type !== 'secret') return text === undefined ? undefined : { source: env, text };
  if (text !== undefined && file !== undefined)
    problems.push(`set ${env} or ${env}_FILE, not both`);
  if (text !== undefined) return { source: env, text };
  if (file === undefined) return undefined;
  try {
    return {
      source: `${env}_FILE`,
      text: sources.readText(resolve(sources.workingDir, file)).trim(),
    };
  } catch (cause) {
    const code = getErrorCode(cause) ?? 'error';
    problems.push(`${env}_FILE: cannot read ${file} (${code})`);
    return undefined;
  }
}

const NOT_A_PATH =
  'must be a path such as /var/lib/parley/data, without "~", quotes or a URL scheme; if the name really starts with one, put ./ before it';
/** This is only a warning, because an existing secret must keep its value. */
const GARBLED_SECRET =
  'names a file that is not valid UTF-8, so the secret differs from the content of the file. If the secret is text, save the file as UTF-8. If it is random bytes that are already in use, keep the file unchanged';
const HELP_HINT = 'run "parley start --help" to list the flags';

function describeUnknownFlag(word: string): string {
  const flag = word.startsWith('--') ? word.replace(/=.*/s, '') : word.slice(0, 2);
  // The only settings that the parser does not recognize are secrets.
  const secret = listConfigNames().find((name) => toFlagName(name) === flag);
  return secret === undefined
    ? `${flag}: unknown flag; ${HELP_HINT}`
    : `${flag}: secrets have no flag; set ${toEnvName(secret)}`;
}

function readFlags(flags: readonly string[], problems: string[]): Record<string, unknown> {
  const command = createConfigCommand('parley').exitOverride();
  command.configureOutput({ writeErr: () => undefined });
  try {
    const { operands, unknown } = command.parseOptions([...flags]);
    for (const operand of operands) problems.push(`${operand}: unexpected argument; ${HELP_HINT}`);
    // `unknown` starts with a flag. It also contains the values of unknown flags, which may be passwords.
    const unknownFlags = unknown.filter((word, at) => at === 0 || /^-(-.|[a-z]$)/i.test(word));
    problems.push(...unknownFlags.map(describeUnknownFlag));
  } catch (cause) {
    problems.push(cause instanceof Error ? cause.message.replace(/^error: /, '') : 'invalid flags');
  }
  return command.opts();
}

/**
 * Returns the parsed value. If the value is invalid, adds a line to `problems` and returns the default, so that the
 * other settings can still be validated.
 */
function parseSetting(
  given: RawSetting,
  entry: ConfigEntry,
  dir: string,
  problems: string[],
): Value {
  const text = entry.type === 'list' ? given.text : (entry.normalize?.(given.text) ?? given.text);
  const wrong = validateValue(entry, text);
  if (wrong === undefined) return parseValue(entry, text, dir);
  problems.push(`${given.source}: ${wrong}`);
  return parseValue(entry, formatDefault(entry), dir);
}

/** Returns the problem, or undefined if the value is valid. The problem never includes the value of a secret. */
function validateValue(entry: ConfigEntry, text: string): string | undefined {
  const quoted = JSON.stringify(hidePassword(text));
  switch (entry.type) {
    case 'integer': {
      const number = parseInteger(entry, text);
      if (number >= entry.min && number <= entry.max) return undefined;
      const unit = ['port', 'number'].includes(entry.unit) ? '' : ` (${entry.unit})`;
      return `${quoted} is not an integer from ${entry.min} to ${entry.max}${unit}`;
    }
    case 'choice':
      return entry.choices.includes(text)
        ? undefined
        : `${quoted} is not one of ${entry.choices.join(', ')}`;
    case 'list': {
      const invalid = parseList(text, entry).find((item) => !entry.pattern.test(item));
      return invalid === undefined
        ? undefined
        : `${JSON.stringify(invalid)} is not ${entry.expected}`;
    }
    case 'path':
      // A URL in place of a path can contain a password.
      return entry.pattern.test(text) ? undefined : NOT_A_PATH;
    case 'text':
      return entry.pattern.test(text)
        ? undefined
        : `${quoted} is not a valid ${entry.unit || 'value'}${entry.hint === undefined ? '' : `: use ${entry.hint}`}`;
    case 'secret':
      return entry.pattern.test(text) ? undefined : `must be ${entry.expected}`;
  }
}

function parseValue(entry: ConfigEntry, text: string, workingDir: string): Value {
  switch (entry.type) {
    case 'integer':
      return parseInteger(entry, text);
    case 'list':
      return Object.freeze(parseList(text, entry));
    case 'path':
      return text === '' ? '' : resolve(workingDir, text);
    case 'secret':
      return new Secret(entry.joinsLines === true ? text.replaceAll(/[\r\n]+/g, ' ') : text);
    case 'choice':
    case 'text':
      return text;
  }
}

/** Returns the settings that differ from their defaults under the preset, in environment variable format. */
export function getNonDefaultSettings(config: Config): ReadonlyMap<ConfigName, string> {
  const texts = listConfigNames().map((name) => [name, formatValue(config[name])] as const);
  return new Map(texts.filter(([name, text]) => text !== formatPresetDefault(name, config.preset)));
}

/** Returns the value in environment variable format. */
export function formatValue(value: Config[ConfigName]): string {
  return value instanceof Secret ? value.reveal() : String(value);
}

function formatPresetDefault(name: ConfigName, preset: Value | undefined): string {
  const value = Object.entries(PRESETS).find(([known]) => known === preset)?.[1][name];
  return value === undefined ? formatDefault(CONFIG_TABLE[name]) : formatValue(value);
}

function formatDefault(entry: ConfigEntry): string {
  return entry.type === 'list' ? entry.default.join(',') : String(entry.default);
}

function parseList(text: string, { normalize = (item) => item }: ConfigEntry): string[] {
  return text
    .split(',')
    .map((item) => normalize(item.trim()))
    .filter((item) => item !== '');
}

/** This is the only place where the validated values are cast to the table's static types. */
function toConfig(values: Record<string, Value>): Config {
  // This cast is safe because each value was produced by its own CONFIG_TABLE entry, which also determines its type.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const config = values as unknown as Config;
  return config.keyFile === '' ? { ...config, keyFile: `${config.dataDir}.key` } : config;
}

/** Validates constraints between settings. */
function checkConstraints(config: Config, problems: string[], postgresHost?: string): void {
  if (config.dataDir === '') problems.push(`PARLEY_DATA_DIR: ${NOT_A_PATH}`);
  for (const [name, min] of SHARE_MINIMUMS)
    if (config[name] > 0 && config[name] < min)
      problems.push(`${toEnvName(name)} is in bytes, and must be 0 or at least ${min}`);
  const atMost = (low: ConfigName, high: ConfigName): void => {
    if (Number(config[low]) > Number(config[high]))
      problems.push(`${toEnvName(low)} must not exceed ${toEnvName(high)}`);
  };
  atMost('accessTokenTtlMs', 'refreshTtlMs');
  atMost('refreshTtlMs', 'refreshTotalTtlMs');
  // Only a rotation extends a session, and it happens at the first refresh after the interval.
  const { refreshRotationMs, accessTokenTtlMs, refreshTtlMs } = config;
  if (refreshRotationMs > 0 && refreshRotationMs + accessTokenTtlMs > refreshTtlMs)
    problems.push(
      'PARLEY_REFRESH_ROTATION_MS plus PARLEY_ACCESS_TOKEN_TTL_MS must not exceed PARLEY_REFRESH_TTL_MS, or sessions would expire while in use',
    );
  atMost('socketBufferSoftBytes', 'socketBufferHardBytes');
  atMost('frameRate', 'frameBurst');
  atMost('uncommittedShardBytesMax', 'uncommittedStoreBytesMax');
  atMost('walSegmentBytes', 'walBytesMax');
  if (config.keyFile.startsWith(`${config.dataDir}/`))
    problems.push(
      `${toEnvName('keyFile')} is inside the data directory, so every backup would contain the key along with the data`,
    );
  if ((config.tlsCertFile === '') !== (config.tlsKeyFile === ''))
    problems.push('PARLEY_TLS_CERT_FILE and PARLEY_TLS_KEY_FILE must be set together');
  if ((config.grpcTlsCertFile === '') !== (config.grpcTlsKeyFile === ''))
    problems.push('PARLEY_GRPC_TLS_CERT_FILE and PARLEY_GRPC_TLS_KEY_FILE must be set together');
  if (config.grpcTlsClientCaFile !== '' && config.grpcTlsCertFile === '')
    problems.push(
      'PARLEY_GRPC_TLS_CLIENT_CA_FILE requires TLS: also set PARLEY_GRPC_TLS_CERT_FILE and PARLEY_GRPC_TLS_KEY_FILE',
    );
  const nodeTls = [config.nodeTlsCertFile, config.nodeTlsKeyFile, config.nodeTlsCaFile];
  if (nodeTls.includes('') && nodeTls.some((file) => file !== ''))
    problems.push(
      'PARLEY_NODE_TLS_CERT_FILE, PARLEY_NODE_TLS_KEY_FILE and PARLEY_NODE_TLS_CA_FILE must be set together',
    );
  if ((config.sendHookUrl === '') !== config.sendHookSecret.isEmpty())
    problems.push('PARLEY_SEND_HOOK_URL and PARLEY_SEND_HOOK_SECRET must be set together');
  checkAssistant(config, problems);
  checkTurn(config, problems);
  const postgresHosts = parseHostUrls(config.postgresUrl.reveal());
  if ('problem' in postgresHosts) problems.push(postgresHosts.problem);
  const standbys = parseStandbyUrls(config.postgresStandbyUrl.reveal());
  if (!config.postgresStandbyUrl.isEmpty() && 'problem' in standbys)
    problems.push(standbys.problem);
  problems.push(...findStoreTlsProblems(config, postgresHost));
  checkPublicSchemes(config, problems);
  problems.push(...validateSignInConfig(config));
  checkPush(config, problems);
  problems.push(...validateEdgeConfig(config));
  // An edge is not a cluster member, and opens only its HTTP port.
  if (hasRole(config, 'edge')) return;
  checkCluster(config, problems);
  const ports = [config.httpPort, config.wsPort, config.grpcPort].filter((port) => port !== 0);
  if (new Set(ports).size < ports.length)
    problems.push('PARLEY_HTTP_PORT, PARLEY_WS_PORT and PARLEY_GRPC_PORT must differ');
}

function checkPublicSchemes(config: Config, problems: string[]): void {
  if (config.tlsCertFile !== '' && config.publicUrl.startsWith('http:'))
    problems.push(
      'PARLEY_PUBLIC_URL starts with http://, but PARLEY_TLS_CERT_FILE turns on TLS: use https://',
    );
  if (!config.publicUrl.startsWith('https:')) return;
  for (const [name, secure] of [
    ['webSocketUrl', 'wss:'],
    ['mediaCdnUrl', 'https:'],
  ] as const) {
    const url = URL.parse(config[name]);
    if (url !== null && url.protocol !== secure && !isLoopbackHost(url.hostname))
      problems.push(
        `${toEnvName(name)} is unencrypted, so browsers block it on the HTTPS pages of PARLEY_PUBLIC_URL: use ${secure}//`,
      );
  }
}

function checkPush(config: Config, problems: string[]): void {
  const { apnsTopic, apnsCertFile, apnsKeyFile, apnsKeyId, apnsTeamId } = config;
  const proof = [apnsKeyFile, apnsKeyId, apnsTeamId];
  const isProved = apnsCertFile === '' ? !proof.includes('') : proof.every((part) => part === '');
  const isUnset = [apnsTopic, apnsCertFile, ...proof].every((part) => part === '');
  if (!isUnset && (apnsTopic === '' || !isProved))
    problems.push(
      'iOS notifications require PARLEY_APNS_TOPIC, and either PARLEY_APNS_KEY_FILE, PARLEY_APNS_KEY_ID and PARLEY_APNS_TEAM_ID, or PARLEY_APNS_CERT_FILE',
    );
}

function checkCluster(config: Config, problems: string[]): void {
  const { clusterNodes, clusterGateways } = config;
  if (config.roles.length === 0) problems.push('PARLEY_ROLES must list at least one role');
  if (clusterNodes.length === 0) {
    if (config.nodeAddress !== '')
      problems.push(
        'PARLEY_NODE_ADDRESS requires a cluster: list its first nodes in PARLEY_CLUSTER_NODES',
      );
    if (!hasRole(config, 'broker') || !hasRole(config, 'gateway') || clusterGateways.length > 0)
      problems.push(
        'separate roles require a cluster: list the nodes that store conversations in PARLEY_CLUSTER_NODES',
      );
    return;
  }
  const entries = [...clusterNodes, ...clusterGateways];
  if (parseNodeAddresses(entries).size < entries.length)
    problems.push('PARLEY_CLUSTER_NODES and PARLEY_CLUSTER_GATEWAYS list a node twice');
  if ([...parseNodeAddresses(entries).keys()].some((id) => id > NODE_ID_MAX))
    problems.push(
      `PARLEY_CLUSTER_NODES and PARLEY_CLUSTER_GATEWAYS must use node IDs up to ${NODE_ID_MAX}`,
    );
  if (config.nodeAddress === '') checkOwnListEntry(config, problems);
  if (config.postgresUrl.isEmpty() && config.roles.some((role) => role !== 'broker'))
    problems.push('cluster nodes need a shared accounts database: set PARLEY_POSTGRES_URL');
}

function checkOwnListEntry(config: Config, problems: string[]): void {
  const { nodeId, clusterNodes, clusterGateways } = config;
  const isGatewayAlone = parseNodeAddresses(clusterGateways).has(nodeId);
  if (hasRole(config, 'broker') && isGatewayAlone)
    problems.push(
      `PARLEY_CLUSTER_GATEWAYS lists node ${nodeId} as gateway-only: set PARLEY_ROLES=gateway, or list it in PARLEY_CLUSTER_NODES`,
    );
  else if (hasRole(config, 'broker') && !parseNodeAddresses(clusterNodes).has(nodeId))
    problems.push(`PARLEY_CLUSTER_NODES does not list this node (node ${nodeId})`);
  if (!hasRole(config, 'broker') && !isGatewayAlone)
    problems.push(
      `PARLEY_ROLES does not give node ${nodeId} the broker role: list it in PARLEY_CLUSTER_GATEWAYS instead of PARLEY_CLUSTER_NODES`,
    );
}

export function hasRole({ roles }: Pick<Config, 'roles'>, role: Role): boolean {
  return roles.includes(role);
}

/** Returns the roles in the form that nodes advertise them. An empty list means both broker and gateway. */
export function getAdvertisedRoles(config: Pick<Config, 'roles'>): readonly Role[] {
  return hasRole(config, 'broker') && hasRole(config, 'gateway') ? [] : config.roles;
}

/** Maps each node number in a node list to its address. */
export function parseNodeAddresses(entries: readonly string[]): ReadonlyMap<number, string> {
  return new Map(
    entries.map((entry) => {
      const [, number = '', address = ''] = CLUSTER_NODE.exec(entry) ?? [];
      return [Number(number), address];
    }),
  );
}

function findUnknownVariables(env: ConfigSources['env']): string[] {
  const known = listEnvNames();
  return Object.keys(env)
    .sort()
    .flatMap((name) => describeUnknownName(name, known) ?? []);
}

/** The settings file is not part of the environment, so Node and libraries never see its variables. */
function findIgnoredVariables(withFile: ConfigSources['env'], env: ConfigSources['env']): string[] {
  return Object.keys(withFile)
    .filter((name) => !name.startsWith('PARLEY_') && !Object.hasOwn(env, name))
    .sort()
    .map(
      (name) => `${name} has no effect in the settings file: set it in the server's environment`,
    );
}

function checkAssistant({ assistantUrl, assistantModel }: Config, problems: string[]): void {
  if (assistantUrl === '') return;
  if (assistantModel === '') problems.push('PARLEY_ASSISTANT_URL requires PARLEY_ASSISTANT_MODEL');
}

function checkTurn(config: Config, problems: string[]): void {
  if ((config.turnUrls.length === 0) !== config.turnSecret.isEmpty())
    problems.push('PARLEY_TURN_URLS and PARLEY_TURN_SECRET must be set together');
  if (config.turnRelayOnly === 'on' && config.turnUrls.length === 0)
    problems.push('PARLEY_TURN_RELAY_ONLY requires PARLEY_TURN_URLS');
}
