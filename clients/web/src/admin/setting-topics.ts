/** Assigns a topic and a label to each setting. The server provides neither, so both are based on the name. */
import { adminStrings } from './admin-strings.ts';
import type { Setting } from './contract.ts';

type Topic = keyof typeof adminStrings.settingTopics;

/** The topics in display order. The first match applies. */
const TOPICS: readonly (readonly [Topic, RegExp])[] = [
  [
    'accounts',
    /^(SIGNUP($|_)|SPAM_|WORKSPACE_|TERMS_|PRIVACY_|PASSWORD|SECOND_|TOKEN_|ACCESS_|REFRESH_)/,
  ],
  ['messages', /^(GROUP_|CHANNEL_|EDIT_|FEATURES_|PRESENCE|ENCRYPT|VAULT_|CARDS_)/],
  ['retention', /^(HISTORY|UNDELIVERED|ERASED|AUDIT|MEDIA_RETENTION)_/],
  ['files', /^MEDIA_/],
  ['limits', /^(RATE|REQUEST|FRAME|LOGIN|SIGNUPS|REDIS)_/],
  ['sso', /^(OIDC|APP_JWT)_/],
  ['notifications', /^(SMTP|MAIL|PUSH|APNS|FCM)_/],
  ['backups', /^BACKUP_/],
  ['integrations', /^(WEBHOOK|KAFKA|SEARCH|SEND_HOOK|ASSISTANT)_/],
  [
    'network',
    /^(HOST|HTTP|WS|TLS|TURN|GRPC|PUBLIC|WEB|ALLOWED|TRUSTED|HELLO|PING|INFLIGHT|SOCKET|CONNECTIONS)/,
  ],
  ['cluster', /^(ROLES|NODE|CLUSTER|ELECTION|GATEWAY|REGION|ZONE|LEADER|ROUND_TRIP|EDGE)/],
  ['system', /^/],
];
const PREFIX = /^PARLEY_/;
const ACRONYM =
  /^(API|APNS|CA|CDN|FCM|GRPC|HTTP|ID|JWKS|JWT|OIDC|S3|SMTP|TLS|TTL|TURN|URL|WAL|WS)$/;

/** Empty topics are omitted. */
export function groupByTopic(settings: readonly Setting[]): (readonly [Topic, Setting[]])[] {
  return TOPICS.map(
    ([topic]) => [topic, settings.filter((each) => getTopic(each) === topic)] as const,
  ).filter(([, members]) => members.length > 0);
}

function getTopic({ name }: Setting): Topic | undefined {
  return TOPICS.find(([, pattern]) => pattern.test(name.replace(PREFIX, '')))?.[0];
}

/** A setting without a translation gets a label derived from its name, and the server's description. */
export function describeSetting({
  name,
  doc = '',
}: Setting): readonly [label: string, hint: string] {
  const key = name.replace(PREFIX, '');
  const label = key
    .replace(/_(MS|KIB)$/, '')
    .replace('BYTES', 'SIZE')
    .replace(/(.+)_(MAX|MIN)$/, '$2IMUM_$1')
    .split('_')
    .map((word) => (ACRONYM.test(word) ? word : word.toLowerCase()))
    .join(' ');
  const [translated, hint = doc] = adminStrings.settingTexts[key] ?? [];
  return [translated ?? label.charAt(0).toUpperCase() + label.slice(1), hint];
}

/** A setting that was edited back to its default does not count as changed. */
export function isChanged({
  origin = 'default',
  value,
  unsetOrigin,
  unsetValue,
}: Setting): boolean {
  return origin !== 'default' && !(unsetOrigin === 'default' && value === unsetValue);
}
