/** Generated from proto/parley/admin/v1 by `npm run generate`; do not edit. An absent field has its default value. */
import type { Defaults } from '@parley/sdk/portable/json-defaults';

export interface AdminResponses {
  readonly GetStatus: ServerStatus;
  readonly GetCluster: Cluster;
  readonly GetNode: NodeReport;
  readonly GetFeatureLevel: FeatureLevel;
  readonly ListTroubles: ListTroublesResponse;
  readonly CheckServices: CheckServicesResponse;
  readonly CheckHealth: HealthReport;
  readonly GetNodeHealth: NodeHealth;
  readonly CheckFiles: CheckFilesResponse;
  readonly ListLosses: LossReport;
  readonly AcceptLosses: AcceptLossesResponse;
  readonly ReadStoreProbe: ReadStoreProbeResponse;
  readonly ProbeDependencies: ProbeDependenciesResponse;
  readonly ListSlowNodes: ListSlowNodesResponse;
  readonly DrainNode: DrainNodeResponse;
  readonly UndrainNode: UndrainNodeResponse;
  readonly TransferShard: TransferShardResponse;
  readonly SplitShards: SplitProgress;
  readonly StepSplit: StepSplitResponse;
  readonly GetLogs: Logs;
  readonly MoveLogs: Logs;
  readonly StepLogMove: Logs;
  readonly AddNode: AddNodeResponse;
  readonly DecommissionNode: DecommissionNodeResponse;
  readonly SyncClusterMap: SyncClusterMapResponse;
  readonly RemoveNode: RemoveNodeResponse;
  readonly ListUsers: ListUsersResponse;
  readonly GetUser: User;
  readonly ResetPassword: ResetPasswordResponse;
  readonly DisableUser: DisableUserResponse;
  readonly ListDependents: ListDependentsResponse;
  readonly EnableUser: EnableUserResponse;
  readonly SetUserRole: SetUserRoleResponse;
  readonly CreateUser: CreateUserResponse;
  readonly GetQuota: Quota;
  readonly SetQuota: Quota;
  readonly ListSessions: ListSessionsResponse;
  readonly EndSessions: EndSessionsResponse;
  readonly CreateInvite: CreateInviteResponse;
  readonly ListInvites: ListInvitesResponse;
  readonly RevokeInvite: RevokeInviteResponse;
  readonly CreateApplication: ApplicationResponse;
  readonly ListApplications: ListApplicationsResponse;
  readonly GetApplication: ApplicationResponse;
  readonly UpdateApplication: ApplicationResponse;
  readonly AdmitStaff: ApplicationResponse;
  readonly DismissStaff: ApplicationResponse;
  readonly TightenApplication: ApplicationResponse;
  readonly DeleteApplication: DeleteApplicationResponse;
  readonly CreateToken: CreateTokenResponse;
  readonly ListTokens: ListTokensResponse;
  readonly TakeOverToken: CreateTokenResponse;
  readonly RevokeToken: RevokeTokenResponse;
  readonly RotateSigningKey: RotateSigningKeyResponse;
  readonly AddBot: AddBotResponse;
  readonly ListBots: ListBotsResponse;
  readonly ListIncomingWebhooks: ListIncomingWebhooksResponse;
  readonly RemoveBot: RemoveBotResponse;
  readonly CreateBotToken: CreateBotTokenResponse;
  readonly SetBotUrl: SetBotUrlResponse;
  readonly TakeOverBot: TakeOverBotResponse;
  readonly ListReports: ListReportsResponse;
  readonly GetReport: Report;
  readonly CloseReport: CloseReportResponse;
  readonly GetProjections: Projections;
  readonly RebuildProjections: RebuildProjectionsResponse;
  readonly GetSearch: SearchIndex;
  readonly RebuildSearch: RebuildSearchResponse;
  readonly AddWebhook: AddWebhookResponse;
  readonly ListWebhooks: ListWebhooksResponse;
  readonly RemoveWebhook: Webhook;
  readonly TestWebhook: TestWebhookResponse;
  readonly RotateWebhook: RotateWebhookResponse;
  readonly ResumeWebhook: ResumeWebhookResponse;
  readonly TakeOverWebhook: Webhook;
  readonly ListWebhookDeliveries: ListWebhookDeliveriesResponse;
  readonly ReplayWebhook: ReplayWebhookResponse;
  readonly ListConsumerGroups: ListConsumerGroupsResponse;
  readonly RemoveConsumerGroup: RemoveConsumerGroupResponse;
  readonly SeekConsumerGroup: SeekConsumerGroupResponse;
  readonly TracePush: TracePushResponse;
  readonly TestApplicationPush: TestApplicationPushResponse;
  readonly FindDevices: FindDevicesResponse;
  readonly TraceMessage: TraceMessageResponse;
  readonly FindHops: FindHopsResponse;
  readonly CreateImportJob: ImportJob;
  readonly GetImportJob: ImportJob;
  readonly CreateImportPartLink: PartLink;
  readonly CheckImportJob: ImportJob;
  readonly StartImportJob: ImportJob;
  readonly CancelImportJob: ImportJob;
  readonly ImportPeople: ImportPeopleResponse;
  readonly ImportConversation: ImportConversationResponse;
  readonly ImportRows: ImportRowsResponse;
  readonly ImportFile: ImportFileResponse;
  readonly ImportItems: ImportItemsResponse;
  readonly EndImport: EndImportResponse;
  readonly MatchImportedPeople: MatchImportedPeopleResponse;
  readonly GetImportedGroup: ImportedGroup;
  readonly NarrowImportedGroup: NarrowImportedGroupResponse;
  readonly UpdateImportedGroup: UpdateImportedGroupResponse;
  readonly ListImportedRows: ListImportedRowsResponse;
  readonly CreateClaims: CreateClaimsResponse;
  readonly ListClaims: ListClaimsResponse;
  readonly MailClaims: MailClaimsResponse;
  readonly QueueClaims: QueueClaimsResponse;
  readonly ConfirmClaims: ConfirmClaimsResponse;
  readonly RevokeClaim: RevokeClaimResponse;
  readonly SetClaimEmail: SetClaimEmailResponse;
  readonly EraseUser: EraseUserResponse;
  readonly PreviewSpammerRemoval: PreviewSpammerRemovalResponse;
  readonly RemoveSpammer: RemoveSpammerResponse;
  readonly GetErasure: Erasure;
  readonly ListErasures: ListErasuresResponse;
  readonly KeepMessages: KeepMessagesResponse;
  readonly AddHold: AddHoldResponse;
  readonly ListHolds: ListHoldsResponse;
  readonly RemoveHold: RemoveHoldResponse;
  readonly ListQuarantines: ListQuarantinesResponse;
  readonly ReleaseQuarantine: ReleaseQuarantineResponse;
  readonly StartExport: StartExportResponse;
  readonly ReadExport: ReadExportResponse;
  readonly GetExportDownload: ExportDownload;
  readonly ListUserGroups: ListUserGroupsResponse;
  readonly GetUserGroup: UserGroupDetails;
  readonly CreateUserGroup: UserGroup;
  readonly UpdateUserGroup: UserGroupDetails;
  readonly DeleteUserGroup: DeleteUserGroupResponse;
  readonly ListGroups: ListGroupsResponse;
  readonly GetGroup: GetGroupResponse;
  readonly RemoveGroupMember: RemoveGroupMemberResponse;
  readonly SetGroupRole: SetGroupRoleResponse;
  readonly CloseGroup: CloseGroupResponse;
  readonly RemoveMessage: RemoveMessageResponse;
  readonly GetSignIn: GetSignInResponse;
  readonly RemoveFactors: RemoveFactorsResponse;
  readonly UnlinkUser: UnlinkUserResponse;
  readonly MailInvites: MailInvitesResponse;
  readonly ListSignups: ListSignupsResponse;
  readonly ApproveSignup: ApproveSignupResponse;
  readonly RejectSignups: RejectSignupsResponse;
  readonly ListAudit: ListAuditResponse;
  readonly VerifyAudit: VerifyAuditResponse;
  readonly ListSettings: ListSettingsResponse;
  readonly SetSettings: SetSettingsResponse;
  readonly UpdateWorkspace: UpdateWorkspaceResponse;
  readonly GetUsage: GetUsageResponse;
  readonly ListBackups: ListBackupsResponse;
  readonly StartBackup: StartBackupResponse;
  readonly StartBackupAt: StartBackupResponse;
  readonly GetBackupWork: BackupWork;
  readonly GetBackupStatus: BackupStatus;
  readonly StepBackup: StepBackupResponse;
  readonly HoldData: HoldDataResponse;
  readonly ReleaseData: ReleaseDataResponse;
  readonly ListConversationIds: ListConversationIdsResponse;
  readonly SumMessages: SumMessagesResponse;
}

export type ServerStatus = {
  readonly running?: boolean;
  readonly notReady?: readonly string[];
  readonly version?: string;
  readonly processId?: number;
  readonly startTimeMs?: number;
  readonly url?: string;
  readonly webSocketUrl?: string;
  readonly grpc?: string;
  readonly connections?: number;
  readonly users?: UserCounts;
  readonly dataDir?: string;
  readonly diskUsedBytes?: number;
  readonly diskFreeBytes?: number;
  readonly nodes?: readonly ClusterNode[];
  readonly roles?: readonly string[];
  readonly storageUsedBytes?: number;
  readonly storageBytesMax?: number;
  readonly stoppedReason?: string;
};

export type Cluster = {
  readonly nodes?: readonly ClusterNode[];
  readonly shards?: readonly ClusterShard[];
};

export type NodeReport = {
  readonly state?: NodeState;
  readonly replicas?: readonly Replica[];
};

export type FeatureLevel = {
  readonly level?: number;
};

export type ListTroublesResponse = {
  readonly troubles: readonly Trouble[];
};

export type CheckServicesResponse = {
  readonly troubles: readonly Trouble[];
  readonly services: readonly string[];
  readonly notes: readonly string[];
};

export type HealthReport = {
  readonly checks: readonly HealthCheck[];
  readonly nodes?: number;
  readonly services?: readonly string[];
};

export type NodeHealth = {
  readonly troubles?: readonly Trouble[];
  readonly linkedNodes?: readonly number[];
  readonly learners?: readonly Learner[];
  readonly backup?: BackupStatus;
  readonly store?: Probe;
  readonly database?: Probe;
  readonly destination?: Probe;
  readonly files?: Probe;
  readonly attachments?: Probe;
  readonly consumers?: Probe;
  readonly webSockets?: Probe;
  readonly backgroundMarking?: string;
};

export type CheckFilesResponse = {
  readonly checked?: number;
  readonly missingMediaIds: readonly string[];
  readonly next?: string;
};

export type LossReport = {
  readonly losses?: readonly Loss[];
  readonly splits?: readonly Trouble[];
  readonly unchecked?: readonly Trouble[];
  readonly repairing?: boolean;
};

export type AcceptLossesResponse = object;

export type ReadStoreProbeResponse = {
  readonly found?: boolean;
};

export type ProbeDependenciesResponse = {
  readonly canServe?: boolean;
  readonly awaitsHolds?: boolean;
};

export type ListSlowNodesResponse = {
  readonly nodes: readonly number[];
};

export type DrainNodeResponse = {
  readonly changed?: boolean;
};

export type UndrainNodeResponse = {
  readonly changed?: boolean;
};

export type TransferShardResponse = {
  readonly from?: number;
};

export type SplitProgress = {
  readonly phase?: string;
  readonly shards?: number;
  readonly remaining?: number;
  readonly awaitedNodes?: readonly number[];
};

export type StepSplitResponse = {
  readonly shards?: number;
  readonly replicasUnprepared?: number;
  readonly shardsLed: readonly number[];
  readonly shardsSplitting: readonly number[];
};

export type Logs = {
  readonly shards?: number;
  readonly nodes?: readonly NodeLogs[];
};

export type AddNodeResponse = {
  readonly node?: number;
  readonly code?: string;
  readonly expireTimeMs?: number;
  readonly list?: ListSetting;
  readonly secrets: readonly string[];
};

export type DecommissionNodeResponse = {
  readonly list?: ListSetting;
};

export type SyncClusterMapResponse = {
  readonly map?: string;
};

export type RemoveNodeResponse = {
  readonly list?: ListSetting;
};

export type ListUsersResponse = {
  readonly users: readonly User[];
  readonly hasMore?: boolean;
};

export type User = {
  readonly userId: string;
  readonly username?: string;
  readonly displayName?: string;
  readonly createTimeMs?: number;
  readonly lastSeenTimeMs?: number;
  readonly disableTimeMs?: number;
  readonly role?: string;
  readonly externalId?: string;
  readonly application?: string;
  readonly unclaimed?: boolean;
  readonly pictureMediaId?: string;
  readonly lockTimeMs?: number;
  readonly lockCause?: 'rejected' | 'revoked' | 'expired';
  readonly kind?: string;
};

export type ResetPasswordResponse = {
  readonly user?: User;
  readonly password?: string;
  readonly sessionsEnded?: number;
};

export type DisableUserResponse = {
  readonly user?: User;
  readonly changed?: boolean;
  readonly sessionsEnded?: number;
  readonly noAdminLeft?: boolean;
};

export type ListDependentsResponse = {
  readonly dependents: readonly Dependent[];
  readonly incomplete: readonly string[];
};

export type EnableUserResponse = {
  readonly user?: User;
  readonly changed?: boolean;
};

export type SetUserRoleResponse = {
  readonly user?: User;
  readonly changed?: boolean;
  readonly noAdminLeft?: boolean;
};

export type CreateUserResponse = {
  readonly userId?: string;
  readonly username: string;
  readonly password?: string;
};

export type Quota = {
  readonly usedBytes?: number;
  readonly bytesMax?: number;
  readonly own?: boolean;
};

export type ListSessionsResponse = {
  readonly sessions: readonly Session[];
  readonly hasMore?: boolean;
};

export type EndSessionsResponse = {
  readonly user?: User;
  readonly sessionsEnded?: number;
};

export type CreateInviteResponse = {
  readonly code?: string;
  readonly invite?: Invite;
  readonly url?: string;
};

export type ListInvitesResponse = {
  readonly invites: readonly Invite[];
  readonly hasMore?: boolean;
};

export type RevokeInviteResponse = {
  readonly invite?: Invite;
  readonly changed?: boolean;
};

export type ApplicationResponse = {
  readonly application: Application;
  readonly changed?: boolean;
  readonly staff: readonly StaffMember[];
  readonly removingStaff?: boolean;
  readonly storageUsedBytes?: number;
  readonly storageBytesMax?: number;
};

export type ListApplicationsResponse = {
  readonly applications: readonly ApplicationSummary[];
  readonly hasMore?: boolean;
};

export type DeleteApplicationResponse = {
  readonly changed?: boolean;
};

export type CreateTokenResponse = {
  readonly text: string;
  readonly token?: Token;
};

export type ListTokensResponse = {
  readonly tokens: readonly Token[];
  readonly hasMore?: boolean;
};

export type RevokeTokenResponse = {
  readonly token?: Token;
  readonly changed?: boolean;
};

export type RotateSigningKeyResponse = {
  readonly keyId?: string;
  readonly oldKeyExpireTimeMs?: number;
  readonly unreachableNodes: readonly number[];
};

export type AddBotResponse = {
  readonly bot?: User;
  readonly changed?: boolean;
};

export type ListBotsResponse = {
  readonly bots: readonly Bot[];
  readonly hasMore?: boolean;
};

export type ListIncomingWebhooksResponse = {
  readonly webhooks: readonly IncomingWebhook[];
  readonly hasMore?: boolean;
};

export type RemoveBotResponse = {
  readonly bot?: User;
  readonly changed?: boolean;
  readonly tokensEnded?: number;
};

export type CreateBotTokenResponse = {
  readonly text?: string;
  readonly sessionId?: string;
};

export type SetBotUrlResponse = {
  readonly bot?: User;
  readonly secret?: string;
};

export type TakeOverBotResponse = {
  readonly tokens: readonly CreateBotTokenResponse[];
  readonly urlResumed?: boolean;
};

export type ListReportsResponse = {
  readonly reports: readonly Report[];
  readonly hasMore?: boolean;
};

export type Report = {
  readonly reportId: string;
  readonly reporter?: User;
  readonly user?: User;
  readonly text?: string;
  readonly createTimeMs?: number;
  readonly closeTimeMs?: number;
  readonly conversationId?: string;
  readonly messages?: readonly ReportedMessage[];
  readonly acts?: readonly ReportAct[];
  readonly inGroup?: boolean;
  readonly deletedUserId?: string;
  readonly deletedReporterId?: string;
};

export type CloseReportResponse = {
  readonly report?: Report;
  readonly changed?: boolean;
};

export type Projections = {
  readonly isRebuilding?: boolean;
  readonly shardsWhole?: number;
  readonly shards?: number;
  readonly completeTimeMs?: number;
};

export type RebuildProjectionsResponse = {
  readonly changed?: boolean;
};

export type SearchIndex = {
  readonly shardsWhole?: number;
  readonly shards?: number;
  readonly parts?: number;
  readonly bytes?: number;
  readonly location?: string;
  readonly switchingFrom?: string;
  readonly lastError?: string;
};

export type RebuildSearchResponse = object;

export type AddWebhookResponse = {
  readonly webhook?: Webhook;
  readonly secret?: string;
};

export type ListWebhooksResponse = {
  readonly webhooks: readonly Webhook[];
};

export type Webhook = {
  readonly webhookId: string;
  readonly url?: string;
  readonly topics?: readonly string[];
  readonly createTimeMs?: number;
  readonly failingTimeMs?: number;
  readonly pauseTimeMs?: number;
  readonly pauseReason?: string;
  readonly application?: string;
  readonly creatorId?: string;
  readonly suspended?: boolean;
};

export type TestWebhookResponse = {
  readonly taken?: boolean;
  readonly answer?: string;
  readonly tookMs?: number;
};

export type RotateWebhookResponse = {
  readonly secret?: string;
  readonly formerUntilTimeMs?: number;
};

export type ResumeWebhookResponse = {
  readonly webhook?: Webhook;
  readonly changed?: boolean;
};

export type ListWebhookDeliveriesResponse = {
  readonly deliveries: readonly WebhookDelivery[];
  readonly hasMore?: boolean;
};

export type ReplayWebhookResponse = {
  readonly deliveries?: number;
};

export type ListConsumerGroupsResponse = {
  readonly groups: readonly ConsumerGroup[];
  readonly hasMore?: boolean;
};

export type RemoveConsumerGroupResponse = object;

export type SeekConsumerGroupResponse = object;

export type TracePushResponse = {
  readonly deliveries: readonly PushDelivery[];
};

export type TestApplicationPushResponse = {
  readonly results: readonly PushTestResult[];
};

export type FindDevicesResponse = {
  readonly devices: readonly ConnectedDevice[];
};

export type TraceMessageResponse = {
  readonly messageId?: string;
  readonly conversationId?: string;
  readonly sequence?: number;
  readonly senderId?: string;
  readonly senderName?: string;
  readonly senderDeviceId?: string;
  readonly hops: readonly TracedHop[];
  readonly recipients?: number;
  readonly delivered?: number;
  readonly read?: number;
  readonly to: readonly TracedRecipient[];
  readonly slow: readonly TracedHop[];
  readonly unknown: readonly string[];
};

export type FindHopsResponse = {
  readonly sinceTimeMs?: number;
  readonly hops: readonly NodeHop[];
  readonly slow: readonly SlowMoment[];
};

export type ImportJob = {
  readonly jobId?: string;
  readonly state?: 'uploading' | 'checking' | 'ready' | 'importing' | 'done' | 'failed' | 'canceled';
  readonly fileName?: string;
  readonly sizeBytes?: number;
  readonly partBytes?: number;
  readonly parts?: readonly ImportPart[];
  readonly step?: 'verifying' | 'reading' | 'files' | 'messages';
  readonly done?: number;
  readonly total?: number;
  readonly error?: string;
  readonly summary?: ImportSummary;
  readonly review?: ImportReview;
  readonly suggestedKey?: string;
  readonly callerUsername?: string;
  readonly choices?: StartImportJobRequest;
};

export type PartLink = {
  readonly number?: number;
  readonly url: string;
  readonly headers?: readonly HttpHeader[];
  readonly pieces?: PieceLink;
};

export type ImportPeopleResponse = {
  readonly accounts: readonly ImportedAccount[];
  readonly taken: readonly string[];
  readonly known?: number;
};

export type ImportConversationResponse = {
  readonly conversationId?: string;
  readonly duplicateName?: boolean;
};

export type ImportRowsResponse = {
  readonly refused: readonly RefusedRow[];
  readonly rowSequences: readonly number[];
};

export type ImportFileResponse = {
  readonly mediaId?: string;
  readonly partBytes?: number;
  readonly missing: readonly number[];
};

export type ImportItemsResponse = {
  readonly refused: readonly RefusedRow[];
  readonly userGroupIds: readonly string[];
  readonly differing: readonly number[];
  readonly knownFacts: readonly string[];
  readonly withheld: readonly number[];
};

export type EndImportResponse = object;

export type MatchImportedPeopleResponse = {
  readonly matches: readonly ImportedMatch[];
  readonly activeUserIds: readonly string[];
};

export type ImportedGroup = {
  readonly conversationId?: string;
  readonly creatorUserId?: string;
  readonly channel?: boolean;
  readonly groupDm?: boolean;
  readonly historyFromJoin?: boolean;
  readonly membersCanAdd?: boolean;
  readonly members?: readonly ImportedGroupMember[];
  readonly removedUserIds?: readonly string[];
  readonly messageTimesMs?: readonly number[];
  readonly trimmed?: boolean;
  readonly changes?: readonly AccessChange[];
  readonly nextChangesAfter?: number;
  readonly deleted?: boolean;
  readonly tag?: string;
  readonly messageSenderIds?: readonly string[];
  readonly conversation?: Conversation;
  readonly conversationIds?: readonly string[];
  readonly namesakeConversationId?: string;
  readonly isDefault?: boolean;
  readonly restrictedUserIds?: readonly string[];
  readonly messageDigests?: readonly number[];
};

export type NarrowImportedGroupResponse = object;

export type UpdateImportedGroupResponse = object;

export type ListImportedRowsResponse = {
  readonly rows: readonly StoredRow[];
  readonly nextAfter?: number;
  readonly head?: number;
  readonly lastTimeMs?: number;
  readonly deleted?: boolean;
  readonly encrypted?: boolean;
  readonly keepMs?: number;
  readonly keptByOperator?: boolean;
  readonly pinCount?: number;
  readonly files: readonly StoredFile[];
  readonly sharedFrom?: number;
};

export type CreateClaimsResponse = {
  readonly codes: readonly string[];
};

export type ListClaimsResponse = {
  readonly claims: readonly Claim[];
  readonly hasMore?: boolean;
  readonly total?: number;
  readonly arrived?: number;
  readonly canMail?: boolean;
  readonly passwordsOff?: boolean;
  readonly publicUrl?: string;
  readonly queued?: number;
  readonly failed?: number;
  readonly ssoLink?: string;
  readonly newcomers: readonly string[];
};

export type MailClaimsResponse = {
  readonly results: readonly MailedClaim[];
};

export type QueueClaimsResponse = {
  readonly count?: number;
};

export type ConfirmClaimsResponse = {
  readonly count?: number;
};

export type RevokeClaimResponse = object;

export type SetClaimEmailResponse = object;

export type EraseUserResponse = {
  readonly erasure?: Erasure;
  readonly changed?: boolean;
  readonly sessionsEnded?: number;
  readonly noAdminLeft?: boolean;
};

export type PreviewSpammerRemovalResponse = {
  readonly userId?: string;
  readonly groups: readonly CreatedGroup[];
  readonly groupCount?: number;
  readonly otherCount?: number;
  readonly uncheckedCount?: number;
};

export type RemoveSpammerResponse = {
  readonly erasure?: Erasure;
};

export type Erasure = {
  readonly userId?: string;
  readonly askedBy?: string;
  readonly askTimeMs?: number;
  readonly messages?: boolean;
  readonly state: string;
  readonly parts?: readonly ErasedPart[];
  readonly endTimeMs?: number;
  readonly spammer?: boolean;
};

export type ListErasuresResponse = {
  readonly erasures: readonly Erasure[];
  readonly hasMore?: boolean;
};

export type KeepMessagesResponse = {
  readonly changed?: boolean;
};

export type AddHoldResponse = {
  readonly hold?: Hold;
  readonly changed?: boolean;
};

export type ListHoldsResponse = {
  readonly holds: readonly Hold[];
};

export type RemoveHoldResponse = {
  readonly hold?: Hold;
};

export type ListQuarantinesResponse = {
  readonly quarantines: readonly Quarantine[];
  readonly unavailableShards: readonly number[];
};

export type ReleaseQuarantineResponse = object;

export type StartExportResponse = {
  readonly exportId?: string;
  readonly url?: string;
};

export type ReadExportResponse = {
  readonly data?: string;
  readonly omittedFiles?: number;
};

export type ExportDownload = {
  readonly state?: string;
  readonly bytes?: number;
  readonly omittedFiles?: number;
  readonly updateTimeMs?: number;
};

export type ListUserGroupsResponse = {
  readonly userGroups: readonly UserGroup[];
};

export type UserGroupDetails = {
  readonly userGroup: UserGroup;
  readonly members?: readonly UserGroupMember[];
};

export type UserGroup = {
  readonly userGroupId: string;
  readonly handle: string;
  readonly name?: string;
  readonly ssoGroup?: string;
  readonly memberCount?: number;
};

export type DeleteUserGroupResponse = object;

export type ListGroupsResponse = {
  readonly groups: readonly Group[];
  readonly next?: string;
};

export type GetGroupResponse = {
  readonly group?: Group;
  readonly members: readonly GroupMember[];
  readonly messageCount?: number;
  readonly messageCountPartial?: boolean;
  readonly hasMoreMembers?: boolean;
};

export type RemoveGroupMemberResponse = object;

export type SetGroupRoleResponse = object;

export type CloseGroupResponse = object;

export type RemoveMessageResponse = object;

export type GetSignInResponse = {
  readonly email?: string;
  readonly hasPassword?: boolean;
  readonly hasProvider?: boolean;
  readonly factors: readonly string[];
};

export type RemoveFactorsResponse = {
  readonly removed?: number;
};

export type UnlinkUserResponse = {
  readonly changed?: boolean;
  readonly noAdminLeft?: boolean;
};

export type MailInvitesResponse = {
  readonly invites: readonly MailedInvite[];
  readonly remaining: readonly string[];
};

export type ListSignupsResponse = {
  readonly signups: readonly WaitingSignup[];
  readonly hasMore?: boolean;
  readonly total?: number;
};

export type ApproveSignupResponse = {
  readonly userId?: string;
  readonly username: string;
  readonly mailed?: boolean;
  readonly mailError?: string;
};

export type RejectSignupsResponse = {
  readonly rejected?: number;
  readonly requestIds: readonly string[];
};

export type ListAuditResponse = {
  readonly entries: readonly AuditEntry[];
  readonly hasMore?: boolean;
};

export type VerifyAuditResponse = {
  readonly entries?: number;
  readonly fault?: string;
  readonly last?: string;
  readonly hash?: string;
  readonly hasMore?: boolean;
};

export type ListSettingsResponse = {
  readonly settings: readonly Setting[];
};

export type SetSettingsResponse = {
  readonly settings: readonly Setting[];
};

export type UpdateWorkspaceResponse = object;

export type GetUsageResponse = {
  readonly stepMs: number;
  readonly points: readonly UsagePoint[];
  readonly activeWindowMs: number;
};

export type ListBackupsResponse = {
  readonly place?: string;
  readonly periodMs?: number;
  readonly backups: readonly Backup[];
  readonly making?: boolean;
  readonly fault?: string;
  readonly faultTimeMs?: number;
  readonly damagedManifests: readonly string[];
  readonly warnings: readonly string[];
};

export type StartBackupResponse = {
  readonly workId?: string;
};

export type BackupWork = {
  readonly running?: boolean;
  readonly doneBytes?: number;
  readonly allBytes?: number;
  readonly fault?: string;
  readonly backup?: Backup;
  readonly place?: string;
  readonly waiting?: boolean;
};

export type BackupStatus = {
  readonly periodMs?: number;
  readonly place?: string;
  readonly shardTimesMs?: readonly number[];
  readonly fault?: string;
  readonly faultTimeMs?: number;
  readonly gaps?: readonly string[];
  readonly test?: BackupTest;
  readonly running?: boolean;
  readonly due?: boolean;
  readonly startTimeMs?: number;
  readonly storedShards?: readonly number[];
  readonly hasAccounts?: boolean;
  readonly hasFiles?: boolean;
  readonly warnings?: readonly string[];
  readonly declined?: boolean;
  readonly servesRevocations?: boolean;
  readonly revocations?: RevocationCopyStatus;
};

export type StepBackupResponse = {
  readonly result?: string;
  readonly data?: string;
};

export type HoldDataResponse = {
  readonly directory?: string;
  readonly timeMs?: number;
};

export type ReleaseDataResponse = object;

export type ListConversationIdsResponse = {
  readonly conversations?: string;
};

export type SumMessagesResponse = {
  readonly conversations: readonly ConversationSums[];
};

export type UserCounts = {
  readonly total?: number;
  readonly disabled?: number;
};

export type ClusterNode = {
  readonly node: number;
  readonly address?: string;
  readonly unreachable?: string;
  readonly unreachableReason?: string;
  readonly shardsLed?: number;
  readonly shardsHeld?: number;
  readonly entriesBehind?: number;
  readonly clockAheadMs?: number;
  readonly state?: NodeState;
  readonly region?: string;
  readonly zone?: string;
  readonly host?: string;
  readonly membership?: string;
  readonly shardsArriving?: number;
  readonly shardsDeparting?: number;
};

export type ClusterShard = {
  readonly shard?: number;
  readonly leader?: number;
  readonly stoppedNodes?: readonly number[];
  readonly followers?: readonly Follower[];
};

export type NodeState = {
  readonly version?: string;
  readonly notReady?: readonly string[];
  readonly drained?: boolean;
  readonly connections?: number;
  readonly timeMs?: number;
  readonly clusterId?: string;
  readonly clusterNodes?: readonly string[];
  readonly accounts?: string;
  readonly diskFreeBytes?: number;
  readonly diskTotalBytes?: number;
  readonly diskFreePercentMin?: number;
  readonly shardsLacking?: number;
  readonly lackingSilentMs?: number;
  readonly gatewayUrl?: string;
  readonly gatewayLoadPercent?: number;
  readonly refuses?: readonly RefusedNode[];
  readonly clusterReplicas?: number;
  readonly roles?: readonly string[];
  readonly clusterGateways?: readonly string[];
  readonly region?: string;
};

export type Replica = {
  readonly shard?: number;
  readonly leader?: number;
  readonly stopped?: boolean;
  readonly followers?: readonly Follower[];
};

export type Trouble = {
  readonly node?: number;
  readonly what: string;
  readonly advice: string;
  readonly reason?: string;
};

export type HealthCheck = {
  readonly name: string;
  readonly status: 'passed' | 'failed' | 'unknown' | 'off';
  readonly summary?: string;
  readonly troubles?: readonly Trouble[];
  readonly unchecked?: readonly Trouble[];
  readonly notes?: readonly string[];
  readonly count?: number;
};

export type Learner = {
  readonly shard?: number;
  readonly node?: number;
};

export type Probe = {
  readonly error?: string;
  readonly troubles?: readonly Trouble[];
  readonly count?: number;
  readonly partial?: boolean;
  readonly notes?: readonly string[];
};

export type Loss = {
  readonly lossId?: string;
  readonly kind?: string;
  readonly description?: string;
  readonly recordTimeMs?: number;
};

export type NodeLogs = {
  readonly node?: number;
  readonly unreachable?: string;
  readonly engine?: string;
  readonly acknowledges?: string;
  readonly warnings?: readonly string[];
  readonly trouble?: string;
  readonly ledOnOwn?: readonly number[];
  readonly ledOnEngine?: readonly number[];
  readonly withoutSnapshot?: readonly number[];
  readonly hasSetting?: boolean;
};

export type ListSetting = {
  readonly name?: string;
  readonly value?: string;
};

export type Dependent = {
  readonly kind?: string;
  readonly id?: string;
  readonly name?: string;
  readonly conversationId?: string;
  readonly conversationName?: string;
  readonly creatorUnknown?: boolean;
};

export type Session = {
  readonly sessionId: string;
  readonly userId?: string;
  readonly deviceId?: string;
  readonly deviceName?: string;
  readonly platform?: string;
  readonly createTimeMs?: number;
  readonly lastSeenTimeMs?: number;
};

export type Invite = {
  readonly inviteId: string;
  readonly uses?: number;
  readonly usesLeft?: number;
  readonly createTimeMs?: number;
  readonly revokeTimeMs?: number;
  readonly email?: string;
  readonly mailState?: 'queued' | 'retrying' | 'sent' | 'rejected' | 'restored';
  readonly mailExplanation?: string;
  readonly expireTimeMs?: number;
  readonly creatorId?: string;
  readonly creatorName?: string;
  readonly suspended?: boolean;
  readonly stoppedBy?: 'signup' | 'signup_domains';
  readonly mailed?: boolean;
};

export type Application = {
  readonly name: string;
  readonly number?: number;
  readonly confined?: boolean;
  readonly policy?: Policy;
  readonly jwt?: JwtSettings;
  readonly sendHook?: SendHookSettings;
  readonly staff?: readonly string[];
  readonly requestsPerMinute?: number;
  readonly warnings?: readonly string[];
  readonly etag: string;
  readonly createTimeMs?: number;
  readonly disabledFeatures?: DisabledFeatures;
  readonly apns?: ApnsSettings;
  readonly fcm?: FcmSettings;
};

export type StaffMember = {
  readonly userId: string;
  readonly username?: string;
};

export type ApplicationSummary = {
  readonly key: string;
  readonly name: string;
  readonly state: 'confined' | 'unconfined' | 'deleting';
  readonly staffCount?: number;
  readonly createTimeMs?: number;
};

export type Token = {
  readonly tokenId: string;
  readonly name?: string;
  readonly scopes?: readonly string[];
  readonly createTimeMs?: number;
  readonly revokeTimeMs?: number;
  readonly application?: string;
  readonly creatorId?: string;
  readonly creatorName?: string;
  readonly suspended?: boolean;
  readonly lastUseTimeMs?: number;
};

export type Bot = {
  readonly user: User;
  readonly tokens?: number;
  readonly commands?: readonly string[];
  readonly suspendedTokens?: number;
  readonly suspendedUrl?: string;
};

export type IncomingWebhook = {
  readonly hookId?: string;
  readonly name?: string;
  readonly conversationId?: string;
  readonly conversationName?: string;
  readonly creatorUserId?: string;
  readonly createTimeMs?: number;
};

export type ReportedMessage = {
  readonly sequence?: number;
  readonly timeMs?: number;
  readonly text?: string;
  readonly proof?: string;
  readonly deleted?: boolean;
};

export type ReportAct = {
  readonly timeMs?: number;
  readonly act?: string;
  readonly by?: string;
  readonly note?: string;
};

export type WebhookDelivery = {
  readonly eventId?: string;
  readonly topic?: string;
  readonly type?: string;
  readonly timeMs?: number;
  readonly state?: string;
  readonly tries?: number;
  readonly dueTimeMs?: number;
  readonly triedTimeMs?: number;
  readonly tookMs?: number;
  readonly answer?: string;
};

export type ConsumerGroup = {
  readonly name?: string;
  readonly application?: string;
  readonly topic?: string;
  readonly group?: string;
  readonly lagMs?: number;
  readonly incomplete?: boolean;
  readonly lostFromTimeMs?: number;
  readonly lostUntilTimeMs?: number;
};

export type PushDelivery = {
  readonly userId: string;
  readonly userName?: string;
  readonly deviceId?: string;
  readonly provider?: string;
  readonly state?: string;
  readonly messageTimeMs?: number;
  readonly dueTimeMs?: number;
  readonly lines?: readonly PushLine[];
};

export type PushTestResult = {
  readonly provider?: string;
  readonly deviceId?: string;
  readonly accepted?: boolean;
  readonly response?: string;
  readonly problem?: string;
};

export type ConnectedDevice = {
  readonly user?: string;
  readonly device?: string;
  readonly heardMs?: number;
  readonly usedMs?: number;
};

export type TracedHop = {
  readonly what?: string;
  readonly timeMs?: number;
  readonly tookMs?: number;
  readonly node?: number;
  readonly deviceId?: string;
  readonly text?: string;
};

export type TracedRecipient = {
  readonly userId: string;
  readonly userName?: string;
  readonly state?: string;
  readonly connected?: readonly string[];
  readonly hops?: readonly TracedHop[];
};

export type NodeHop = {
  readonly kind?: string;
  readonly timeMs?: number;
  readonly tookMs?: number;
  readonly count?: number;
  readonly user?: string;
  readonly device?: string;
};

export type SlowMoment = {
  readonly what?: string;
  readonly endTimeMs?: number;
  readonly tookMs?: number;
};

export type ImportPart = {
  readonly number: number;
  readonly sha256?: string;
};

export type ImportSummary = {
  readonly format?: string;
  readonly counts?: readonly ImportCount[];
  readonly notes?: readonly ImportNote[];
};

export type ImportReview = {
  readonly people?: readonly ImportCandidate[];
  readonly takenUsernames?: readonly string[];
  readonly channels?: readonly ImportChannelConflict[];
  readonly guests?: number;
  readonly groupsWithoutMembers?: number;
  readonly linkedFiles?: number;
  readonly knownPeople?: number;
  readonly unclearAccess?: number;
  readonly missingMessages?: number;
};

export type StartImportJobRequest = {
  readonly jobId?: string;
  readonly existing?: string;
  readonly ownKey?: string;
  readonly replaceEmptyChannels?: boolean;
  readonly enableGuests?: boolean;
  readonly addAuthors?: boolean;
  readonly fetchLinks?: boolean;
  readonly slackToken?: string;
  readonly operator?: string;
  readonly sameSource?: boolean;
  readonly unclearAccess?: string;
  readonly missingMessages?: string;
};

export type HttpHeader = {
  readonly name: string;
  readonly value?: string;
};

export type PieceLink = {
  readonly number?: number;
  readonly url: string;
  readonly headers?: readonly HttpHeader[];
  readonly offset?: number;
};

export type ImportedAccount = {
  readonly userId?: string;
  readonly username?: string;
  readonly made?: boolean;
  readonly needsPhoto?: boolean;
};

export type RefusedRow = {
  readonly row?: number;
  readonly reason?: string;
  readonly message?: string;
};

export type ImportedMatch = {
  readonly userId?: string;
  readonly active?: boolean;
  readonly emailDiffers?: boolean;
  readonly namesakeUserId?: string;
  readonly namesakeSource?: string;
  readonly erased?: boolean;
  readonly profileDiffers?: boolean;
};

export type ImportedGroupMember = {
  readonly userId?: string;
  readonly role?: string;
  readonly joinTimeMs?: number;
  readonly joinSequence?: number;
  readonly invitedBy?: string;
};

export type AccessChange = {
  readonly sequence?: number;
  readonly kind?: string;
  readonly userIds?: readonly string[];
  readonly by?: string;
  readonly backdated?: boolean;
};

export type Conversation = {
  readonly conversationId?: string;
  readonly kind?: string;
  readonly name?: string;
  readonly pictureMediaId?: string;
  readonly creatorUserId?: string;
  readonly encryption?: string;
  readonly memberCount?: number;
  readonly membersMax?: number;
  readonly settings?: ConversationSettings;
  readonly closed?: boolean;
  readonly pins?: readonly number[];
  readonly epoch?: number;
  readonly head?: number;
  readonly messageCount?: number;
  readonly lastMessage?: Message;
  readonly me?: Me;
  readonly peerUserId?: string;
  readonly createTimeMs?: number;
  readonly updateTimeMs?: number;
  readonly etag?: string;
  readonly peerDeliveredThrough?: number;
  readonly peerReadThrough?: number;
  readonly description?: string;
  readonly mlsEpoch?: number;
  readonly mlsCommit?: number;
  readonly keepMs?: number;
  readonly keptByOperator?: boolean;
  readonly encryptedFrom?: number;
  readonly custom?: Readonly<Record<string, unknown>>;
  readonly channel?: boolean;
  readonly topic?: string;
  readonly archived?: boolean;
  readonly messageTimerMs?: number;
  readonly key?: string;
  readonly type?: string;
  readonly lockedProperties?: readonly string[];
  readonly groupDm?: boolean;
  readonly membersCanPin?: boolean;
  readonly membersCanSetTopic?: boolean;
  readonly memberUserIds?: readonly string[];
  readonly removedUserIds?: readonly string[];
};

export type StoredRow = {
  readonly sequence?: number;
  readonly kind?: string;
  readonly clientMessageId?: string;
  readonly senderUserId?: string;
  readonly target?: number;
  readonly imported?: boolean;
  readonly removed?: boolean;
  readonly trimmed?: boolean;
  readonly digest?: number;
  readonly fixedDigest?: number;
  readonly hasFiles?: boolean;
  readonly hasPoll?: boolean;
  readonly inThread?: boolean;
  readonly emoji?: string;
  readonly wordingDigest?: number;
  readonly referenceCount?: number;
};

export type StoredFile = {
  readonly sequence?: number;
  readonly attachment?: Attachment;
  readonly deleted?: boolean;
  readonly requestId?: string;
};

export type Claim = {
  readonly userId: string;
  readonly username: string;
  readonly displayName?: string;
  readonly email?: string;
  readonly state: 'arrived' | 'failed' | 'mailed' | 'linked' | 'suspended' | 'expired' | 'revoked' | 'new';
  readonly mailTimeMs?: number;
  readonly mailError?: string;
  readonly mailExplanation?: string;
  readonly queued?: boolean;
  readonly confirmed?: boolean;
};

export type MailedClaim = {
  readonly userId?: string;
  readonly outcome: string;
};

export type CreatedGroup = {
  readonly conversationId: string;
  readonly name?: string;
  readonly channel?: boolean;
  readonly members?: number;
  readonly messages?: number;
  readonly held?: boolean;
};

export type ErasedPart = {
  readonly what?: string;
  readonly count?: number;
  readonly timeMs?: number;
};

export type Hold = {
  readonly of?: string;
  readonly reason?: string;
  readonly addedBy?: string;
  readonly addTimeMs?: number;
  readonly inForce?: boolean;
  readonly name?: string;
};

export type Quarantine = {
  readonly id?: string;
  readonly shard?: number;
  readonly index?: number;
  readonly command?: string;
  readonly userId?: string;
  readonly timeMs?: number;
  readonly keptCommands?: number;
  readonly mayBeAcknowledged?: boolean;
  readonly mayRestrictAccess?: boolean;
};

export type UserGroupMember = {
  readonly userId: string;
  readonly username?: string;
  readonly displayName?: string;
  readonly disabled?: boolean;
};

export type Group = {
  readonly conversationId: string;
  readonly name?: string;
  readonly description?: string;
  readonly members?: number;
  readonly messages?: number;
  readonly createTimeMs?: number;
  readonly updateTimeMs?: number;
  readonly closed?: boolean;
  readonly encrypted?: boolean;
  readonly application?: string;
  readonly key?: string;
  readonly channel?: boolean;
  readonly archived?: boolean;
  readonly keepMs?: number;
  readonly direct?: boolean;
};

export type GroupMember = {
  readonly userId: string;
  readonly username?: string;
  readonly displayName?: string;
  readonly role?: string;
  readonly joinTimeMs?: number;
  readonly pictureMediaId?: string;
};

export type MailedInvite = {
  readonly email: string;
  readonly trouble?: string;
};

export type WaitingSignup = {
  readonly requestId: string;
  readonly username: string;
  readonly displayName?: string;
  readonly email?: string;
  readonly sso?: boolean;
  readonly createTimeMs: number;
};

export type AuditEntry = {
  readonly entryId: string;
  readonly timeMs?: number;
  readonly act?: string;
  readonly by?: string;
  readonly byName?: string;
  readonly from?: string;
  readonly about?: string;
  readonly aboutName?: string;
  readonly outcome?: string;
  readonly details?: string;
  readonly detailNames?: string;
  readonly description?: string;
  readonly actor?: AuditFact;
  readonly facts?: readonly AuditFact[];
};

export type Setting = {
  readonly name: string;
  readonly value?: string;
  readonly origin?: string;
  readonly live?: boolean;
  readonly setTimeMs?: number;
  readonly unsetValue?: string;
  readonly unsetOrigin?: string;
  readonly type?: string;
  readonly unit?: string;
  readonly min?: number;
  readonly max?: number;
  readonly choices?: readonly string[];
  readonly doc?: string;
};

export type UsagePoint = {
  readonly timeMs: number;
  readonly messages?: number;
  readonly activeUsers?: number;
  readonly latencyMs?: number;
};

export type Backup = {
  readonly backupId: string;
  readonly timeMs?: number;
  readonly endTimeMs?: number;
  readonly bytes?: number;
  readonly newBytes?: number;
  readonly files?: number;
  readonly users?: number;
  readonly test?: BackupTest;
  readonly gaps?: readonly string[];
  readonly damagedParts?: number;
  readonly inFuture?: boolean;
  readonly warnings?: readonly string[];
  readonly reachTimeMs?: number;
  readonly reachGap?: string;
};

export type BackupTest = {
  readonly timeMs?: number;
  readonly fault?: string;
  readonly conversations?: number;
  readonly messages?: number;
  readonly compared?: number;
  readonly skippedShards?: number;
  readonly coverage?: BackupCoverage;
  readonly damage?: readonly string[];
  readonly damageOnly?: boolean;
};

export type RevocationCopyStatus = {
  readonly completeUntilMs?: number;
  readonly backlog?: number;
  readonly delayMs?: number;
  readonly fault?: string;
};

export type ConversationSums = {
  readonly head?: number;
  readonly createTimeMs?: number;
  readonly sequences?: readonly number[];
  readonly sums?: string;
  readonly nextTimeMs?: number;
};

export type Follower = {
  readonly node?: number;
  readonly entriesBehind?: number;
  readonly well?: boolean;
};

export type RefusedNode = {
  readonly node?: number;
  readonly why?: string;
};

export type Policy = {
  readonly grants?: readonly Grant[];
};

export type JwtSettings = {
  readonly issuer?: string;
  readonly audience?: string;
  readonly jwksUrl?: string;
  readonly key?: string;
  readonly secret?: string;
  readonly claims?: string;
  readonly allowAnonymous?: boolean;
  readonly existingUsersOnly?: boolean;
};

export type SendHookSettings = {
  readonly url?: string;
  readonly secret?: string;
  readonly timeoutMs?: number;
  readonly onFailure?: string;
};

export type DisabledFeatures = {
  readonly rules?: readonly FeatureRule[];
};

export type ApnsSettings = {
  readonly topic?: string;
  readonly teamId?: string;
  readonly keyId?: string;
  readonly key?: string;
  readonly sandbox?: boolean;
};

export type FcmSettings = {
  readonly serviceAccount?: string;
  readonly projectId?: string;
  readonly clientEmail?: string;
};

export type PushLine = {
  readonly timeMs?: number;
  readonly text?: string;
};

export type ImportCount = {
  readonly kind: 'people' | 'conversations' | 'messages' | 'files' | 'reactions' | 'pins';
  readonly imported?: number;
  readonly skipped?: number;
  readonly added?: number;
  readonly unchanged?: number;
  readonly updated?: number;
  readonly removed?: number;
};

export type ImportNote = {
  readonly what: string;
  readonly count?: number;
  readonly places?: readonly string[];
  readonly expected?: boolean;
  readonly reason?: string;
};

export type ImportCandidate = {
  readonly key: string;
  readonly username?: string;
  readonly displayName?: string;
  readonly email?: string;
};

export type ImportChannelConflict = {
  readonly conversationId?: string;
  readonly name: string;
  readonly empty?: boolean;
};

export type ConversationSettings = {
  readonly history?: string;
  readonly send?: string;
  readonly add?: string;
  readonly slowModeMs?: number;
};

export type Message = {
  readonly sequence?: number;
  readonly timeMs?: number;
  readonly senderUserId?: string;
  readonly senderDeviceId?: string;
  readonly outboxId?: string;
  readonly clientSeq?: number;
  readonly clientMessageId?: string;
  readonly content?: Content;
  readonly editTimeMs?: number;
  readonly editCount?: number;
  readonly deleted?: boolean;
  readonly reactions?: readonly ReactionCount[];
  readonly changeSequence?: number;
  readonly messageId?: string;
  readonly thread?: Thread;
  readonly threadRoot?: number;
  readonly expired?: boolean;
};

export type Me = {
  readonly role?: string;
  readonly historyFrom?: number;
  readonly readThrough?: number;
  readonly deliveredThrough?: number;
  readonly unreadCount?: number;
  readonly mentionCount?: number;
  readonly notify?: string;
  readonly muteUntilMs?: number;
  readonly archived?: boolean;
  readonly pinned?: boolean;
  readonly markedUnread?: boolean;
  readonly clearedThrough?: number;
  readonly hidden?: readonly number[];
  readonly notifyOverride?: boolean;
};

export type Attachment = {
  readonly mediaId?: string;
  readonly name?: string;
  readonly width?: number;
  readonly height?: number;
  readonly preview?: string;
  readonly key?: string;
  readonly digest?: string;
  readonly mimeType?: string;
  readonly sizeBytes?: number;
  readonly durationMs?: number;
  readonly waveform?: string;
  readonly thumbnail?: Thumbnail;
};

export type AuditFact = {
  readonly label?: string;
  readonly text?: string;
  readonly kind?: string;
  readonly id?: string;
  readonly username?: string;
  readonly deleted?: boolean;
};

export type BackupCoverage = {
  readonly readBytes?: number;
  readonly totalBytes?: number;
  readonly percent?: number;
  readonly completeTimeMs?: number;
};

export type Grant = {
  readonly role: string;
  readonly conversationType: string;
  readonly permissions?: readonly string[];
};

export type FeatureRule = {
  readonly role?: string;
  readonly conversationType?: string;
  readonly features?: readonly string[];
};

export type Content = {
  readonly message?: TextMessage;
  readonly edit?: Edit;
  readonly delete?: Delete;
  readonly reaction?: Reaction;
  readonly pin?: Pin;
  readonly sealed?: Sealed;
  readonly created?: Created;
  readonly member?: MemberChange;
  readonly update?: Update;
  readonly trim?: Trim;
};

export type ReactionCount = {
  readonly emoji?: string;
  readonly count?: number;
  readonly me?: boolean;
};

export type Thread = {
  readonly replyCount?: number;
  readonly lastSequence?: number;
  readonly lastTimeMs?: number;
  readonly participantUserIds?: readonly string[];
  readonly following?: boolean;
  readonly readThrough?: number;
  readonly unreadCount?: number;
};

export type Thumbnail = {
  readonly mediaId?: string;
  readonly key?: string;
  readonly digest?: string;
  readonly mimeType?: string;
  readonly sizeBytes?: number;
  readonly width?: number;
  readonly height?: number;
};

export type TextMessage = {
  readonly text?: Text;
  readonly attachments?: readonly Attachment[];
  readonly replyTo?: number;
  readonly forwardOf?: string;
  readonly custom?: Custom;
  readonly fallback?: string;
  readonly expireAfterMs?: number;
  readonly silent?: boolean;
  readonly card?: LinkCard;
  readonly origin?: Origin;
  readonly buttons?: readonly ButtonRow[];
  readonly event?: BotEvent;
  readonly threadRoot?: number;
  readonly threadBroadcast?: boolean;
  readonly poll?: Poll;
  readonly forwardUserId?: string;
};

export type Edit = {
  readonly target?: Target;
  readonly message?: TextMessage;
  readonly ifUnedited?: boolean;
};

export type Delete = {
  readonly target?: Target;
};

export type Reaction = {
  readonly target?: Target;
  readonly emoji?: string;
  readonly op?: string;
};

export type Pin = {
  readonly target?: Target;
  readonly op?: string;
};

export type Sealed = {
  readonly scheme?: string;
  readonly version?: number;
  readonly mlsEpoch?: number;
  readonly kind?: string;
  readonly ciphertext?: string;
  readonly countable?: boolean;
  readonly welcome?: string;
  readonly previous?: number;
  readonly expireAfterMs?: number;
  readonly mediaIds?: readonly string[];
  readonly threadRoot?: number;
  readonly threadBroadcast?: boolean;
  readonly mentionUserIds?: readonly string[];
  readonly mentionAll?: boolean;
};

export type Created = {
  readonly name?: string;
  readonly userIds?: readonly string[];
};

export type MemberChange = {
  readonly userIds?: readonly string[];
  readonly change?: string;
  readonly role?: string;
  readonly by?: string;
};

export type Update = {
  readonly fields?: readonly string[];
  readonly name?: string;
  readonly closed?: boolean;
  readonly messageTimerMs?: number;
  readonly channel?: boolean;
  readonly archived?: boolean;
  readonly topic?: string;
};

export type Trim = {
  readonly from?: number;
  readonly through?: number;
  readonly deleted?: boolean;
};

export type Text = {
  readonly body?: string;
  readonly entities?: readonly Entity[];
};

export type Custom = {
  readonly schema?: string;
  readonly data?: string;
};

export type LinkCard = {
  readonly url?: string;
  readonly title?: string;
  readonly description?: string;
  readonly picture?: Attachment;
};

export type Origin = {
  readonly timeMs?: number;
  readonly sender?: string;
};

export type ButtonRow = {
  readonly buttons?: readonly Button[];
};

export type BotEvent = {
  readonly kind?: string;
  readonly userId?: string;
  readonly conversationId?: string;
  readonly sequence?: number;
  readonly buttonId?: string;
};

export type Poll = {
  readonly question?: string;
  readonly options?: readonly string[];
  readonly multiple?: boolean;
};

export type Target = {
  readonly sequence?: number;
  readonly clientSeq?: number;
};

export type Entity = {
  readonly type?: string;
  readonly offset?: number;
  readonly length?: number;
  readonly userId?: string;
  readonly url?: string;
  readonly conversationId?: string;
  readonly language?: string;
  readonly userGroupId?: string;
  readonly userIds?: readonly string[];
};

export type Button = {
  readonly id?: string;
  readonly label?: string;
};

export interface AdminRequests {
  readonly GetStatus: GetStatusRequestInput;
  readonly GetCluster: GetClusterRequestInput;
  readonly GetNode: GetNodeRequestInput;
  readonly GetFeatureLevel: GetFeatureLevelRequestInput;
  readonly ListTroubles: ListTroublesRequestInput;
  readonly CheckServices: CheckServicesRequestInput;
  readonly CheckHealth: CheckHealthRequestInput;
  readonly GetNodeHealth: GetNodeHealthRequestInput;
  readonly CheckFiles: CheckFilesRequestInput;
  readonly ListLosses: ListLossesRequestInput;
  readonly AcceptLosses: AcceptLossesRequestInput;
  readonly ReadStoreProbe: ReadStoreProbeRequestInput;
  readonly ProbeDependencies: ProbeDependenciesRequestInput;
  readonly ListSlowNodes: ListSlowNodesRequestInput;
  readonly DrainNode: DrainNodeRequestInput;
  readonly UndrainNode: UndrainNodeRequestInput;
  readonly TransferShard: TransferShardRequestInput;
  readonly SplitShards: SplitShardsRequestInput;
  readonly StepSplit: StepSplitRequestInput;
  readonly GetLogs: GetLogsRequestInput;
  readonly MoveLogs: MoveLogsRequestInput;
  readonly StepLogMove: StepLogMoveRequestInput;
  readonly AddNode: AddNodeRequestInput;
  readonly DecommissionNode: DecommissionNodeRequestInput;
  readonly SyncClusterMap: SyncClusterMapRequestInput;
  readonly RemoveNode: RemoveNodeRequestInput;
  readonly ListUsers: ListUsersRequestInput;
  readonly GetUser: GetUserRequestInput;
  readonly ResetPassword: ResetPasswordRequestInput;
  readonly DisableUser: DisableUserRequestInput;
  readonly ListDependents: ListDependentsRequestInput;
  readonly EnableUser: EnableUserRequestInput;
  readonly SetUserRole: SetUserRoleRequestInput;
  readonly CreateUser: CreateUserRequestInput;
  readonly GetQuota: GetQuotaRequestInput;
  readonly SetQuota: SetQuotaRequestInput;
  readonly ListSessions: ListSessionsRequestInput;
  readonly EndSessions: EndSessionsRequestInput;
  readonly CreateInvite: CreateInviteRequestInput;
  readonly ListInvites: ListInvitesRequestInput;
  readonly RevokeInvite: RevokeInviteRequestInput;
  readonly CreateApplication: ApplicationRequestInput;
  readonly ListApplications: ListApplicationsRequestInput;
  readonly GetApplication: ApplicationRequestInput;
  readonly UpdateApplication: UpdateApplicationRequestInput;
  readonly AdmitStaff: StaffRequestInput;
  readonly DismissStaff: StaffRequestInput;
  readonly TightenApplication: TightenApplicationRequestInput;
  readonly DeleteApplication: ApplicationRequestInput;
  readonly CreateToken: CreateTokenRequestInput;
  readonly ListTokens: ListTokensRequestInput;
  readonly TakeOverToken: TakeOverTokenRequestInput;
  readonly RevokeToken: RevokeTokenRequestInput;
  readonly RotateSigningKey: RotateSigningKeyRequestInput;
  readonly AddBot: AddBotRequestInput;
  readonly ListBots: ListBotsRequestInput;
  readonly ListIncomingWebhooks: ListIncomingWebhooksRequestInput;
  readonly RemoveBot: RemoveBotRequestInput;
  readonly CreateBotToken: CreateBotTokenRequestInput;
  readonly SetBotUrl: SetBotUrlRequestInput;
  readonly TakeOverBot: TakeOverBotRequestInput;
  readonly ListReports: ListReportsRequestInput;
  readonly GetReport: GetReportRequestInput;
  readonly CloseReport: CloseReportRequestInput;
  readonly GetProjections: GetProjectionsRequestInput;
  readonly RebuildProjections: RebuildProjectionsRequestInput;
  readonly GetSearch: GetSearchRequestInput;
  readonly RebuildSearch: RebuildSearchRequestInput;
  readonly AddWebhook: AddWebhookRequestInput;
  readonly ListWebhooks: ListWebhooksRequestInput;
  readonly RemoveWebhook: RemoveWebhookRequestInput;
  readonly TestWebhook: TestWebhookRequestInput;
  readonly RotateWebhook: RotateWebhookRequestInput;
  readonly ResumeWebhook: ResumeWebhookRequestInput;
  readonly TakeOverWebhook: TakeOverWebhookRequestInput;
  readonly ListWebhookDeliveries: ListWebhookDeliveriesRequestInput;
  readonly ReplayWebhook: ReplayWebhookRequestInput;
  readonly ListConsumerGroups: ListConsumerGroupsRequestInput;
  readonly RemoveConsumerGroup: RemoveConsumerGroupRequestInput;
  readonly SeekConsumerGroup: SeekConsumerGroupRequestInput;
  readonly TracePush: TracePushRequestInput;
  readonly TestApplicationPush: TestApplicationPushRequestInput;
  readonly FindDevices: FindDevicesRequestInput;
  readonly TraceMessage: TraceMessageRequestInput;
  readonly FindHops: FindHopsRequestInput;
  readonly CreateImportJob: CreateImportJobRequestInput;
  readonly GetImportJob: GetImportJobRequestInput;
  readonly CreateImportPartLink: CreateImportPartLinkRequestInput;
  readonly CheckImportJob: CheckImportJobRequestInput;
  readonly StartImportJob: StartImportJobRequestInput;
  readonly CancelImportJob: CancelImportJobRequestInput;
  readonly ImportPeople: ImportPeopleRequestInput;
  readonly ImportConversation: ImportConversationRequestInput;
  readonly ImportRows: ImportRowsRequestInput;
  readonly ImportFile: ImportFileRequestInput;
  readonly ImportItems: ImportItemsRequestInput;
  readonly EndImport: EndImportRequestInput;
  readonly MatchImportedPeople: MatchImportedPeopleRequestInput;
  readonly GetImportedGroup: GetImportedGroupRequestInput;
  readonly NarrowImportedGroup: NarrowImportedGroupRequestInput;
  readonly UpdateImportedGroup: UpdateImportedGroupRequestInput;
  readonly ListImportedRows: ListImportedRowsRequestInput;
  readonly CreateClaims: CreateClaimsRequestInput;
  readonly ListClaims: ListClaimsRequestInput;
  readonly MailClaims: MailClaimsRequestInput;
  readonly QueueClaims: QueueClaimsRequestInput;
  readonly ConfirmClaims: ConfirmClaimsRequestInput;
  readonly RevokeClaim: RevokeClaimRequestInput;
  readonly SetClaimEmail: SetClaimEmailRequestInput;
  readonly EraseUser: EraseUserRequestInput;
  readonly PreviewSpammerRemoval: PreviewSpammerRemovalRequestInput;
  readonly RemoveSpammer: RemoveSpammerRequestInput;
  readonly GetErasure: GetErasureRequestInput;
  readonly ListErasures: ListErasuresRequestInput;
  readonly KeepMessages: KeepMessagesRequestInput;
  readonly AddHold: AddHoldRequestInput;
  readonly ListHolds: ListHoldsRequestInput;
  readonly RemoveHold: RemoveHoldRequestInput;
  readonly ListQuarantines: ListQuarantinesRequestInput;
  readonly ReleaseQuarantine: ReleaseQuarantineRequestInput;
  readonly StartExport: StartExportRequestInput;
  readonly ReadExport: ReadExportRequestInput;
  readonly GetExportDownload: GetExportDownloadRequestInput;
  readonly ListUserGroups: ListUserGroupsRequestInput;
  readonly GetUserGroup: GetUserGroupRequestInput;
  readonly CreateUserGroup: CreateUserGroupRequestInput;
  readonly UpdateUserGroup: UpdateUserGroupRequestInput;
  readonly DeleteUserGroup: DeleteUserGroupRequestInput;
  readonly ListGroups: ListGroupsRequestInput;
  readonly GetGroup: GetGroupRequestInput;
  readonly RemoveGroupMember: RemoveGroupMemberRequestInput;
  readonly SetGroupRole: SetGroupRoleRequestInput;
  readonly CloseGroup: CloseGroupRequestInput;
  readonly RemoveMessage: RemoveMessageRequestInput;
  readonly GetSignIn: GetSignInRequestInput;
  readonly RemoveFactors: RemoveFactorsRequestInput;
  readonly UnlinkUser: UnlinkUserRequestInput;
  readonly MailInvites: MailInvitesRequestInput;
  readonly ListSignups: ListSignupsRequestInput;
  readonly ApproveSignup: ApproveSignupRequestInput;
  readonly RejectSignups: RejectSignupsRequestInput;
  readonly ListAudit: ListAuditRequestInput;
  readonly VerifyAudit: VerifyAuditRequestInput;
  readonly ListSettings: ListSettingsRequestInput;
  readonly SetSettings: SetSettingsRequestInput;
  readonly UpdateWorkspace: UpdateWorkspaceRequestInput;
  readonly GetUsage: GetUsageRequestInput;
  readonly ListBackups: ListBackupsRequestInput;
  readonly StartBackup: StartBackupRequestInput;
  readonly StartBackupAt: StartBackupAtRequestInput;
  readonly GetBackupWork: GetBackupWorkRequestInput;
  readonly GetBackupStatus: GetBackupStatusRequestInput;
  readonly StepBackup: StepBackupRequestInput;
  readonly HoldData: HoldDataRequestInput;
  readonly ReleaseData: ReleaseDataRequestInput;
  readonly ListConversationIds: ListConversationIdsRequestInput;
  readonly SumMessages: SumMessagesRequestInput;
}

type GetStatusRequestInput = object;

type GetClusterRequestInput = object;

type GetNodeRequestInput = object;

type GetFeatureLevelRequestInput = object;

type ListTroublesRequestInput = {
  readonly own?: boolean | undefined;
};

type CheckServicesRequestInput = {
  readonly own?: boolean | undefined;
};

type CheckHealthRequestInput = {
  readonly routine?: boolean | undefined;
  readonly ageMsMax?: number | undefined;
};

type GetNodeHealthRequestInput = {
  readonly routine?: boolean | undefined;
};

type CheckFilesRequestInput = {
  readonly node?: number | undefined;
  readonly after?: string | undefined;
};

type ListLossesRequestInput = {
  readonly peers?: readonly number[] | undefined;
  readonly routine?: boolean | undefined;
};

type AcceptLossesRequestInput = {
  readonly lossIds?: readonly string[] | undefined;
  readonly mediaIds?: readonly string[] | undefined;
};

type ReadStoreProbeRequestInput = {
  readonly store?: string | undefined;
  readonly value?: string | undefined;
};

type ProbeDependenciesRequestInput = object;

type ListSlowNodesRequestInput = object;

type DrainNodeRequestInput = {
  readonly node?: number | undefined;
};

type UndrainNodeRequestInput = {
  readonly node?: number | undefined;
};

type TransferShardRequestInput = {
  readonly shard?: number | undefined;
  readonly node?: number | undefined;
};

type SplitShardsRequestInput = {
  readonly shards?: number | undefined;
};

type StepSplitRequestInput = {
  readonly shards?: number | undefined;
  readonly begin?: boolean | undefined;
};

type GetLogsRequestInput = {
  readonly own?: boolean | undefined;
};

type MoveLogsRequestInput = {
  readonly url?: string | undefined;
};

type StepLogMoveRequestInput = {
  readonly url?: string | undefined;
  readonly check?: boolean | undefined;
};

type AddNodeRequestInput = {
  readonly address?: string | undefined;
  readonly gateway?: boolean | undefined;
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
  readonly host?: string | undefined;
};

type DecommissionNodeRequestInput = {
  readonly node?: number | undefined;
  readonly cancel?: boolean | undefined;
};

type SyncClusterMapRequestInput = {
  readonly change?: string | undefined;
};

type RemoveNodeRequestInput = {
  readonly node?: number | undefined;
};

type ListUsersRequestInput = {
  readonly search?: string | undefined;
  readonly disabledOnly?: boolean | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
  readonly unclaimedOnly?: boolean | undefined;
  readonly sortByName?: boolean | undefined;
  readonly lockedOnly?: boolean | undefined;
};

type GetUserRequestInput = {
  readonly user?: string | undefined;
};

type ResetPasswordRequestInput = {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
};

type DisableUserRequestInput = {
  readonly user?: string | undefined;
};

type ListDependentsRequestInput = {
  readonly user?: string | undefined;
};

type EnableUserRequestInput = {
  readonly user?: string | undefined;
};

type SetUserRoleRequestInput = {
  readonly user?: string | undefined;
  readonly role?: string | undefined;
};

type CreateUserRequestInput = {
  readonly username?: string | undefined;
  readonly displayName?: string | undefined;
};

type GetQuotaRequestInput = {
  readonly user?: string | undefined;
};

type SetQuotaRequestInput = {
  readonly user?: string | undefined;
  readonly size?: string | undefined;
};

type ListSessionsRequestInput = {
  readonly user?: string | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type EndSessionsRequestInput = {
  readonly sessionId?: string | undefined;
  readonly user?: string | undefined;
};

type CreateInviteRequestInput = {
  readonly uses?: number | undefined;
  readonly ttlMs?: number | undefined;
  readonly groupCode?: string | undefined;
};

type ListInvitesRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
  readonly withoutClaims?: boolean | undefined;
  readonly hasEmail?: boolean | undefined;
  readonly creator?: string | undefined;
  readonly openOnly?: boolean | undefined;
  readonly withoutEndedEmails?: boolean | undefined;
};

type RevokeInviteRequestInput = {
  readonly invite?: string | undefined;
};

type ApplicationRequestInput = {
  readonly name?: string | undefined;
};

type ListApplicationsRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
  readonly search?: string | undefined;
};

type UpdateApplicationRequestInput = {
  readonly name?: string | undefined;
  readonly settings?: ServerUpdateApplicationRequestInput | undefined;
  readonly requestsPerMinute?: number | undefined;
  readonly storage?: string | undefined;
};

type StaffRequestInput = {
  readonly name?: string | undefined;
  readonly user?: string | undefined;
};

type TightenApplicationRequestInput = object;

type CreateTokenRequestInput = {
  readonly name?: string | undefined;
  readonly scopes?: readonly string[] | undefined;
  readonly application?: string | undefined;
};

type ListTokensRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type TakeOverTokenRequestInput = {
  readonly tokenId?: string | undefined;
};

type RevokeTokenRequestInput = {
  readonly tokenId?: string | undefined;
};

type RotateSigningKeyRequestInput = object;

type AddBotRequestInput = {
  readonly userName?: string | undefined;
  readonly displayName?: string | undefined;
};

type ListBotsRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type ListIncomingWebhooksRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type RemoveBotRequestInput = {
  readonly bot?: string | undefined;
};

type CreateBotTokenRequestInput = {
  readonly bot?: string | undefined;
  readonly name?: string | undefined;
  readonly scope?: string | undefined;
};

type SetBotUrlRequestInput = {
  readonly bot?: string | undefined;
  readonly url?: string | undefined;
};

type TakeOverBotRequestInput = {
  readonly bot?: string | undefined;
};

type ListReportsRequestInput = {
  readonly includeClosed?: boolean | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type GetReportRequestInput = {
  readonly reportId?: string | undefined;
  readonly operator?: string | undefined;
};

type CloseReportRequestInput = {
  readonly reportId?: string | undefined;
  readonly operator?: string | undefined;
  readonly note?: string | undefined;
};

type GetProjectionsRequestInput = object;

type RebuildProjectionsRequestInput = object;

type GetSearchRequestInput = object;

type RebuildSearchRequestInput = object;

type AddWebhookRequestInput = {
  readonly url?: string | undefined;
  readonly topics?: readonly string[] | undefined;
  readonly from?: string | undefined;
  readonly application?: string | undefined;
};

type ListWebhooksRequestInput = {
  readonly application?: string | undefined;
};

type RemoveWebhookRequestInput = {
  readonly webhookId?: string | undefined;
};

type TestWebhookRequestInput = {
  readonly webhookId?: string | undefined;
};

type RotateWebhookRequestInput = {
  readonly webhookId?: string | undefined;
};

type ResumeWebhookRequestInput = {
  readonly webhookId?: string | undefined;
};

type TakeOverWebhookRequestInput = {
  readonly webhookId?: string | undefined;
};

type ListWebhookDeliveriesRequestInput = {
  readonly webhookId?: string | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
  readonly onlyUntaken?: boolean | undefined;
};

type ReplayWebhookRequestInput = {
  readonly webhookId?: string | undefined;
  readonly eventId?: string | undefined;
  readonly sinceTimeMs?: number | undefined;
};

type ListConsumerGroupsRequestInput = {
  readonly limit?: number | undefined;
  readonly after?: string | undefined;
};

type RemoveConsumerGroupRequestInput = {
  readonly name?: string | undefined;
};

type SeekConsumerGroupRequestInput = {
  readonly name?: string | undefined;
  readonly to?: string | undefined;
};

type TracePushRequestInput = {
  readonly message?: string | undefined;
};

type TestApplicationPushRequestInput = {
  readonly name?: string | undefined;
  readonly user?: string | undefined;
};

type FindDevicesRequestInput = {
  readonly users?: string | undefined;
};

type TraceMessageRequestInput = {
  readonly message?: string | undefined;
  readonly user?: string | undefined;
};

type FindHopsRequestInput = {
  readonly conversation?: string | undefined;
  readonly sequence?: number | undefined;
  readonly fromTimeMs?: number | undefined;
  readonly throughTimeMs?: number | undefined;
};

type CreateImportJobRequestInput = {
  readonly fileName?: string | undefined;
  readonly sizeBytes?: number | undefined;
};

type GetImportJobRequestInput = {
  readonly operator?: string | undefined;
};

type CreateImportPartLinkRequestInput = {
  readonly jobId?: string | undefined;
  readonly number?: number | undefined;
  readonly sha256?: string | undefined;
};

type CheckImportJobRequestInput = {
  readonly jobId?: string | undefined;
};

type StartImportJobRequestInput = {
  readonly jobId?: string | undefined;
  readonly existing?: string | undefined;
  readonly ownKey?: string | undefined;
  readonly replaceEmptyChannels?: boolean | undefined;
  readonly enableGuests?: boolean | undefined;
  readonly addAuthors?: boolean | undefined;
  readonly fetchLinks?: boolean | undefined;
  readonly slackToken?: string | undefined;
  readonly operator?: string | undefined;
  readonly sameSource?: boolean | undefined;
  readonly unclearAccess?: string | undefined;
  readonly missingMessages?: string | undefined;
};

type CancelImportJobRequestInput = {
  readonly jobId?: string | undefined;
};

type ImportPeopleRequestInput = {
  readonly source?: string | undefined;
  readonly people?: readonly ImportedPersonInput[] | undefined;
  readonly existing?: string | undefined;
};

type ImportConversationRequestInput = {
  readonly source?: string | undefined;
  readonly key?: string | undefined;
  readonly kind?: string | undefined;
  readonly name?: string | undefined;
  readonly description?: string | undefined;
  readonly members?: readonly ImportedMemberInput[] | undefined;
  readonly creatorUserId?: string | undefined;
  readonly timeMs?: number | undefined;
  readonly historyFromJoin?: boolean | undefined;
  readonly sendAdminsOnly?: boolean | undefined;
  readonly membersCanAdd?: boolean | undefined;
  readonly slowModeMs?: number | undefined;
  readonly keepMs?: number | undefined;
  readonly keptByOperator?: boolean | undefined;
  readonly channel?: boolean | undefined;
  readonly topic?: string | undefined;
  readonly archived?: boolean | undefined;
  readonly pinAdminsOnly?: boolean | undefined;
  readonly topicAdminsOnly?: boolean | undefined;
  readonly groupDm?: boolean | undefined;
  readonly remindersUserId?: string | undefined;
  readonly conversationId?: string | undefined;
};

type ImportRowsRequestInput = {
  readonly conversationId?: string | undefined;
  readonly directUserIds?: readonly string[] | undefined;
  readonly rows?: readonly ImportedRowInput[] | undefined;
  readonly joined?: readonly ImportedMemberInput[] | undefined;
  readonly source?: string | undefined;
  readonly key?: string | undefined;
  readonly restricted?: readonly ImportedRestrictionInput[] | undefined;
};

type ImportFileRequestInput = {
  readonly ownerUserId?: string | undefined;
  readonly requestId?: string | undefined;
  readonly name?: string | undefined;
  readonly mimeType?: string | undefined;
  readonly sizeBytes?: number | undefined;
  readonly part?: number | undefined;
  readonly data?: string | undefined;
};

type ImportItemsRequestInput = {
  readonly source?: string | undefined;
  readonly items?: readonly ImportedItemInput[] | undefined;
  readonly dryRun?: boolean | undefined;
  readonly facts?: readonly string[] | undefined;
  readonly followsUnrecorded?: boolean | undefined;
};

type EndImportRequestInput = {
  readonly conversationId?: string | undefined;
  readonly timeMs?: number | undefined;
  readonly closed?: boolean | undefined;
  readonly archived?: boolean | undefined;
  readonly messageTimerMs?: number | undefined;
  readonly isDefault?: boolean | undefined;
  readonly groupDm?: boolean | undefined;
  readonly addsDefault?: boolean | undefined;
};

type MatchImportedPeopleRequestInput = {
  readonly source?: string | undefined;
  readonly people?: readonly ImportedPersonInput[] | undefined;
  readonly accountsAfter?: string | undefined;
};

type GetImportedGroupRequestInput = {
  readonly source?: string | undefined;
  readonly key?: string | undefined;
  readonly creatorUserIds?: readonly string[] | undefined;
  readonly changesAfter?: number | undefined;
  readonly conversationId?: string | undefined;
  readonly memberUserId?: string | undefined;
  readonly wantedName?: string | undefined;
};

type NarrowImportedGroupRequestInput = {
  readonly conversationId?: string | undefined;
  readonly source?: string | undefined;
  readonly key?: string | undefined;
  readonly removeUserIds?: readonly string[] | undefined;
  readonly leaveUserIds?: readonly string[] | undefined;
  readonly ownerUserIds?: readonly string[] | undefined;
  readonly adminUserIds?: readonly string[] | undefined;
  readonly memberUserIds?: readonly string[] | undefined;
  readonly guestUserIds?: readonly string[] | undefined;
  readonly makePrivate?: boolean | undefined;
  readonly historyFromJoin?: boolean | undefined;
  readonly addAdminsOnly?: boolean | undefined;
};

type UpdateImportedGroupRequestInput = {
  readonly conversationId?: string | undefined;
  readonly source?: string | undefined;
  readonly key?: string | undefined;
  readonly name?: string | undefined;
  readonly topic?: string | undefined;
  readonly description?: string | undefined;
  readonly archived?: boolean | undefined;
};

type ListImportedRowsRequestInput = {
  readonly conversationId?: string | undefined;
  readonly tag?: string | undefined;
  readonly afterSequence?: number | undefined;
  readonly fileSequences?: readonly number[] | undefined;
};

type CreateClaimsRequestInput = {
  readonly userIds?: readonly string[] | undefined;
};

type ListClaimsRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type MailClaimsRequestInput = {
  readonly userIds?: readonly string[] | undefined;
  readonly resend?: boolean | undefined;
  readonly language?: string | undefined;
};

type QueueClaimsRequestInput = {
  readonly userIds?: readonly string[] | undefined;
  readonly resend?: boolean | undefined;
  readonly language?: string | undefined;
};

type ConfirmClaimsRequestInput = {
  readonly userIds?: readonly string[] | undefined;
};

type RevokeClaimRequestInput = {
  readonly userId?: string | undefined;
};

type SetClaimEmailRequestInput = {
  readonly userId?: string | undefined;
  readonly email?: string | undefined;
};

type EraseUserRequestInput = {
  readonly user?: string | undefined;
  readonly messages?: boolean | undefined;
  readonly operator?: string | undefined;
};

type PreviewSpammerRemovalRequestInput = {
  readonly user?: string | undefined;
};

type RemoveSpammerRequestInput = {
  readonly user?: string | undefined;
  readonly operator?: string | undefined;
};

type GetErasureRequestInput = {
  readonly user?: string | undefined;
};

type ListErasuresRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type KeepMessagesRequestInput = {
  readonly conversationId?: string | undefined;
  readonly keepMs?: number | undefined;
};

type AddHoldRequestInput = {
  readonly of?: string | undefined;
  readonly reason?: string | undefined;
  readonly operator?: string | undefined;
};

type ListHoldsRequestInput = object;

type RemoveHoldRequestInput = {
  readonly of?: string | undefined;
  readonly operator?: string | undefined;
};

type ListQuarantinesRequestInput = object;

type ReleaseQuarantineRequestInput = {
  readonly id?: string | undefined;
  readonly discard?: boolean | undefined;
  readonly force?: boolean | undefined;
};

type StartExportRequestInput = {
  readonly conversationId?: string | undefined;
  readonly user?: string | undefined;
  readonly held?: boolean | undefined;
  readonly link?: boolean | undefined;
};

type ReadExportRequestInput = {
  readonly exportId?: string | undefined;
};

type GetExportDownloadRequestInput = {
  readonly conversationId?: string | undefined;
  readonly user?: string | undefined;
};

type ListUserGroupsRequestInput = object;

type GetUserGroupRequestInput = {
  readonly userGroupId?: string | undefined;
};

type CreateUserGroupRequestInput = {
  readonly handle?: string | undefined;
  readonly name?: string | undefined;
  readonly ssoGroup?: string | undefined;
  readonly userIds?: readonly string[] | undefined;
  readonly replace?: boolean | undefined;
};

type UpdateUserGroupRequestInput = {
  readonly userGroupId?: string | undefined;
  readonly handle?: string | undefined;
  readonly name?: string | undefined;
  readonly ssoGroup?: string | undefined;
  readonly addUserIds?: readonly string[] | undefined;
  readonly removeUserIds?: readonly string[] | undefined;
  readonly removeOthers?: boolean | undefined;
};

type DeleteUserGroupRequestInput = {
  readonly userGroupId?: string | undefined;
};

type ListGroupsRequestInput = {
  readonly search?: string | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type GetGroupRequestInput = {
  readonly conversationId?: string | undefined;
  readonly countMessages?: boolean | undefined;
  readonly allowDirect?: boolean | undefined;
  readonly memberLimit?: number | undefined;
  readonly memberSearch?: string | undefined;
  readonly countLimit?: number | undefined;
};

type RemoveGroupMemberRequestInput = {
  readonly conversationId?: string | undefined;
  readonly userId?: string | undefined;
};

type SetGroupRoleRequestInput = {
  readonly conversationId?: string | undefined;
  readonly userId?: string | undefined;
  readonly role?: string | undefined;
};

type CloseGroupRequestInput = {
  readonly conversationId?: string | undefined;
};

type RemoveMessageRequestInput = {
  readonly conversationId?: string | undefined;
  readonly sequence?: number | undefined;
};

type GetSignInRequestInput = {
  readonly user?: string | undefined;
};

type RemoveFactorsRequestInput = {
  readonly user?: string | undefined;
};

type UnlinkUserRequestInput = {
  readonly user?: string | undefined;
};

type MailInvitesRequestInput = {
  readonly emails?: readonly string[] | undefined;
  readonly language?: string | undefined;
  readonly allowPartial?: boolean | undefined;
  readonly queue?: boolean | undefined;
  readonly ttlMs?: number | undefined;
  readonly groupCode?: string | undefined;
};

type ListSignupsRequestInput = {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

type ApproveSignupRequestInput = {
  readonly requestId?: string | undefined;
};

type RejectSignupsRequestInput = {
  readonly requestIds?: readonly string[] | undefined;
};

type ListAuditRequestInput = {
  readonly by?: string | undefined;
  readonly about?: string | undefined;
  readonly act?: string | undefined;
  readonly sinceTimeMs?: number | undefined;
  readonly untilTimeMs?: number | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
  readonly hideRoutineReads?: boolean | undefined;
  readonly groupNames?: boolean | undefined;
};

type VerifyAuditRequestInput = {
  readonly after?: string | undefined;
  readonly holds?: string | undefined;
};

type ListSettingsRequestInput = {
  readonly setOnly?: boolean | undefined;
};

type SetSettingsRequestInput = {
  readonly set?: readonly string[] | undefined;
  readonly unset?: readonly string[] | undefined;
};

type UpdateWorkspaceRequestInput = {
  readonly name?: string | undefined;
  readonly logo?: string | undefined;
};

type GetUsageRequestInput = {
  readonly hours?: number | undefined;
};

type ListBackupsRequestInput = object;

type StartBackupRequestInput = {
  readonly test?: boolean | undefined;
  readonly readAll?: boolean | undefined;
};

type StartBackupAtRequestInput = {
  readonly place?: string | undefined;
  readonly test?: boolean | undefined;
  readonly readAll?: boolean | undefined;
};

type GetBackupWorkRequestInput = {
  readonly workId?: string | undefined;
};

type GetBackupStatusRequestInput = object;

type StepBackupRequestInput = {
  readonly node?: number | undefined;
  readonly token?: string | undefined;
  readonly step?: string | undefined;
  readonly data?: string | undefined;
};

type HoldDataRequestInput = {
  readonly shards?: readonly number[] | undefined;
  readonly shardCount?: number | undefined;
};

type ReleaseDataRequestInput = object;

type ListConversationIdsRequestInput = {
  readonly shard?: number | undefined;
  readonly after?: string | undefined;
};

type SumMessagesRequestInput = {
  readonly conversations?: string | undefined;
  readonly through?: readonly number[] | undefined;
};

type ServerUpdateApplicationRequestInput = {
  readonly policy?: ServerPolicyInput | undefined;
  readonly jwt?: ServerJwtSettingsInput | undefined;
  readonly sendHook?: ServerSendHookSettingsInput | undefined;
  readonly ifMatch?: string | undefined;
  readonly disabledFeatures?: ServerDisabledFeaturesInput | undefined;
  readonly apns?: ServerApnsSettingsInput | undefined;
  readonly fcm?: ServerFcmSettingsInput | undefined;
};

type ImportedPersonInput = {
  readonly key?: string | undefined;
  readonly username?: string | undefined;
  readonly displayName?: string | undefined;
  readonly bot?: boolean | undefined;
  readonly gone?: boolean | undefined;
  readonly email?: string | undefined;
  readonly title?: string | undefined;
  readonly timeZone?: string | undefined;
  readonly pictureMediaId?: string | undefined;
  readonly distinct?: boolean | undefined;
};

type ImportedMemberInput = {
  readonly userId?: string | undefined;
  readonly role?: string | undefined;
  readonly joinTimeMs?: number | undefined;
  readonly keepMs?: number | undefined;
};

type ImportedRowInput = {
  readonly senderUserId?: string | undefined;
  readonly clientMessageId?: string | undefined;
  readonly timeMs?: number | undefined;
  readonly body?: ContentInput | undefined;
  readonly target?: string | undefined;
  readonly targetTimeMs?: number | undefined;
  readonly inThread?: boolean | undefined;
  readonly deleted?: boolean | undefined;
  readonly placeholder?: ImportedMessageInput | undefined;
  readonly targetSequence?: number | undefined;
  readonly editsMax?: number | undefined;
};

type ImportedRestrictionInput = {
  readonly userId?: string | undefined;
  readonly removed?: boolean | undefined;
  readonly banned?: boolean | undefined;
  readonly mutedUntilMs?: number | undefined;
};

type ImportedItemInput = {
  readonly userId?: string | undefined;
  readonly thread?: UpdateThreadRequestInput | undefined;
  readonly userData?: PutUserDataRequestInput | undefined;
  readonly scheduled?: CreateScheduledRequestInput | undefined;
  readonly emoji?: CreateEmojiRequestInput | undefined;
  readonly userGroup?: CreateUserGroupRequestInput | undefined;
  readonly photo?: string | undefined;
};

type ServerPolicyInput = {
  readonly grants?: readonly ServerGrantInput[] | undefined;
};

type ServerJwtSettingsInput = {
  readonly issuer?: string | undefined;
  readonly audience?: string | undefined;
  readonly jwksUrl?: string | undefined;
  readonly key?: string | undefined;
  readonly secret?: string | undefined;
  readonly claims?: string | undefined;
  readonly allowAnonymous?: boolean | undefined;
  readonly existingUsersOnly?: boolean | undefined;
};

type ServerSendHookSettingsInput = {
  readonly url?: string | undefined;
  readonly secret?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onFailure?: string | undefined;
};

type ServerDisabledFeaturesInput = {
  readonly rules?: readonly ServerFeatureRuleInput[] | undefined;
};

type ServerApnsSettingsInput = {
  readonly topic?: string | undefined;
  readonly teamId?: string | undefined;
  readonly keyId?: string | undefined;
  readonly key?: string | undefined;
  readonly sandbox?: boolean | undefined;
};

type ServerFcmSettingsInput = {
  readonly serviceAccount?: string | undefined;
  readonly projectId?: string | undefined;
  readonly clientEmail?: string | undefined;
};

type ContentInput = {
  readonly message?: TextMessageInput | undefined;
  readonly edit?: EditInput | undefined;
  readonly delete?: DeleteInput | undefined;
  readonly reaction?: ReactionInput | undefined;
  readonly pin?: PinInput | undefined;
  readonly sealed?: SealedInput | undefined;
  readonly created?: CreatedInput | undefined;
  readonly member?: MemberChangeInput | undefined;
  readonly update?: UpdateInput | undefined;
  readonly trim?: TrimInput | undefined;
};

type ImportedMessageInput = {
  readonly clientMessageId?: string | undefined;
  readonly timeMs?: number | undefined;
  readonly senderUserId?: string | undefined;
  readonly sequence?: number | undefined;
};

type UpdateThreadRequestInput = {
  readonly conversationId?: string | undefined;
  readonly root?: number | undefined;
  readonly following?: boolean | undefined;
  readonly readThrough?: number | undefined;
};

type PutUserDataRequestInput = {
  readonly kind?: string | undefined;
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  readonly ifRevision?: number | undefined;
};

type CreateScheduledRequestInput = {
  readonly requestId?: string | undefined;
  readonly conversationId?: string | undefined;
  readonly message?: TextMessageInput | undefined;
  readonly sequence?: number | undefined;
  readonly dueTimeMs?: number | undefined;
};

type CreateEmojiRequestInput = {
  readonly name?: string | undefined;
  readonly image?: string | undefined;
};

type ServerGrantInput = {
  readonly role?: string | undefined;
  readonly conversationType?: string | undefined;
  readonly permissions?: readonly string[] | undefined;
};

type ServerFeatureRuleInput = {
  readonly role?: string | undefined;
  readonly conversationType?: string | undefined;
  readonly features?: readonly string[] | undefined;
};

type TextMessageInput = {
  readonly text?: TextInput | undefined;
  readonly attachments?: readonly AttachmentInput[] | undefined;
  readonly replyTo?: number | undefined;
  readonly forwardOf?: string | undefined;
  readonly custom?: CustomInput | undefined;
  readonly fallback?: string | undefined;
  readonly expireAfterMs?: number | undefined;
  readonly silent?: boolean | undefined;
  readonly card?: LinkCardInput | undefined;
  readonly origin?: OriginInput | undefined;
  readonly buttons?: readonly ButtonRowInput[] | undefined;
  readonly event?: BotEventInput | undefined;
  readonly threadRoot?: number | undefined;
  readonly threadBroadcast?: boolean | undefined;
  readonly poll?: PollInput | undefined;
  readonly forwardUserId?: string | undefined;
};

type EditInput = {
  readonly target?: TargetInput | undefined;
  readonly message?: TextMessageInput | undefined;
  readonly ifUnedited?: boolean | undefined;
};

type DeleteInput = {
  readonly target?: TargetInput | undefined;
};

type ReactionInput = {
  readonly target?: TargetInput | undefined;
  readonly emoji?: string | undefined;
  readonly op?: string | undefined;
};

type PinInput = {
  readonly target?: TargetInput | undefined;
  readonly op?: string | undefined;
};

type SealedInput = {
  readonly scheme?: string | undefined;
  readonly version?: number | undefined;
  readonly mlsEpoch?: number | undefined;
  readonly kind?: string | undefined;
  readonly ciphertext?: string | undefined;
  readonly countable?: boolean | undefined;
  readonly welcome?: string | undefined;
  readonly previous?: number | undefined;
  readonly expireAfterMs?: number | undefined;
  readonly mediaIds?: readonly string[] | undefined;
  readonly threadRoot?: number | undefined;
  readonly threadBroadcast?: boolean | undefined;
  readonly mentionUserIds?: readonly string[] | undefined;
  readonly mentionAll?: boolean | undefined;
};

type CreatedInput = {
  readonly name?: string | undefined;
  readonly userIds?: readonly string[] | undefined;
};

type MemberChangeInput = {
  readonly userIds?: readonly string[] | undefined;
  readonly change?: string | undefined;
  readonly role?: string | undefined;
  readonly by?: string | undefined;
};

type UpdateInput = {
  readonly fields?: readonly string[] | undefined;
  readonly name?: string | undefined;
  readonly closed?: boolean | undefined;
  readonly messageTimerMs?: number | undefined;
  readonly channel?: boolean | undefined;
  readonly archived?: boolean | undefined;
  readonly topic?: string | undefined;
};

type TrimInput = {
  readonly from?: number | undefined;
  readonly through?: number | undefined;
  readonly deleted?: boolean | undefined;
};

type TextInput = {
  readonly body?: string | undefined;
  readonly entities?: readonly EntityInput[] | undefined;
};

type AttachmentInput = {
  readonly mediaId?: string | undefined;
  readonly name?: string | undefined;
  readonly width?: number | undefined;
  readonly height?: number | undefined;
  readonly preview?: string | undefined;
  readonly key?: string | undefined;
  readonly digest?: string | undefined;
  readonly mimeType?: string | undefined;
  readonly sizeBytes?: number | undefined;
  readonly durationMs?: number | undefined;
  readonly waveform?: string | undefined;
  readonly thumbnail?: ThumbnailInput | undefined;
};

type CustomInput = {
  readonly schema?: string | undefined;
  readonly data?: string | undefined;
};

type LinkCardInput = {
  readonly url?: string | undefined;
  readonly title?: string | undefined;
  readonly description?: string | undefined;
  readonly picture?: AttachmentInput | undefined;
};

type OriginInput = {
  readonly timeMs?: number | undefined;
  readonly sender?: string | undefined;
};

type ButtonRowInput = {
  readonly buttons?: readonly ButtonInput[] | undefined;
};

type BotEventInput = {
  readonly kind?: string | undefined;
  readonly userId?: string | undefined;
  readonly conversationId?: string | undefined;
  readonly sequence?: number | undefined;
  readonly buttonId?: string | undefined;
};

type PollInput = {
  readonly question?: string | undefined;
  readonly options?: readonly string[] | undefined;
  readonly multiple?: boolean | undefined;
};

type TargetInput = {
  readonly sequence?: number | undefined;
  readonly clientSeq?: number | undefined;
};

type EntityInput = {
  readonly type?: string | undefined;
  readonly offset?: number | undefined;
  readonly length?: number | undefined;
  readonly userId?: string | undefined;
  readonly url?: string | undefined;
  readonly conversationId?: string | undefined;
  readonly language?: string | undefined;
  readonly userGroupId?: string | undefined;
  readonly userIds?: readonly string[] | undefined;
};

type ThumbnailInput = {
  readonly mediaId?: string | undefined;
  readonly key?: string | undefined;
  readonly digest?: string | undefined;
  readonly mimeType?: string | undefined;
  readonly sizeBytes?: number | undefined;
  readonly width?: number | undefined;
  readonly height?: number | undefined;
};

type ButtonInput = {
  readonly id?: string | undefined;
  readonly label?: string | undefined;
};

const ClusterNode: Defaults = { node: 0 };
const ServerStatus: Defaults = { nodes: ClusterNode };
const Trouble: Defaults = { what: '', advice: '' };
const ListTroublesResponse: Defaults = { troubles: [Trouble] };
const CheckServicesResponse: Defaults = { troubles: [Trouble], services: [], notes: [] };
const HealthCheck: Defaults = { name: '', status: '', troubles: Trouble, unchecked: Trouble };
const HealthReport: Defaults = { checks: [HealthCheck] };
const Probe: Defaults = { troubles: Trouble };
const NodeHealth: Defaults = { troubles: Trouble, store: Probe, database: Probe, destination: Probe, files: Probe, attachments: Probe, consumers: Probe, webSockets: Probe };
const CheckFilesResponse: Defaults = { missingMediaIds: [] };
const LossReport: Defaults = { splits: Trouble, unchecked: Trouble };
const ListSlowNodesResponse: Defaults = { nodes: [] };
const StepSplitResponse: Defaults = { shardsLed: [], shardsSplitting: [] };
const AddNodeResponse: Defaults = { secrets: [] };
const User: Defaults = { userId: '' };
const ListUsersResponse: Defaults = { users: [User] };
const ResetPasswordResponse: Defaults = { user: User };
const ListDependentsResponse: Defaults = { dependents: [], incomplete: [] };
const CreateUserResponse: Defaults = { username: '' };
const Session: Defaults = { sessionId: '' };
const ListSessionsResponse: Defaults = { sessions: [Session] };
const Invite: Defaults = { inviteId: '' };
const CreateInviteResponse: Defaults = { invite: Invite };
const ListInvitesResponse: Defaults = { invites: [Invite] };
const Grant: Defaults = { role: '', conversationType: '' };
const Policy: Defaults = { grants: Grant };
const Application: Defaults = { name: '', policy: Policy, etag: '' };
const ApplicationResponse: Defaults = { application: [Application, {}], staff: [User] };
const ApplicationSummary: Defaults = { key: '', name: '', state: '' };
const ListApplicationsResponse: Defaults = { applications: [ApplicationSummary] };
const Token: Defaults = { tokenId: '' };
const CreateTokenResponse: Defaults = { text: '', token: Token };
const ListTokensResponse: Defaults = { tokens: [Token] };
const RevokeTokenResponse: Defaults = { token: Token };
const RotateSigningKeyResponse: Defaults = { unreachableNodes: [] };
const AddBotResponse: Defaults = { bot: User };
const Bot: Defaults = { user: [User, {}] };
const ListBotsResponse: Defaults = { bots: [Bot] };
const ListIncomingWebhooksResponse: Defaults = { webhooks: [] };
const TakeOverBotResponse: Defaults = { tokens: [] };
const Report: Defaults = { reportId: '', reporter: User, user: User };
const ListReportsResponse: Defaults = { reports: [Report] };
const CloseReportResponse: Defaults = { report: Report };
const Webhook: Defaults = { webhookId: '' };
const AddWebhookResponse: Defaults = { webhook: Webhook };
const ListWebhooksResponse: Defaults = { webhooks: [Webhook] };
const ListWebhookDeliveriesResponse: Defaults = { deliveries: [] };
const ListConsumerGroupsResponse: Defaults = { groups: [] };
const TracePushResponse: Defaults = { deliveries: [User] };
const TestApplicationPushResponse: Defaults = { results: [] };
const FindDevicesResponse: Defaults = { devices: [] };
const TraceMessageResponse: Defaults = { hops: [], to: [User], slow: [], unknown: [] };
const FindHopsResponse: Defaults = { hops: [], slow: [] };
const ImportPart: Defaults = { number: 0 };
const ImportCount: Defaults = { kind: '' };
const ImportNote: Defaults = { what: '' };
const ImportSummary: Defaults = { counts: ImportCount, notes: ImportNote };
const ImportCandidate: Defaults = { key: '' };
const ImportChannelConflict: Defaults = { name: '' };
const ImportReview: Defaults = { people: ImportCandidate, channels: ImportChannelConflict };
const ImportJob: Defaults = { parts: ImportPart, summary: ImportSummary, review: ImportReview };
const PieceLink: Defaults = { url: '', headers: ImportChannelConflict };
const PartLink: Defaults = { url: '', headers: ImportChannelConflict, pieces: PieceLink };
const ImportPeopleResponse: Defaults = { accounts: [], taken: [] };
const ImportRowsResponse: Defaults = { refused: [], rowSequences: [] };
const ImportFileResponse: Defaults = { missing: [] };
const ImportItemsResponse: Defaults = { refused: [], userGroupIds: [], differing: [], knownFacts: [], withheld: [] };
const MatchImportedPeopleResponse: Defaults = { matches: [], activeUserIds: [] };
const ListImportedRowsResponse: Defaults = { rows: [], files: [] };
const CreateClaimsResponse: Defaults = { codes: [] };
const Claim: Defaults = { userId: '', username: '', state: '' };
const ListClaimsResponse: Defaults = { claims: [Claim], newcomers: [] };
const MailedClaim: Defaults = { outcome: '' };
const MailClaimsResponse: Defaults = { results: [MailedClaim] };
const Erasure: Defaults = { state: '' };
const EraseUserResponse: Defaults = { erasure: Erasure };
const CreatedGroup: Defaults = { conversationId: '' };
const PreviewSpammerRemovalResponse: Defaults = { groups: [CreatedGroup] };
const ListErasuresResponse: Defaults = { erasures: [Erasure] };
const ListHoldsResponse: Defaults = { holds: [] };
const ListQuarantinesResponse: Defaults = { quarantines: [], unavailableShards: [] };
const UserGroup: Defaults = { userGroupId: '', handle: '' };
const ListUserGroupsResponse: Defaults = { userGroups: [UserGroup] };
const UserGroupDetails: Defaults = { userGroup: [UserGroup, {}], members: User };
const GetGroupResponse: Defaults = { group: CreatedGroup, members: [User] };
const GetSignInResponse: Defaults = { factors: [] };
const MailedInvite: Defaults = { email: '' };
const MailInvitesResponse: Defaults = { invites: [MailedInvite], remaining: [] };
const WaitingSignup: Defaults = { requestId: '', username: '', createTimeMs: 0 };
const ListSignupsResponse: Defaults = { signups: [WaitingSignup] };
const RejectSignupsResponse: Defaults = { requestIds: [] };
const AuditEntry: Defaults = { entryId: '' };
const ListAuditResponse: Defaults = { entries: [AuditEntry] };
const ListSettingsResponse: Defaults = { settings: [ImportChannelConflict] };
const UsagePoint: Defaults = { timeMs: 0 };
const GetUsageResponse: Defaults = { stepMs: 0, points: [UsagePoint], activeWindowMs: 0 };
const Backup: Defaults = { backupId: '' };
const ListBackupsResponse: Defaults = { backups: [Backup], damagedManifests: [], warnings: [] };
const BackupWork: Defaults = { backup: Backup };
const SumMessagesResponse: Defaults = { conversations: [] };

export const ADMIN_DEFAULTS: Readonly<Record<string, Defaults>> = {
  GetStatus: ServerStatus,
  GetCluster: ServerStatus,
  ListTroubles: ListTroublesResponse,
  CheckServices: CheckServicesResponse,
  CheckHealth: HealthReport,
  GetNodeHealth: NodeHealth,
  CheckFiles: CheckFilesResponse,
  ListLosses: LossReport,
  ListSlowNodes: ListSlowNodesResponse,
  StepSplit: StepSplitResponse,
  AddNode: AddNodeResponse,
  ListUsers: ListUsersResponse,
  GetUser: User,
  ResetPassword: ResetPasswordResponse,
  DisableUser: ResetPasswordResponse,
  ListDependents: ListDependentsResponse,
  EnableUser: ResetPasswordResponse,
  SetUserRole: ResetPasswordResponse,
  CreateUser: CreateUserResponse,
  ListSessions: ListSessionsResponse,
  EndSessions: ResetPasswordResponse,
  CreateInvite: CreateInviteResponse,
  ListInvites: ListInvitesResponse,
  RevokeInvite: CreateInviteResponse,
  CreateApplication: ApplicationResponse,
  ListApplications: ListApplicationsResponse,
  GetApplication: ApplicationResponse,
  UpdateApplication: ApplicationResponse,
  AdmitStaff: ApplicationResponse,
  DismissStaff: ApplicationResponse,
  TightenApplication: ApplicationResponse,
  CreateToken: CreateTokenResponse,
  ListTokens: ListTokensResponse,
  TakeOverToken: CreateTokenResponse,
  RevokeToken: RevokeTokenResponse,
  RotateSigningKey: RotateSigningKeyResponse,
  AddBot: AddBotResponse,
  ListBots: ListBotsResponse,
  ListIncomingWebhooks: ListIncomingWebhooksResponse,
  RemoveBot: AddBotResponse,
  SetBotUrl: AddBotResponse,
  TakeOverBot: TakeOverBotResponse,
  ListReports: ListReportsResponse,
  GetReport: Report,
  CloseReport: CloseReportResponse,
  AddWebhook: AddWebhookResponse,
  ListWebhooks: ListWebhooksResponse,
  RemoveWebhook: Webhook,
  ResumeWebhook: AddWebhookResponse,
  TakeOverWebhook: Webhook,
  ListWebhookDeliveries: ListWebhookDeliveriesResponse,
  ListConsumerGroups: ListConsumerGroupsResponse,
  TracePush: TracePushResponse,
  TestApplicationPush: TestApplicationPushResponse,
  FindDevices: FindDevicesResponse,
  TraceMessage: TraceMessageResponse,
  FindHops: FindHopsResponse,
  CreateImportJob: ImportJob,
  GetImportJob: ImportJob,
  CreateImportPartLink: PartLink,
  CheckImportJob: ImportJob,
  StartImportJob: ImportJob,
  CancelImportJob: ImportJob,
  ImportPeople: ImportPeopleResponse,
  ImportRows: ImportRowsResponse,
  ImportFile: ImportFileResponse,
  ImportItems: ImportItemsResponse,
  MatchImportedPeople: MatchImportedPeopleResponse,
  ListImportedRows: ListImportedRowsResponse,
  CreateClaims: CreateClaimsResponse,
  ListClaims: ListClaimsResponse,
  MailClaims: MailClaimsResponse,
  EraseUser: EraseUserResponse,
  PreviewSpammerRemoval: PreviewSpammerRemovalResponse,
  RemoveSpammer: EraseUserResponse,
  GetErasure: Erasure,
  ListErasures: ListErasuresResponse,
  ListHolds: ListHoldsResponse,
  ListQuarantines: ListQuarantinesResponse,
  ListUserGroups: ListUserGroupsResponse,
  GetUserGroup: UserGroupDetails,
  CreateUserGroup: UserGroup,
  UpdateUserGroup: UserGroupDetails,
  ListGroups: PreviewSpammerRemovalResponse,
  GetGroup: GetGroupResponse,
  GetSignIn: GetSignInResponse,
  MailInvites: MailInvitesResponse,
  ListSignups: ListSignupsResponse,
  ApproveSignup: CreateUserResponse,
  RejectSignups: RejectSignupsResponse,
  ListAudit: ListAuditResponse,
  ListSettings: ListSettingsResponse,
  SetSettings: ListSettingsResponse,
  GetUsage: GetUsageResponse,
  ListBackups: ListBackupsResponse,
  GetBackupWork: BackupWork,
  SumMessages: SumMessagesResponse,
};
