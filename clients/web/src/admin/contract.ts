/** Generated from proto/parley/admin/v1 by `npm run generate`; do not edit. An absent field has its default value. */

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
  readonly RevokeToken: RevokeTokenResponse;
  readonly RotateSigningKey: RotateSigningKeyResponse;
  readonly AddBot: AddBotResponse;
  readonly ListBots: ListBotsResponse;
  readonly RemoveBot: RemoveBotResponse;
  readonly CreateBotToken: CreateBotTokenResponse;
  readonly SetBotUrl: SetBotUrlResponse;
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
  readonly ListWebhookDeliveries: ListWebhookDeliveriesResponse;
  readonly ReplayWebhook: ReplayWebhookResponse;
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
  readonly troubles?: readonly Trouble[];
};

export type CheckServicesResponse = {
  readonly troubles?: readonly Trouble[];
  readonly services?: readonly string[];
  readonly notes?: readonly string[];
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
};

export type CheckFilesResponse = {
  readonly checked?: number;
  readonly missingMediaIds?: readonly string[];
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
};

export type ListSlowNodesResponse = {
  readonly nodes?: readonly number[];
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
  readonly shardsLed?: readonly number[];
  readonly shardsSplitting?: readonly number[];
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
  readonly secrets?: readonly string[];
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
  readonly users?: readonly User[];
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
};

export type ListDependentsResponse = {
  readonly dependents?: readonly Dependent[];
  readonly incomplete?: readonly string[];
};

export type EnableUserResponse = {
  readonly user?: User;
  readonly changed?: boolean;
};

export type SetUserRoleResponse = {
  readonly user?: User;
  readonly changed?: boolean;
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
  readonly sessions?: readonly Session[];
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
  readonly invites?: readonly Invite[];
  readonly hasMore?: boolean;
};

export type RevokeInviteResponse = {
  readonly invite?: Invite;
  readonly changed?: boolean;
};

export type ApplicationResponse = {
  readonly application: Application;
  readonly changed?: boolean;
  readonly staff?: readonly StaffMember[];
  readonly removingStaff?: boolean;
  readonly storageUsedBytes?: number;
  readonly storageBytesMax?: number;
};

export type ListApplicationsResponse = {
  readonly applications?: readonly ApplicationSummary[];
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
  readonly tokens?: readonly Token[];
  readonly hasMore?: boolean;
};

export type RevokeTokenResponse = {
  readonly token?: Token;
  readonly changed?: boolean;
};

export type RotateSigningKeyResponse = {
  readonly keyId?: string;
  readonly oldKeyExpireTimeMs?: number;
  readonly unreachableNodes?: readonly number[];
};

export type AddBotResponse = {
  readonly bot?: User;
  readonly changed?: boolean;
};

export type ListBotsResponse = {
  readonly bots?: readonly Bot[];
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

export type ListReportsResponse = {
  readonly reports?: readonly Report[];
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
  readonly webhooks?: readonly Webhook[];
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
  readonly deliveries?: readonly WebhookDelivery[];
  readonly hasMore?: boolean;
};

export type ReplayWebhookResponse = {
  readonly deliveries?: number;
};

export type TracePushResponse = {
  readonly deliveries?: readonly PushDelivery[];
};

export type TestApplicationPushResponse = {
  readonly results?: readonly PushTestResult[];
};

export type FindDevicesResponse = {
  readonly devices?: readonly ConnectedDevice[];
};

export type TraceMessageResponse = {
  readonly messageId?: string;
  readonly conversationId?: string;
  readonly sequence?: number;
  readonly senderId?: string;
  readonly senderName?: string;
  readonly senderDeviceId?: string;
  readonly hops?: readonly TracedHop[];
  readonly recipients?: number;
  readonly delivered?: number;
  readonly read?: number;
  readonly to?: readonly TracedRecipient[];
  readonly slow?: readonly TracedHop[];
  readonly unknown?: readonly string[];
};

export type FindHopsResponse = {
  readonly sinceTimeMs?: number;
  readonly hops?: readonly NodeHop[];
  readonly slow?: readonly SlowMoment[];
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
};

export type ImportPeopleResponse = {
  readonly accounts?: readonly ImportedAccount[];
  readonly taken?: readonly string[];
  readonly known?: number;
};

export type ImportConversationResponse = {
  readonly conversationId?: string;
  readonly resumeAt?: string;
  readonly duplicateName?: boolean;
};

export type ImportRowsResponse = {
  readonly refused?: readonly RefusedRow[];
  readonly sequences?: readonly number[];
};

export type ImportFileResponse = {
  readonly mediaId?: string;
  readonly partBytes?: number;
  readonly missing?: readonly number[];
};

export type ImportItemsResponse = {
  readonly refused?: readonly RefusedRow[];
  readonly userGroupIds?: readonly string[];
};

export type EndImportResponse = object;

export type MatchImportedPeopleResponse = {
  readonly matches?: readonly ImportedMatch[];
  readonly activeUserIds?: readonly string[];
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
};

export type NarrowImportedGroupResponse = object;

export type CreateClaimsResponse = {
  readonly codes: readonly string[];
};

export type ListClaimsResponse = {
  readonly claims?: readonly Claim[];
  readonly hasMore?: boolean;
  readonly total?: number;
  readonly arrived?: number;
  readonly canMail?: boolean;
  readonly passwordsOff?: boolean;
  readonly publicUrl?: string;
  readonly queued?: number;
  readonly failed?: number;
  readonly ssoLink?: string;
  readonly newcomers?: readonly string[];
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
};

export type PreviewSpammerRemovalResponse = {
  readonly userId?: string;
  readonly groups?: readonly CreatedGroup[];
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
  readonly erasures?: readonly Erasure[];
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
  readonly holds?: readonly Hold[];
};

export type RemoveHoldResponse = {
  readonly hold?: Hold;
};

export type ListQuarantinesResponse = {
  readonly quarantines?: readonly Quarantine[];
  readonly unavailableShards?: readonly number[];
};

export type ReleaseQuarantineResponse = object;

export type StartExportResponse = {
  readonly exportId?: string;
};

export type ReadExportResponse = {
  readonly data?: string;
  readonly omittedFiles?: number;
};

export type ListUserGroupsResponse = {
  readonly userGroups?: readonly UserGroup[];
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
  readonly groups?: readonly Group[];
  readonly next?: string;
};

export type GetGroupResponse = {
  readonly group?: Group;
  readonly members?: readonly GroupMember[];
  readonly messageCount?: number;
  readonly messageCountPartial?: boolean;
};

export type RemoveGroupMemberResponse = object;

export type SetGroupRoleResponse = object;

export type CloseGroupResponse = object;

export type RemoveMessageResponse = object;

export type GetSignInResponse = {
  readonly email?: string;
  readonly hasPassword?: boolean;
  readonly hasProvider?: boolean;
  readonly factors?: readonly string[];
};

export type RemoveFactorsResponse = {
  readonly removed?: number;
};

export type UnlinkUserResponse = {
  readonly changed?: boolean;
};

export type MailInvitesResponse = {
  readonly invites: readonly MailedInvite[];
  readonly remaining?: readonly string[];
};

export type ListSignupsResponse = {
  readonly signups?: readonly WaitingSignup[];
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
};

export type ListAuditResponse = {
  readonly entries?: readonly AuditEntry[];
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
  readonly settings?: readonly Setting[];
};

export type SetSettingsResponse = {
  readonly settings?: readonly Setting[];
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
  readonly backups?: readonly Backup[];
  readonly making?: boolean;
  readonly fault?: string;
  readonly faultTimeMs?: number;
  readonly damagedManifests?: readonly string[];
  readonly warnings?: readonly string[];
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
  readonly conversations?: readonly ConversationSums[];
};

export type UserCounts = {
  readonly total?: number;
  readonly disabled?: number;
};

export type ClusterNode = {
  readonly node: number;
  readonly address?: string;
  readonly unreachable?: string;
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
};

export type Bot = {
  readonly user: User;
  readonly tokens?: number;
  readonly commands?: readonly string[];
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
};

export type HttpHeader = {
  readonly name: string;
  readonly value?: string;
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

export type Claim = {
  readonly userId: string;
  readonly username: string;
  readonly displayName?: string;
  readonly email?: string;
  readonly state: 'arrived' | 'failed' | 'mailed' | 'linked' | 'revoked' | 'new';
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
};

export type ImportNote = {
  readonly what: string;
  readonly count?: number;
  readonly places?: readonly string[];
  readonly expected?: boolean;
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
