/**
 * Classifies each admin.v1 method for authorization and auditing. A missing entry is a compile error. Notes go into the
 * audit log, so they must never include a field that holds a password, code, token or user content.
 */
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';
import { ParleyError } from '../../core/errors.ts';
import type { Fields } from '../../proto/codec.ts';
import type { AdminService } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import { toldChange } from '../live/live-settings.ts';
import { shownLogUrl } from '../storage/open-log-engine.ts';

export interface AdminRule<Field extends string = string> {
  /**
   * `looks`: read-only. `acts`: recorded before it starts. `repeats`: part of a longer operation that makes hundreds of
   * calls.
   */
  readonly kind: 'looks' | 'acts' | 'repeats';
  /**
   * True if the method grants access or is irreversible. An account must have signed in within the last few minutes to
   * call it.
   */
  readonly isGrave: boolean;
  /**
   * True if the method does not need the accounts database and does not reveal anything about users, so it works while
   * that database is unavailable.
   */
  readonly isMachine: boolean;
  /** The field that identifies the call's subject. */
  readonly about: Field | '';
  /** The response field that contains the ID of the created resource. That ID becomes the subject once the call completes. */
  readonly makes?: string;
  /** Other request fields to record. */
  readonly notes: readonly Field[];
  /** Redacts a recorded value before it is written to the log. */
  readonly told?: (text: string) => string;
}

type Methods = typeof AdminService.method;
type Rules = {
  readonly [N in keyof Methods]: AdminRule<
    keyof Fields<MessageShape<Methods[N]['input']>> & string
  >;
};

const PLAIN = { isGrave: false, isMachine: false } as const;

function looks<F extends string>(about: F | '' = '', notes: readonly F[] = []): AdminRule<F> {
  return { ...PLAIN, kind: 'looks', about, notes };
}
function acts<F extends string>(about: F | '' = '', notes: readonly F[] = []): AdminRule<F> {
  return { ...PLAIN, kind: 'acts', about, notes };
}
function grave<F extends string>(about: F | '' = '', notes: readonly F[] = []): AdminRule<F> {
  return { ...acts(about, notes), isGrave: true };
}
function repeats<F extends string>(about: F | '' = ''): AdminRule<F> {
  return { ...PLAIN, kind: 'repeats', about, notes: [] };
}
function machine<F extends string>(rule: AdminRule<F>): AdminRule<F> {
  return { ...rule, isMachine: true };
}

/** An engine URL contains a password. An empty URL means the nodes' own logs. */
function toldLogUrl(url: string): string {
  return url === '' ? 'own' : shownLogUrl(url);
}

const RULES: Rules = {
  getStatus: machine(looks()),
  getCluster: machine(looks()),
  getNode: machine(looks()),
  getFeatureLevel: machine(looks()),
  findDevices: machine(looks()),
  findHops: machine(looks()),
  listTroubles: machine(looks()),
  checkServices: machine(looks()),
  drainNode: machine(acts('node')),
  undrainNode: machine(acts('node')),
  transferShard: machine(acts('shard', ['node'])),
  getLogs: machine(looks()),
  moveLogs: { ...machine(grave('', ['url'])), told: toldLogUrl },
  stepLogMove: { ...machine(grave('', ['url', 'check'])), told: toldLogUrl },
  // The returned code gives access to the key file.
  addNode: grave('address', ['gateway']),
  removeNode: machine(looks('node')),

  listUsers: looks('', ['search']),
  getUser: looks('user'),
  resetPassword: grave('user'),
  disableUser: acts('user'),
  enableUser: grave('user'),
  setUserRole: grave('user', ['role']),
  // The name is not recorded, because the log outlives an erased account.
  createUser: { ...grave(), makes: 'userId' },
  getQuota: looks('user'),
  setQuota: acts('user', ['size']),
  listSessions: looks('user'),
  endSessions: acts('user', ['sessionId']),

  createInvite: grave('', ['uses']),
  listInvites: looks(),
  // The argument may be the invite code itself.
  revokeInvite: acts(),
  createToken: grave('name', ['scopes']),
  listTokens: looks(),
  revokeToken: acts('tokenId'),

  addBot: acts('userName'),
  listBots: looks(),
  removeBot: acts('bot'),
  createBotToken: grave('bot', ['name', 'scope']),
  setBotUrl: grave('bot'),

  listReports: looks(),
  getReport: looks('reportId'),
  closeReport: acts('reportId'),

  getProjections: looks(),
  rebuildProjections: acts(),
  getSearch: looks(),
  rebuildSearch: acts(),

  addWebhook: grave('', ['topics', 'from']),
  listWebhooks: looks(),
  removeWebhook: acts('webhookId'),
  testWebhook: acts('webhookId'),
  rotateWebhook: grave('webhookId'),
  resumeWebhook: acts('webhookId'),
  listWebhookDeliveries: looks('webhookId'),
  replayWebhook: acts('webhookId', ['eventId']),

  tracePush: looks('message'),
  traceMessage: looks('message', ['user']),

  // An import writes on behalf of other users.
  importPeople: { ...repeats('source'), isGrave: true },
  importConversation: { ...grave('source'), makes: 'conversationId' },
  importRows: { ...repeats('conversationId'), isGrave: true },
  importFile: { ...repeats('ownerUserId'), isGrave: true },
  endImport: grave('conversationId', ['closed']),
  createClaims: grave('', ['userIds']),
  startExport: grave('user', ['conversationId', 'held']),
  readExport: repeats('exportId'),

  listGroups: looks('', ['search']),
  getGroup: looks('conversationId'),
  getSignIn: looks('user'),
  removeFactors: grave('user'),
  unlinkUser: grave('user'),
  mailInvites: grave(),

  eraseUser: grave('user', ['messages']),
  getErasure: looks('user'),
  listErasures: looks(),
  // Older messages are deleted for everyone.
  keepMessages: grave('conversationId', ['keepMs']),
  addHold: acts('of', ['reason']),
  listHolds: looks(),
  removeHold: grave('of'),

  listBackups: machine(looks()),
  startBackup: machine(acts('', ['test'])),
  // The location may contain a bucket's key.
  startBackupAt: machine(grave('', ['test'])),
  getBackupWork: machine(repeats()),
  holdData: machine(acts()),
  releaseData: machine(repeats()),
  listConversationIds: machine(repeats()),
  sumMessages: machine(repeats()),

  listAudit: looks('about', ['by', 'act']),
  verifyAudit: looks(),

  listSettings: looks(),
  setSettings: { ...grave('', ['set', 'unset']), told: toldChange },
};

export function ruleOf(method: DescMethod): AdminRule {
  const rule = Object.entries(RULES).find(([name]) => name === method.localName)?.[1];
  if (rule !== undefined) return rule;
  throw new ParleyError('PROTOCOL_UNSUPPORTED', `unknown method ${method.name}`);
}

/** `disableUser` → `admin.disable-user`. */
export function actOf(method: DescMethod): string {
  const words = method.localName.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return `admin.${words}`;
}
