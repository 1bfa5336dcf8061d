/** The field rules of requests, by the name of the message in the OpenAPI document. */
import { GROUP_DM_MEMBERS_MAX } from '../../core/rules/group-dm.ts';
import * as bounds from '../../core/rules/field-limits.ts';
import { getIdPattern } from '../../core/ids.ts';
import { SEARCH_KINDS } from '../../core/portable/search/search-normalization.ts';
import { CONTENT_RULES, COUNT, PAGE_URL, REQUIRED } from './content-rules.ts';
import type { FieldRule, MessageRules } from './field-rule.ts';
import * as limits from './limits.ts';
import { NOTIFICATION_RULES } from './notification-rules.ts';
import { USER_DATA_RULES } from './user-data-rules.ts';
import { SCHEDULE_RULES } from './schedule-rules.ts';
import { CALL_RULES } from './call-rules.ts';
import { MEMBER_PROPERTIES } from '../../core/rules/property-locks.ts';

type RuleTable = Readonly<Record<string, MessageRules>>;
type CheckedRequest =
  | 'CreateInviteRequest'
  | 'CreateReportRequest'
  | 'CreateEmojiRequest'
  | 'DeleteEmojiRequest'
  | 'GetEmojiImagesRequest'
  | 'GetThreadRequest'
  | 'ListUserGroupsRequest'
  | 'UpdateThreadRequest'
  | 'MakeLinkCardRequest'
  | 'ResolveMentionsRequest'
  | 'RunRequest'
  | 'SearchMembersRequest'
  | 'ServerListConversationsRequest'
  | 'ServerSearchMessagesRequest'
  | 'SearchMessagesRequest';

const USER: FieldRule = { id: 'usr' };
const USER_OR_ME = matchOneOf(getIdPattern('usr'), 'me');
const USERS: FieldRule = { id: 'usr', maxItems: bounds.USER_IDS_MAX };
const MEMBERS: FieldRule = { id: 'usr', maxItems: limits.MEMBERS_REQUEST_MAX };
const ADDRESS = matchOneOf(getIdPattern('cnv'), `direct:${getIdPattern('usr')}`);
const UUID: FieldRule = { pattern: /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/ };
const POSITIVE: FieldRule = { required: true, minimum: 1 };
const QUERY_PAGE: FieldRule = { minimum: 0, maximum: 100 };
const ROLE: FieldRule = { enum: limits.ROLES };
const GROUP_NAME: FieldRule = { maxText: limits.NAME_CODE_POINTS_MAX };
const DESCRIPTION: FieldRule = { maxText: limits.DESCRIPTION_CODE_POINTS_MAX };
const PROPERTIES: MessageRules = {
  topic: { maxText: limits.TOPIC_CODE_POINTS_MAX },
  messageTimerMs: { minimum: 0, maximum: limits.EXPIRE_AFTER_MS_MAX },
};
const TYPING: MessageRules = {
  markdown: { maxText: limits.BODY_CODE_POINTS_MAX },
  threadRoot: COUNT,
  replyTo: COUNT,
  state: { enum: limits.TYPING_STATES },
};
const PROFILE_TEXT: FieldRule = { maxText: bounds.PROFILE_TEXT_MAX };
const USERNAME: FieldRule = { pattern: bounds.USERNAME_PATTERN };
const PICTURE_URL: FieldRule = {
  maxLength: bounds.PICTURE_URL_MAX,
  pattern: bounds.PICTURE_URL_PATTERN,
};
const NEW_PASSWORD = required({ minLength: bounds.PASSWORD_MIN, maxLength: bounds.PASSWORD_MAX });
const TIME_OF_DAY = required({ pattern: bounds.TIME_OF_DAY_PATTERN });
/** With its colons, the longest name is as long as the longest reaction. */
const EMOJI_NAME: FieldRule = {
  pattern: /^[a-z0-9_-]{2,30}$/,
  expected: '2 to 30 lowercase letters, digits, dashes or underscores',
};
const SHA256: FieldRule = { minBytes: bounds.SHA256_BYTES, maxBytes: bounds.SHA256_BYTES };
const PARTS: FieldRule = { maxItems: bounds.UPLOAD_PARTS_MAX };
const MARKERS: FieldRule = { maxItems: limits.MARKERS_PER_REPORT_MAX };
const CONSUMER: FieldRule = { pattern: bounds.CONSUMER_NAME_PATTERN };
const KEY: FieldRule = { maxLength: bounds.KEY_LENGTH_MAX };
const BATCH: FieldRule = { maxItems: bounds.BATCH_ITEMS_MAX };
const KEYS: FieldRule = { ...KEY, ...BATCH, minLength: 1 };
const CUSTOM_FILTER: FieldRule = { isFlat: true };
const LOCKS: FieldRule = { enum: MEMBER_PROPERTIES };
const SETTINGS: MessageRules = {
  history: { enum: limits.HISTORY_POLICIES },
  send: { enum: limits.SEND_POLICIES },
  add: { enum: limits.ADD_POLICIES },
  slowModeMs: { minimum: 0, maximum: limits.SLOW_MODE_MS_MAX },
};

/** The handlers apply these rules with `checkFields`. */
export const REQUEST_RULES: Readonly<Record<CheckedRequest, MessageRules>> = {
  CreateInviteRequest: {
    usesMax: { minimum: 0, maximum: 1_000_000 },
    expireTimeMs: COUNT,
    targetUserId: USER,
  },
  CreateReportRequest: { sequences: { minimum: 0, maxItems: 10 } },
  CreateEmojiRequest: { name: required(EMOJI_NAME), image: required({ maxBytes: 128 * 1024 }) },
  DeleteEmojiRequest: { name: required(EMOJI_NAME) },
  GetEmojiImagesRequest: { names: { ...EMOJI_NAME, maxItems: 8 } },
  ListUserGroupsRequest: { userGroupIds: { id: 'ugr', maxItems: limits.GROUP_MENTIONS_MAX } },
  GetThreadRequest: { root: POSITIVE, before: COUNT, after: COUNT, around: COUNT },
  UpdateThreadRequest: { root: POSITIVE, readThrough: COUNT },
  MakeLinkCardRequest: { url: PAGE_URL },
  ResolveMentionsRequest: { texts: { maxLength: 128, maxItems: limits.MENTIONS_MAX } },
  SearchMembersRequest: { query: PROFILE_TEXT, pageSize: QUERY_PAGE },
  RunRequest: { text: { required: true, maxText: 4000 } },
  SearchMessagesRequest: {
    query: { maxLength: 400 },
    fromTimeMs: COUNT,
    untilTimeMs: COUNT,
    senderUserId: USER,
  },
  ServerListConversationsRequest: {
    type: KEY,
    activeFromMs: COUNT,
    activeUntilMs: COUNT,
    pageSize: QUERY_PAGE,
  },
  ServerSearchMessagesRequest: {
    query: { maxLength: 400 },
    fromTimeMs: COUNT,
    untilTimeMs: COUNT,
    pageSize: QUERY_PAGE,
  },
};

/**
 * The handlers validate these fields as they parse them, with the same constants, because the value is normalized
 * first, depends on an update mask, or has its own error reason. tests/openapi compares both sides.
 */
const PARSED_RULES: RuleTable = {
  DeviceInput: { name: PROFILE_TEXT, platform: PROFILE_TEXT },
  SignUpRequest: {
    username: required(USERNAME),
    password: NEW_PASSWORD,
    displayName: PROFILE_TEXT,
  },
  LogInRequest: { username: REQUIRED, password: REQUIRED },
  CreateGuestRequest: {
    inviteCode: REQUIRED,
    displayName: required(PROFILE_TEXT),
  },
  ExchangeTokenRequest: { token: REQUIRED, device: KEY, application: KEY },
  RefreshRequest: { refreshToken: REQUIRED },
  ChangePasswordRequest: { newPassword: NEW_PASSWORD },
  RevokeSessionRequest: { sessionId: matchOneOf(getIdPattern('ses'), 'current') },
  CheckSessionRequest: { userId: required(USER), sessionId: { id: 'ses' } },
  BeginProviderRequest: { returnUrl: REQUIRED },
  ForgotPasswordRequest: { account: REQUIRED },
  ResetPasswordRequest: { newPassword: NEW_PASSWORD },
  ConfirmEmailRequest: { code: REQUIRED },
  BeginFactorRequest: { kind: required({ enum: bounds.FACTOR_KINDS }) },
  RemoveFactorRequest: { factorId: required(UUID) },
  AddFactorRequest: { name: PROFILE_TEXT },
  GetUserRequest: { userId: USER_OR_ME },
  ListMembersRequest: { userIds: USERS },
  SearchUsersRequest: { ids: USERS, query: PROFILE_TEXT },
  User: {
    username: USERNAME,
    displayName: PROFILE_TEXT,
    pictureMediaId: { id: 'med' },
    pictureUrl: PICTURE_URL,
    title: PROFILE_TEXT,
    timeZone: { pattern: bounds.TIME_ZONE_PATTERN },
    statusText: PROFILE_TEXT,
    statusEmoji: { maxLength: bounds.STATUS_EMOJI_MAX },
    statusExpireTimeMs: { minimum: 0, maximum: bounds.STATUS_EXPIRE_TIME_MAX },
  },
  Privacy: { reads: { enum: bounds.READS_PRIVACY }, lastSeen: { enum: bounds.LAST_SEEN_PRIVACY } },
  ...NOTIFICATION_RULES,
  QuietHours: {
    from: TIME_OF_DAY,
    to: TIME_OF_DAY,
    timeZone: required({ pattern: bounds.TIME_ZONE_PATTERN }),
  },
  QuietDay: {
    weekday: required({ minimum: 1, maximum: 7 }),
    from: TIME_OF_DAY,
    to: required({ pattern: bounds.END_OF_DAY_PATTERN }),
  },
  DeleteMeRequest: { messages: { enum: bounds.ERASURE_MODES } },
  ...USER_DATA_RULES,
  ...SCHEDULE_RULES,
  ...CALL_RULES,
  SetContactRequest: { state: { enum: bounds.CONTACT_STATES } },
  CreateReportRequest: { text: required({ maxText: bounds.REPORT_TEXT_MAX }) },
  Device: { name: PROFILE_TEXT, platform: PROFILE_TEXT },
  DevicePush: {
    provider: { enum: bounds.PUSH_PROVIDERS },
    token: { maxLength: bounds.PUSH_TOKEN_MAX },
    preview: { enum: bounds.PUSH_PREVIEWS },
  },
  SendNotificationRequest: {
    userId: USER,
    user: { maxLength: bounds.KEY_LENGTH_MAX },
    title: { maxLength: bounds.NOTIFICATION_TITLE_MAX },
    body: { maxLength: bounds.NOTIFICATION_BODY_MAX },
    data: { maxItems: bounds.NOTIFICATION_DATA_MAX },
  },
  GetPresenceRequest: {
    userIds: { id: 'usr', maxItems: limits.FOCUS_USERS_MAX },
    conversations: { ...ADDRESS, maxItems: limits.FOCUS_CONVERSATIONS_MAX },
  },
  SetPresenceRequest: { status: { enum: bounds.STATUSES } },

  SetCommandsRequest: { commands: { maxItems: bounds.BOT_COMMANDS_MAX } },
  BotCommand: {
    name: required({ pattern: bounds.BOT_COMMAND_PATTERN }),
    description: PROFILE_TEXT,
  },
  SendTypingRequest: { ...TYPING, clientMessageId: UUID },
  StopPreviewRequest: { userId: required(USER), clientMessageId: required(UUID) },
  PressRequest: { buttonId: REQUIRED, sequence: POSITIVE },
  RunRequest: { userId: required(USER) },
  CreateHookRequest: { name: required(PROFILE_TEXT) },
  TakeOverHookRequest: { hookId: USER },
  RevokeHookRequest: { hookId: USER },

  OpenGroupDmRequest: { userIds: { ...MEMBERS, maxItems: GROUP_DM_MEMBERS_MAX } },
  CreateConversationRequest: {
    ...PROPERTIES,
    name: GROUP_NAME,
    members: MEMBERS,
    encryption: { enum: limits.ENCRYPTION_MODES },
  },
  Conversation: {
    ...PROPERTIES,
    name: GROUP_NAME,
    description: DESCRIPTION,
    pictureMediaId: { id: 'med' },
    keepMs: { minimum: 0, maximum: limits.RETENTION_MS_MAX },
    encryption: { enum: ['mls'] },
  },
  ConversationSettings: SETTINGS,
  ListChannelsRequest: { query: GROUP_NAME },
  GetConversationRequest: {
    conversationId: matchOneOf(
      getIdPattern('cnv'),
      `direct:${getIdPattern('usr')}`,
      `key:[\\s\\S]{1,${bounds.KEY_LENGTH_MAX}}`,
    ),
  },
  PreviewChannelRequest: { conversationId: { id: 'cnv' }, around: COUNT },
  JoinChannelRequest: { conversationId: { id: 'cnv' } },
  SetDefaultChannelRequest: { conversationId: { id: 'cnv' } },
  AddMembersRequest: { userIds: required(MEMBERS), role: ROLE },
  UpdateMemberRequest: { userId: USER_OR_ME, role: required(ROLE) },
  RemoveMemberRequest: { userId: USER_OR_ME },
  SetMyStateRequest: { hide: { minimum: 1, maxItems: limits.HIDE_MAX } },
  Me: { notify: { enum: limits.NOTIFY_LEVELS }, muteUntilMs: COUNT, clearedThrough: COUNT },
  ListConversationsRequest: { messages: COUNT },

  SendRequest: {
    to: required(ADDRESS),
    outboxId: UUID,
    clientSeq: COUNT,
    after: COUNT,
    knownSequence: COUNT,
    clientMessageId: UUID,
    body: REQUIRED,
  },
  TextMessage: { event: { readOnly: true } },
  Edit: { message: REQUIRED, target: REQUIRED },
  Delete: { target: REQUIRED },
  Target: { sequence: { minimum: 1 }, clientSeq: { minimum: 1 } },
  Entity: { offset: COUNT, length: POSITIVE, url: { maxText: limits.URL_CODE_POINTS_MAX } },
  ListMessagesRequest: {
    before: COUNT,
    after: COUNT,
    around: COUNT,
    atTimeMs: COUNT,
    sequence: COUNT,
  },
  ListReceiptsRequest: { sequence: POSITIVE },
  ListReactionsRequest: { sequence: POSITIVE },
  SearchMessagesRequest: { kind: { enum: SEARCH_KINDS }, order: { enum: limits.SEARCH_ORDERS } },
  ReportRequest: { delivered: MARKERS, read: MARKERS },
  ReceiptMark: { conversationId: required(ADDRESS), sequence: COUNT },

  PutKeysRequest: {
    accountKey: required({
      minBytes: bounds.ACCOUNT_KEY_BYTES,
      maxBytes: bounds.ACCOUNT_KEY_BYTES,
    }),
    packages: {
      minBytes: 1,
      maxBytes: bounds.KEY_PACKAGE_BYTES_MAX,
      maxItems: bounds.KEY_PACKAGES_MAX,
    },
    lastPackage: { maxBytes: bounds.KEY_PACKAGE_BYTES_MAX },
    replaceUnusedKey: { maxBytes: bounds.ACCOUNT_KEY_BYTES },
  },
  GetKeysRequest: { userIds: USERS },
  ClaimKeysRequest: { userIds: USERS },
  PutVaultRequest: {
    name: required({ pattern: bounds.VAULT_NAME_PATTERN }),
    sealed: { maxBytes: bounds.VAULT_ENTRY_BYTES_MAX },
    version: COUNT,
  },
  GetVaultRequest: {
    names: { pattern: bounds.VAULT_NAME_PATTERN, maxItems: bounds.VAULT_NAMES_MAX },
    prefix: { pattern: bounds.VAULT_PREFIX_PATTERN },
  },

  CreateMediaRequest: {
    kind: { enum: bounds.MEDIA_KINDS },
    sizeBytes: POSITIVE,
    sha256: SHA256,
    parts: PARTS,
  },
  PartHash: { number: POSITIVE, sha256: required(SHA256) },
  GetMediaRequest: { sequence: COUNT },
  OpenPartsRequest: { parts: PARTS },
  CompleteMediaRequest: { sha256: SHA256 },

  ReadTopicRequest: { group: required(CONSUMER), member: CONSUMER, from: { enum: ['earliest'] } },
  CommitTopicRequest: { group: required(CONSUMER), position: REQUIRED },
  RenewTopicRequest: { group: required(CONSUMER), member: CONSUMER },

  Hello: { push: { enum: limits.PUSH_MODES } },
  Resume: { cursors: { maxItems: limits.RESUME_CURSORS_MAX } },
  ConversationCursor: { conversationId: required(ADDRESS), sequence: COUNT },
  Typing: { conversationId: required(ADDRESS), state: { enum: limits.TYPING_STATES } },
  Call: { method: REQUIRED },

  ServerUpsertUserRequest: {
    id: required(KEY),
    name: PROFILE_TEXT,
    avatarUrl: PICTURE_URL,
    statusText: PROFILE_TEXT,
    role: { pattern: bounds.APP_ROLE_PATTERN },
  },
  ServerListUsersRequest: {
    custom: CUSTOM_FILTER,
    name: PROFILE_TEXT,
    role: { pattern: bounds.APP_ROLE_PATTERN },
  },
  ServerBatchUpsertUsersRequest: { users: BATCH },
  ServerBatchIssueTokensRequest: { requests: BATCH },
  ServerUpsertConversationRequest: {
    key: required(KEY),
    name: GROUP_NAME,
    description: DESCRIPTION,
    ...PROPERTIES,
    type: { pattern: bounds.CONVERSATION_TYPE_PATTERN },
    pictureMediaId: { id: 'med' },
    keepMs: { minimum: 0, maximum: limits.RETENTION_MS_MAX },
    encryption: { enum: ['mls'] },
    lock: LOCKS,
    unlock: LOCKS,
  },
  ServerCreateDirectConversationRequest: { users: required({ ...KEYS, maxItems: 2 }) },
  ServerBatchUpsertConversationsRequest: { conversations: BATCH },
  ServerSettingsUpdate: SETTINGS,
  ServerListConversationsRequest: {
    member: KEY,
    custom: CUSTOM_FILTER,
    order: { enum: limits.CONVERSATION_ORDERS },
  },
  ServerSearchMessagesRequest: {
    conversation: KEY,
    user: KEY,
    sender: KEY,
    kind: { enum: SEARCH_KINDS },
  },
  ServerMemberRole: { role: ROLE },
  ServerSendMessageRequest: {
    conversation: KEY,
    recipient: KEY,
    sender: KEY,
    idempotencyKey: KEY,
    text: { maxText: limits.BODY_CODE_POINTS_MAX },
    markdown: { maxText: limits.BODY_CODE_POINTS_MAX },
  },
  ServerSendTypingRequest: {
    ...TYPING,
    conversation: KEY,
    recipient: KEY,
    sender: KEY,
    idempotencyKey: KEY,
  },
  ServerBatchSendMessagesRequest: { messages: BATCH },
  ServerListMessagesRequest: {
    before: COUNT,
    after: COUNT,
    limit: { minimum: 0, maximum: limits.PAGE_MAX },
  },
  ServerGetFileRequest: { conversation: KEY, sequence: COUNT },
  ServerGetMessageRequest: { sequence: POSITIVE },
  ServerGetThreadRequest: { root: POSITIVE, limit: { minimum: 0, maximum: limits.PAGE_MAX } },
  ServerMarkReadRequest: { sequence: COUNT },
  ServerUploadFileRequest: {
    kind: { enum: bounds.MEDIA_KINDS },
    data: { required: true, maxBytes: bounds.BACKEND_FILE_BYTES_MAX },
    idempotencyKey: KEY,
  },
  ServerDeleteMessageRequest: { sequence: POSITIVE },
  ServerMuteMemberRequest: { untilMs: POSITIVE },
};

/** These fields have the same rule in every message that does not specify another. */
const CLIENT_DEFAULTS: MessageRules = {
  conversationId: ADDRESS,
  userId: USER,
  deviceId: { id: 'dev' },
  mediaId: { id: 'med' },
  inviteId: { id: 'inv' },
  requestId: UUID,
  ticket: REQUIRED,
  connectionId: REQUIRED,
};
const SERVER_DEFAULTS: MessageRules = {
  user: required(KEY),
  users: KEYS,
  conversation: required(KEY),
  device: KEY,
  members: BATCH,
  mediaId: { id: 'med' },
  webhookId: { id: 'whk' },
};

export const RULE_TABLES: readonly RuleTable[] = [CONTENT_RULES, REQUEST_RULES, PARSED_RULES];

export function getFieldRule(message: string, field: string): FieldRule {
  const defaults = message.startsWith('Server') ? SERVER_DEFAULTS : CLIENT_DEFAULTS;
  return RULE_TABLES.map((table) => table[message]?.[field]).find(Boolean) ?? defaults[field] ?? {};
}

function required(rule: FieldRule): FieldRule {
  return { ...rule, required: true };
}

function matchOneOf(...patterns: readonly string[]): FieldRule {
  return { pattern: new RegExp(`^(${patterns.join('|')})$`) };
}
