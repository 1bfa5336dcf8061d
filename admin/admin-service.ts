/** The admin.v1 handlers, which are the same with or without a running server. */
import { ParleyError } from '../core/errors.ts';
import type { Fields } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { AuditStore } from '../services/accounts/audit/contract.ts';
import type { Administration, ReportRecord } from '../services/accounts/identity/administration.ts';
import type { ReportAction } from '../services/accounts/identity/report-store.ts';
import { validateUrl } from '../platform/outbound/public-address.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import type { GroupHandlers } from './groups.ts';
import type { ApplicationRegistry } from '../services/accounts/applications/registry.ts';
import { addApplicationNames, applicationHandlers } from './application-service.ts';
import { auditHandlers } from './audit-service.ts';
import { claimHandlers } from './claim-service.ts';
import { createUserHandlers } from './user-service.ts';
import { createUserGroupHandlers, type UserGroupAccounts } from './user-group-service.ts';
import { privacyHandlers } from './privacy-service.ts';
import { settingsHandlers, type SettingsServiceDependencies } from './settings-service.ts';
import { signInHandlers } from './sign-in-service.ts';
import type { ProjectionHandlers } from '../services/indexes/projections/projections.ts';
import type { ModerationService } from './moderation-service.ts';
import type { QuarantineService } from './quarantine-service.ts';
import type { SetupCalls } from '../services/team/setup/contract.ts';
import type { UsageHistory } from '../services/team/usage/usage-history.ts';
import type { SearchHandlers } from '../services/indexes/search/search.ts';
import type { WebhookHandlers } from '../services/backend/webhooks/webhooks.ts';
import type { BackupHandlers } from '../services/recovery/backup/backups.ts';
import type { PushHandlers } from '../services/push/push.ts';
import type { HistoryHandlers } from '../services/import-export/history.ts';
import type { ImportJobHandlers } from '../services/import-export/jobs/import-jobs.ts';
import type { PrivacyOperations } from '../services/accounts/privacy/contract.ts';

export interface AdminServiceOptions {
  /** Both functions reject while the accounts database is unavailable. */
  readonly administration: () => Promise<Administration>;
  readonly audit: () => Promise<AuditStore>;
  readonly settings: SettingsServiceDependencies;
  readonly status: () => Promise<Fields<pb.ServerStatus>>;
  readonly cluster: ClusterHandlers;
  readonly members: MemberHandlers;
  /** Absent if no server is running. */
  readonly workspace?: Pick<AdminHandlers, 'updateWorkspace'> &
    Pick<SetupCalls, 'getWorkspaceProfile'>;
  /** Absent if no server is running. */
  readonly registry?: () => ApplicationRegistry;
  readonly sumFileBytes?: (application: number) => Promise<number>;
  /** Absent if no server is running. */
  readonly userGroups?: () => UserGroupAccounts;
  /** Returns undefined if no workers run on this node. */
  readonly workers: () => WorkerHandlers | undefined;
  /** Returns undefined if no server is running. */
  readonly backups: () => BackupHandlers | undefined;
  /**
   * The value of this setting on the server that calls bots. Undefined if no server is running, because the next server
   * to start may use a different value.
   */
  readonly webhookPrivate: 'off' | 'on' | undefined;
}

/** A field is undefined if this server does not provide that feature. */
interface WorkerHandlers {
  /** The projection tables. */
  readonly projections: ProjectionHandlers | undefined;
  readonly search: SearchHandlers | undefined;
  readonly webhooks: WebhookHandlers | undefined;
  /** Imports and exports. */
  readonly history: HistoryHandlers | undefined;
  readonly importJobs: { readonly handlers: ImportJobHandlers } | undefined;
  readonly groups: GroupHandlers | undefined;
  readonly moderation: ModerationService | undefined;
  readonly quarantine: QuarantineService | undefined;
  readonly usage: UsageHistory | undefined;
  /** Push notifications. */
  readonly push: PushHandlers | undefined;
  readonly trace: TraceHandlers | undefined;
  readonly privacy: PrivacyOperations | undefined;
}

export type ClusterHandlers = Pick<
  AdminHandlers,
  | 'getCluster'
  | 'getNode'
  | 'syncClusterMap'
  | 'getFeatureLevel'
  | 'drainNode'
  | 'undrainNode'
  | 'transferShard'
  | 'getLogs'
  | 'moveLogs'
  | 'stepLogMove'
  | 'splitShards'
  | 'stepSplit'
  | 'findDevices'
  | 'findHops'
  | 'listTroubles'
  | 'checkServices'
  | 'checkHealth'
  | 'getNodeHealth'
  | 'checkFiles'
  | 'listLosses'
  | 'acceptLosses'
  | 'readStoreProbe'
  | 'listSlowNodes'
>;

export type MemberHandlers = Pick<AdminHandlers, 'addNode' | 'decommissionNode' | 'removeNode'>;

export type TraceHandlers = Pick<AdminHandlers, 'traceMessage'>;

export function createAdminHandlers(options: AdminServiceOptions): AdminHandlers {
  const moderation = (): ModerationService => requireGateway(options.workers()?.moderation);
  return {
    getStatus: () => options.status(),
    ...options.cluster,
    addNode: (request) => options.members.addNode(request),
    decommissionNode: (request) => options.members.decommissionNode(request),
    removeNode: (request) => options.members.removeNode(request),
    ...userHandlers(options),
    ...createUserHandlers(options),
    ...sessionHandlers(options),
    ...credentialHandlers(options),
    ...applicationHandlers(
      () => requireGateway(options.registry)(),
      options.administration,
      options.sumFileBytes,
    ),
    ...botHandlers(options),
    ...createUserGroupHandlers(() => requireGateway(options.userGroups)()),
    ...reportHandlers(options),
    ...privacyHandlers(options),
    getProjections: async (request) => requireProjections(options).getProjections(request),
    rebuildProjections: async (request) => requireProjections(options).rebuildProjections(request),
    importPeople: async (request) => (await options.administration()).importUsers(request),
    ...claimHandlers(options.administration, options.workspace),
    importConversation: async (request) => requireHistory(options).importConversation(request),
    importRows: async (request) => requireHistory(options).importRows(request),
    importFile: async (request) => requireHistory(options).importFile(request),
    importItems: async (request) => requireHistory(options).importItems(request),
    endImport: async (request) => requireHistory(options).endImport(request),
    startExport: async (request) =>
      requireHistory(options).startExport(
        request,
        () => listDisabledUsers(options),
        async (ids) => (await options.administration()).privacy.findHeldNames(ids),
      ),
    readExport: async (request) => requireHistory(options).readExport(request),
    listGroups: async (request) => requireGateway(options.workers()?.groups).listGroups(request),
    getGroup: async (request) => requireGateway(options.workers()?.groups).getGroup(request),
    removeGroupMember: async (request) => moderation().removeGroupMember(request),
    setGroupRole: async (request) => moderation().setGroupRole(request),
    closeGroup: async (request) => moderation().closeGroup(request),
    removeMessage: async (request) => moderation().removeMessage(request),
    listQuarantines: async () => requireGateway(options.workers()?.quarantine).list(),
    releaseQuarantine: async (request) =>
      requireGateway(options.workers()?.quarantine).release(request),
    getUsage: async ({ hours }) => requireGateway(options.workers()?.usage).read(hours),
    updateWorkspace: async (request) => requireGateway(options.workspace).updateWorkspace(request),
    getSearch: async (request) => requireSearch(options).getSearch(request),
    rebuildSearch: async (request) => requireSearch(options).rebuildSearch(request),
    ...importJobHandlers(options),
    ...webhookHandlers(options),
    ...settingsHandlers(options.settings),
    ...signInHandlers(options.administration),
    ...auditHandlers({ administration: options.administration, log: options.audit }),
    traceMessage: async ({ message, user: named }) => {
      const trace = requireTrace(options);
      const user = named === '' ? '' : (await (await options.administration()).user(named)).userId;
      return trace.traceMessage({ message, user });
    },
    ...backupHandlers(options),
    tracePush: async (request) => {
      const push = options.workers()?.push;
      if (push !== undefined) return push.tracePush(request);
      throw new ParleyError(
        'BAD_FIELD',
        'this server does not send notifications: use a gateway node, and check PARLEY_FEATURES_OFF',
      );
    },
  };
}

function requireProjections({ workers }: AdminServiceOptions): ProjectionHandlers {
  const tables = workers()?.projections;
  if (tables !== undefined) return tables;
  throw new ParleyError(
    'BAD_FIELD',
    'projections are not running: set PARLEY_PROJECTIONS=on and restart the server',
  );
}

async function listDisabledUsers({
  administration,
}: AdminServiceOptions): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  const accounts = await administration();
  for (let after = ''; ; ) {
    const page = { after, limit: 0, search: '', disabledOnly: true };
    const { items, hasMore } = await accounts.listUsers(page);
    for (const { userId } of items) found.add(userId);
    after = items.at(-1)?.userId ?? '';
    if (!hasMore) return found;
  }
}

function requireTrace({ workers }: AdminServiceOptions): TraceHandlers {
  const trace = workers()?.trace;
  if (trace !== undefined) return trace;
  throw new ParleyError('BAD_FIELD', 'tracing a message requires a running gateway node');
}

function requireGateway<T>(service: T | undefined): T {
  if (service !== undefined) return service;
  throw new ParleyError(
    'BAD_FIELD',
    'no gateway node is running on this data directory: start the server first',
  );
}

function requireHistory({ workers }: AdminServiceOptions): HistoryHandlers {
  return requireGateway(workers()?.history);
}

function requireSearch({ workers }: AdminServiceOptions): SearchHandlers {
  const index = workers()?.search;
  if (index !== undefined) return index;
  throw new ParleyError(
    'BAD_FIELD',
    'this node has no search index: use a running gateway node, and check PARLEY_FEATURES_OFF',
  );
}

function webhookHandlers({ workers }: AdminServiceOptions): WebhookHandlers {
  const sent = (): WebhookHandlers => {
    const sender = workers()?.webhooks;
    if (sender !== undefined) return sender;
    throw new ParleyError('BAD_FIELD', 'managing webhooks requires a running gateway node');
  };
  return {
    addWebhook: async (request) => sent().addWebhook(request),
    listWebhooks: async (request) => sent().listWebhooks(request),
    removeWebhook: async (request) => sent().removeWebhook(request),
    testWebhook: async (request) => sent().testWebhook(request),
    rotateWebhook: async (request) => sent().rotateWebhook(request),
    resumeWebhook: async (request) => sent().resumeWebhook(request),
    listWebhookDeliveries: async (request) => sent().listWebhookDeliveries(request),
    replayWebhook: async (request) => sent().replayWebhook(request),
  };
}

function importJobHandlers({ workers }: AdminServiceOptions): ImportJobHandlers {
  const jobs = (): ImportJobHandlers => {
    const started = workers();
    if (started === undefined)
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        'the server is not ready: try again in a moment',
      );
    if (started.importJobs !== undefined) return started.importJobs.handlers;
    throw new ParleyError(
      'FEATURE_DISABLED',
      'this server does not accept uploads: set up file storage, or run parley import on the server',
    );
  };
  return {
    createImportJob: async (request) => jobs().createImportJob(request),
    getImportJob: async (request) => jobs().getImportJob(request),
    createImportPartLink: async (request) => jobs().createImportPartLink(request),
    checkImportJob: async (request) => jobs().checkImportJob(request),
    startImportJob: async (request) => jobs().startImportJob(request),
    cancelImportJob: async (request) => jobs().cancelImportJob(request),
  };
}

function backupHandlers({ backups }: AdminServiceOptions): BackupHandlers {
  const kept = (): BackupHandlers => {
    const handlers = backups();
    if (handlers !== undefined) return handlers;
    throw new ParleyError('BAD_FIELD', 'this command requires a running server');
  };
  return {
    listBackups: async (request) => kept().listBackups(request),
    startBackup: async (request) => kept().startBackup(request),
    startBackupAt: async (request) => kept().startBackupAt(request),
    getBackupWork: async (request) => kept().getBackupWork(request),
    getBackupStatus: async (request) => kept().getBackupStatus(request),
    stepBackup: async (request) => kept().stepBackup(request),
    holdData: async (request) => kept().holdData(request),
    releaseData: async (request) => kept().releaseData(request),
    listConversationIds: async (request) => kept().listConversationIds(request),
    sumMessages: async (request) => kept().sumMessages(request),
  };
}

function userHandlers({
  registry,
  administration,
}: AdminServiceOptions): Pick<
  AdminHandlers,
  'listUsers' | 'getUser' | 'resetPassword' | 'disableUser' | 'enableUser' | 'setUserRole'
> {
  return {
    listUsers: async (request) => {
      const { items, hasMore } = await (await administration()).listUsers(request);
      return { users: await addApplicationNames(items, registry), hasMore };
    },
    getUser: async ({ user }) => {
      const found = await (await administration()).user(user);
      return (await addApplicationNames([found], registry))[0] ?? found;
    },
    resetPassword: async ({ user: named, password: given }) => {
      const { user, password, ended } = await (await administration()).resetPassword(named, given);
      return { user, password, sessionsEnded: ended };
    },
    disableUser: async ({ user: named }) => {
      const { user, changed, ended } = await (await administration()).disable(named);
      return { user, changed, sessionsEnded: ended };
    },
    enableUser: async ({ user }) => (await administration()).enable(user),
    setUserRole: async ({ user, role }) => (await administration()).setRole(user, role),
  };
}

function sessionHandlers({
  administration,
}: AdminServiceOptions): Pick<AdminHandlers, 'listSessions' | 'endSessions'> {
  return {
    listSessions: async ({ user, ...page }) => {
      const { items, hasMore } = await (await administration()).listSessions(user, page);
      const sessions = items.map((session) => ({
        sessionId: session.sessionId,
        userId: session.userId,
        deviceId: session.deviceId,
        deviceName: session.deviceName,
        platform: session.platform,
        createTimeMs: session.createTimeMs,
        lastSeenTimeMs: session.lastSeenTimeMs,
      }));
      return { sessions, hasMore };
    },
    endSessions: async ({ sessionId, user: named }) => {
      const accounts = await administration();
      const { user, ended } = await (sessionId === ''
        ? accounts.revokeUserSessions(named)
        : accounts.revokeSession(sessionId));
      return { user, sessionsEnded: ended };
    },
  };
}

function reportHandlers({
  workers,
  administration,
}: AdminServiceOptions): Pick<AdminHandlers, 'listReports' | 'getReport' | 'closeReport'> {
  return {
    listReports: async (request) => {
      const { items, hasMore } = await (await administration()).listReports(request);
      return { reports: items.map((report) => toReport(report)), hasMore };
    },
    getReport: async ({ reportId, operator }) => {
      const { report, acts } = await (await administration()).viewReport(reportId, operator);
      return {
        ...toReport(report, acts),
        ...(await workers()?.moderation?.readCurrentState(report)),
      };
    },
    closeReport: async ({ reportId, ...act }) => {
      const { report, changed } = await (await administration()).closeReport(reportId, act);
      return { report: toReport(report), changed };
    },
  };
}

function botHandlers({
  administration,
  webhookPrivate,
}: AdminServiceOptions): Pick<
  AdminHandlers,
  'addBot' | 'listBots' | 'removeBot' | 'createBotToken' | 'setBotUrl'
> {
  return {
    addBot: async ({ userName: username, displayName }) =>
      (await administration()).addBot({ username, displayName }),
    listBots: async (request) => {
      const { items, hasMore } = await (await administration()).listBots(request);
      return { bots: items, hasMore };
    },
    removeBot: async ({ bot: named }) => {
      const { ended, ...removed } = await (await administration()).removeBot(named);
      return { ...removed, tokensEnded: ended };
    },
    createBotToken: async ({ bot, ...request }) => {
      const { token, sessionId } = await (await administration()).createBotToken(bot, request);
      return { text: token, sessionId };
    },
    setBotUrl: async ({ bot, url }) => {
      const rules = { allowsPrivate: webhookPrivate !== 'off', setting: 'PARLEY_WEBHOOK_PRIVATE' };
      const fault = url === '' ? undefined : validateUrl(url, rules);
      if (fault !== undefined)
        throw new ParleyError('BAD_FIELD', `invalid URL: ${fault}`, { field: 'url' });
      return (await administration()).setBotUrl(bot, url);
    },
  };
}

function toReport(report: ReportRecord, acts: readonly ReportAction[] = []): Fields<pb.Report> {
  const { reportId, reporter, user, text, createTimeMs, closeTimeMs, conversationId } = report;
  return {
    ...{ reportId, reporter, user, text, createTimeMs, closeTimeMs, conversationId },
    ...(user === undefined && { deletedUserId: report.userId }),
    messages: report.messages,
    acts,
  };
}

function credentialHandlers({
  administration,
}: AdminServiceOptions): Pick<
  AdminHandlers,
  'createInvite' | 'listInvites' | 'revokeInvite' | 'createToken' | 'listTokens' | 'revokeToken'
> {
  return {
    createInvite: async ({ uses }) => (await administration()).createInvite(uses),
    listInvites: async (request) => {
      const { items, hasMore } = await (await administration()).listInvites(request);
      return { invites: items, hasMore };
    },
    revokeInvite: async ({ invite }) => (await administration()).revokeInvite(invite),
    createToken: async (request) => {
      const { token, serviceToken } = await (await administration()).createToken(request);
      return { text: token, token: serviceToken };
    },
    listTokens: async (request) => {
      const { items, hasMore } = await (await administration()).listTokens(request);
      return { tokens: items, hasMore };
    },
    revokeToken: async ({ tokenId }) => (await administration()).revokeToken(tokenId),
  };
}
