/** Generated from the .proto files by `npm run generate`; do not edit. */

export interface MethodRequests {
  readonly 'Bots.SetCommands': SetCommandsRequestInput;
  readonly 'Bots.Press': PressRequestInput;
  readonly 'Bots.Run': RunRequestInput;
  readonly 'Bots.CreateHook': CreateHookRequestInput;
  readonly 'Bots.ListHooks': ListHooksRequestInput;
  readonly 'Bots.TakeOverHook': TakeOverHookRequestInput;
  readonly 'Bots.RevokeHook': RevokeHookRequestInput;
  readonly 'Calls.Join': JoinCallRequestInput;
  readonly 'Calls.Heartbeat': CallParticipantRequestInput;
  readonly 'Calls.Leave': CallParticipantRequestInput;
  readonly 'Calls.Signal': SignalCallRequestInput;
  readonly 'Calls.List': ListCallsRequestInput;
  readonly 'Channels.List': ListChannelsRequestInput;
  readonly 'Channels.Preview': PreviewChannelRequestInput;
  readonly 'Channels.Join': JoinChannelRequestInput;
  readonly 'Channels.SetDefault': SetDefaultChannelRequestInput;
  readonly 'Conversations.Create': CreateConversationRequestInput;
  readonly 'Conversations.OpenGroupDm': OpenGroupDmRequestInput;
  readonly 'Conversations.Get': GetConversationRequestInput;
  readonly 'Conversations.Update': UpdateConversationRequestInput;
  readonly 'Conversations.Close': CloseConversationRequestInput;
  readonly 'Conversations.ListMembers': ListMembersRequestInput;
  readonly 'Conversations.SearchMembers': SearchMembersRequestInput;
  readonly 'Conversations.ResolveMentions': ResolveMentionsRequestInput;
  readonly 'Conversations.AddMembers': AddMembersRequestInput;
  readonly 'Conversations.UpdateMember': UpdateMemberRequestInput;
  readonly 'Conversations.RemoveMember': RemoveMemberRequestInput;
  readonly 'Conversations.SetMyState': SetMyStateRequestInput;
  readonly 'Conversations.CreateInvite': CreateInviteRequestInput;
  readonly 'Conversations.ListInvites': ListInvitesRequestInput;
  readonly 'Conversations.RevokeInvite': RevokeInviteRequestInput;
  readonly 'Conversations.GetInvite': GetInviteRequestInput;
  readonly 'Conversations.AcceptInvite': AcceptInviteRequestInput;
  readonly 'Emoji.List': ListEmojiRequestInput;
  readonly 'Emoji.GetImages': GetEmojiImagesRequestInput;
  readonly 'Emoji.Create': CreateEmojiRequestInput;
  readonly 'Emoji.Delete': DeleteEmojiRequestInput;
  readonly 'Keys.Put': PutKeysRequestInput;
  readonly 'Keys.Get': GetKeysRequestInput;
  readonly 'Keys.Claim': ClaimKeysRequestInput;
  readonly 'Keys.PutVault': PutVaultRequestInput;
  readonly 'Keys.GetVault': GetVaultRequestInput;
  readonly 'Media.Create': CreateMediaRequestInput;
  readonly 'Media.OpenParts': OpenPartsRequestInput;
  readonly 'Media.Complete': CompleteMediaRequestInput;
  readonly 'Media.Get': GetMediaRequestInput;
  readonly 'Media.Delete': DeleteMediaRequestInput;
  readonly 'Media.MakeLinkCard': MakeLinkCardRequestInput;
  readonly 'Messages.Send': SendRequestInput;
  readonly 'Messages.SendTyping': SendTypingRequestInput;
  readonly 'Messages.StopPreview': StopPreviewRequestInput;
  readonly 'Messages.List': ListMessagesRequestInput;
  readonly 'Messages.ListRows': ListRowsRequestInput;
  readonly 'Messages.Report': ReportRequestInput;
  readonly 'Messages.ListReceipts': ListReceiptsRequestInput;
  readonly 'Messages.ListReactions': ListReactionsRequestInput;
  readonly 'Messages.Search': SearchMessagesRequestInput;
  readonly 'Notifications.GetSettings': GetNotificationSettingsRequestInput;
  readonly 'Notifications.UpdateSettings': UpdateNotificationSettingsRequestInput;
  readonly 'Notifications.ListActivity': ListActivityRequestInput;
  readonly 'Notify.Send': SendNotificationRequestInput;
  readonly 'Presence.Get': GetPresenceRequestInput;
  readonly 'Presence.Set': SetPresenceRequestInput;
  readonly 'Schedule.Create': CreateScheduledRequestInput;
  readonly 'Schedule.Update': UpdateScheduledRequestInput;
  readonly 'Schedule.Cancel': CancelScheduledRequestInput;
  readonly 'Schedule.List': ListScheduledRequestInput;
  readonly 'SignIn.BeginProvider': BeginProviderRequestInput;
  readonly 'SignIn.BeginPasskey': BeginPasskeyRequestInput;
  readonly 'SignIn.CheckInvite': CheckInviteRequestInput;
  readonly 'SignIn.Continue': ContinueRequestInput;
  readonly 'SignIn.ForgotPassword': ForgotPasswordRequestInput;
  readonly 'SignIn.CheckResetLink': CheckResetLinkRequestInput;
  readonly 'SignIn.ResetPassword': ResetPasswordRequestInput;
  readonly 'SignIn.GetOwn': GetOwnSignInRequestInput;
  readonly 'SignIn.BeginConfirmation': BeginConfirmationRequestInput;
  readonly 'SignIn.Confirm': ConfirmRequestInput;
  readonly 'SignIn.SetEmail': SetEmailRequestInput;
  readonly 'SignIn.ConfirmEmail': ConfirmEmailRequestInput;
  readonly 'SignIn.BeginFactor': BeginFactorRequestInput;
  readonly 'SignIn.AddFactor': AddFactorRequestInput;
  readonly 'SignIn.RemoveFactor': RemoveFactorRequestInput;
  readonly 'SignIn.RenewRecoveryCodes': RenewRecoveryCodesRequestInput;
  readonly 'Sync.ListConversations': ListConversationsRequestInput;
  readonly 'Sync.SyncConversation': SyncConversationRequestInput;
  readonly 'Sync.GetAccountSummary': GetAccountSummaryRequestInput;
  readonly 'Threads.Get': GetThreadRequestInput;
  readonly 'Threads.Update': UpdateThreadRequestInput;
  readonly 'Threads.List': ListThreadsRequestInput;
  readonly 'UserData.Put': PutUserDataRequestInput;
  readonly 'UserData.List': ListUserDataRequestInput;
  readonly 'UserGroups.List': ListUserGroupsRequestInput;
  readonly 'Auth.SignUp': SignUpRequestInput;
  readonly 'Auth.LogIn': LogInRequestInput;
  readonly 'Auth.CreateGuest': CreateGuestRequestInput;
  readonly 'Auth.Refresh': RefreshRequestInput;
  readonly 'Auth.ExchangeToken': ExchangeTokenRequestInput;
  readonly 'Auth.CheckSession': CheckSessionRequestInput;
  readonly 'Auth.ChangePassword': ChangePasswordRequestInput;
  readonly 'Auth.ListSessions': ListSessionsRequestInput;
  readonly 'Auth.RevokeSession': RevokeSessionRequestInput;
  readonly 'Users.Get': GetUserRequestInput;
  readonly 'Users.Search': SearchUsersRequestInput;
  readonly 'Users.UpdateMe': UpdateMeRequestInput;
  readonly 'Users.DeleteMe': DeleteMeRequestInput;
  readonly 'Users.SetContact': SetContactRequestInput;
  readonly 'Users.ListContacts': ListContactsRequestInput;
  readonly 'Users.GetPermissions': GetPermissionsRequestInput;
  readonly 'Reports.Create': CreateReportRequestInput;
  readonly 'Devices.List': ListDevicesRequestInput;
  readonly 'Devices.Update': UpdateDeviceRequestInput;
  readonly 'Devices.Remove': RemoveDeviceRequestInput;
  readonly 'Devices.TestPush': TestPushRequestInput;
  readonly 'Topics.List': ListTopicsRequestInput;
  readonly 'Topics.Read': ReadTopicRequestInput;
  readonly 'Topics.Commit': CommitTopicRequestInput;
  readonly 'Topics.Renew': RenewTopicRequestInput;
}

type SetCommandsRequestInput = {
  readonly commands?: readonly BotCommandInput[] | undefined;
};

type PressRequestInput = {
  readonly conversationId?: string | undefined;
  readonly sequence?: number | undefined;
  readonly buttonId?: string | undefined;
  readonly requestId?: string | undefined;
};

type RunRequestInput = {
  readonly conversationId?: string | undefined;
  readonly userId?: string | undefined;
  readonly text?: string | undefined;
  readonly requestId?: string | undefined;
};

type CreateHookRequestInput = {
  readonly conversationId?: string | undefined;
  readonly name?: string | undefined;
};

type ListHooksRequestInput = {
  readonly conversationId?: string | undefined;
};

type TakeOverHookRequestInput = {
  readonly conversationId?: string | undefined;
  readonly hookId?: string | undefined;
};

type RevokeHookRequestInput = {
  readonly conversationId?: string | undefined;
  readonly hookId?: string | undefined;
};

type JoinCallRequestInput = {
  readonly conversationId?: string | undefined;
  readonly participantId?: string | undefined;
  readonly callId?: string | undefined;
  readonly startSequence?: number | undefined;
  readonly video?: boolean | undefined;
  readonly missed?: MissedCallMessageInput | undefined;
};

type CallParticipantRequestInput = {
  readonly conversationId?: string | undefined;
  readonly callId?: string | undefined;
  readonly participantId?: string | undefined;
  readonly missed?: MissedCallMessageInput | undefined;
};

type SignalCallRequestInput = {
  readonly conversationId?: string | undefined;
  readonly callId?: string | undefined;
  readonly participantId?: string | undefined;
  readonly recipientId?: string | undefined;
  readonly payload?: string | undefined;
};

type ListCallsRequestInput = object;

type ListChannelsRequestInput = {
  readonly query?: string | undefined;
  readonly includeArchived?: boolean | undefined;
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
};

type PreviewChannelRequestInput = {
  readonly conversationId?: string | undefined;
  readonly around?: number | undefined;
};

type JoinChannelRequestInput = {
  readonly conversationId?: string | undefined;
};

type SetDefaultChannelRequestInput = {
  readonly conversationId?: string | undefined;
  readonly isDefault?: boolean | undefined;
};

type CreateConversationRequestInput = {
  readonly requestId?: string | undefined;
  readonly name?: string | undefined;
  readonly members?: readonly string[] | undefined;
  readonly settings?: ConversationSettingsInput | undefined;
  readonly encryption?: string | undefined;
  readonly channel?: boolean | undefined;
  readonly topic?: string | undefined;
  readonly messageTimerMs?: number | undefined;
};

type OpenGroupDmRequestInput = {
  readonly userIds?: readonly string[] | undefined;
};

type GetConversationRequestInput = {
  readonly conversationId?: string | undefined;
};

type UpdateConversationRequestInput = {
  readonly conversationId?: string | undefined;
  readonly conversation?: ConversationInput | undefined;
  readonly updateMask?: readonly string[] | undefined;
  readonly ifMatch?: string | undefined;
};

type CloseConversationRequestInput = {
  readonly conversationId?: string | undefined;
  readonly ifMatch?: string | undefined;
};

type ListMembersRequestInput = {
  readonly conversationId?: string | undefined;
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
  readonly userIds?: readonly string[] | undefined;
};

type SearchMembersRequestInput = {
  readonly conversationId?: string | undefined;
  readonly query?: string | undefined;
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
  readonly botsOnly?: boolean | undefined;
};

type ResolveMentionsRequestInput = {
  readonly conversationId?: string | undefined;
  readonly texts?: readonly string[] | undefined;
};

type AddMembersRequestInput = {
  readonly conversationId?: string | undefined;
  readonly userIds?: readonly string[] | undefined;
  readonly role?: string | undefined;
  readonly ifMatch?: string | undefined;
};

type UpdateMemberRequestInput = {
  readonly conversationId?: string | undefined;
  readonly userId?: string | undefined;
  readonly role?: string | undefined;
  readonly ifMatch?: string | undefined;
};

type RemoveMemberRequestInput = {
  readonly conversationId?: string | undefined;
  readonly userId?: string | undefined;
  readonly ifMatch?: string | undefined;
};

type SetMyStateRequestInput = {
  readonly conversationId?: string | undefined;
  readonly me?: MeInput | undefined;
  readonly updateMask?: readonly string[] | undefined;
  readonly hide?: readonly number[] | undefined;
};

type CreateInviteRequestInput = {
  readonly conversationId?: string | undefined;
  readonly requestId?: string | undefined;
  readonly usesMax?: number | undefined;
  readonly expireTimeMs?: number | undefined;
  readonly targetUserId?: string | undefined;
  readonly accountsOnly?: boolean | undefined;
};

type ListInvitesRequestInput = {
  readonly conversationId?: string | undefined;
};

type RevokeInviteRequestInput = {
  readonly conversationId?: string | undefined;
  readonly inviteId?: string | undefined;
};

type GetInviteRequestInput = {
  readonly code?: string | undefined;
};

type AcceptInviteRequestInput = {
  readonly code?: string | undefined;
};

type ListEmojiRequestInput = object;

type GetEmojiImagesRequestInput = {
  readonly names?: readonly string[] | undefined;
};

type CreateEmojiRequestInput = {
  readonly name?: string | undefined;
  readonly image?: string | undefined;
};

type DeleteEmojiRequestInput = {
  readonly name?: string | undefined;
};

type PutKeysRequestInput = {
  readonly accountKey?: string | undefined;
  readonly packages?: readonly string[] | undefined;
  readonly lastPackage?: string | undefined;
  readonly replace?: boolean | undefined;
  readonly replaceUnusedKey?: string | undefined;
};

type GetKeysRequestInput = {
  readonly userIds?: readonly string[] | undefined;
};

type ClaimKeysRequestInput = {
  readonly userIds?: readonly string[] | undefined;
};

type PutVaultRequestInput = {
  readonly name?: string | undefined;
  readonly sealed?: string | undefined;
  readonly version?: number | undefined;
};

type GetVaultRequestInput = {
  readonly names?: readonly string[] | undefined;
  readonly prefix?: string | undefined;
  readonly pageToken?: string | undefined;
};

type CreateMediaRequestInput = {
  readonly requestId?: string | undefined;
  readonly kind?: string | undefined;
  readonly mimeType?: string | undefined;
  readonly sizeBytes?: number | undefined;
  readonly sha256?: string | undefined;
  readonly encrypted?: boolean | undefined;
  readonly name?: string | undefined;
  readonly parts?: readonly PartHashInput[] | undefined;
};

type OpenPartsRequestInput = {
  readonly mediaId?: string | undefined;
  readonly parts?: readonly PartHashInput[] | undefined;
};

type CompleteMediaRequestInput = {
  readonly mediaId?: string | undefined;
  readonly sha256?: string | undefined;
};

type GetMediaRequestInput = {
  readonly mediaId?: string | undefined;
  readonly conversationId?: string | undefined;
  readonly sequence?: number | undefined;
};

type DeleteMediaRequestInput = {
  readonly mediaId?: string | undefined;
};

type MakeLinkCardRequestInput = {
  readonly url?: string | undefined;
};

type SendRequestInput = {
  readonly to?: string | undefined;
  readonly outboxId?: string | undefined;
  readonly clientSeq?: number | undefined;
  readonly after?: number | undefined;
  readonly clientMessageId?: string | undefined;
  readonly body?: ContentInput | undefined;
  readonly knownSequence?: number | undefined;
};

type SendTypingRequestInput = {
  readonly conversationId?: string | undefined;
  readonly clientMessageId?: string | undefined;
  readonly markdown?: string | undefined;
  readonly threadRoot?: number | undefined;
  readonly state?: string | undefined;
  readonly replyTo?: number | undefined;
};

type StopPreviewRequestInput = {
  readonly conversationId?: string | undefined;
  readonly userId?: string | undefined;
  readonly clientMessageId?: string | undefined;
};

type ListMessagesRequestInput = {
  readonly conversationId?: string | undefined;
  readonly before?: number | undefined;
  readonly after?: number | undefined;
  readonly around?: number | undefined;
  readonly atTimeMs?: number | undefined;
  readonly limit?: number | undefined;
  readonly samples?: number | undefined;
  readonly sequence?: number | undefined;
  readonly omitThreadReplies?: boolean | undefined;
  readonly notBefore?: number | undefined;
};

type ListRowsRequestInput = {
  readonly conversationId?: string | undefined;
  readonly cursor?: CursorInput | undefined;
  readonly limit?: number | undefined;
};

type ReportRequestInput = {
  readonly delivered?: readonly ReceiptMarkInput[] | undefined;
  readonly read?: readonly ReceiptMarkInput[] | undefined;
};

type ListReceiptsRequestInput = {
  readonly conversationId?: string | undefined;
  readonly sequence?: number | undefined;
};

type ListReactionsRequestInput = {
  readonly conversationId?: string | undefined;
  readonly sequence?: number | undefined;
  readonly emoji?: string | undefined;
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
};

type SearchMessagesRequestInput = {
  readonly query?: string | undefined;
  readonly conversationId?: string | undefined;
  readonly senderUserId?: string | undefined;
  readonly kind?: string | undefined;
  readonly fromTimeMs?: number | undefined;
  readonly untilTimeMs?: number | undefined;
  readonly order?: string | undefined;
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
  readonly includeChannels?: boolean | undefined;
};

type GetNotificationSettingsRequestInput = object;

type UpdateNotificationSettingsRequestInput = {
  readonly level?: string | undefined;
  readonly keywords?: KeywordListInput | undefined;
  readonly snoozeUntilMs?: number | undefined;
  readonly quietHours?: QuietHoursInput | undefined;
  readonly clearQuietHours?: boolean | undefined;
  readonly activityReadTimeMs?: number | undefined;
  readonly quietDays?: QuietDayListInput | undefined;
  readonly layout?: string | undefined;
  readonly emailOff?: boolean | undefined;
  readonly emailLanguage?: string | undefined;
};

type ListActivityRequestInput = {
  readonly conversationId?: string | undefined;
  readonly ifChangedAfter?: number | undefined;
};

type SendNotificationRequestInput = {
  readonly userId?: string | undefined;
  readonly title?: string | undefined;
  readonly body?: string | undefined;
  readonly data?: Readonly<Record<string, string>> | undefined;
  readonly requestId?: string | undefined;
  readonly user?: string | undefined;
};

type GetPresenceRequestInput = {
  readonly userIds?: readonly string[] | undefined;
  readonly conversations?: readonly string[] | undefined;
};

type SetPresenceRequestInput = {
  readonly status?: string | undefined;
};

type CreateScheduledRequestInput = {
  readonly requestId?: string | undefined;
  readonly conversationId?: string | undefined;
  readonly message?: TextMessageInput | undefined;
  readonly sequence?: number | undefined;
  readonly dueTimeMs?: number | undefined;
};

type UpdateScheduledRequestInput = {
  readonly itemId?: string | undefined;
  readonly message?: TextMessageInput | undefined;
  readonly dueTimeMs?: number | undefined;
  readonly version?: number | undefined;
};

type CancelScheduledRequestInput = {
  readonly itemId?: string | undefined;
};

type ListScheduledRequestInput = {
  readonly afterItemId?: string | undefined;
};

type BeginProviderRequestInput = {
  readonly returnUrl?: string | undefined;
  readonly reauthenticate?: boolean | undefined;
};

type BeginPasskeyRequestInput = object;

type CheckInviteRequestInput = {
  readonly inviteCode?: string | undefined;
  readonly username?: string | undefined;
};

type ContinueRequestInput = {
  readonly ticket?: string | undefined;
  readonly returnedUrl?: string | undefined;
  readonly inviteCode?: string | undefined;
  readonly device?: DeviceInputInput | undefined;
  readonly code?: string | undefined;
  readonly passkey?: string | undefined;
};

type ForgotPasswordRequestInput = {
  readonly account?: string | undefined;
  readonly language?: string | undefined;
};

type CheckResetLinkRequestInput = {
  readonly ticket?: string | undefined;
};

type ResetPasswordRequestInput = {
  readonly ticket?: string | undefined;
  readonly newPassword?: string | undefined;
  readonly device?: DeviceInputInput | undefined;
};

type GetOwnSignInRequestInput = object;

type BeginConfirmationRequestInput = {
  readonly method?: string | undefined;
  readonly returnUrl?: string | undefined;
};

type ConfirmRequestInput = {
  readonly password?: string | undefined;
  readonly ticket?: string | undefined;
  readonly code?: string | undefined;
  readonly passkey?: string | undefined;
  readonly returnedUrl?: string | undefined;
};

type SetEmailRequestInput = {
  readonly email?: string | undefined;
  readonly password?: string | undefined;
  readonly language?: string | undefined;
};

type ConfirmEmailRequestInput = {
  readonly ticket?: string | undefined;
  readonly code?: string | undefined;
};

type BeginFactorRequestInput = {
  readonly kind?: string | undefined;
  readonly password?: string | undefined;
};

type AddFactorRequestInput = {
  readonly ticket?: string | undefined;
  readonly code?: string | undefined;
  readonly passkey?: string | undefined;
  readonly name?: string | undefined;
};

type RemoveFactorRequestInput = {
  readonly factorId?: string | undefined;
  readonly password?: string | undefined;
};

type RenewRecoveryCodesRequestInput = {
  readonly password?: string | undefined;
};

type ListConversationsRequestInput = {
  readonly since?: string | undefined;
  readonly messages?: number | undefined;
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
  readonly allowPartial?: boolean | undefined;
};

type SyncConversationRequestInput = {
  readonly conversationId?: string | undefined;
  readonly cursor?: CursorInput | undefined;
  readonly limit?: number | undefined;
  readonly pageToken?: string | undefined;
  readonly omitMembers?: boolean | undefined;
  readonly omitThreadReplies?: boolean | undefined;
};

type GetAccountSummaryRequestInput = {
  readonly calls?: boolean | undefined;
  readonly schedule?: boolean | undefined;
  readonly userData?: boolean | undefined;
  readonly notifications?: boolean | undefined;
};

type GetThreadRequestInput = {
  readonly conversationId?: string | undefined;
  readonly root?: number | undefined;
  readonly before?: number | undefined;
  readonly after?: number | undefined;
  readonly around?: number | undefined;
  readonly limit?: number | undefined;
};

type UpdateThreadRequestInput = {
  readonly conversationId?: string | undefined;
  readonly root?: number | undefined;
  readonly following?: boolean | undefined;
  readonly readThrough?: number | undefined;
};

type ListThreadsRequestInput = {
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
  readonly unreadOnly?: boolean | undefined;
};

type PutUserDataRequestInput = {
  readonly kind?: string | undefined;
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  readonly ifRevision?: number | undefined;
};

type ListUserDataRequestInput = {
  readonly since?: number | undefined;
};

type ListUserGroupsRequestInput = {
  readonly userGroupIds?: readonly string[] | undefined;
};

type SignUpRequestInput = {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly displayName?: string | undefined;
  readonly device?: DeviceInputInput | undefined;
  readonly inviteCode?: string | undefined;
  readonly email?: string | undefined;
  readonly language?: string | undefined;
};

type LogInRequestInput = {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly device?: DeviceInputInput | undefined;
};

type CreateGuestRequestInput = {
  readonly inviteCode?: string | undefined;
  readonly displayName?: string | undefined;
  readonly device?: DeviceInputInput | undefined;
  readonly requestId?: string | undefined;
};

type RefreshRequestInput = {
  readonly refreshToken?: string | undefined;
  readonly currentOnly?: boolean | undefined;
};

type ExchangeTokenRequestInput = {
  readonly token?: string | undefined;
  readonly device?: string | undefined;
  readonly application?: string | undefined;
};

type CheckSessionRequestInput = {
  readonly userId?: string | undefined;
  readonly sessionId?: string | undefined;
};

type ChangePasswordRequestInput = {
  readonly oldPassword?: string | undefined;
  readonly newPassword?: string | undefined;
};

type ListSessionsRequestInput = {
  readonly pageToken?: string | undefined;
};

type RevokeSessionRequestInput = {
  readonly sessionId?: string | undefined;
};

type GetUserRequestInput = {
  readonly userId?: string | undefined;
};

type SearchUsersRequestInput = {
  readonly query?: string | undefined;
  readonly ids?: readonly string[] | undefined;
  readonly pageSize?: number | undefined;
  readonly includeDisabled?: boolean | undefined;
};

type UpdateMeRequestInput = {
  readonly user?: UserInput | undefined;
  readonly updateMask?: readonly string[] | undefined;
  readonly ifMatch?: string | undefined;
};

type DeleteMeRequestInput = {
  readonly password?: string | undefined;
  readonly messages?: string | undefined;
};

type SetContactRequestInput = {
  readonly userId?: string | undefined;
  readonly state?: string | undefined;
};

type ListContactsRequestInput = {
  readonly since?: string | undefined;
  readonly pageSize?: number | undefined;
  readonly pageToken?: string | undefined;
};

type GetPermissionsRequestInput = object;

type CreateReportRequestInput = {
  readonly requestId?: string | undefined;
  readonly userId?: string | undefined;
  readonly conversationId?: string | undefined;
  readonly sequences?: readonly number[] | undefined;
  readonly text?: string | undefined;
  readonly shown?: readonly ShownMessageInput[] | undefined;
};

type ListDevicesRequestInput = {
  readonly pageToken?: string | undefined;
};

type UpdateDeviceRequestInput = {
  readonly deviceId?: string | undefined;
  readonly device?: DeviceInput | undefined;
  readonly updateMask?: readonly string[] | undefined;
  readonly ifMatch?: string | undefined;
};

type RemoveDeviceRequestInput = {
  readonly deviceId?: string | undefined;
};

type TestPushRequestInput = {
  readonly deviceId?: string | undefined;
};

type ListTopicsRequestInput = object;

type ReadTopicRequestInput = {
  readonly topic?: string | undefined;
  readonly group?: string | undefined;
  readonly waitMs?: number | undefined;
  readonly after?: string | undefined;
  readonly from?: string | undefined;
  readonly member?: string | undefined;
  readonly readAhead?: ReadAheadInput | undefined;
};

type CommitTopicRequestInput = {
  readonly topic?: string | undefined;
  readonly group?: string | undefined;
  readonly position?: string | undefined;
  readonly skippedShards?: readonly number[] | undefined;
};

type RenewTopicRequestInput = {
  readonly topic?: string | undefined;
  readonly group?: string | undefined;
  readonly member?: string | undefined;
  readonly readAhead?: ReadAheadInput | undefined;
};

type BotCommandInput = {
  readonly name?: string | undefined;
  readonly description?: string | undefined;
  readonly hidden?: boolean | undefined;
};

type MissedCallMessageInput = {
  readonly clientMessageId?: string | undefined;
  readonly body?: ContentInput | undefined;
  readonly userIds?: readonly string[] | undefined;
};

type ConversationSettingsInput = {
  readonly history?: string | undefined;
  readonly send?: string | undefined;
  readonly add?: string | undefined;
  readonly slowModeMs?: number | undefined;
};

type ConversationInput = {
  readonly conversationId?: string | undefined;
  readonly kind?: string | undefined;
  readonly name?: string | undefined;
  readonly pictureMediaId?: string | undefined;
  readonly creatorUserId?: string | undefined;
  readonly encryption?: string | undefined;
  readonly memberCount?: number | undefined;
  readonly membersMax?: number | undefined;
  readonly settings?: ConversationSettingsInput | undefined;
  readonly closed?: boolean | undefined;
  readonly pins?: readonly number[] | undefined;
  readonly epoch?: number | undefined;
  readonly head?: number | undefined;
  readonly messageCount?: number | undefined;
  readonly lastMessage?: MessageInput | undefined;
  readonly me?: MeInput | undefined;
  readonly peerUserId?: string | undefined;
  readonly createTimeMs?: number | undefined;
  readonly updateTimeMs?: number | undefined;
  readonly etag?: string | undefined;
  readonly peerDeliveredThrough?: number | undefined;
  readonly peerReadThrough?: number | undefined;
  readonly description?: string | undefined;
  readonly mlsEpoch?: number | undefined;
  readonly mlsCommit?: number | undefined;
  readonly keepMs?: number | undefined;
  readonly keptByOperator?: boolean | undefined;
  readonly encryptedFrom?: number | undefined;
  readonly custom?: unknown | undefined;
  readonly channel?: boolean | undefined;
  readonly topic?: string | undefined;
  readonly archived?: boolean | undefined;
  readonly messageTimerMs?: number | undefined;
  readonly key?: string | undefined;
  readonly type?: string | undefined;
  readonly lockedProperties?: readonly string[] | undefined;
  readonly groupDm?: boolean | undefined;
  readonly membersCanPin?: boolean | undefined;
  readonly membersCanSetTopic?: boolean | undefined;
  readonly memberUserIds?: readonly string[] | undefined;
  readonly removedUserIds?: readonly string[] | undefined;
};

type MeInput = {
  readonly role?: string | undefined;
  readonly historyFrom?: number | undefined;
  readonly readThrough?: number | undefined;
  readonly deliveredThrough?: number | undefined;
  readonly unreadCount?: number | undefined;
  readonly mentionCount?: number | undefined;
  readonly notify?: string | undefined;
  readonly muteUntilMs?: number | undefined;
  readonly archived?: boolean | undefined;
  readonly pinned?: boolean | undefined;
  readonly markedUnread?: boolean | undefined;
  readonly clearedThrough?: number | undefined;
  readonly hidden?: readonly number[] | undefined;
  readonly notifyOverride?: boolean | undefined;
};

type PartHashInput = {
  readonly number?: number | undefined;
  readonly sha256?: string | undefined;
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

type CursorInput = {
  readonly epoch?: number | undefined;
  readonly sequence?: number | undefined;
};

type ReceiptMarkInput = {
  readonly conversationId?: string | undefined;
  readonly epoch?: number | undefined;
  readonly sequence?: number | undefined;
};

type KeywordListInput = {
  readonly words?: readonly string[] | undefined;
};

type QuietHoursInput = {
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly timeZone?: string | undefined;
};

type QuietDayListInput = {
  readonly days?: readonly QuietDayInput[] | undefined;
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

type DeviceInputInput = {
  readonly deviceId?: string | undefined;
  readonly name?: string | undefined;
  readonly platform?: string | undefined;
};

type UserInput = {
  readonly userId?: string | undefined;
  readonly kind?: string | undefined;
  readonly username?: string | undefined;
  readonly displayName?: string | undefined;
  readonly pictureMediaId?: string | undefined;
  readonly pictureUrl?: string | undefined;
  readonly statusText?: string | undefined;
  readonly lastSeenTimeMs?: number | undefined;
  readonly privacy?: PrivacyInput | undefined;
  readonly createTimeMs?: number | undefined;
  readonly updateTimeMs?: number | undefined;
  readonly etag?: string | undefined;
  readonly quietHours?: QuietHoursInput | undefined;
  readonly commands?: readonly BotCommandInput[] | undefined;
  readonly role?: string | undefined;
  readonly custom?: unknown | undefined;
  readonly externalId?: string | undefined;
  readonly disabled?: boolean | undefined;
  readonly title?: string | undefined;
  readonly timeZone?: string | undefined;
  readonly timeZoneHidden?: boolean | undefined;
  readonly statusEmoji?: string | undefined;
  readonly statusExpireTimeMs?: number | undefined;
  readonly unclaimed?: boolean | undefined;
};

type ShownMessageInput = {
  readonly sequence?: number | undefined;
  readonly row?: number | undefined;
  readonly content?: string | undefined;
  readonly signature?: string | undefined;
};

type DeviceInput = {
  readonly deviceId?: string | undefined;
  readonly name?: string | undefined;
  readonly platform?: string | undefined;
  readonly lastSeenTimeMs?: number | undefined;
  readonly createTimeMs?: number | undefined;
  readonly updateTimeMs?: number | undefined;
  readonly etag?: string | undefined;
  readonly push?: DevicePushInput | undefined;
};

type ReadAheadInput = {
  readonly shardCount?: number | undefined;
  readonly shards?: readonly number[] | undefined;
  readonly busyShards?: readonly number[] | undefined;
};

type MessageInput = {
  readonly sequence?: number | undefined;
  readonly timeMs?: number | undefined;
  readonly senderUserId?: string | undefined;
  readonly senderDeviceId?: string | undefined;
  readonly outboxId?: string | undefined;
  readonly clientSeq?: number | undefined;
  readonly clientMessageId?: string | undefined;
  readonly content?: ContentInput | undefined;
  readonly editTimeMs?: number | undefined;
  readonly editCount?: number | undefined;
  readonly deleted?: boolean | undefined;
  readonly reactions?: readonly ReactionCountInput[] | undefined;
  readonly changeSequence?: number | undefined;
  readonly messageId?: string | undefined;
  readonly thread?: ThreadInput | undefined;
  readonly threadRoot?: number | undefined;
  readonly expired?: boolean | undefined;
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

type QuietDayInput = {
  readonly weekday?: number | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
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

type PrivacyInput = {
  readonly reads?: string | undefined;
  readonly lastSeen?: string | undefined;
};

type DevicePushInput = {
  readonly provider?: string | undefined;
  readonly token?: string | undefined;
  readonly preview?: string | undefined;
};

type ReactionCountInput = {
  readonly emoji?: string | undefined;
  readonly count?: number | undefined;
  readonly me?: boolean | undefined;
};

type ThreadInput = {
  readonly replyCount?: number | undefined;
  readonly lastSequence?: number | undefined;
  readonly lastTimeMs?: number | undefined;
  readonly participantUserIds?: readonly string[] | undefined;
  readonly following?: boolean | undefined;
  readonly readThrough?: number | undefined;
  readonly unreadCount?: number | undefined;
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

export interface MethodResponses {
  readonly 'Bots.SetCommands': User;
  readonly 'Bots.Press': PressResponse;
  readonly 'Bots.Run': RunResponse;
  readonly 'Bots.CreateHook': Hook;
  readonly 'Bots.ListHooks': ListHooksResponse;
  readonly 'Bots.TakeOverHook': TakeOverHookResponse;
  readonly 'Bots.RevokeHook': RevokeHookResponse;
  readonly 'Calls.Join': CallAccess;
  readonly 'Calls.Heartbeat': CallAccess;
  readonly 'Calls.Leave': CallState;
  readonly 'Calls.Signal': SignalCallResponse;
  readonly 'Calls.List': ListCallsResponse;
  readonly 'Channels.List': ListChannelsResponse;
  readonly 'Channels.Preview': PreviewChannelResponse;
  readonly 'Channels.Join': Conversation;
  readonly 'Channels.SetDefault': SetDefaultChannelResponse;
  readonly 'Conversations.Create': Conversation;
  readonly 'Conversations.OpenGroupDm': Conversation;
  readonly 'Conversations.Get': Conversation;
  readonly 'Conversations.Update': Conversation;
  readonly 'Conversations.Close': Conversation;
  readonly 'Conversations.ListMembers': ListMembersResponse;
  readonly 'Conversations.SearchMembers': SearchMembersResponse;
  readonly 'Conversations.ResolveMentions': ResolveMentionsResponse;
  readonly 'Conversations.AddMembers': MembersChanged;
  readonly 'Conversations.UpdateMember': MembersChanged;
  readonly 'Conversations.RemoveMember': MembersChanged;
  readonly 'Conversations.SetMyState': Conversation;
  readonly 'Conversations.CreateInvite': Invite;
  readonly 'Conversations.ListInvites': ListInvitesResponse;
  readonly 'Conversations.RevokeInvite': RevokeInviteResponse;
  readonly 'Conversations.GetInvite': InvitePreview;
  readonly 'Conversations.AcceptInvite': Conversation;
  readonly 'Emoji.List': ListEmojiResponse;
  readonly 'Emoji.GetImages': GetEmojiImagesResponse;
  readonly 'Emoji.Create': CustomEmoji;
  readonly 'Emoji.Delete': DeleteEmojiResponse;
  readonly 'Keys.Put': PutKeysResponse;
  readonly 'Keys.Get': GetKeysResponse;
  readonly 'Keys.Claim': ClaimKeysResponse;
  readonly 'Keys.PutVault': PutVaultResponse;
  readonly 'Keys.GetVault': GetVaultResponse;
  readonly 'Media.Create': Upload;
  readonly 'Media.OpenParts': Upload;
  readonly 'Media.Complete': Media;
  readonly 'Media.Get': Media;
  readonly 'Media.Delete': DeleteMediaResponse;
  readonly 'Media.MakeLinkCard': MakeLinkCardResponse;
  readonly 'Messages.Send': Commit;
  readonly 'Messages.SendTyping': SendTypingResponse;
  readonly 'Messages.StopPreview': StopPreviewResponse;
  readonly 'Messages.List': ListMessagesResponse;
  readonly 'Messages.ListRows': ListRowsResponse;
  readonly 'Messages.Report': ReportResponse;
  readonly 'Messages.ListReceipts': ListReceiptsResponse;
  readonly 'Messages.ListReactions': ListReactionsResponse;
  readonly 'Messages.Search': SearchMessagesResponse;
  readonly 'Notifications.GetSettings': NotificationSettings;
  readonly 'Notifications.UpdateSettings': NotificationSettings;
  readonly 'Notifications.ListActivity': ListActivityResponse;
  readonly 'Notify.Send': SendNotificationResponse;
  readonly 'Presence.Get': GetPresenceResponse;
  readonly 'Presence.Set': UserPresence;
  readonly 'Schedule.Create': ScheduledItem;
  readonly 'Schedule.Update': ScheduledItem;
  readonly 'Schedule.Cancel': ScheduledItem;
  readonly 'Schedule.List': ListScheduledResponse;
  readonly 'SignIn.BeginProvider': BeginProviderResponse;
  readonly 'SignIn.BeginPasskey': BeginPasskeyResponse;
  readonly 'SignIn.CheckInvite': CheckInviteResponse;
  readonly 'SignIn.Continue': AuthResponse;
  readonly 'SignIn.ForgotPassword': ForgotPasswordResponse;
  readonly 'SignIn.CheckResetLink': CheckResetLinkResponse;
  readonly 'SignIn.ResetPassword': AuthResponse;
  readonly 'SignIn.GetOwn': OwnSignIn;
  readonly 'SignIn.BeginConfirmation': BeginConfirmationResponse;
  readonly 'SignIn.Confirm': ConfirmResponse;
  readonly 'SignIn.SetEmail': SetEmailResponse;
  readonly 'SignIn.ConfirmEmail': ConfirmEmailResponse;
  readonly 'SignIn.BeginFactor': BeginFactorResponse;
  readonly 'SignIn.AddFactor': RecoveryCodes;
  readonly 'SignIn.RemoveFactor': RemoveFactorResponse;
  readonly 'SignIn.RenewRecoveryCodes': RecoveryCodes;
  readonly 'Sync.ListConversations': ListConversationsResponse;
  readonly 'Sync.SyncConversation': SyncConversationResponse;
  readonly 'Sync.GetAccountSummary': AccountSummary;
  readonly 'Threads.Get': GetThreadResponse;
  readonly 'Threads.Update': Thread;
  readonly 'Threads.List': ListThreadsResponse;
  readonly 'UserData.Put': UserRecord;
  readonly 'UserData.List': ListUserDataResponse;
  readonly 'UserGroups.List': ListUserGroupsResponse;
  readonly 'Auth.SignUp': AuthResponse;
  readonly 'Auth.LogIn': AuthResponse;
  readonly 'Auth.CreateGuest': AuthResponse;
  readonly 'Auth.Refresh': AuthResponse;
  readonly 'Auth.ExchangeToken': Tokens;
  readonly 'Auth.CheckSession': CheckSessionResponse;
  readonly 'Auth.ChangePassword': AuthResponse;
  readonly 'Auth.ListSessions': ListSessionsResponse;
  readonly 'Auth.RevokeSession': RevokeSessionResponse;
  readonly 'Users.Get': User;
  readonly 'Users.Search': SearchUsersResponse;
  readonly 'Users.UpdateMe': User;
  readonly 'Users.DeleteMe': DeleteMeResponse;
  readonly 'Users.SetContact': Contact;
  readonly 'Users.ListContacts': ListContactsResponse;
  readonly 'Users.GetPermissions': GetPermissionsResponse;
  readonly 'Reports.Create': CreateReportResponse;
  readonly 'Devices.List': ListDevicesResponse;
  readonly 'Devices.Update': Device;
  readonly 'Devices.Remove': RemoveDeviceResponse;
  readonly 'Devices.TestPush': TestPushResponse;
  readonly 'Topics.List': ListTopicsResponse;
  readonly 'Topics.Read': ReadTopicResponse;
  readonly 'Topics.Commit': CommitTopicResponse;
  readonly 'Topics.Renew': RenewTopicResponse;
}

export interface WireMessages {
  readonly ServerFrame: ServerFrame;
  readonly Message: Message;
}

export type User = {
  readonly userId: string;
  readonly kind?: 'person' | 'bot' | 'guest' | 'service' | 'deleted';
  readonly username?: string;
  readonly displayName?: string;
  readonly pictureMediaId?: string;
  readonly pictureUrl?: string;
  readonly statusText?: string;
  readonly lastSeenTimeMs?: number;
  readonly privacy?: Privacy;
  readonly createTimeMs?: number;
  readonly updateTimeMs?: number;
  readonly etag?: string;
  readonly quietHours?: QuietHours;
  readonly commands?: readonly BotCommand[];
  readonly role?: 'admin';
  readonly custom?: Readonly<Record<string, unknown>>;
  readonly externalId?: string;
  readonly disabled?: boolean;
  readonly title?: string;
  readonly timeZone?: string;
  readonly timeZoneHidden?: boolean;
  readonly statusEmoji?: string;
  readonly statusExpireTimeMs?: number;
  readonly unclaimed?: boolean;
};

export type PressResponse = object;

export type RunResponse = object;

export type Hook = {
  readonly hookId: string;
  readonly name: string;
  readonly path?: string;
  readonly creatorUserId?: string;
  readonly createTimeMs?: number;
  readonly stopReason?: 'creator_not_admin' | 'removed_from_group';
};

export type ListHooksResponse = {
  readonly hooks: readonly Hook[];
};

export type TakeOverHookResponse = object;

export type RevokeHookResponse = object;

export type CallAccess = {
  readonly call: CallState;
  readonly turn?: TurnServer;
  readonly relayOnly?: boolean;
  readonly unansweredUserIds?: readonly string[];
};

export type CallState = {
  readonly callId: string;
  readonly conversationId: string;
  readonly callerUserId: string;
  readonly video?: boolean;
  readonly participants?: readonly CallParticipant[];
  readonly ring?: 'ringing' | 'missed';
  readonly endReason?: 'ended' | 'declined' | 'busy';
  readonly endedBy?: string;
  readonly durationMs?: number;
  readonly silent?: boolean;
  readonly mobileOnly?: boolean;
};

export type SignalCallResponse = object;

export type ListCallsResponse = {
  readonly calls: readonly CallState[];
  readonly truncated?: boolean;
};

export type ListChannelsResponse = {
  readonly channels: readonly Channel[];
  readonly nextPageToken?: string;
  readonly partial?: boolean;
};

export type PreviewChannelResponse = {
  readonly channel: Channel;
  readonly messages: readonly Message[];
};

export type Conversation = {
  readonly conversationId: string;
  readonly kind?: 'direct' | 'group';
  readonly name?: string;
  readonly pictureMediaId?: string;
  readonly creatorUserId?: string;
  readonly encryption?: 'none' | 'mls';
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

export type SetDefaultChannelResponse = object;

export type ListMembersResponse = {
  readonly members: readonly Member[];
  readonly nextPageToken?: string;
};

export type SearchMembersResponse = {
  readonly members: readonly MemberProfile[];
  readonly nextPageToken?: string;
};

export type ResolveMentionsResponse = {
  readonly mentions: readonly ResolvedMention[];
};

export type MembersChanged = {
  readonly members?: readonly Member[];
  readonly sequence?: number;
};

export type Invite = {
  readonly inviteId: string;
  readonly code: string;
  readonly conversationId: string;
  readonly targetUserId?: string;
  readonly usesMax?: number;
  readonly uses?: number;
  readonly expireTimeMs?: number;
  readonly creatorUserId?: string;
  readonly createTimeMs?: number;
  readonly guestCount?: number;
  readonly accountsOnly?: boolean;
  readonly signupLink?: 'active' | 'revoked';
};

export type ListInvitesResponse = {
  readonly invites: readonly Invite[];
};

export type RevokeInviteResponse = object;

export type InvitePreview = {
  readonly name: string;
  readonly pictureUrl?: string;
  readonly memberCount: number;
  readonly encrypted?: boolean;
  readonly accountsOnly?: boolean;
};

export type ListEmojiResponse = {
  readonly emoji: readonly CustomEmoji[];
};

export type GetEmojiImagesResponse = {
  readonly images: readonly EmojiImage[];
};

export type CustomEmoji = {
  readonly name: string;
  readonly creatorUserId?: string;
  readonly createTimeMs: number;
};

export type DeleteEmojiResponse = object;

export type PutKeysResponse = {
  readonly packages?: number;
};

export type GetKeysResponse = {
  readonly accounts: readonly AccountKeys[];
};

export type ClaimKeysResponse = {
  readonly packages: readonly ClaimedPackage[];
};

export type PutVaultResponse = {
  readonly version?: number;
};

export type GetVaultResponse = {
  readonly entries: readonly VaultEntry[];
  readonly nextPageToken?: string;
};

export type Upload = {
  readonly media: Media;
  readonly partBytes?: number;
  readonly parts?: readonly PartLink[];
  readonly pieces?: PieceLink;
};

export type Media = {
  readonly mediaId: string;
  readonly kind?: string;
  readonly mimeType?: string;
  readonly sizeBytes?: number;
  readonly sha256?: string;
  readonly encrypted?: boolean;
  readonly state: string;
  readonly receivedParts?: readonly number[];
  readonly url: string;
  readonly urlExpireTimeMs?: number;
  readonly renditions?: readonly Rendition[];
  readonly name?: string;
  readonly createTimeMs?: number;
  readonly plaintextUrl?: string;
};

export type DeleteMediaResponse = object;

export type MakeLinkCardResponse = {
  readonly card?: LinkCard;
};

export type Commit = {
  readonly conversationId: string;
  readonly sequence: number;
  readonly messageId?: string;
  readonly timeMs?: number;
  readonly queued?: number;
  readonly replayed?: boolean;
};

export type SendTypingResponse = {
  readonly stopRequested?: boolean;
  readonly textHidden?: boolean;
  readonly intervalMs?: number;
  readonly alreadySent?: boolean;
};

export type StopPreviewResponse = object;

export type ListMessagesResponse = {
  readonly messages: readonly Message[];
  readonly asOf?: number;
  readonly first?: number;
  readonly head?: number;
  readonly samples: readonly Sample[];
  readonly cut?: boolean;
  readonly coveredFrom?: number;
  readonly coveredThrough?: number;
  readonly oldestOmittedRoot?: number;
};

export type ListRowsResponse = {
  readonly rows: readonly Row[];
  readonly cursor?: Cursor;
  readonly head?: number;
};

export type ReportResponse = object;

export type ListReceiptsResponse = {
  readonly counts?: ReceiptCounts;
  readonly receipts: readonly Receipt[];
};

export type ListReactionsResponse = {
  readonly reactors: readonly Reactor[];
  readonly nextPageToken?: string;
};

export type SearchMessagesResponse = {
  readonly hits: readonly SearchHit[];
  readonly nextPageToken?: string;
  readonly truncated?: boolean;
  readonly incomplete?: boolean;
};

export type NotificationSettings = {
  readonly level?: 'all' | 'mentions' | 'none';
  readonly keywords?: readonly string[];
  readonly snoozeUntilMs?: number;
  readonly quietHours?: QuietHours;
  readonly activityReadTimeMs?: number;
  readonly quietDays?: readonly QuietDay[];
  readonly layout?: 'workspace' | 'messenger';
  readonly emailOff?: boolean;
  readonly emailLanguage?: string;
  readonly emailStatus?: 'ready' | 'no_address';
};

export type ListActivityResponse = {
  readonly items: readonly ActivityItem[];
  readonly unchanged?: boolean;
  readonly truncated?: boolean;
};

export type SendNotificationResponse = {
  readonly notificationId?: string;
  readonly devices?: number;
};

export type GetPresenceResponse = {
  readonly users: readonly UserPresence[];
};

export type UserPresence = {
  readonly userId: string;
  readonly status?: 'online' | 'away' | 'busy' | 'offline' | 'invisible';
  readonly lastSeenTimeMs?: number;
  readonly updateTimeMs?: number;
};

export type ScheduledItem = {
  readonly itemId: string;
  readonly conversationId: string;
  readonly message?: TextMessage;
  readonly sequence?: number;
  readonly dueTimeMs: number;
  readonly state: 'pending' | 'sending' | 'failed' | 'sent' | 'canceled';
  readonly failureReason?: string;
  readonly failureText?: string;
  readonly version: number;
};

export type ListScheduledResponse = {
  readonly items: readonly ScheduledItem[];
  readonly hasMore?: boolean;
};

export type BeginProviderResponse = {
  readonly ticket: string;
  readonly url: string;
};

export type BeginPasskeyResponse = {
  readonly ticket: string;
  readonly options: string;
};

export type CheckInviteResponse = {
  readonly state?: string;
  readonly cause?: string;
};

export type AuthResponse = {
  readonly tokens?: Tokens;
  readonly user?: User;
  readonly recoveryCodes: readonly string[];
  readonly isNewAccount?: boolean;
};

export type ForgotPasswordResponse = object;

export type CheckResetLinkResponse = {
  readonly state?: string;
  readonly userId?: string;
  readonly username?: string;
};

export type OwnSignIn = {
  readonly email?: string;
  readonly hasPassword?: boolean;
  readonly factors?: readonly Factor[];
  readonly recoveryCodesLeft?: number;
  readonly emailManaged?: boolean;
  readonly confirmationMethods?: readonly string[];
};

export type BeginConfirmationResponse = {
  readonly ticket: string;
  readonly url: string;
  readonly options: string;
};

export type ConfirmResponse = object;

export type SetEmailResponse = {
  readonly ticket?: string;
};

export type ConfirmEmailResponse = object;

export type BeginFactorResponse = {
  readonly ticket: string;
  readonly secret?: string;
  readonly uri?: string;
  readonly options?: string;
};

export type RecoveryCodes = {
  readonly recoveryCodes: readonly string[];
};

export type RemoveFactorResponse = object;

export type ListConversationsResponse = {
  readonly conversations: readonly Conversation[];
  readonly recent: readonly RecentMessages[];
  readonly removed: readonly string[];
  readonly nextPageToken?: string;
  readonly syncToken?: string;
  readonly total?: number;
  readonly unavailable?: Unavailable;
};

export type SyncConversationResponse = {
  readonly changed: readonly Message[];
  readonly messages: readonly Message[];
  readonly hole?: Hole;
  readonly conversation?: Conversation;
  readonly members: readonly Member[];
  readonly receipts: readonly Receipt[];
  readonly cursor?: Cursor;
  readonly nextPageToken?: string;
  readonly counts: readonly ReceiptCounts[];
  readonly oldestOmittedRoot?: number;
};

export type AccountSummary = {
  readonly hasCalls?: boolean;
  readonly hasScheduledItems?: boolean;
  readonly userDataRevision?: number;
  readonly notificationSettings?: NotificationSettings;
};

export type GetThreadResponse = {
  readonly root: Message;
  readonly replies: readonly Message[];
  readonly hasOlder?: boolean;
  readonly hasNewer?: boolean;
  readonly asOf?: number;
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

export type ListThreadsResponse = {
  readonly threads: readonly FollowedThread[];
  readonly nextPageToken?: string;
  readonly unreadThreads?: number;
  readonly reloadAfterReconnect?: boolean;
};

export type UserRecord = {
  readonly kind: string;
  readonly key: string;
  readonly value?: string;
  readonly revision?: number;
};

export type ListUserDataResponse = {
  readonly records: readonly UserRecord[];
  readonly hasMore?: boolean;
  readonly total?: number;
};

export type ListUserGroupsResponse = {
  readonly userGroups: readonly UserGroup[];
};

export type Tokens = {
  readonly accessToken: string;
  readonly refreshToken: string;
  readonly expiresInMs: number;
  readonly userId: string;
  readonly deviceId: string;
  readonly sessionId: string;
  readonly externalId?: string;
};

export type CheckSessionResponse = {
  readonly revoked?: boolean;
  readonly erased?: boolean;
};

export type ListSessionsResponse = {
  readonly sessions: readonly Session[];
  readonly nextPageToken?: string;
};

export type RevokeSessionResponse = object;

export type SearchUsersResponse = {
  readonly users: readonly User[];
  readonly truncated?: boolean;
};

export type DeleteMeResponse = object;

export type Contact = {
  readonly userId: string;
  readonly state?: 'none' | 'friend' | 'blocked';
  readonly updateTimeMs?: number;
};

export type ListContactsResponse = {
  readonly contacts: readonly Contact[];
  readonly nextPageToken?: string;
  readonly syncToken?: string;
  readonly whole?: boolean;
};

export type GetPermissionsResponse = {
  readonly confined?: boolean;
  readonly grants: readonly PermissionGrant[];
  readonly denied: readonly string[];
  readonly mentionAllMembersMax?: number;
  readonly disabledFeatures: readonly DisabledFeatureRule[];
};

export type CreateReportResponse = {
  readonly reportId?: string;
  readonly createTimeMs?: number;
};

export type ListDevicesResponse = {
  readonly devices: readonly Device[];
  readonly nextPageToken?: string;
};

export type Device = {
  readonly deviceId: string;
  readonly name?: string;
  readonly platform?: string;
  readonly lastSeenTimeMs?: number;
  readonly createTimeMs?: number;
  readonly updateTimeMs?: number;
  readonly etag?: string;
  readonly push?: DevicePush;
};

export type RemoveDeviceResponse = object;

export type TestPushResponse = {
  readonly taken?: boolean;
  readonly answer?: string;
};

export type ListTopicsResponse = {
  readonly topics: readonly string[];
};

export type ReadTopicResponse = {
  readonly events: readonly TopicEvent[];
  readonly position?: string;
  readonly assignment?: Assignment;
};

export type CommitTopicResponse = object;

export type RenewTopicResponse = {
  readonly assignment?: Assignment;
};

export type ServerFrame = {
  readonly id?: number;
  readonly ready?: Ready;
  readonly commit?: Commit;
  readonly result?: Result;
  readonly error?: Error;
  readonly rows?: Rows;
  readonly heads?: Heads;
  readonly conversations?: Conversations;
  readonly receipts?: Receipts;
  readonly token?: Token;
  readonly presence?: PresenceUpdate;
  readonly typing?: Typing;
  readonly device?: DeviceMail;
  readonly caughtUp?: CaughtUp;
  readonly gap?: Gap;
  readonly flow?: Flow;
  readonly drain?: Drain;
  readonly auth?: AuthWarning;
  readonly close?: Close;
  readonly ping?: Ping;
  readonly pong?: Pong;
  readonly contacts?: Contacts;
  readonly unavailable?: Unavailable;
  readonly hint?: Hint;
  readonly progress?: Progress;
};

export type Message = {
  readonly sequence: number;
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

export type Privacy = {
  readonly reads?: 'all' | 'none';
  readonly lastSeen?: 'all' | 'contacts' | 'none';
};

export type QuietHours = {
  readonly from: string;
  readonly to: string;
  readonly timeZone: string;
};

export type BotCommand = {
  readonly name: string;
  readonly description?: string;
  readonly hidden?: boolean;
};

export type TurnServer = {
  readonly urls: readonly string[];
  readonly username?: string;
  readonly credential?: string;
};

export type CallParticipant = {
  readonly participantId: string;
  readonly userId: string;
};

export type Channel = {
  readonly conversationId: string;
  readonly name: string;
  readonly topic?: string;
  readonly description?: string;
  readonly memberCount?: number;
  readonly joined?: boolean;
  readonly archived?: boolean;
  readonly isDefault?: boolean;
  readonly announcementOnly?: boolean;
};

export type ConversationSettings = {
  readonly history?: 'from_join' | 'all';
  readonly send?: 'all' | 'admins';
  readonly add?: 'admins' | 'all';
  readonly slowModeMs?: number;
};

export type Me = {
  readonly role?: 'member' | 'owner' | 'admin' | 'guest';
  readonly historyFrom?: number;
  readonly readThrough?: number;
  readonly deliveredThrough?: number;
  readonly unreadCount?: number;
  readonly mentionCount?: number;
  readonly notify?: 'all' | 'mentions' | 'none';
  readonly muteUntilMs?: number;
  readonly archived?: boolean;
  readonly pinned?: boolean;
  readonly markedUnread?: boolean;
  readonly clearedThrough?: number;
  readonly hidden?: readonly number[];
  readonly notifyOverride?: boolean;
};

export type Member = {
  readonly userId: string;
  readonly role?: 'member' | 'owner' | 'admin' | 'guest';
  readonly joinTimeMs?: number;
  readonly joinSequence?: number;
  readonly invitedBy?: string;
};

export type MemberProfile = {
  readonly user: User;
  readonly role: 'member' | 'owner' | 'admin' | 'guest';
};

export type ResolvedMention = {
  readonly userId?: string;
  readonly length?: number;
};

export type EmojiImage = {
  readonly name: string;
  readonly image: string;
};

export type AccountKeys = {
  readonly userId: string;
  readonly accountKey: string;
  readonly ready?: boolean;
  readonly sinceTimeMs?: number;
  readonly packages?: number;
  readonly stranded?: boolean;
  readonly locked?: boolean;
};

export type ClaimedPackage = {
  readonly userId: string;
  readonly package: string;
};

export type VaultEntry = {
  readonly name: string;
  readonly version: number;
  readonly sealed?: string;
};

export type PartLink = {
  readonly number?: number;
  readonly url: string;
  readonly headers?: readonly HttpHeader[];
  readonly pieces?: PieceLink;
};

export type PieceLink = {
  readonly number: number;
  readonly url: string;
  readonly headers?: readonly HttpHeader[];
  readonly offset?: number;
};

export type Rendition = {
  readonly name: string;
  readonly mimeType?: string;
  readonly sizeBytes?: number;
  readonly width?: number;
  readonly height?: number;
  readonly url: string;
};

export type LinkCard = {
  readonly url: string;
  readonly title: string;
  readonly description?: string;
  readonly picture?: Attachment;
};

export type Sample = {
  readonly sequence: number;
  readonly timeMs: number;
};

export type Row = {
  readonly sequence: number;
  readonly timeMs?: number;
  readonly senderUserId?: string;
  readonly senderDeviceId?: string;
  readonly outboxId?: string;
  readonly clientSeq?: number;
  readonly clientMessageId?: string;
  readonly body?: Content;
};

export type Cursor = {
  readonly epoch?: number;
  readonly sequence?: number;
};

export type ReceiptCounts = {
  readonly sequence: number;
  readonly of?: number;
  readonly queued?: number;
  readonly delivered?: number;
  readonly read?: number;
};

export type Receipt = {
  readonly userId: string;
  readonly deliveredThrough?: number;
  readonly readThrough?: number;
  readonly deliveredTimeMs?: number;
  readonly readTimeMs?: number;
  readonly messageDeliveredTimeMs?: number;
  readonly messageReadTimeMs?: number;
};

export type Reactor = {
  readonly userId: string;
  readonly emojis: readonly string[];
};

export type SearchHit = {
  readonly conversationId: string;
  readonly sequence: number;
  readonly senderUserId: string;
  readonly timeMs: number;
  readonly snippet: string;
  readonly highlights: readonly Highlight[];
  readonly media?: readonly Attachment[];
  readonly channelName?: string;
  readonly expireTimeMs?: number;
  readonly attachments?: readonly Attachment[];
  readonly captionLength?: number;
  readonly custom?: Custom;
};

export type QuietDay = {
  readonly weekday: number;
  readonly from: string;
  readonly to: string;
};

export type ActivityItem = {
  readonly kind: 'mention' | 'keyword' | 'here' | 'reply' | 'reaction';
  readonly conversationId: string;
  readonly sequence: number;
  readonly userId: string;
  readonly timeMs: number;
  readonly emoji?: string;
  readonly threadRoot?: number;
  readonly messageRead?: boolean;
  readonly broadcastRoot?: number;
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

export type Factor = {
  readonly factorId: string;
  readonly kind: 'totp' | 'passkey';
  readonly name?: string;
  readonly createTimeMs: number;
  readonly useTimeMs?: number;
};

export type RecentMessages = {
  readonly conversationId: string;
  readonly messages?: readonly Message[];
};

export type Unavailable = {
  readonly conversationIds?: readonly string[];
  readonly all?: boolean;
};

export type Hole = {
  readonly after?: number;
  readonly before?: number;
};

export type FollowedThread = {
  readonly conversationId: string;
  readonly root: Message;
  readonly lastReply?: Message;
};

export type UserGroup = {
  readonly userGroupId: string;
  readonly handle: string;
  readonly name?: string;
  readonly memberCount?: number;
  readonly userIds?: readonly string[];
};

export type Session = {
  readonly sessionId: string;
  readonly deviceId: string;
  readonly deviceName?: string;
  readonly platform?: string;
  readonly current?: boolean;
  readonly createTimeMs?: number;
  readonly lastSeenTimeMs?: number;
};

export type PermissionGrant = {
  readonly conversationType?: string;
  readonly permissions?: readonly string[];
};

export type DisabledFeatureRule = {
  readonly conversationType?: string;
  readonly features?: readonly string[];
};

export type DevicePush = {
  readonly provider?: string;
  readonly token?: string;
  readonly preview?: string;
};

export type TopicEvent = {
  readonly eventId?: string;
  readonly topic?: string;
  readonly type?: string;
  readonly key?: string;
  readonly timeMs?: number;
  readonly data?: Readonly<Record<string, string>>;
};

export type Assignment = {
  readonly shardCount?: number;
  readonly shards?: readonly number[];
  readonly seeks?: number;
  readonly eventShards?: readonly number[];
};

export type Ready = {
  readonly connectionId?: string;
  readonly resumed?: boolean;
  readonly featureLevel?: number;
  readonly serverTimeMs?: number;
  readonly pingIntervalMs?: number;
  readonly limits?: Limits;
  readonly reconnect?: Reconnect;
  readonly features?: readonly string[];
  readonly userId?: string;
  readonly deviceId?: string;
  readonly epoch?: number;
  readonly takesOutage?: boolean;
  readonly partialSync?: boolean;
  readonly progress?: boolean;
  readonly takesBackground?: boolean;
  readonly fastPort?: FastPort;
};

export type Result = {
  readonly response?: string;
};

export type Error = {
  readonly code?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly requestId?: string;
  readonly retryAfterMs?: number;
  readonly metadata?: Readonly<Record<string, string>>;
};

export type Rows = {
  readonly items?: readonly ConversationRows[];
};

export type Heads = {
  readonly items?: readonly Head[];
};

export type Conversations = {
  readonly items?: readonly Conversation[];
  readonly removed?: readonly string[];
};

export type Receipts = {
  readonly conversationId: string;
  readonly peer?: PeerReceipt;
  readonly counts?: readonly ReceiptCounts[];
  readonly me?: MyMarks;
  readonly thread?: ThreadUpdate;
};

export type Token = {
  readonly syncToken?: string;
};

export type PresenceUpdate = {
  readonly users?: readonly UserPresence[];
};

export type Typing = {
  readonly conversationId: string;
  readonly state?: 'typing' | 'stopped';
  readonly userId?: string;
  readonly preview?: TypingPreview;
};

export type DeviceMail = {
  readonly position?: number;
  readonly data?: string;
};

export type CaughtUp = {
  readonly syncToken?: string;
};

export type Gap = {
  readonly scope?: 'conversation' | 'all';
  readonly conversationId?: string;
  readonly from?: number;
  readonly head?: number;
  readonly reason?: string;
  readonly epoch?: number;
};

export type Flow = {
  readonly scope?: string;
  readonly retryAfterMs?: number;
};

export type Drain = {
  readonly reconnectAfterMs?: number;
};

export type AuthWarning = {
  readonly expiresInMs?: number;
};

export type Close = {
  readonly code?: number;
  readonly reason?: string;
  readonly message?: string;
};

export type Ping = object;

export type Pong = object;

export type Contacts = {
  readonly items?: readonly Contact[];
};

export type Hint = {
  readonly topic: string;
  readonly data?: string;
};

export type Progress = {
  readonly bytes?: number;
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
  readonly emoji: string;
  readonly count?: number;
  readonly me?: boolean;
};

export type HttpHeader = {
  readonly name: string;
  readonly value: string;
};

export type Attachment = {
  readonly mediaId: string;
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

export type Highlight = {
  readonly offset: number;
  readonly length: number;
};

export type Custom = {
  readonly schema: string;
  readonly data: string;
};

export type Text = {
  readonly body: string;
  readonly entities?: readonly Entity[];
};

export type Origin = {
  readonly timeMs?: number;
  readonly sender?: string;
};

export type ButtonRow = {
  readonly buttons?: readonly Button[];
};

export type BotEvent = {
  readonly kind: 'press' | 'command';
  readonly userId: string;
  readonly conversationId: string;
  readonly sequence?: number;
  readonly buttonId?: string;
};

export type Poll = {
  readonly question: string;
  readonly options: readonly string[];
  readonly multiple?: boolean;
};

export type Limits = {
  readonly frameBytesMax?: number;
  readonly contentBytesMax?: number;
  readonly bodyCodePointsMax?: number;
  readonly unansweredMax?: number;
  readonly sendsInFlightMax?: number;
  readonly framesPerSecond?: number;
};

export type Reconnect = {
  readonly baseMs?: number;
  readonly maxMs?: number;
};

export type FastPort = {
  readonly port?: number;
  readonly path?: string;
  readonly proof?: string;
};

export type ConversationRows = {
  readonly conversationId: string;
  readonly epoch?: number;
  readonly head?: number;
  readonly rows?: readonly Row[];
};

export type Head = {
  readonly conversationId: string;
  readonly epoch?: number;
  readonly head?: number;
  readonly messageCount?: number;
  readonly lastMessage?: Message;
};

export type PeerReceipt = {
  readonly userId?: string;
  readonly deliveredThrough?: number;
  readonly readThrough?: number;
  readonly timeMs?: number;
};

export type MyMarks = {
  readonly readThrough?: number;
  readonly deliveredThrough?: number;
  readonly unreadCount?: number;
  readonly mentionCount?: number;
  readonly head?: number;
};

export type ThreadUpdate = {
  readonly root: number;
  readonly thread?: Thread;
  readonly head?: number;
};

export type TypingPreview = {
  readonly clientMessageId: string;
  readonly offset?: number;
  readonly markdown?: string;
  readonly threadRoot?: number;
  readonly replyTo?: number;
};

export type Edit = {
  readonly target: Target;
  readonly message: TextMessage;
  readonly ifUnedited?: boolean;
};

export type Delete = {
  readonly target: Target;
};

export type Reaction = {
  readonly target: Target;
  readonly emoji: string;
  readonly op?: 'add' | 'remove';
};

export type Pin = {
  readonly target: Target;
  readonly op?: 'add' | 'remove';
};

export type Sealed = {
  readonly scheme?: string;
  readonly version?: number;
  readonly mlsEpoch?: number;
  readonly kind?: 'app' | 'commit';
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
  readonly change?: 'added' | 'joined' | 'left' | 'removed' | 'role';
  readonly role?: 'member' | 'owner' | 'admin' | 'guest';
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

export type Thumbnail = {
  readonly mediaId: string;
  readonly key?: string;
  readonly digest?: string;
  readonly mimeType?: string;
  readonly sizeBytes?: number;
  readonly width?: number;
  readonly height?: number;
};

export type Entity = {
  readonly type: string;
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
  readonly id: string;
  readonly label: string;
};

export type Target = {
  readonly sequence?: number;
  readonly clientSeq?: number;
};
