/** The rules of every method in proto/, except admin.v1 and the standard gRPC services. A missing row does not compile. */
import { ParleyError } from '../../core/errors.ts';
import type { ServerMethods } from '../../proto/methods.ts';
import { FRAME_BYTES_MAX } from '../validation/limits.ts';
import type { Feature } from './features.ts';
import type { AnyMethodName, MethodName, ServerMethodName } from './method-names.ts';
import type { Permission } from '../../core/rules/permissions.ts';

export interface MethodRule {
  readonly name: AnyMethodName;
  /**
   * The code that must implement the method:
   * - `gateway`: a routine in a feature folder of api/.
   * - `store`: the store of the request's conversation (broker/service).
   * - `identity`: server/accounts.
   * - `gateway+identity`: a routine that checks the call, and then server/accounts.
   * - `workspace`, `server-api`: the service with that name.
   * - `transport`: a protocol in gateways/.
   */
  readonly handler: ClientHandler | 'server-api' | 'transport';
  /**
   * - `all`: no token is required.
   * - `signed-in`: users and bots.
   * - `services`: service tokens, on the client API.
   * - `backends`: service tokens, on the server-side API and broker.v1.
   * - `itself`: the live protocol authenticates the connection.
   */
  readonly callers: 'all' | 'signed-in' | 'services' | 'backends' | 'itself';
  /** Whether `signed-in` includes guests. */
  readonly guests: boolean;
  /** Whether `signed-in` includes incoming webhooks and bot tokens that can only send. */
  readonly sendOnlyBots: boolean;
  /**
   * The rule for confined users and for the tokens of named applications:
   * - `denied`: the default, except on the server-side API, whose dispatcher passes the application to each handler.
   * - `allowed`: needs no grant, unless the request creates a DM, contains files or starts a call.
   * - `empty`: returns an empty list, so that a client that loads workspace data still starts.
   * - A permission: needs a grant for the user's role and for the type of the request's conversation.
   */
  readonly applications: 'denied' | 'allowed' | 'empty' | Permission;
  /** A service token needs all of these scopes. */
  readonly scopes: readonly string[];
  /** The feature switch that disables the method. features.ts checks the switches that depend on the request. */
  readonly feature: Feature | 'none';
  /**
   * The per-minute limit that a call counts toward (rate-limits.ts). Over HTTP, `live` calls count toward `requests`.
   * With `none`, the handler limits its own work.
   */
  readonly rate: 'live' | 'requests' | 'none';
  /** The size limit of the request, or of each message in a request stream. */
  readonly bytesMax: number;
  /** Whether an access token that expired during a database outage is still accepted, or must be renewed first. */
  readonly outage: 'grace' | 'renew';
  /**
   * Whether the response is held until the client has read most of the earlier pages. Newer pushes can overtake a held
   * response, so set this only for items that carry their own version, such as messages.
   */
  readonly paged: boolean;
  /** Whether the method only reads, which its name shows. Reads have their own rate counts and work budgets. */
  readonly isRead: boolean;
}

type ClientHandler = 'gateway' | 'store' | 'identity' | 'gateway+identity' | 'workspace';

/**
 * A row can omit only the limits and the columns whose defaults grant nothing. It can set only the columns that are
 * enforced for its callers. For example, a client method can arrive in a frame, so it has the size limit of a frame.
 */
type Row =
  | ({ callers: 'all' } & Columns<'feature', 'rate'>)
  | ({ callers: 'signed-in' } & Columns<
      'feature' | 'outage',
      'rate' | 'guests' | 'sendOnlyBots' | 'paged' | 'applications'
    >)
  | ({ callers: 'services'; scopes: Scopes; applications?: 'allowed' } & Columns<'feature', 'rate'>)
  | {
      callers: 'backends';
      scopes: Scopes;
      feature: 'none';
      bytesMax?: number;
      applications?: 'allowed';
    }
  | { callers: 'itself'; feature: 'none' };

type Scopes = readonly [string, ...string[]];

type Columns<R extends keyof MethodRule, O extends keyof MethodRule> = Pick<MethodRule, R> &
  Partial<Pick<MethodRule, O>>;

type Table = {
  readonly [M in AnyMethodName]: Row &
    (M extends ServerMethodName
      ? { handler: 'server-api'; callers: 'backends'; scopes: readonly [ServerMethods[M]['scope']] }
      : M extends MethodName
        ? { handler: ClientHandler; callers: 'all' | 'signed-in' | 'services' }
        : { handler: 'transport' });
};

const DEFAULT_LIMITS: Record<MethodRule['callers'], Pick<MethodRule, 'rate' | 'bytesMax'>> = {
  all: { rate: 'live', bytesMax: FRAME_BYTES_MAX },
  'signed-in': { rate: 'live', bytesMax: FRAME_BYTES_MAX },
  services: { rate: 'live', bytesMax: FRAME_BYTES_MAX },
  // The size fits a batch of 1,000 users who each have the largest custom data.
  backends: { rate: 'none', bytesMax: 8 * 1024 * 1024 },
  itself: { rate: 'none', bytesMax: FRAME_BYTES_MAX },
};

const READ_VERB = /\.(?:Get|BatchGet|List|Search|Preview|Sync|Read|Subscribe)/;

// The API reference lists the methods in this order.
// biome-ignore format: one row per method
const TABLE = {
  'Auth.SignUp': { handler: 'identity', callers: 'all', feature: 'none', rate: 'requests' },
  'Auth.LogIn': { handler: 'identity', callers: 'all', feature: 'none', rate: 'requests' },
  'Auth.CreateGuest': { handler: 'gateway+identity', callers: 'all', feature: 'guests', rate: 'requests' },
  'Auth.Refresh': { handler: 'identity', callers: 'all', feature: 'none', rate: 'requests' },
  'Auth.ExchangeToken': { handler: 'identity', callers: 'all', feature: 'none', rate: 'requests' },
  'Auth.CheckSession': { handler: 'identity', callers: 'all', feature: 'none', rate: 'requests' },
  'Auth.ChangePassword': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', rate: 'requests' },
  'Auth.ListSessions': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, rate: 'requests', applications: 'allowed' },
  'Auth.RevokeSession': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, rate: 'requests', applications: 'allowed' },

  'SignIn.BeginProvider': { handler: 'identity', callers: 'all', feature: 'none' },
  'SignIn.BeginPasskey': { handler: 'identity', callers: 'all', feature: 'none' },
  'SignIn.CheckInvite': { handler: 'identity', callers: 'all', feature: 'none' },
  'SignIn.Continue': { handler: 'identity', callers: 'all', feature: 'none' },
  'SignIn.ForgotPassword': { handler: 'identity', callers: 'all', feature: 'none' },
  'SignIn.CheckResetLink': { handler: 'identity', callers: 'all', feature: 'none' },
  'SignIn.ResetPassword': { handler: 'identity', callers: 'all', feature: 'none' },
  'SignIn.GetOwn': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', applications: 'allowed' },
  'SignIn.BeginConfirmation': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', rate: 'requests' },
  'SignIn.Confirm': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', rate: 'requests' },
  'SignIn.SetEmail': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew' },
  'SignIn.ConfirmEmail': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew' },
  'SignIn.BeginFactor': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew' },
  'SignIn.AddFactor': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew' },
  'SignIn.RemoveFactor': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew' },
  'SignIn.RenewRecoveryCodes': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew' },

  'Users.Get': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Users.Search': { handler: 'gateway+identity', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Users.UpdateMe': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, applications: 'allowed' },
  'Users.DeleteMe': { handler: 'identity', callers: 'signed-in', feature: 'erasure', outage: 'renew', guests: true, applications: 'allowed' },
  'Users.SetContact': { handler: 'identity', callers: 'signed-in', feature: 'contacts', outage: 'renew', guests: true, applications: 'allowed' },
  'Users.ListContacts': { handler: 'identity', callers: 'signed-in', feature: 'contacts', outage: 'grace', guests: true, applications: 'allowed' },
  'Users.GetPermissions': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },

  'Devices.List': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, applications: 'allowed' },
  'Devices.Update': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, applications: 'allowed' },
  'Devices.Remove': { handler: 'identity', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, applications: 'allowed' },
  'Devices.TestPush': { handler: 'identity', callers: 'signed-in', feature: 'push', outage: 'renew', applications: 'allowed' },

  'Reports.Create': { handler: 'gateway', callers: 'signed-in', feature: 'reports', outage: 'grace', guests: true, applications: 'allowed' },

  'Messages.Send': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, sendOnlyBots: true, applications: 'allowed' },
  'Messages.SendTyping': { handler: 'gateway', callers: 'signed-in', feature: 'typing', outage: 'grace', sendOnlyBots: true },
  'Messages.StopPreview': { handler: 'gateway', callers: 'signed-in', feature: 'typing', outage: 'grace', guests: true, applications: 'allowed' },
  'Messages.List': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, paged: true, applications: 'allowed' },
  'Messages.ListRows': { handler: 'store', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, paged: true, applications: 'allowed' },
  'Messages.Report': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Messages.ListReceipts': { handler: 'store', callers: 'signed-in', feature: 'receipts', outage: 'grace', guests: true, applications: 'allowed' },
  'Messages.ListReactions': { handler: 'store', callers: 'signed-in', feature: 'reactions', outage: 'grace', guests: true, applications: 'allowed' },
  'Messages.Search': { handler: 'gateway', callers: 'signed-in', feature: 'search', outage: 'grace', applications: 'allowed' },

  'Threads.Get': { handler: 'gateway', callers: 'signed-in', feature: 'threads', outage: 'grace', guests: true, paged: true, applications: 'allowed' },
  'Threads.Update': { handler: 'gateway', callers: 'signed-in', feature: 'threads', outage: 'grace', guests: true, applications: 'allowed' },
  'Threads.List': { handler: 'gateway', callers: 'signed-in', feature: 'threads', outage: 'grace', guests: true, paged: true, applications: 'allowed' },

  'Sync.ListConversations': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Sync.SyncConversation': { handler: 'store', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Sync.GetAccountSummary': { handler: 'workspace', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, applications: 'allowed' },

  'Conversations.Create': { handler: 'gateway', callers: 'signed-in', feature: 'groups', outage: 'grace', applications: 'create_groups' },
  'Conversations.OpenGroupDm': { handler: 'gateway', callers: 'signed-in', feature: 'groups', outage: 'grace', applications: 'start_dms' },
  'Conversations.Get': { handler: 'store', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Conversations.Update': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', applications: 'change_settings' },
  'Conversations.Close': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', applications: 'change_settings' },
  'Conversations.SearchMembers': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Conversations.ResolveMentions': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Conversations.ListMembers': { handler: 'store', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Conversations.AddMembers': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', applications: 'add_members' },
  'Conversations.UpdateMember': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', applications: 'manage_members' },
  'Conversations.RemoveMember': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'manage_members' },
  'Conversations.SetMyState': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace', guests: true, applications: 'allowed' },
  'Conversations.CreateInvite': { handler: 'gateway', callers: 'signed-in', feature: 'invites', outage: 'grace' },
  'Conversations.ListInvites': { handler: 'store', callers: 'signed-in', feature: 'invites', outage: 'grace', applications: 'empty' },
  'Conversations.RevokeInvite': { handler: 'gateway', callers: 'signed-in', feature: 'none', outage: 'grace' },
  'Conversations.GetInvite': { handler: 'gateway', callers: 'all', feature: 'invites' },
  'Conversations.AcceptInvite': { handler: 'gateway', callers: 'signed-in', feature: 'invites', outage: 'grace' },

  'Channels.List': { handler: 'gateway', callers: 'signed-in', feature: 'channels', outage: 'grace', applications: 'empty' },
  'Channels.Preview': { handler: 'gateway', callers: 'signed-in', feature: 'channels', outage: 'grace', paged: true },
  'Channels.Join': { handler: 'gateway', callers: 'signed-in', feature: 'channels', outage: 'grace' },
  'Channels.SetDefault': { handler: 'workspace', callers: 'signed-in', feature: 'channels', outage: 'renew' },

  'Presence.Get': { handler: 'gateway', callers: 'signed-in', feature: 'presence', outage: 'grace', guests: true, applications: 'allowed' },
  'Presence.Set': { handler: 'gateway', callers: 'signed-in', feature: 'presence', outage: 'renew', guests: true, applications: 'allowed' },

  'UserData.Put': { handler: 'workspace', callers: 'signed-in', feature: 'userData', outage: 'renew', guests: true, applications: 'allowed' },
  'UserData.List': { handler: 'workspace', callers: 'signed-in', feature: 'userData', outage: 'renew', guests: true, applications: 'allowed' },

  'Schedule.Create': { handler: 'workspace', callers: 'signed-in', feature: 'scheduling', outage: 'renew', applications: 'schedule' },
  'Schedule.Update': { handler: 'workspace', callers: 'signed-in', feature: 'scheduling', outage: 'renew', applications: 'schedule' },
  'Schedule.Cancel': { handler: 'workspace', callers: 'signed-in', feature: 'scheduling', outage: 'renew', applications: 'allowed' },
  'Schedule.List': { handler: 'workspace', callers: 'signed-in', feature: 'scheduling', outage: 'renew', applications: 'allowed' },

  'Calls.Join': { handler: 'workspace', callers: 'signed-in', feature: 'calls', outage: 'renew', applications: 'allowed' },
  'Calls.Heartbeat': { handler: 'workspace', callers: 'signed-in', feature: 'calls', outage: 'renew', applications: 'allowed' },
  'Calls.Leave': { handler: 'workspace', callers: 'signed-in', feature: 'calls', outage: 'renew', applications: 'allowed' },
  'Calls.Signal': { handler: 'workspace', callers: 'signed-in', feature: 'calls', outage: 'renew', applications: 'allowed' },
  'Calls.List': { handler: 'workspace', callers: 'signed-in', feature: 'calls', outage: 'renew', applications: 'allowed' },

  'Media.Create': { handler: 'gateway', callers: 'signed-in', feature: 'media', outage: 'grace', guests: true, sendOnlyBots: true, applications: 'upload' },
  'Media.OpenParts': { handler: 'gateway', callers: 'signed-in', feature: 'media', outage: 'grace', guests: true, sendOnlyBots: true, applications: 'upload' },
  'Media.Complete': { handler: 'gateway', callers: 'signed-in', feature: 'media', outage: 'grace', guests: true, sendOnlyBots: true, applications: 'upload' },
  'Media.Get': { handler: 'gateway', callers: 'signed-in', feature: 'media', outage: 'grace', guests: true, applications: 'allowed' },
  'Media.Delete': { handler: 'gateway', callers: 'signed-in', feature: 'media', outage: 'grace', guests: true, applications: 'allowed' },
  'Media.MakeLinkCard': { handler: 'gateway', callers: 'signed-in', feature: 'cards', outage: 'grace', applications: 'preview_links' },

  'Emoji.List': { handler: 'workspace', callers: 'signed-in', feature: 'customEmoji', outage: 'renew', guests: true, applications: 'empty' },
  'Emoji.GetImages': { handler: 'workspace', callers: 'signed-in', feature: 'customEmoji', outage: 'renew', guests: true, applications: 'empty' },
  'Emoji.Create': { handler: 'workspace', callers: 'signed-in', feature: 'customEmoji', outage: 'renew' },
  'Emoji.Delete': { handler: 'workspace', callers: 'signed-in', feature: 'customEmoji', outage: 'renew' },

  'UserGroups.List': { handler: 'workspace', callers: 'signed-in', feature: 'userGroups', outage: 'grace', applications: 'empty' },

  'Notifications.GetSettings': { handler: 'workspace', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, applications: 'allowed' },
  'Notifications.UpdateSettings': { handler: 'workspace', callers: 'signed-in', feature: 'none', outage: 'renew', guests: true, applications: 'allowed' },
  'Notifications.ListActivity': { handler: 'workspace', callers: 'signed-in', feature: 'activity', outage: 'renew', guests: true, applications: 'allowed' },

  'Notify.Send': { handler: 'identity', callers: 'services', feature: 'push', scopes: ['notify'], applications: 'allowed' },

  'Topics.List': { handler: 'identity', callers: 'services', feature: 'none', scopes: ['events:read'], applications: 'allowed' },
  'Topics.Read': { handler: 'identity', callers: 'services', feature: 'none', scopes: ['events:read'], applications: 'allowed' },
  'Topics.Commit': { handler: 'identity', callers: 'services', feature: 'none', scopes: ['events:read'], applications: 'allowed' },
  'Topics.Renew': { handler: 'identity', callers: 'services', feature: 'none', scopes: ['events:read'], applications: 'allowed' },

  'Bots.SetCommands': { handler: 'identity', callers: 'signed-in', feature: 'bots', outage: 'renew' },
  'Bots.Press': { handler: 'gateway', callers: 'signed-in', feature: 'bots', outage: 'grace', guests: true, applications: 'allowed' },
  'Bots.Run': { handler: 'gateway', callers: 'signed-in', feature: 'bots', outage: 'grace', guests: true },
  'Bots.CreateHook': { handler: 'gateway+identity', callers: 'signed-in', feature: 'bots', outage: 'renew' },
  'Bots.ListHooks': { handler: 'gateway+identity', callers: 'signed-in', feature: 'bots', outage: 'renew', applications: 'empty' },
  'Bots.TakeOverHook': { handler: 'gateway+identity', callers: 'signed-in', feature: 'bots', outage: 'renew' },
  'Bots.RevokeHook': { handler: 'gateway+identity', callers: 'signed-in', feature: 'none', outage: 'renew' },

  'Keys.Put': { handler: 'identity', callers: 'signed-in', feature: 'encryption', outage: 'renew', applications: 'allowed' },
  'Keys.Get': { handler: 'identity', callers: 'signed-in', feature: 'encryption', outage: 'grace', applications: 'allowed' },
  'Keys.Claim': { handler: 'gateway+identity', callers: 'signed-in', feature: 'encryption', outage: 'renew', applications: 'allowed' },
  'Keys.PutVault': { handler: 'identity', callers: 'signed-in', feature: 'encryption', outage: 'renew', applications: 'allowed' },
  'Keys.GetVault': { handler: 'identity', callers: 'signed-in', feature: 'encryption', outage: 'renew', paged: true, applications: 'allowed' },

  'Server.GetApplication': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:read'] },
  'Server.UpdateApplication': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },
  'Server.TestPushCredentials': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },
  'Server.UpsertUser': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:write'] },
  'Server.BatchUpsertUsers': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:write'] },
  'Server.GetUser': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:read'] },
  'Server.BatchGetUsers': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:read'] },
  'Server.ListUsers': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:read'] },
  'Server.DeleteUser': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:write'] },
  'Server.BatchDeleteUsers': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:write'] },
  'Server.IssueTokens': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:tokens'] },
  'Server.BatchIssueTokens': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:tokens'] },
  'Server.RevokeTokens': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['users:tokens'] },
  'Server.UpsertConversation': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:write'] },
  'Server.BatchUpsertConversations': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:write'] },
  'Server.ListConversations': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:read'] },
  'Server.SearchMessages': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:read'] },
  'Server.GetConversation': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:read'] },
  'Server.CloseConversation': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:write'] },
  'Server.ReopenConversation': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:write'] },
  'Server.DeleteConversation': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['moderate'] },
  'Server.CreateDirectConversation': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:write'] },
  'Server.ListMembers': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:read'] },
  'Server.UpsertMembers': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:write'] },
  'Server.RemoveMembers': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['conversations:write'] },
  'Server.SendMessage': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:send'] },
  'Server.BatchSendMessages': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:send'] },
  'Server.SendTyping': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:send'] },
  'Server.ListMessages': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:read'] },
  'Server.GetUnreadCounts': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:read'] },
  'Server.GetMessage': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:read'] },
  'Server.GetThread': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:read'] },
  'Server.MarkRead': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:send'] },
  'Server.UploadFile': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:send'] },
  'Server.GetFile': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['messages:read'] },
  'Server.DeleteMessage': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['moderate'] },
  'Server.BanMember': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['moderate'] },
  'Server.UnbanMember': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['moderate'] },
  'Server.MuteMember': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['moderate'] },
  'Server.UnmuteMember': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['moderate'] },
  'Server.ListRestrictions': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['moderate'] },
  'Server.CreateWebhook': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },
  'Server.ListWebhooks': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:read'] },
  'Server.DeleteWebhook': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },
  'Server.TestWebhook': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },
  'Server.RotateWebhook': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },
  'Server.ResumeWebhook': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },
  'Server.ReplayWebhook': { handler: 'server-api', callers: 'backends', feature: 'none', scopes: ['application:write'] },

  'Session.Open': { handler: 'transport', callers: 'itself', feature: 'none' },
  'Session.Poll': { handler: 'transport', callers: 'itself', feature: 'none' },
  'Session.Submit': { handler: 'transport', callers: 'itself', feature: 'none' },
  'Session.Stream': { handler: 'transport', callers: 'itself', feature: 'none' },
  'Session.Connect': { handler: 'transport', callers: 'itself', feature: 'none' },
  'Topics.Subscribe': { handler: 'transport', callers: 'services', feature: 'none', scopes: ['events:read'], applications: 'allowed' },
  'Broker.Publish': { handler: 'transport', callers: 'backends', feature: 'none', scopes: ['broker', 'act_as'], bytesMax: 1_048_576, applications: 'allowed' },
  'Broker.Subscribe': { handler: 'transport', callers: 'backends', feature: 'none', scopes: ['broker'], bytesMax: 1_048_576, applications: 'allowed' },
  'Broker.Read': { handler: 'transport', callers: 'backends', feature: 'none', scopes: ['broker'], bytesMax: 1_048_576, applications: 'allowed' },
  'Sessions.Connect': { handler: 'transport', callers: 'backends', feature: 'none', scopes: ['edge'], bytesMax: 1_048_576 },
} as const;

/** Rejects unknown rows and columns. */
type Exact<T> = {
  readonly [M in keyof T]: M extends AnyMethodName
    ? { readonly [C in keyof T[M]]: C extends 'handler' | ColumnOf<T[M]> ? unknown : never }
    : never;
};
type ColumnOf<Given, Kind = Row> = Kind extends Row
  ? Given extends Kind
    ? keyof Kind
    : never
  : never;

/** The client methods whose rows have the given values. */
export type MethodsWith<Values extends Partial<MethodRule>> = {
  [M in keyof typeof TABLE]: (typeof TABLE)[M] extends Values ? M : never;
}[MethodName & keyof typeof TABLE];

export type RoutineMethod = MethodsWith<{ handler: 'gateway' | 'gateway+identity' }>;
export type WorkspaceMethod = MethodsWith<{ handler: 'workspace' }>;
/** Gateways call these methods through the identity port. */
export type IdentityMethod = MethodsWith<{
  handler: 'identity' | 'gateway+identity' | 'workspace';
}>;

export const METHOD_RULES: Readonly<Record<AnyMethodName, MethodRule>> = applyDefaults(
  TABLE satisfies Exact<typeof TABLE>,
);

/** The unary methods of the client API. */
export const METHODS: readonly MethodName[] = Object.keys(TABLE).filter(isMethod);

/** Returns the client method with the given name. Throws PROTOCOL_UNSUPPORTED if there is no such method. */
export function parseMethod(name: string): MethodName {
  if (isMethod(name)) return name;
  throw new ParleyError('PROTOCOL_UNSUPPORTED', 'method not found', { method: name });
}

export function hasRule(name: string): name is AnyMethodName {
  return Object.hasOwn(METHOD_RULES, name);
}

export function isHandledBy<H extends ClientHandler>(
  method: MethodName,
  handler: H,
): method is MethodsWith<{ handler: H }> {
  return METHOD_RULES[method].handler === handler;
}

function isMethod(name: string): name is MethodName {
  if (!hasRule(name)) return false;
  const { handler } = METHOD_RULES[name];
  return handler !== 'server-api' && handler !== 'transport';
}

function applyDefaults(table: Table): Record<AnyMethodName, MethodRule> {
  const denied = { guests: false, sendOnlyBots: false, scopes: [], outage: 'renew' } as const;
  const rules = {} as Record<AnyMethodName, MethodRule>;
  for (const name of Object.keys(table) as AnyMethodName[]) {
    const row: Row & Pick<MethodRule, 'handler'> = table[name];
    const applications = row.handler === 'server-api' ? 'allowed' : 'denied';
    rules[name] = {
      name,
      applications,
      paged: false,
      isRead: READ_VERB.test(name),
      ...denied,
      ...DEFAULT_LIMITS[row.callers],
      ...row,
    };
  }
  return rules;
}

/** Whether a client calls the method to get a new access token without its user's help. */
export function isTokenRenewal(name: string | undefined): boolean {
  return name === 'Auth.Refresh' || name === 'Auth.ExchangeToken';
}
