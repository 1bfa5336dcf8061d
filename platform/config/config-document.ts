/** Pure functions that generate docs/reference/configuration.md from the configuration table for `npm run generate`. */
import type { ConfigEntry } from './config-entry.ts';
import { CONFIG_TABLE, type Config } from './config-table.ts';
import { formatLargerUnit } from './config-text.ts';
import { listConfigNames, toEnvName, toFlagName } from './config.ts';

/** The section headings, each paired with the first setting in that section. */
export const CONFIG_SECTIONS: readonly (readonly [keyof Config, string])[] = [
  ['host', 'Network'],
  ['roles', 'Cluster'],
  ['edgeUpstreams', 'Edge'],
  ['dataDir', 'Process and data'],
  ['shards', 'Log and state'],
  ['groupMembersMax', 'Conversations'],
  ['mediaDir', 'Files'],
  ['signup', 'Accounts and tokens'],
  ['webhookPrivate', 'Webhooks and events'],
  ['searchUrl', 'Search'],
  ['assistantUrl', 'Assistant'],
  ['sendHookUrl', 'Send hook'],
  ['pushContact', 'Push notifications'],
  ['helloTimeoutMs', 'Connections'],
  ['rateLimits', 'Rate limits'],
];

/** The settings that most installations need, in the order of a typical setup, each with the reason to set it. */
export const COMMON_SETTINGS: readonly (readonly [keyof Config, string])[] = [
  ['publicUrl', 'Name the address that users open. Links, single sign-on and passkeys use it.'],
  ['host', 'Accept connections from other machines.'],
  ['httpPort', 'Serve the web client and the APIs on another port.'],
  ['trustedProxies', 'Apply rate limits to each client instead of to your reverse proxy.'],
  ['dataDir', 'Store the data on another disk. Move existing data and its key file first.'],
  ['signup', 'Choose who can create an account.'],
  ['backupTo', 'Turn on hourly backups.'],
  ['smtpUrl', 'Email invitations and password reset links.'],
  ['mailFrom', 'Name the sender of those emails.'],
  ['oidcIssuer', 'Turn on single sign-on.'],
  ['oidcClientId', 'Identify Parley to your identity provider.'],
  ['oidcClientSecret', 'Authenticate Parley to your identity provider.'],
  ['postgresUrl', 'Use your own PostgreSQL server, which a cluster requires.'],
  ['mediaS3Url', 'Store uploaded files in a bucket.'],
  ['allowedOrigins', 'Let your own web app connect.'],
];

const HEADER = `<!-- Generated from platform/config/config-table.ts by \`npm run generate\`; do not edit. -->
# Configuration

Every setting has a default, so \`npm start\` works without configuration.

## Common settings

Most installations need only some of these settings:

| Setting | Default | Set it to |
| --- | --- | --- |
${COMMON_SETTINGS.map(formatCommonSetting).join('\n')}

If your server already has accounts or files, do not just set \`PARLEY_POSTGRES_URL\` or \`PARLEY_MEDIA_S3_URL\`.
[Move the data with \`parley migrate\`](../operate/migration.md).

## Sources and formats

A setting takes its value from the first of these sources that has it:

1. A saved value, for settings marked *live*. The setup page, the admin console and \`parley settings set\` save values, which
   [apply to all nodes without a restart](../operate/running.md#change-settings-without-a-restart).
2. A flag. Secrets have no flag, because flags are visible in \`ps\`.
3. An environment variable. The Debian package reads variables from \`/etc/parley/parley.env\`. To read a secret from a
   file, append \`_FILE\` to the variable's name and set it to the file's path.
4. The settings file next to the data directory: \`data.env\` for \`data\`.
5. The [preset](../operate/large-clusters.md#the-preset) that \`PARLEY_PRESET\` selects.

The server reads the last four sources only at startup. If any setting is invalid, it reports all errors and does not start.
Save settings files and secrets as UTF-8. A settings file can also be UTF-16 with a byte order mark.

Write durations in milliseconds, and separate the items of a list with commas. Sizes can have a unit, as in \`2GiB\` or
\`500MB\`, except in live settings, which take a number of bytes.

### Settings file

\`data.env\` and the Debian package's \`parley.env\` have one \`NAME=value\` per line. If a line is unclear, the server and the
\`parley\` command stop and name it. That includes a misspelled name, and a setting with two different values.

- \`#\` starts a comment at the start of a line or after a space.
- Put a value that contains \`#\`, \`$\` or \`\\\` in single quotes. Variables and escapes are not expanded.
- A quoted value can span lines, as a PEM key does.
`;

export function renderConfigDocument(): string {
  const sections = new Map(CONFIG_SECTIONS);
  const parts: string[] = [HEADER];
  for (const name of listConfigNames()) {
    const heading = sections.get(name);
    if (heading !== undefined) parts.push(`\n## ${heading}\n`);
    const entry: ConfigEntry = CONFIG_TABLE[name];
    parts.push(`\n### ${formatHeading(name)}\n\n${formatEntryDetails(entry)}\n\n${entry.doc}\n`);
  }
  return parts.join('');
}

function formatHeading(name: keyof Config): string {
  const flag = CONFIG_TABLE[name].type === 'secret' ? '' : ` · \`${toFlagName(name)}\``;
  return `\`${toEnvName(name)}\`${flag}`;
}

function formatCommonSetting([name, reason]: readonly [keyof Config, string]): string {
  const anchor = formatHeading(name)
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
  const value = String(CONFIG_TABLE[name].default);
  const shown = value === '' ? 'empty' : `\`${value}\``;
  return `| [\`${toEnvName(name)}\`](#${anchor}) | ${shown} | ${reason} |`;
}

function formatEntryDetails(entry: ConfigEntry): string {
  const type = entry.type === 'text' ? 'string' : entry.type;
  // Omit the part of the unit that only repeats the type.
  const unit = entry.unit.replace(/^(path|number|secret)$|^secret of /, '');
  const shown = [unit === '' ? type : `${type} (${unit})`];
  const larger = entry.type === 'integer' ? formatLargerUnit(entry.default, entry.unit) : '';
  const value = entry.type === 'list' ? entry.default.join(', ') : String(entry.default);
  shown.push(value === '' ? 'default empty' : `default \`${value}\`${larger}`);
  if (entry.type === 'integer') shown.push(`from ${entry.min} to ${entry.max}`);
  if (entry.type === 'choice') shown.push(`one of ${entry.choices.join(', ')}`);
  if (entry.reloadable) shown.push('*live*');
  return shown.join(' · ');
}
