/** Generated from proto/ and docs/build/rest-api.md by `npm run generate`; do not edit. */

const LINES = `
Messages.Send: Sends a message. Over HTTP, set an \`Idempotency-Key\` header and reuse it when you retry. Clients with an outbox send over the live connection instead.
Messages.SendTyping: Shows that the calling bot is typing, optionally with a live preview of its message. Nothing is stored. Users send \`typing\` frames on the live connection instead.
Messages.StopPreview: Requests that the sender of a live preview stop writing. You must be allowed to send to the conversation. The call also succeeds if the preview has ended.
Messages.List: Lists messages in their current state, oldest first. Edits and deletions are not listed separately, but a group's system messages are.
Messages.ListRows: Returns the conversation's raw log, in which edits and deletions are separate rows. It starts after the cursor or, without a cursor, at the first row that you can read. Use it for exports and for bots that need every change in order.
Messages.Report: Reports this device's delivery markers (\`delivered\`) and read markers (\`read\`). Markers from another epoch are ignored.
Messages.ListReceipts: Lists a message's delivery and read receipts. \`of\` is the number of recipients, and \`queued\` is the number of offline recipients who have not received the message.
Messages.ListReactions: Lists the users who reacted to a message, in the order in which they joined the conversation. Pass \`emoji\` to filter by reaction.
Messages.Search: Searches the messages that you can read. A message must match every word, partial word and quoted phrase in \`query\`. Filter with \`conversationId\`, \`senderUserId\`, \`kind\` (\`file\`, \`link\` or \`media\`), \`fromTimeMs\` and \`untilTimeMs\`, and set \`order\` to \`newest\` or \`best\`. New messages are searchable immediately, unless the response is marked incomplete. \`highlights\` are ranges in \`snippet\`, in UTF-16 code units. A page may be short or even empty, so keep requesting pages until \`nextPageToken\` is absent.
Server.GetApplication: Returns the token's application.
Server.UpdateApplication: Changes the settings that the request sets. Every node applies them within two seconds. \`jwt\` also requires the \`users:tokens\` and \`users:write\` scopes, and \`sendHook\` requires \`messages:read\` and \`moderate\`.
Server.TestPushCredentials: Tests your application's own APNs and FCM credentials, at most 10 times per minute.
Server.UpsertUser: Creates the user with this ID, or updates the fields that the request sets.
Server.BatchUpsertUsers: Creates or updates up to 1,000 users. The results omit \`custom\`.
Server.GetUser: Returns a user.
Server.BatchGetUsers: Returns up to 1,000 users. With large custom data, raise your gRPC client's 4 MiB limit on responses.
Server.ListUsers: Lists your application's users who match every filter that the request sets, in the order of \`userId\`.
Server.DeleteUser: Deletes one of your application's users and revokes their sessions. Succeeds if the user does not exist.
Server.BatchDeleteUsers: Deletes up to 1,000 of your application's users.
Server.IssueTokens: Signs in one of your application's users and returns tokens to pass to their client.
Server.BatchIssueTokens: Signs in up to 1,000 of your application's users.
Server.RevokeTokens: Revokes the sessions of one of your application's users and closes their connections.
Server.UpsertConversation: Creates the group with this key, or updates the fields that the request sets.
Server.BatchUpsertConversations: Creates or updates up to 1,000 groups. The results omit \`custom\` and \`description\`.
Server.ListConversations: Lists your application's conversations that match all of the given filters, newest first.
Server.GetConversation: Returns a conversation.
Server.CloseConversation: Closes a conversation. Its members can still read it, but nobody can send to it until you reopen it.
Server.ReopenConversation: Reopens one of your application's closed conversations.
Server.DeleteConversation: Permanently deletes one of your application's conversations, with its messages and files. Succeeds if the conversation does not exist.
Server.CreateDirectConversation: Returns the direct conversation between two users, and creates it if necessary.
Server.ListMembers: Lists the members of a conversation.
Server.UpsertMembers: Adds up to 1,000 users to a group, or changes their roles.
Server.RemoveMembers: Removes up to 1,000 members from a group. Succeeds for users who are not members.
Server.SendMessage: Sends a message as a user or as the system. Sending as a user also requires the \`act_as\` scope.
Server.BatchSendMessages: Sends up to 1,000 messages. Messages to the same conversation are stored in request order.
Server.SendTyping: Shows that a user or the system is typing, optionally with a live preview of the message. Nothing is stored. Typing as a user also requires the \`act_as\` scope.
Server.SearchMessages: Searches the messages of one conversation, of one user's conversations or of your application.
Server.ListMessages: Returns a page of a conversation's history.
Server.GetUnreadCounts: Returns a user's unread counts.
Server.GetMessage: Returns a message. A deleted message has no content.
Server.GetThread: Returns a thread's root message and a page of its replies.
Server.MarkRead: Marks a conversation as read for a member, on all their devices. Also requires the \`act_as\` scope.
Server.UploadFile: Stores a file of up to 5 MiB to attach to messages. The file is deleted after a day unless a message refers to it.
Server.GetFile: Returns a file with a new download URL. Your backend must have uploaded the file, or it must be attached to a message in one of your application's conversations. Download it from \`plaintext_url\`, because clients encrypt files.
Server.DeleteMessage: Deletes any message for everyone. Succeeds if the message is already deleted.
Server.BanMember: Removes a user from a group and prevents them from rejoining. A group can have 1,000 banned or muted users. In a direct conversation, the user can still read but cannot send.
Server.UnbanMember: Lifts a ban. It does not add the user to the group again.
Server.MuteMember: Prevents a member from sending to a conversation until the given time.
Server.UnmuteMember: Ends a mute.
Server.ListRestrictions: Lists a conversation's current bans and mutes.
Server.CreateWebhook: Adds a webhook for your application's events. An application can have five. Also requires the \`messages:read\` scope.
Server.ListWebhooks: Lists your application's webhooks.
Server.DeleteWebhook: Deletes a webhook and its pending deliveries.
Server.TestWebhook: Sends a \`test\` event and returns the receiver's status.
Server.RotateWebhook: Creates a new signing secret. Requests are also signed with the previous secret for one day.
Server.ResumeWebhook: Resumes a paused webhook from where it stopped.
Server.ReplayWebhook: Resends events from the last three days.
Emoji.List: Lists all custom emoji, oldest first. A server has at most 1,000.
Emoji.GetImages: Returns the images of up to 8 custom emoji. Unknown names are omitted.
Emoji.Create: Adds a custom emoji. Retrying with the same name and image returns the same emoji.
Emoji.Delete: Deletes a custom emoji, if it exists. Messages and reactions that use the emoji show its name instead.
Media.Create: Starts a file upload. The response contains an upload URL for each part whose hash you provide (up to 100 parts). Retrying with the same \`requestId\` (a UUID) returns the same file.
Media.OpenParts: Returns upload URLs for additional parts, or for parts whose URLs have expired. Parts that have already been uploaded are listed in \`receivedParts\` instead. If you name no parts, the response has a link for uploading in pieces.
Media.Complete: Completes an upload. If you provide \`sha256\`, the server checks it against the uploaded parts.
Media.Get: Returns a file that you uploaded, or that is attached to a message that you can read. Specifying the message speeds up the lookup.
Media.Delete: Deletes a file that you uploaded. Messages that refer to it are kept, but the file is no longer available. Its thumbnail is deleted too, if you paired them with the \`requestId\` of \`Media.Create\`.
Media.MakeLinkCard: Creates a link preview to send as a message's \`card\`. The server fetches only public addresses and times out after 3 seconds. Results are cached for a day and shared across users. The response is empty if the page is unavailable or has no title. The preview image is stored as one of your files and is deleted after a day unless a message refers to it. Never call this method for links in encrypted conversations.
Schedule.Create: Schedules a message or a reminder. Reminders arrive in a private channel named Reminders.
Schedule.Update: Edits or reschedules an item. A failed item becomes pending again.
Schedule.Cancel: Cancels an item.
Schedule.List: Lists your items that have not been sent or canceled, ordered by ID.
Threads.Get: Returns a thread's root message and a page of its replies. Deleted replies are omitted, and a deleted root keeps its thread. A page of large replies can be shorter than \`limit\`.
Threads.Update: Follows or unfollows a thread, or marks its replies as read, on all your devices. You also follow a thread automatically if it involves you. When you start to follow, the existing replies count as read.
Threads.List: Lists the threads that you follow, most recently active first. It covers the 500 most recently active threads of each conversation, and older threads until you read them. It omits threads without replies. To read only \`unreadThreads\`, set \`pageSize\` to 1.
UserData.Put: Creates, replaces or deletes a record. Your other devices receive a \`hint\` frame with the topic \`userData\`.
UserData.List: Lists the records that changed after a revision, oldest change first. Only the latest 200 deletions are listed. If your number of records differs from \`total\` after the last page, discard them and list again from revision 0.
Channels.List: Lists or searches channels, ordered by name. Names that start with the query come first.
Channels.Preview: Returns a channel and up to 50 of its messages without joining it. To download files, join the channel. A banned user gets \`NOT_A_MEMBER\`. Replies that appear only in a thread are omitted, unless \`around\` names one.
Channels.Join: Joins a channel. The call also succeeds if you are already a member. It fails with \`NOT_A_MEMBER\` if you were removed or are banned, \`CONVERSATION_CLOSED\` if the channel is archived and has an owner, or \`GROUP_FULL\`. A server admin can also join after a removal and while the channel is archived.
Channels.SetDefault: Sets whether new users join a channel automatically. You must be a server admin (\`ROLE_REQUIRED\`). A server can have 20 default channels (\`QUOTA_EXCEEDED\`). Archiving a channel or making it private clears the setting.
Bots.SetCommands: Replaces the calling bot's slash commands. A bot can have up to 50 commands.
Bots.Press: Presses a button in a message. The bot receives an event immediately, or when it reconnects. Retrying with the same \`requestId\` does not create a second event. For a system message, the application's backend receives a \`button_pressed\` event.
Bots.Run: Sends a hidden command to a bot, without showing it to other members. Send other commands as ordinary messages. In an encrypted group, the call fails with \`ENCRYPTION_MISMATCH\`.
Bots.CreateHook: Creates an incoming webhook that posts to a group under its own name. You must be an owner or admin of the group. \`path\` is relative to the server's URL and is returned only once. A group can have up to 50 webhooks.
Bots.ListHooks: Lists a group's incoming webhooks, newest first, without their paths. A stopped webhook has a \`stopReason\` of \`creator_not_admin\` if its creator is no longer an active owner or admin of the group, or \`removed_from_group\` if the webhook's user was removed.
Bots.TakeOverHook: Makes you the creator of an incoming webhook, so that its URL works for as long as you manage the group. Anyone who knows the URL can still post to it. You must be an owner or admin of the group.
Bots.RevokeHook: Revokes an incoming webhook within two seconds and removes it from the group.
Calls.Join: Joins the conversation's call, or starts one.
Calls.Heartbeat: Keeps you in the call for 60 seconds. Send it every 5 seconds, and disconnect from anyone who is no longer listed.
Calls.Leave: Leaves the call. Without \`participant_id\`, declines it on all of your devices.
Calls.Signal: Sends a participant a \`hint\` frame with the topic \`callSignal\`. The signal is not stored and can be lost.
Calls.List: Lists up to 20 running calls in your conversations.
Conversations.Create: Creates a group. \`requestId\` is a UUID that you generate. Retrying with the same UUID returns the same group. \`settings\` is optional.
Conversations.OpenGroupDm: Returns the group DM of you and 2 to 8 other users, and creates it if necessary. The same users always get the same conversation. Any of them who left it become members again.
Conversations.Get: Returns a conversation and your own state in it. An application's user can also pass \`key:\` followed by the backend's key for a group, such as \`key:order-42\`.
Conversations.Update: Updates a group's \`name\`, \`description\` or \`settings\`. You must be an owner or admin. An update to \`settings\` replaces all of the following: \`history\` (\`from_join\` or \`all\`), \`send\` (\`all\` or \`admins\`), \`add\` (\`admins\` or \`all\`) and \`slowModeMs\`, the minimum interval between a member's messages. Owners can also set \`keepMs\`, the retention period after which messages are deleted for everyone. Set it to 0 to use the server's retention period. If \`keptByOperator\` is true, only the operator can change the retention period.
Conversations.Close: Permanently closes a group. You must be an owner. The group's messages remain readable.
Conversations.ListMembers: Lists the members of a conversation.
Conversations.SearchMembers: Finds the members whose names match \`query\` as in \`Users.Search\`, ordered by name after an exact username. Without a query, lists the members by role and then by name. Members whose profiles you cannot read are omitted.
Conversations.ResolveMentions: Finds the member whom each \`@\` in a draft names: the longest username or display name that the text starts with, ignoring case. Access and errors are those of \`Conversations.SearchMembers\`. Never pass the text of an encrypted message.
Conversations.AddMembers: Adds users to a group. \`role\` is optional. Adding an existing member is not an error. You can add up to about 7,500 users in one request.
Conversations.UpdateMember: Sets a member's role to \`member\`, \`admin\` or \`owner\`. You must be an owner. To transfer ownership, make the other user an owner and then make yourself an admin. A guest's role cannot be changed.
Conversations.RemoveMember: Removes a member from a group. To leave the group, pass \`me\` as the user ID.
Conversations.SetMyState: Updates your own settings for a conversation on all your devices: \`notify\` (\`all\`, \`mentions\` or \`none\`), \`muteUntilMs\`, \`pinned\`, \`archived\` and \`markedUnread\`.
Conversations.CreateInvite: Creates a group invitation. The code can also be shared as a web client link: \`https://…/join/<code>\`. Anyone who can add members can create an invitation. You can limit it with \`usesMax\`, \`expireTimeMs\` and \`targetUserId\` (the only user who may accept it). \`requestId\` is a UUID that you generate. Retrying with the same UUID returns the same invitation. It admits guests only if you set \`accountsOnly\` to false.
Conversations.ListInvites: Lists a group's invitations, newest first. Owners and admins see all invitations, and other members see only their own.
Conversations.RevokeInvite: Revokes an invitation and removes the guests who joined with it.
Conversations.GetInvite: Returns a preview of the group for an invitation code. The call requires no token and is limited to 20 requests per minute per IP address.
Conversations.AcceptInvite: Joins the group with an invitation code. The call also succeeds if you are already a member.
Keys.Put: Publishes the keys that other users need to encrypt messages for you, and marks this device as able to read encrypted messages. In the response, \`packages\` is the number of remaining key packages.
Keys.Get: Returns the public keys of up to 200 users, or your own by default. Users without keys are omitted. \`ready\` is true if a new conversation can be encrypted: the user is not a bot, and every device they have used in the last 30 days can read encrypted messages or can be linked.
Keys.Claim: Claims one key package for each of up to 200 users. Each package is issued only once, except for an account's last-resort package, which is reused when no others remain.
Keys.PutVault: Writes an entry to your vault, which is shared by your devices and encrypted on the client. Set \`version\` to the version that you are replacing, or omit it for a new entry. To delete the entry, leave \`sealed\` empty.
Keys.GetVault: Returns entries from your vault, sorted by name. Pass up to 50 \`names\`, or a \`prefix\` to get all entries whose names start with it.
Notifications.GetSettings: Returns your notification settings. For a single conversation, see \`Conversations.SetMyState\`.
Notifications.UpdateSettings: Changes the fields that are present. Your other devices receive a \`hint\` frame with the topic \`notifications\`.
Notifications.ListActivity: Lists up to 200 mentions, keyword matches, replies in threads that you follow and reactions to your messages, newest first. It covers the last 14 days, within the newest 1,000 rows of your 50 most recently active conversations, and unread mentions and replies of any age, which a full list keeps first. For end-to-end encrypted messages, it lists only thread replies and the mentions that their senders list.
Notify.Send: Sends a push notification from a service. The call requires a service token with the \`notify\` scope. \`data\` is passed to the app.
Sync.ListConversations: Lists your conversations, most recently changed first. Request pages until \`nextPageToken\` is absent, and then save \`syncToken\`. With \`messages=5\`, each of the first five conversations includes its five newest messages in \`recent\`.
Sync.SyncConversation: Returns the changes in a conversation after a cursor. Without a cursor, it starts at the first message that you can read. \`limit\` sets how many of the newest messages are returned (default 50). Later pages contain only additional \`changed\` messages. For groups, the response also includes \`members\` and the receipt \`counts\` for your own messages.
Sync.GetAccountSummary: Summarizes the data that \`hint\` frames announce. After a reconnect, compare the response with your copies, and load only those that differ.
Session.Open: Starts a session whose frames are fetched with Poll.
Session.Poll: Waits for frames. A new Poll ends any earlier one.
Session.Submit: Submits frames, and returns once every frame that has an ID has received its reply.
Session.Stream: Starts a session whose frames are delivered in this stream. The first frame is \`ready\`, which contains the connectionId that Submit requires.
Session.Connect: Streams the same frames as a WebSocket, in both directions. The first frame is \`hello\`, and replies are sent in the stream.
Presence.Get: Returns the presence of up to 200 users. To include a group's members, list the group in \`conversations\`. Users whose presence you cannot see are omitted. For your own account, the response contains the status that you set.
Presence.Set: Sets the status that others see while you are connected: \`online\`, \`away\`, \`busy\` or \`invisible\`.
Auth.SignUp: Creates an account and signs the user in. \`displayName\`, \`device\` and \`inviteCode\` are optional. Repeating the call with the same password signs in to the existing account.
Auth.LogIn: Signs in with a username and password. If you omit \`device.deviceId\`, the server creates a new device.
Auth.CreateGuest: Joins a group as a guest, without an account, using an invitation code. A guest can read and send messages only in that group. Other calls fail with \`SCOPE_REQUIRED\`. \`requestId\` must be a secret UUID, because repeating the call returns the same guest until that guest is signed out (\`SESSION_REVOKED\`). A guest's access ends when the guest is removed or the invitation is revoked.
Auth.Refresh: Exchanges a refresh token for new tokens.
Auth.ExchangeToken: Exchanges a JWT that your application signed for Parley's tokens. The JWT needs \`iss\`, \`aud\`, \`exp\`, an \`iat\` within the last 7 days, and your ID for the user as \`sub\`. If the user does not exist, Parley creates one from the \`name\` and \`picture\` claims. The response has no refresh token, so exchange a valid JWT again before the access token expires. Requires an application's \`jwt\` settings, or \`PARLEY_APP_JWT_ISSUER\` for the built-in application.
Auth.CheckSession: Reports whether a device must remove the data that it stored for a user. The call needs no token, because a revoked or erased user cannot get one.
Auth.ChangePassword: Changes your password, revokes all your other sessions and returns new tokens. The call is safe to retry. If your account has 2FA, it requires a recent sign-in or \`SignIn.Confirm\`.
Auth.ListSessions: Lists your active sessions.
Auth.RevokeSession: Revokes one of your sessions. Pass a session ID or \`current\`.
Users.Get: Returns a user by ID, or your own account for \`me\`. \`privacy\` is returned only for your own account, and \`lastSeenTimeMs\` only if the user allows it.
Users.Search: Returns up to 50 matching users. A user matches if each word in \`query\` is a prefix of a word in their name, ignoring case and accents, or if the whole query is a prefix of their username. An empty query lists all users if there are 50 or fewer. To fetch up to 200 users by ID, pass \`ids\` instead: \`GET /v1/users?ids=usr_ana&ids=usr_bob\`.
Users.UpdateMe: Updates your \`username\`, \`displayName\`, \`title\`, \`pictureUrl\`, \`timeZone\`, \`timeZoneHidden\`, status or \`privacy\`. In \`privacy\`, \`reads\` is \`all\` or \`none\`, and \`lastSeen\` is \`all\`, \`contacts\` or \`none\`. A status has a \`statusText\`, a \`statusEmoji\` and a future \`statusExpireTimeMs\`. If you change the text without naming either of the other two fields, it replaces the whole status.
Users.DeleteMe: Permanently erases your account. Other users then see \`Deleted user\`, with \`kind\` set to \`deleted\`. Set \`messages\` to \`keep\` to keep your messages, or to \`delete\` to delete them for everyone. Requires a recent sign-in or \`SignIn.Confirm\`.
Users.SetContact: Sets a user's contact state to \`friend\`, \`blocked\` or \`none\`. No other user is notified. Friends can see your last-seen time if \`privacy.lastSeen\` is \`contacts\`. If one user blocks another, neither can message the other.
Users.ListContacts: Returns a paginated list of your friends and blocked users. The last page has a \`syncToken\`. Pass it as \`since\` to get only later changes. Removed contacts are then listed with the state \`none\`. If \`whole\` is true, the result is the full list and replaces your local copy.
Users.GetPermissions: Returns what your application's policy grants you, so that a client can hide the rest. The response is empty if no policy applies to you. Your devices receive a \`hint\` frame with the topic \`permissions\` when the policy or your role may have changed.
Reports.Create: Reports a user (\`userId\`), or up to 10 messages from one user (\`conversationId\`, \`sequences\`), to the server's admins. The report contains the current version of each message. No one else is notified. Retrying with the same \`requestId\` returns the same report.
Devices.List: Lists your devices.
Devices.Update: Updates a device's \`name\`, \`platform\` or push registration (\`push\`). The push \`token\` is never returned.
Devices.Remove: Signs a device out and removes it.
Devices.TestPush: Sends a test notification to one of your devices and returns the push service's response within 15 seconds.
SignIn.BeginProvider: Starts single sign-on (SSO) with OpenID Connect. Save \`ticket\` and open \`url\` in a browser. The identity provider redirects the user to \`returnUrl\`, which must be registered with the provider. Then call \`SignIn.Continue\`.
SignIn.BeginPasskey: Starts a passkey sign-in, which needs no username or password. Pass \`options\` (WebAuthn JSON) to the browser, and send the browser's response to \`SignIn.Continue\` as \`passkey\`.
SignIn.CheckInvite: Checks the code in a sign-up link or an imported user's link, without using it up.
SignIn.Continue: Completes the next step of a sign-in. A \`ticket\` is single-use, expires after 15 minutes and allows five attempts.
SignIn.ForgotPassword: Emails a password reset link, if the account has an email address. \`account\` is a username or an email address. The response is immediate and does not reveal whether the account exists.
SignIn.CheckResetLink: Checks a password reset link, without using it up. \`ticket\` is the part of the link after the \`#\`.
SignIn.ResetPassword: Sets a new password, revokes all of the account's sessions and signs the user in. \`ticket\` is the part of the reset link after the \`#\`.
SignIn.GetOwn: Returns your account's sign-in methods.
SignIn.BeginConfirmation: Starts a confirmation by passkey or SSO. For \`passkey\`, pass \`options\` to the browser. For \`provider\`, open \`url\`, which redirects the user to \`returnUrl\`. Then call \`SignIn.Confirm\`.
SignIn.Confirm: Confirms your identity after \`STEP_UP_REQUIRED\`. This session can then run sensitive actions for 15 minutes, and its tokens do not change. \`SignIn.GetOwn\` lists your methods.
SignIn.SetEmail: Sends a verification code to an email address. Call \`SignIn.ConfirmEmail\` to add the address to your account. To remove the current address, leave \`email\` empty. Requires a recent sign-in or \`SignIn.Confirm\`.
SignIn.ConfirmEmail: Confirms an email address with the verification code.
SignIn.BeginFactor: Starts setting up a two-factor authentication (2FA) method. For \`totp\`, enter \`secret\` in an authenticator app or scan \`uri\` as a QR code. For \`passkey\`, pass \`options\` to the browser. Requires a recent sign-in or \`SignIn.Confirm\`.
SignIn.AddFactor: Finishes setting up a 2FA method. Send the authenticator app's first \`code\`, or the browser's response as \`passkey\`. Adding the first method returns ten single-use recovery codes.
SignIn.RemoveFactor: Removes a 2FA method. Removing the last method also deletes the recovery codes. Requires a recent sign-in or \`SignIn.Confirm\`.
SignIn.RenewRecoveryCodes: Replaces all your recovery codes with new ones. Requires a recent sign-in or \`SignIn.Confirm\`.
UserGroups.List: Lists user groups, ordered by handle. A server has at most 500. The list is empty for application users.
Topics.List: Lists the event topics. The call requires a service token with the \`events:read\` scope.
Topics.Read: Returns the events after the last commit of \`group\`, a consumer group name that you choose.
Topics.Subscribe: Streams events as they occur. An empty response is sent every 20 s as a keepalive.
Topics.Commit: Marks all events up to \`position\` as processed, so that they are not delivered again.
Topics.Renew: Reports that a member is making progress with its events, so that it keeps its share without a commit.
POST /signup: Access and refresh tokens
POST /login: Access and refresh tokens
POST /refresh-token: Access and refresh tokens
GET /search-messages: Matches with snippets, newest first, and whether they are incomplete
POST /search-messages: Matches with snippets, newest first, and whether they are incomplete
POST /messages: The message ID and status
POST /send-message: The message ID and status
POST /media: The media_id, and an upload_url if the request has no file
POST /upload: The media_id, and an upload_url if the request has no file
GET /media/{media_id}: A redirect to the file
GET /download: A redirect to the file
GET /media: Your files
GET /messages: The conversation's messages, or all unread messages if you specify no conversation
GET /get-chat-history: The conversation's messages, or all unread messages if you specify no conversation
GET /get-messages: Your undelivered messages
GET /conversations: Conversations, newest \`last_message_at\` first
GET /users: Matching users or, without a filter, all users if there are 50 or fewer
GET /groups: Your groups
GET /group-members: The group's members
POST /create-group: The group
POST /add-member: The member
POST /remove-member: The member
POST /update-status: The new status (omitted fields are unchanged)
GET /get-status: The status
Content: Exactly one field is set.
Content.created: Generated by the server. Rejected if a client sends it.
TextMessage.replyTo: The sequence of the message being replied to, or 0 if none.
TextMessage.forwardOf: The message this was forwarded from.
TextMessage.fallback: The text to display in clients that do not support this kind of message. At most 500 code points.
TextMessage.expireAfterMs: The message is deleted for everyone this long after timeMs. 0 means never.
TextMessage.silent: If true, the message does not count as unread and triggers no notification.
TextMessage.origin: The origin of an imported message. Only services with the \`import\` scope can set it. Such messages are silent.
TextMessage.buttons: Up to 10 rows of buttons shown below a text. Only bots and the system can set this field.
TextMessage.event: Generated by the server and rejected if a client sends it. It appears in a bot's notes to self, with its text in \`text\`.
TextMessage.threadRoot: The sequence of the message whose thread this message replies in, or 0 if none. An edit cannot change it.
TextMessage.threadBroadcast: If true, a thread reply also appears in the conversation's main timeline.
TextMessage.poll: The text must contain the question and every option. A poll cannot be edited, or added by an edit.
TextMessage.forwardUserId: For a forwarded message, the user who wrote the original. The server replaces your value, and sets the field only if the content matches an unencrypted original. An edit removes it. In an encrypted message, it is not verified.
Poll: A poll. A vote is a reaction with the option's number as a keycap emoji, so clients without polls can also vote.
Poll.question: At most 300 characters.
Poll.options: 2 to 10 options of at most 100 characters.
Poll.multiple: If true, a user can vote for several options.
Origin.sender: The original author, if one account represents several people. Otherwise empty. At most 100 code points.
LinkCard: A preview of a page that the text links to, captured when the message was written. Recipients never contact the site.
LinkCard.url: An http or https URL.
LinkCard.picture: The preview image, stored like any other attachment.
ButtonRow.buttons: At most 5.
Button.id: The ID sent to the bot when a user presses the button. It has at most 64 characters and must be unique within the message.
Button.label: The button's text. At most 50 code points.
BotEvent: A user interaction with a bot other than a message.
BotEvent.kind: \`press\` or \`command\`.
BotEvent.userId: The user and the conversation.
BotEvent.sequence: For a button press, the message and the button.
Text.body: Verbatim UTF-8, at most 8,000 code points.
Entity.type: Inline types: bold, italic, strike, code, pre, link, mention, mention_group, mention_all, mention_here, channel. Types that span whole lines: quote, bullet, number. Their prefixes (\`> \`, \`- \`, \`1. \`) stay in the body for clients that do not support them. The types card, card_red, card_yellow, card_green, card_blue and card_purple show whole lines beside a colored bar.
Entity.offset: The offset in UTF-16 code units from the start of the body. It never splits a surrogate pair.
Entity.conversationId: For \`channel\`, the channel that the text links to.
Entity.language: For \`pre\`, the programming language: up to 32 characters from \`a-z 0-9 # + . _ -\`.
Entity.userGroupId: For \`mention_group\`, the user group.
Entity.userIds: For \`mention_group\`, the users whom it mentions. The server replaces your value with the group's members at the time of sending. In an encrypted message, the sender's client sets it.
Attachment.preview: A tiny preview image (at most 4 KiB).
Attachment.key: The key that decrypts a file encrypted by the sender. Empty if the file is not encrypted.
Attachment.digest: For an encrypted file, the \`sha256\` that its Media must have.
Attachment.mimeType: The file type as declared by the sender.
Attachment.waveform: For a voice message, up to 100 volume samples from 0 to 255, spread over its duration.
Attachment.thumbnail: A small rendition of a photo, made by the sender, to show until the photo is opened.
Thumbnail: A separate file that belongs to the same message as its attachment. It is encrypted, with its own key, exactly when the attachment is.
Thumbnail.mimeType: \`image/jpeg\`, \`image/png\` or \`image/webp\`.
Thumbnail.sizeBytes: The size before encryption, at most 256 KiB.
Custom.schema: A reverse DNS name and version, such as com.example.poll/1.
Custom.data: At most 16 KiB. The server does not interpret it.
Target: Identifies a message by its sequence or, if it is still unsent, by its number in the caller's outbox. Exactly one field is set.
Edit.message: The complete replacement message.
Edit.ifUnedited: Fails with EDIT_WINDOW_PASSED if the message already has an edit. Readers never receive this field.
Reaction.op: \`add\` or \`remove\`.
Pin.op: \`add\` or \`remove\`.
Sealed: End-to-end encrypted data that the server cannot read: either a Content as JSON or an update to the group's keys. See clients/sdk/src/e2ee/README.md for the formats.
Sealed.scheme: \`parley.mls\`.
Sealed.version: The scheme version, currently 1.
Sealed.mlsEpoch: For \`app\`, the sequence of the commit whose secret encrypted the message. For \`commit\`, the latest row that changed the conversation's keys or members, or 0 if there is none.
Sealed.kind: \`app\` or \`commit\`.
Sealed.ciphertext: For a commit, an MLSMessage: either the commit as a PublicMessage, or the Welcome of a group that is being restarted.
Sealed.countable: True if this counts as a message for other members.
Sealed.welcome: For a commit that adds users, the MLSMessage that admits them.
Sealed.previous: For a commit, the previous commit. 0 restarts the group.
Sealed.expireAfterMs: The message is deleted for everyone this long after timeMs. 0 means never.
Sealed.mediaIds: The files that the message references, including thumbnails, so that they are retained as long as the message is.
Sealed.threadRoot: A copy of the encrypted message's \`threadRoot\`, which the server needs to count and list replies.
Sealed.threadBroadcast: A copy of the encrypted message's \`threadBroadcast\`.
Sealed.mentionUserIds: The members whom a countable message mentions by name or through a user group, so that the server can notify them. Set this field and \`mentionAll\` only if \`features\` includes \`encryptedMentions\`. Clients never receive them.
Sealed.mentionAll: True if a countable message mentions \`@channel\`.
Created: Row 1 of a group.
MemberChange.change: \`added\`, \`joined\`, \`left\`, \`removed\` or \`role\`.
Update.fields: The names of the changed fields, in lowerCamelCase. The new values are in the conversation.
Update.messageTimerMs: The new message timer, if \`fields\` lists it. 0 turns the timer off.
Update.channel: Whether the group is now a channel, if \`fields\` lists it.
Update.archived: Whether the group is now archived, if \`fields\` lists it.
Update.topic: The new topic, if \`fields\` lists it.
Trim.deleted: If true, the rows remain as deleted messages. Otherwise they are removed, and the history starts after them.
ReasonRule: A stable error reason and the properties derived from it.
ReasonRule.reason: The name in SCREAMING_SNAKE_CASE. It is never renamed or reused.
ReasonRule.code: One of the 16 Connect/gRPC codes, in lower_snake_case.
ReasonRule.http: HTTP status.
ReasonRule.retry: How the client should react: \`never\`, \`fix\`, \`sign_in\`, \`wait\`, \`backoff\` or \`reread\`.
ReasonRule.close: The WebSocket close code if this error closes a connection, or 0 if it never does.
ReasonRule.doc: A short description of what the error means and what to do.
HttpRule: An HTTP route such as \`GET /v1/users/{userId}\`. Path parameters are field names in braces.
HttpRule.status: The HTTP status on success. 0 means 200.
User.kind: \`person\`, \`bot\`, \`guest\`, \`service\` or \`deleted\`. A deleted account no longer exists, but its messages may remain.
User.privacy: Returned only for the caller's own account.
User.quietHours: Returned only for the caller's own account.
User.commands: Set only for bots.
User.role: Returned only for the caller's own account. The \`admin\` role allows the user to administer the server (admin.v1).
User.custom: Data that an application set through the server-side API.
User.externalId: The application's own ID for the user. Set only for the users of a named application.
User.disabled: True while the account is disabled. The user cannot sign in, and so does not read new messages.
User.title: A job title, on one line.
User.timeZone: An IANA time zone name, such as Europe/Berlin. Returned to the users who may see \`lastSeenTimeMs\`, unless \`timeZoneHidden\` is true.
User.timeZoneHidden: If true, other users do not see \`timeZone\`. Returned only for the caller's own account.
User.statusEmoji: One emoji, or the name of a custom emoji between colons.
User.statusExpireTimeMs: The time when \`statusText\` and \`statusEmoji\` are cleared. Absent if the status does not expire.
User.unclaimed: True for an imported account that its user has not claimed yet. Returned only when you get a single user.
BotCommand: A bot command, which users invoke by typing \`/name\` followed by any arguments.
BotCommand.name: 1 to 32 characters from a-z 0-9 _ -
BotCommand.description: A one-line description of the command.
BotCommand.hidden: If true, the command is sent only to the bot and is not posted as a message.
QuietHours: The hours during which notifications are silent.
QuietHours.from: The start and end times, such as 22:00 and 07:00.
QuietHours.timeZone: For example, Europe/Berlin.
QuietDay: The quiet hours of one weekday.
QuietDay.weekday: 1 for Monday to 7 for Sunday.
QuietDay.from: The start and end times. If \`to\` is earlier than \`from\`, the hours end on the next day. 00:00 to 24:00 is the whole day, which continues into the next morning if the next day has overnight hours.
Privacy.reads: \`all\` or \`none\`.
Privacy.lastSeen: \`all\`, \`contacts\` or \`none\`.
Contact: A user's private contact entry for another user. Only its owner can see it.
Contact.state: \`none\`, \`friend\` or \`blocked\`.
Device.push: Absent if the device does not receive push notifications.
DevicePush: The destination of a device's push notifications.
DevicePush.provider: \`apns\`, \`fcm\`, \`webpush\` or \`unified\`.
DevicePush.token: The token that the platform issued to the app. For \`webpush\` and \`unified\`, this is the subscription as JSON. It is never returned.
DevicePush.preview: How much a notification shows: \`full\`, \`sender\` or \`none\`.
Session: A sign-in session on one device.
Session.current: True if this is the caller's session.
Tokens.externalId: The application's own ID for the user. Set only by IssueTokens and ExchangeToken. The SDK compares it with the page's user.
ConversationSettings.history: \`from_join\` or \`all\`.
ConversationSettings.send: \`all\` or \`admins\`.
ConversationSettings.add: \`admins\` or \`all\`.
Conversation.kind: \`direct\` or \`group\`.
Conversation.encryption: \`none\` or \`mls\`.
Conversation.head: The sequence of the latest row.
Conversation.messageCount: The number of countable rows so far.
Conversation.peerUserId: In a direct conversation, the other user. In notes to self, the caller.
Conversation.peerDeliveredThrough: In a direct conversation, the other user's markers.
Conversation.description: The description of a group.
Conversation.mlsEpoch: With \`mls\` encryption, the latest row that changed keys or members. The next commit uses this as its mlsEpoch.
Conversation.mlsCommit: With \`mls\` encryption, the latest commit. If it is less than mlsEpoch, the membership has changed since, and only a commit is accepted.
Conversation.keepMs: The conversation's message retention period. 0 means the server-wide default.
Conversation.keptByOperator: True if the operator set the retention period, in which case owners cannot change it.
Conversation.encryptedFrom: With \`mls\` encryption, the row that turned on encryption. Earlier rows are not encrypted. 0 if the conversation was encrypted from the start.
Conversation.custom: Data that an application set through the server-side API.
Conversation.channel: True if the group is a channel, which every member of the server can find, preview and join.
Conversation.topic: The group's current topic, shown in its header.
Conversation.archived: True if the group is read-only for everyone until it is unarchived. \`me.archived\` is a separate, personal setting.
Conversation.messageTimerMs: New messages disappear this long after they are sent. 0 means never. Outside threads, a silent encrypted message expires only if its sender applies the timer, as the SDK does.
Conversation.key: The key that a named application gave the group. The built-in application's keys are not shown to members.
Conversation.type: \`direct\` (also for a group DM), \`group\`, or the type that an application gave the group. It never changes.
Conversation.lockedProperties: The fields that only the application's backend can change, such as \`name\` or \`pins\`.
Conversation.groupDm: True if the group is a DM between three or more users. It notifies like a DM and can never become a channel.
Conversation.membersCanPin: True if a channel's members can pin and unpin messages. On in a new channel. Guests never can, and neither can members while \`settings.send\` is \`admins\`.
Conversation.membersCanSetTopic: True if a channel's members can set its topic, with the same default and exceptions as \`membersCanPin\`.
Conversation.memberUserIds: In a group DM, up to nine current members. Build its title from their names, because \`name\` is never updated. Also set in an unencrypted group that a backend created, while it has two members and no name.
Conversation.removedUserIds: In a group DM, up to nine users who were removed or whose accounts were deleted. Keep the deleted users in its title.
Me.role: \`member\`, \`owner\`, \`admin\` or \`guest\`. Empty if the user is not a member.
Me.historyFrom: The first sequence that the user can read.
Me.notify: \`all\`, \`mentions\` or \`none\`.
Me.clearedThrough: The history up to this sequence is cleared for this user only.
Me.hidden: Individual messages that are hidden for this user only.
Me.notifyOverride: If true, the level \`all\` overrides the account's default level. Otherwise \`all\` means that the default applies. With another level, this field records that \`all\` returns when that level ends. It is always written together with \`notify\`.
Invite: An invite link to a group. It opens at \`/join/<code>\` in the server's web client.
Invite.targetUserId: The only user who can accept the invite. If empty, anyone with the code can accept it.
Invite.usesMax: 0 means unlimited.
Invite.expireTimeMs: 0 if the invite never expires.
Invite.guestCount: The number of guests who joined through this invite and are still members. They are removed when it is revoked.
Invite.accountsOnly: True if the invite does not admit guests now, because of its creator's choice or another rule for guests.
Invite.signupLink: \`active\` if the invite is part of a sign-up link, or \`revoked\` if that link was revoked, so that the invite admits nobody. Otherwise, or during a database outage, it is empty. Only \`ListInvites\` sets it.
Row: A sequenced record, as originally appended.
Row.body: Absent if the row is redacted or is a stub on the sending connection.
Message: The current state of a row after edits and deletes.
Message.content: The content including edits. Absent if the message is deleted.
Message.editTimeMs: 0 whenever \`editCount\` is 0.
Message.editCount: 0 if the only edit added a link preview within a minute and changed nothing else.
Message.changeSequence: The sequence of the last row that changed the message, or its own sequence if it is unchanged.
Message.thread: Set if the message has thread replies, or if the caller follows its thread.
Message.threadRoot: Set on a deleted reply that appeared only in its thread, because the content that named the root is gone.
Message.expired: Set with \`deleted\` if the message's expiry or retention removed it. Do not show a placeholder for such a message.
Thread: A summary of the replies to a message, and the caller's own state in the thread.
Thread.replyCount: The number of replies that are not deleted.
Thread.lastSequence: The sequence and time of the latest reply.
Thread.participantUserIds: Up to five users who replied, most recent first.
Thread.readThrough: The sequence through which the caller has read the replies.
Thread.unreadCount: The number of replies from other users after readThrough. 0 unless the caller follows the thread.
Receipt.deliveredTimeMs: When the delivery marker last moved.
Receipt.readTimeMs: When the read marker last moved.
Receipt.messageDeliveredTimeMs: When the user received the requested message. Only \`Messages.ListReceipts\` sets this, if the time is known.
Receipt.messageReadTimeMs: When the user read the requested message. Only \`Messages.ListReceipts\` sets this, if the time is known.
ReceiptCounts.of: The number of recipients.
Media: An uploaded file.
Media.kind: \`image\`, \`video\`, \`audio\` or \`file\`.
Media.sha256: The hash of the concatenated SHA-256 hashes of all parts.
Media.encrypted: True if the client encrypted the file. The key is in the message.
Media.state: \`uploading\`, \`processing\`, \`ready\` or \`failed\`.
Media.receivedParts: During the upload, the numbers of the parts received so far.
Media.url: The download URL. Anyone who has it can use it until urlExpireTimeMs. A URL without a host is relative to this server.
Media.plaintextUrl: Like \`url\`, but returns the decrypted file. Only the server-side API's GetFile sets it. Empty if the message is end-to-end encrypted or its key is wrong.
Rendition: A smaller version of the file, generated by the server.
Rendition.name: \`thumbnail\`, \`poster\`, \`360p\`, \`720p\` or \`waveform\`.
SendRequest.to: A conversation ID, or direct:usr_….
SendRequest.outboxId: The random UUID of a local outbox database. Empty for callers that have no outbox.
SendRequest.clientSeq: A counter that increases with each send from this outbox to this conversation. Gaps are allowed.
SendRequest.after: The preceding send in the pipeline, or 0 if this is the outbox's first send in this conversation.
SendRequest.clientMessageId: A UUID that the sender assigns to the message. It is visible to everyone.
SendRequest.knownSequence: The conversation's latest sequence when the message was queued. If the conversation has since been deleted and created again, the send fails with \`CONVERSATION_UNKNOWN\`.
Commit: The response to a send, returned once the message is durable on a quorum.
Commit.queued: The number of recipients who are not currently connected.
Commit.replayed: True if the send had already been accepted and this is the original response.
ListMessagesRequest: Set at most one of before, after, around, atTimeMs and sequence. If none is set, the newest messages are returned. An \`after\` of 0 starts at the first message, but is ignored if another position is set. A \`before\` of 0 is also ignored.
ListMessagesRequest.limit: From 1 to 200. Defaults to 50.
ListMessagesRequest.samples: The number of (sequence, time) pairs to sample across the whole readable range, from 0 to 64.
ListMessagesRequest.sequence: Returns only the message with this sequence number. A member gets an MLS commit this way even if clearing the history or retention has removed it from the pages.
ListMessagesRequest.omitThreadReplies: Omits the replies that appear only in a thread whose root you can read. The page can then be empty and \`cut\`, so continue from \`coveredFrom\` or \`coveredThrough\`. Has no effect with \`sequence\`.
ListMessagesRequest.notBefore: With \`omitThreadReplies\`, excludes the messages before this sequence number, such as those that you already have.
ListMessagesResponse.messages: Oldest first.
ListMessagesResponse.asOf: The latest sequence number at the time of the read.
ListMessagesResponse.first: The first sequence number that the caller can read.
ListMessagesResponse.cut: True if fewer messages than requested were returned because of the page's size, many skipped rows or an unavailable archive. The next page starts where this one ends.
ListMessagesResponse.coveredFrom: With \`omitThreadReplies\`, the first sequence number of the range that the page covers.
ListMessagesResponse.coveredThrough: With \`omitThreadReplies\`, the last sequence number of the range that the page covers.
ListMessagesResponse.oldestOmittedRoot: The oldest root of an omitted reply, or 0 if the page omits none. If \`first\` later passes this root, the main timeline includes its replies.
SearchMessagesRequest.query: Words, partial words and exact phrases in double quotes. A message must match all of them. May be empty if a filter is set.
SearchMessagesRequest.conversationId: If empty, all of your conversations are searched.
SearchMessagesRequest.kind: One of: file, link, media. If empty, all kinds match.
SearchMessagesRequest.untilTimeMs: Defaults to the current time.
SearchMessagesRequest.order: One of: newest, best. If set to best, the response is a single page with the best matches among the newest few thousand candidate messages.
SearchMessagesRequest.pageSize: From 1 to 100. Defaults to 20.
SearchMessagesRequest.includeChannels: Also searches the channels that you can preview but have not joined. Has no effect for application users.
SearchMessagesResponse.hits: Newest first across all pages. A page may have fewer hits than requested, or none, even if more exist.
SearchMessagesResponse.truncated: With the order \`best\`, which has one page, true if more messages may match. Use \`newest\` to page through them all.
SearchMessagesResponse.incomplete: True if this page could not search some messages, usually because they are not indexed yet. Further pages do not make up for it. Search again later, or in one conversation.
SearchHit.snippet: The text around the first match.
SearchHit.media: The message's photos and videos, without previews. Set only in a search for the kind \`media\`.
SearchHit.channelName: Set only if the message is in a channel that you have not joined. Open it with \`Channels.Preview\`.
SearchHit.expireTimeMs: When the message disappears, or 0 if it has no expiry.
SearchHit.attachments: The message's attachments, without previews. Not set in a search for the kind \`media\`.
SearchHit.captionLength: If the message has attachments, the length of its own text in \`snippet\`, in UTF-16 code units. File names follow.
SearchHit.custom: Set only for a call's message or a reminder, so that a client can translate it.
Highlight: A match, as a range of the snippet in UTF-16 code units.
ListRowsResponse.cursor: Pass the cursor to the next call until its sequence reaches \`head\`. A page holds at most 512 KiB, so a short page is not always the last.
ListReactionsRequest.emoji: Returns only users who reacted with this emoji. If empty, returns all users who reacted.
SendTypingRequest.clientMessageId: The UUID of the message that will replace the preview. Required with \`markdown\`, \`threadRoot\` or \`replyTo\`.
SendTypingRequest.markdown: The whole text so far, of up to 8,000 code points.
SendTypingRequest.threadRoot: The sequence of the thread's root, if the message will be a thread reply.
SendTypingRequest.state: One of: typing, stopped. Defaults to typing.
SendTypingRequest.replyTo: The sequence of the message that the message will quote.
SendTypingResponse.stopRequested: True if a reader requested a stop. Send the text that you have as the message.
SendTypingResponse.textHidden: True if readers cannot see the text at the moment. Continue to send updates.
SendTypingResponse.intervalMs: How long to wait before the next update.
SendTypingResponse.alreadySent: True if the message is already stored, so readers see no preview.
StopPreviewRequest.userId: The \`userId\` of the preview's \`typing\` frame.
ServerItemError: The reason why one item of a batch failed.
ServerItemResult.error: Absent if the item succeeded.
ServerUser.id: Your application's ID for the user.
ServerUser.userId: Parley's ID for the user, which clients see.
ServerUser.etag: The user's version. Pass it as \`ifMatch\` to make a write conditional.
ServerUser.role: The role that your permission policy refers to. Empty for a workspace account.
ServerUser.statusText: The status that the user shows to others. Empty for a workspace account.
ServerApplication.number: Part of the Parley ID of each of the application's users. 0 for the built-in application.
ServerApplication.confined: Whether the policy and the boundary apply. False only for the built-in application, until it is tightened.
ServerApplication.staff: The workspace accounts that you can add to conversations, as \`parley:usr_…\`. The operator admits them.
ServerApplication.requestsPerMinute: The limit for the application's tokens and, separately, its users, or 0 for none. The operator sets it.
ServerApplication.warnings: Describes settings that are valid but unsafe or ineffective.
ServerPolicy: An action that needs a permission is denied unless a grant allows it.
ServerPolicy.grants: At most 100.
ServerGrant.role: A user's role, or \`*\` for every role. Required.
ServerGrant.conversationType: \`direct\`, \`group\`, one of your own types, or \`*\` for every type. Required.
ServerGrant.permissions: Permission names, such as \`start_dms\` or \`upload\`.
ServerJwtSettings: Set exactly one of \`jwksUrl\`, \`key\` and \`secret\`.
ServerJwtSettings.issuer: The required \`iss\` claim.
ServerJwtSettings.audience: The required \`aud\` claim.
ServerJwtSettings.jwksUrl: The URL of the provider's public keys.
ServerJwtSettings.key: A public key in PEM format.
ServerJwtSettings.secret: A shared secret, which is never returned. If you omit \`jwksUrl\`, \`key\` and \`secret\`, the stored secret is kept.
ServerJwtSettings.claims: Required claims, such as \`aal=aal2\`, separated by commas.
ServerJwtSettings.allowAnonymous: Accepts the provider's anonymous and machine tokens.
ServerJwtSettings.existingUsersOnly: Rejects users whom your backend has not created.
ServerSendHookSettings.secret: The signing secret: \`whsec_\` and at least 24 random bytes in base64. It is never returned. If you omit it and do not change \`url\`, the stored secret is kept.
ServerSendHookSettings.timeoutMs: From 50 to 5,000. The default is 1,000.
ServerSendHookSettings.onFailure: \`reject\` (the default) or \`allow\`. Applies if the hook fails or does not respond in time.
ServerDisabledFeatures: A feature is on unless a rule turns it off.
ServerDisabledFeatures.rules: At most 100.
ServerFeatureRule.role: A user's role, or \`*\` for every role. Required.
ServerFeatureRule.conversationType: \`direct\`, \`group\`, one of your own types, or \`*\` for every type. Required.
ServerFeatureRule.features: Any of \`edit\`, \`delete\`, \`reactions\`, \`threads\`, \`polls\`, \`pins\` and \`voice\`.
ServerApnsSettings.topic: The app's bundle ID.
ServerApnsSettings.key: The text of the .p8 file, which is never returned. If you omit it and do not change \`keyId\`, the stored key is kept.
ServerApnsSettings.sandbox: Sends to development builds instead of TestFlight and App Store builds.
ServerFcmSettings.serviceAccount: The text of a service account's JSON key file, which is never returned. If you omit it and send the current \`projectId\`, the stored key is kept.
ServerFcmSettings.projectId: The server reads this field from the file.
ServerFcmSettings.clientEmail: The server reads this field from the file.
ServerTestPushCredentialsRequest.user: Sends a visible notification to this user's devices. If empty, the test notifies nobody, and cannot detect credentials for the wrong app or environment.
ServerTestPushCredentialsResponse.results: One for each device or, without \`user\`, for each provider.
ServerPushTestResult.provider: \`apns\` or \`fcm\`.
ServerPushTestResult.accepted: True if the push service accepted the notification or, without \`user\`, rejected only the placeholder device.
ServerPushTestResult.response: The push service's status and reason, or the reason there was no response.
ServerPushTestResult.problem: The cause of a failure, and how to fix it.
ServerUpdateApplicationRequest.policy: Replaces all grants.
ServerUpdateApplicationRequest.jwt: Replaces the JWT settings. An empty object removes them.
ServerUpdateApplicationRequest.sendHook: Replaces the send hook. An empty object removes it.
ServerUpdateApplicationRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the application has this \`etag\`.
ServerUpdateApplicationRequest.disabledFeatures: Replaces the rules that turn chat features off. An empty object removes them.
ServerUpdateApplicationRequest.apns: Replaces the credentials for iOS notifications. An empty object returns to the server's credentials.
ServerUpdateApplicationRequest.fcm: Replaces the credentials for Android notifications. An empty object returns to the server's credentials.
ServerUpsertUserRequest.id: Any string of 1 to 255 characters. IDs are compared exactly. To update a user by Parley's ID, write \`parley:usr_…\`.
ServerUpsertUserRequest.name: The display name, of at most 100 characters.
ServerUpsertUserRequest.avatarUrl: The http or https URL of the user's photo. An empty string removes it. Your clients receive it as \`pictureUrl\`, but Parley's own web client shows initials instead.
ServerUpsertUserRequest.custom: A JSON object of at most 5 KiB, which replaces the previous one. Other users can read it.
ServerUpsertUserRequest.disabled: A disabled user is signed out and cannot sign in or send. \`false\` also enables a user whom an admin disabled, so omit this field from routine upserts.
ServerUpsertUserRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the user exists and has this \`etag\`. \`*\` matches any version.
ServerUpsertUserRequest.role: The role that your permission policy refers to. A new user has the role \`user\`.
ServerUpsertUserRequest.customPatch: Changes part of \`custom\` atomically, as a JSON Merge Patch (RFC 7396): \`null\` removes a field. Do not also set \`custom\`.
ServerUpsertUserRequest.statusText: The status that the user shows to others. An empty string removes it.
ServerListUsersRequest.name: Matches if each word is the start of a word in the user's name, ignoring case and accents. At most 100 characters.
ServerListUsersRequest.custom: Up to five top-level fields of \`custom\`, each with the string, number or boolean that it must equal. An array matches if it contains the value.
ServerListUsersRequest.pageSize: 50 by default, and at most 200.
ServerListUsersResponse.nextPageToken: Empty on the last page. A call checks at most 5,000 candidates, so an earlier page can be short or empty.
ServerDeleteUserRequest.deleteMessages: Also erases the user's messages, in the background. Requires the \`moderate\` scope. By default, the messages are kept. Set it on the first call, because deletion frees the user's ID.
ServerDeleteUserRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the user exists and has this \`etag\`. \`*\` matches any version.
ServerBatchDeleteUsersRequest.deleteMessages: Also erases the users' messages, which are kept by default. Requires the \`moderate\` scope.
ServerIssueTokensRequest.device: Your name for the browser or app installation, of at most 255 characters. Requests with the same name share one device and session. A device has one connection at a time. An empty name is also a name, so set this field if a user can have more than one client. Above 50 devices, the user's least recently used device is signed out.
ServerIssueTokensRequest.refreshable: If true, the response includes a refresh token. The client can then stay signed in without your backend, until you call RevokeTokens.
ServerRevokeTokensRequest.device: The device to sign out, by your name for it or its \`deviceId\`. If empty, all devices are signed out. In both cases, the user's earlier JWTs can no longer be exchanged.
ServerConversation.key: Your application's key for the conversation.
ServerConversation.conversationId: Parley's ID for the conversation, which clients use.
ServerConversation.head: The sequence of the latest row.
ServerConversation.updateTimeMs: The time of the last activity, which is the latest row.
ServerConversation.etag: The version of the fields that UpsertConversation sets. Pass it as \`ifMatch\` to make a write conditional.
ServerConversation.kind: \`direct\` or \`group\`.
ServerConversation.type: The type that your application gave the group. By default, it equals \`kind\`.
ServerConversation.archived: True if members cannot send to the group or change it.
ServerConversation.messageTimerMs: New messages disappear this long after they are sent. 0 means never.
ServerConversation.keepMs: The message retention period. 0 means the server-wide default.
ServerConversation.pins: The sequences of the pinned messages.
ServerConversation.encryption: \`none\` or \`mls\`.
ServerConversation.lockedProperties: The fields that members cannot change.
ServerMemberRole.role: \`member\`, \`admin\` or \`owner\`. If empty, a new member gets \`member\` and an existing member keeps their role.
ServerSettingsUpdate: Settings that are not set keep their values.
ServerSettingsUpdate.history: The messages that new members can read: \`all\` (the initial value) or \`from_join\`.
ServerSettingsUpdate.send: The members who can send: \`all\` (the initial value) or \`admins\`.
ServerSettingsUpdate.add: The members who can add users: \`admins\` (the initial value) or \`all\`.
ServerSettingsUpdate.slowModeMs: The minimum interval between a member's messages, of at most one day. 0 turns off slow mode.
ServerUpsertConversationRequest.key: Any string of 1 to 255 characters. Keys are compared exactly.
ServerUpsertConversationRequest.custom: A JSON object of at most 5 KiB, which replaces the previous one. Members can read it.
ServerUpsertConversationRequest.members: Users to add. Members who are not listed remain in the group.
ServerUpsertConversationRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerUpsertConversationRequest.type: The group's type, which permissions and queries refer to: 1 to 64 characters from a-z 0-9 _ -. It defaults to \`group\` and cannot change after the group is created.
ServerUpsertConversationRequest.customPatch: A JSON merge patch (RFC 7396) that is applied to \`custom\` atomically. \`null\` removes a field.
ServerUpsertConversationRequest.pictureMediaId: An image that your backend uploaded. An empty string removes the photo.
ServerUpsertConversationRequest.messageTimerMs: New messages disappear this long after they are sent. 0 turns the timer off.
ServerUpsertConversationRequest.keepMs: The message retention period, or 0 for the server-wide default. Requires the \`moderate\` scope.
ServerUpsertConversationRequest.encryption: \`mls\` turns on end-to-end encryption permanently. Your backend then cannot read or send messages, or add members.
ServerUpsertConversationRequest.channel: \`false\` makes a channel private. A backend cannot publish a channel.
ServerUpsertConversationRequest.lock: Fields that members can no longer change: name, description, topic, pictureMediaId, settings, archived, messageTimerMs, keepMs, encryption, channel, pins or closed.
ServerUpsertConversationRequest.unlock: Fields that members can change again.
ServerUpsertConversationRequest.createTimeMs: For imports: the group's original creation time. Messages with an \`origin\` keep any date from then on. Requires the \`import\` scope, and fails if the group was created later. Changes to an existing group take the time of its last row.
ServerListConversationsRequest.member: A user who is currently a member.
ServerListConversationsRequest.type: \`direct\`, \`group\`, or a type that you gave a group.
ServerListConversationsRequest.custom: Up to five top-level fields of the custom data, each with the string, number or boolean that it must equal or, if it is an array, contain.
ServerListConversationsRequest.activeFromMs: The earliest \`updateTimeMs\` that matches.
ServerListConversationsRequest.activeUntilMs: The latest \`updateTimeMs\` that matches. 0 means no limit.
ServerListConversationsRequest.order: \`activity\` (the default) or \`creation\`.
ServerListConversationsRequest.pageSize: From 1 to 100. Defaults to 20.
ServerListConversationsRequest.pageToken: The \`nextPageToken\` of the previous page. Keep the other fields the same.
ServerListConversationsResponse.nextPageToken: Empty only on the last page. An earlier page can be short or empty.
ServerListConversationsResponse.incomplete: True while the index is being built, so conversations may be missing. Repeat the query later.
ServerSearchMessagesRequest.query: Words, partial words and exact phrases in double quotes. A message must match all of them.
ServerSearchMessagesRequest.conversation: Searches only this conversation.
ServerSearchMessagesRequest.user: Searches only the messages that this user can read.
ServerSearchMessagesRequest.kind: \`file\`, \`link\` or \`media\`. If empty, all kinds match.
ServerSearchMessagesRequest.untilTimeMs: 0 means no limit.
ServerSearchMessagesRequest.pageSize: From 1 to 100. Defaults to 20.
ServerSearchMessagesRequest.pageToken: The \`nextPageToken\` of the previous page. Keep the other fields the same.
ServerMessageHit.snippet: The text around the first match.
ServerSearchMessagesResponse.hits: Newest first within a page.
ServerSearchMessagesResponse.nextPageToken: Empty only on the last page. An earlier page can be short or empty.
ServerSearchMessagesResponse.incomplete: True if some conversations or recent messages were not searched. Set \`conversation\` or \`user\`, or search again later.
ServerCloseConversationRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerReopenConversationRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the conversation exists and has this \`etag\`. \`*\` matches any version.
ServerDeleteConversationRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the conversation exists and has this \`etag\`. \`*\` matches any version.
ServerCreateDirectConversationRequest.users: Exactly two users. At least one must be your application's own user.
ServerCreateDirectConversationRequest.createTimeMs: For imports: the conversation's original creation time, as in \`UpsertConversationRequest\`.
ServerUpsertMembersRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerRemoveMembersRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerSendMessageRequest: Set either \`conversation\` or \`recipient\`, and one of \`text\`, \`markdown\` and \`body\`.
ServerSendMessageRequest.recipient: The other user of the sender's direct conversation.
ServerSendMessageRequest.sender: The user to send as, who must be a member. If empty, the system sends the message, which requires \`conversation\`.
ServerSendMessageRequest.idempotencyKey: Any string of 1 to 255 characters. A retry with the same key returns the original response. Keys are remembered for at least ten minutes, and each sender's last 64 keys in a conversation for a day.
ServerSendMessageRequest.text: Plain text.
ServerSendMessageRequest.body: Any content that a client can send. A system message can also have buttons. The \`userId\` of a mention can be your application's ID for the user.
ServerSendMessageRequest.markdown: Markdown of up to 8,000 code points, which is stored as formatted text. You can combine it with a \`body\` whose message or edit has no text.
ServerSendTypingRequest: Set \`conversation\`, \`recipient\` and \`sender\` as in \`SendMessageRequest\`.
ServerSendTypingRequest.idempotencyKey: The key of the message that will replace the preview. Required with \`markdown\`, \`threadRoot\` or \`replyTo\`.
ServerSendTypingRequest.markdown: The whole text so far, of up to 8,000 code points.
ServerSendTypingRequest.threadRoot: The sequence of the thread's root, if the message will be a thread reply.
ServerSendTypingRequest.state: One of: typing, stopped. Defaults to typing.
ServerSendTypingRequest.replyTo: The sequence of the message that the message will quote.
ServerListMessagesRequest: Set at most one of \`before\` and \`after\`. If neither is set, the newest messages are returned.
ServerListMessagesRequest.limit: From 1 to 200. Defaults to 50.
ServerListMessagesRequest.pageToken: The \`nextPageToken\` of the previous page. Keep the other fields the same.
ServerListMessagesResponse.messages: Oldest first.
ServerListMessagesResponse.users: Maps each user ID in the messages to your application's ID for the user.
ServerListMessagesResponse.head: The sequence of the latest row.
ServerListMessagesResponse.nextPageToken: Continues to newer messages if the request has \`after\`, and otherwise to older ones. It is empty only on the last page. A page holds at most 512 KiB, so an earlier page can have fewer messages than \`limit\`.
ServerGetUnreadCountsRequest.pageToken: The \`nextPageToken\` of the previous page. Keep the other fields the same.
ServerGetUnreadCountsRequest.pageSize: From 1 to 1,000, which is the default.
ServerGetUnreadCountsResponse.total: The sum over all pages. Always present.
ServerGetUnreadCountsResponse.conversations: The conversations that have unread messages, most recently active first.
ServerGetUnreadCountsResponse.nextPageToken: Empty on the last page. A conversation that becomes active while you page moves to the first page.
ServerGetMessageResponse.users: Maps each user ID in the message to your application's ID for the user.
ServerGetThreadRequest.root: The sequence of the root message.
ServerGetThreadRequest.limit: From 1 to 200. Defaults to 50.
ServerGetThreadRequest.pageToken: The \`nextPageToken\` of the previous page. Keep the other fields the same.
ServerGetThreadResponse.replies: Oldest first. Deleted replies are omitted.
ServerGetThreadResponse.users: Maps each user ID in the messages to your application's ID for the user.
ServerGetThreadResponse.nextPageToken: Continues to newer replies. It is empty only on the last page.
ServerMarkReadRequest.sequence: The last message that the user has read. If absent, all messages are marked. The read marker never moves back.
ServerUploadFileRequest.name: The file name for downloads, such as \`invoice.pdf\`.
ServerUploadFileRequest.data: The contents, of at most 5 MiB. In JSON, encode them in base64.
ServerUploadFileRequest.idempotencyKey: Any string of 1 to 255 characters. A retry with the same key returns the same file for as long as it exists.
ServerUploadFileRequest.kind: Set \`file\` to store the exact bytes. Otherwise, a photo, video or recording loses its location.
ServerGetFileRequest.conversation: With \`sequence\`, the message whose key decrypts the file. If empty, the file's 50 newest messages are searched.
ServerRestriction: The ban or mute of a user in a group.
ServerRestriction.mutedUntilMs: 0 if the user is not muted.
ServerBanMemberRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerUnbanMemberRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerMuteMemberRequest.untilMs: When the mute ends, in milliseconds since the Unix epoch.
ServerMuteMemberRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerUnmuteMemberRequest.ifMatch: Fails with \`VERSION_CONFLICT\` unless the group exists and has this \`etag\`. \`*\` matches any version.
ServerWebhook.failingTimeMs: The time since which all deliveries have failed. 0 if the last delivery was accepted.
ServerWebhook.pauseTimeMs: 0 if the webhook is not paused.
ServerCreateWebhookRequest.url: A public HTTPS URL of up to 2,000 characters.
ServerCreateWebhookResponse.secret: The signing secret, which is not shown again.
ServerTestWebhookResponse.response: The response status, or the reason there was no response.
ServerReplayWebhookRequest.eventId: Replays one event. Set either this or \`sinceTimeMs\`.
ServerReplayWebhookRequest.sinceTimeMs: Replays all events since this time.
CustomEmoji.name: The name without colons.
CustomEmoji.creatorUserId: Omitted for guests, bots and application users.
CustomEmoji.createTimeMs: An image never changes, so you can cache it by name and creation time.
GetEmojiImagesRequest.names: At most 8 names.
EmojiImage.image: A WebP image of at most 128 by 128 pixels and 32 KiB. It can be animated.
CreateEmojiRequest.name: 2 to 30 characters from \`a-z 0-9 _ -\`.
CreateEmojiRequest.image: A PNG, JPEG, GIF or WebP file of at most 128 KiB.
CreateMediaRequest.requestId: A UUID. Retrying with the same UUID returns the same file. To have a thumbnail deleted with its photo, use the first 16 bytes of the SHA-256 of \`thumbnail:\` followed by the photo's request ID in lowercase.
CreateMediaRequest.kind: One of: image, video, audio, file. If empty, it is inferred from the MIME type. Only an explicit \`file\` keeps the location in a photo, video or recording.
CreateMediaRequest.parts: Up to 100 parts for which you want upload URLs immediately.
PartHash.number: The part number, starting at 1. Every part except the last is \`partBytes\` long.
PartHash.sha256: The SHA-256 hash of the part's bytes. The upload URL accepts only content with this hash.
Upload.pieces: The link for the first missing part, if the request named no parts. If it is absent, upload whole parts.
PieceLink: \`PUT\` a part in pieces of 16 KiB to 1 MiB, in order, with these headers. Add each piece's \`offset\` in the part and its \`sha256\` to the URL's query.
PieceLink.number: The part number.
PieceLink.offset: How many bytes of the part have arrived.
PartLink: \`PUT\` the part's bytes to the URL, with these headers.
PartLink.pieces: Only for the export of an import job: the link for uploading the same part in pieces.
OpenPartsRequest.parts: At most 100 parts.
CompleteMediaRequest.sha256: If set, it must match the hash of the uploaded parts.
GetMediaRequest.conversationId: The message that references the file, if known. If set, no other messages are searched.
MakeLinkCardResponse.card: Absent if the page cannot be fetched or has no preview metadata.
ScheduledItem.itemId: The \`requestId\` that created the item.
ScheduledItem.message: Absent for a reminder, and after the item is sent or canceled.
ScheduledItem.sequence: The message that a reminder points to.
ScheduledItem.state: One of: pending, sending, failed, sent, canceled.
ScheduledItem.failureReason: The error reason of a failed item, such as \`NOT_A_MEMBER\` or \`SESSION_REVOKED\`. A pending item has one if it is delayed, such as \`SLOW_MODE\`.
CreateScheduledRequest.requestId: A UUID. Repeating it returns the existing item.
CreateScheduledRequest.conversationId: A conversation ID, or direct:usr_….
CreateScheduledRequest.message: The message to send. It cannot be a forwarded message. Set either this field or \`sequence\`.
CreateScheduledRequest.sequence: The message to be reminded about.
CreateScheduledRequest.dueTimeMs: At most 366 days ahead. A time in the past means now.
UpdateScheduledRequest.message: Unchanged if absent.
UpdateScheduledRequest.dueTimeMs: Unchanged if 0. To send the item now, use a time in the past, such as 1.
UpdateScheduledRequest.version: If not 0, the item must have this version.
ListScheduledRequest.afterItemId: The ID of the last item on the previous page.
GetThreadRequest: Set at most one of before, after and around. If none is set, the newest replies are returned.
GetThreadRequest.root: The sequence of the root message.
GetThreadRequest.limit: From 1 to 200. Defaults to 50.
GetThreadResponse.replies: Oldest first.
GetThreadResponse.asOf: The conversation's latest sequence number at the time of the read.
UpdateThreadRequest.following: Unchanged if absent. If you start to follow and also set readThrough, the replies after it stay unread.
UpdateThreadRequest.readThrough: The sequence of the last reply that you have read. The marker never moves back.
ListThreadsRequest.pageSize: From 1 to 100. Defaults to 30.
ListThreadsRequest.unreadOnly: Omits threads without unread replies. You can change this field from one page to the next.
ListThreadsResponse.unreadThreads: The number of followed threads that have unread replies.
ListThreadsResponse.reloadAfterReconnect: The list changes only if sync reports a change to a conversation. If this field is true, a thread could not be read, so load the list again after the next reconnect anyway.
UserRecord.value: Empty if the record was deleted.
UserRecord.revision: Increases with every change to any of your records.
PutUserDataRequest.kind: \`draft\`, \`saved\`, \`unread\`, \`folder\` or \`folderItem\`.
PutUserDataRequest.key: 1 to 100 characters from A-Z a-z 0-9 _ - / :.
PutUserDataRequest.value: An empty value deletes the record.
PutUserDataRequest.ifRevision: If set, the record must have this revision. 0 requires that the record does not exist or is deleted.
ListUserDataRequest.since: The revision of the last record that you listed, or 0 for all records.
ListUserDataResponse.records: At most 500 records, or about 128 KiB.
ListUserDataResponse.total: The number of your records that are not deleted.
ErrorInfo: Sent as a Connect/gRPC error detail, and as plain keys in every error body.
ErrorInfo.retryAfterMs: How long to wait before retrying the same request. If 0, use backoff.
ErrorInfo.metadata: Reason-specific details, such as \`field\`, \`lastAccepted\`, \`epoch\` and \`first\`.
Channel: A channel as it appears in the directory.
Channel.joined: True if you are a member.
Channel.isDefault: True if new users join this channel automatically.
Channel.announcementOnly: True if only owners and admins can send messages.
ListChannelsRequest.query: Words that must all appear in the name or topic, ignoring case and accents. At most 100 code points.
ListChannelsRequest.pageSize: Defaults to 50. A page has at most 100 channels.
ListChannelsResponse.partial: True if part of the cluster is unavailable, so channels may be missing.
PreviewChannelRequest.around: Returns the messages around this sequence. If 0, returns the newest messages.
PreviewChannelResponse.messages: Oldest first.
SetCommandsRequest.commands: At most 50 commands.
PressRequest.requestId: A UUID chosen by the caller. If you retry with the same UUID, the bot is notified only once. You can also set this field with an Idempotency-Key header.
RunRequest.userId: The bot's user ID.
RunRequest.text: The full command as typed, for example: /remind me at noon
RunRequest.requestId: Same as in PressRequest.
CreateHookRequest.name: The sender name shown on the webhook's messages.
Hook.hookId: The user that the webhook posts as.
Hook.path: The path to append to the server's URL. Returned only once.
Hook.creatorUserId: The user who created the webhook, or who last took it over.
Hook.stopReason: The reason the webhook rejects posts, or empty if it is working. The value is creator_not_admin if its creator is no longer an active owner or admin of the group, or removed_from_group if its user was removed from the group.
ListHooksResponse.hooks: Newest first.
CallState.video: True if the call started with video.
CallState.participants: In the order in which they joined.
CallState.ring: \`ringing\` or \`missed\`. Empty if the call did not ring for you, or if you responded.
CallState.endReason: \`ended\`, \`declined\` or \`busy\`. Empty while the call is running.
CallState.endedBy: The participant who ended the call by leaving.
CallState.durationMs: The time since the call was first answered.
CallState.silent: True if the call rings nobody, because it is in a channel or in a group of more than nine members.
CallState.mobileOnly: True if you started the call, and everyone that it rings uses only the mobile app, which cannot answer. It is false if any of them hides their last-seen time from you.
CallAccess.turn: Set if the server has a TURN server and you are in the call with someone else.
CallAccess.relayOnly: If true, send media only through the TURN server.
CallAccess.unansweredUserIds: The members who have not joined, until their missed call is posted. Empty unless you are in a call that rings.
MissedCallMessage: A message that the server posts as you when the ringing ends, unless everyone has answered or a DM's call is declined. Send it only if \`features\` includes \`missedCalls\`.
MissedCallMessage.clientMessageId: A new UUID.
MissedCallMessage.body: A new message of at most 8 KiB, without files. Encrypt it in an encrypted conversation.
MissedCallMessage.userIds: In a heartbeat, the latest \`unansweredUserIds\`. The server drops the message when that list changes.
TurnServer: An \`RTCIceServer\` whose credential is valid for 10 minutes.
JoinCallRequest.participantId: A new lowercase UUID. Reuse it only to retry this request.
JoinCallRequest.callId: The call to join. If empty, you join any running call or start one.
JoinCallRequest.startSequence: Required to start a call: a new message that announces it, which you sent in the last two minutes.
JoinCallRequest.missed: Used only if the request starts a call.
CallParticipantRequest.missed: Used only by \`Heartbeat\`. The server prefers the caller's message.
SignalCallRequest.recipientId: The recipient's participant ID.
SignalCallRequest.payload: At most 40,000 characters. The hint's \`data\` is \`participantId\`, \`recipientId\` and this text, joined by spaces.
ListCallsResponse.truncated: True if the list reached its limit, so more calls may be running.
CreateConversationRequest.requestId: A UUID chosen by the caller. Retrying with the same UUID returns the same group.
CreateConversationRequest.channel: Creates a channel, which is never encrypted and always shows its full history. Fails with BAD_FIELD if an active channel has the same name.
CreateConversationRequest.topic: At most 250 code points. Not allowed in an encrypted group.
CreateConversationRequest.messageTimerMs: New messages disappear this long after they are sent, rounded up to whole seconds. 0 means never.
OpenGroupDmRequest.userIds: The other users or bots, in any order. Your own ID is ignored.
UpdateConversationRequest.conversation: The fields that can be updated are name, description, pictureMediaId, settings, keepMs, encryption, channel, topic, archived, messageTimerMs, membersCanPin and membersCanSetTopic.
UpdateConversationRequest.updateMask: The names of the fields to update. If empty, all fields that are set are updated.
UpdateConversationRequest.ifMatch: If set, the call succeeds only if the conversation's etag still matches.
CloseConversationRequest.ifMatch: If set, the call succeeds only if the conversation's etag still matches.
ListMembersRequest.userIds: If set, lists only those of these users who are members. At most 200 IDs.
SearchMembersRequest.pageSize: Defaults to 50. At most 100.
SearchMembersRequest.botsOnly: If true, returns only bots.
MemberProfile.role: One of: owner, admin, member, guest.
ResolveMentionsRequest.texts: The text after each \`@\`. At most 500 texts of 128 characters.
ResolveMentionsResponse.mentions: One item for each text, in order.
ResolvedMention.userId: Empty if no member has the name, or if several do.
ResolvedMention.length: The length of the name in UTF-16 code units, or 0 if no member has the name.
AddMembersRequest.role: One of: member, admin, owner. Defaults to member.
AddMembersRequest.ifMatch: If set, the call succeeds only if the conversation's etag still matches.
UpdateMemberRequest.ifMatch: If set, the call succeeds only if the conversation's etag still matches.
RemoveMemberRequest.ifMatch: If set, the call succeeds only if the conversation's etag still matches.
MembersChanged.sequence: The sequence number of the row that made the change, or the head if nothing changed.
SetMyStateRequest.me: The fields that can be updated are notify, notifyOverride, muteUntilMs, archived, pinned, markedUnread and clearedThrough.
SetMyStateRequest.hide: Messages to hide permanently on all of the caller's devices. Other members are not affected.
CreateInviteRequest.requestId: A UUID chosen by the caller. Retrying with the same UUID returns the same invitation.
CreateInviteRequest.usesMax: The maximum number of users who can join with this invitation, or 0 for no limit.
CreateInviteRequest.expireTimeMs: The expiry time, or 0 if the invitation never expires.
CreateInviteRequest.targetUserId: The only user who may accept the invitation. If empty, anyone with the code may accept it.
CreateInviteRequest.accountsOnly: The default is true, which admits no guests. If you set it to false, anyone with the code can join without an account, and read what a new member can read. In a channel, that is the whole history.
ListInvitesResponse.invites: Newest first. Admins see all of the group's invitations, and other members see only their own.
InvitePreview.name: Empty if the group is encrypted, because the server does not know the name.
InvitePreview.pictureUrl: Empty if the group has no picture.
InvitePreview.encrypted: Only users with an account can join an encrypted group.
InvitePreview.accountsOnly: True if you cannot join as a guest with this invitation.
PutKeysRequest.accountKey: The account's 32-byte Ed25519 public key.
PutKeysRequest.packages: Key packages to add. Each is valid for one conversation and is at most 4 KiB. The newest 100 are kept. If \`replace\` is set, they overwrite the existing packages.
PutKeysRequest.lastPackage: The last-resort package, which is returned as often as needed when no other packages are left. If empty, the existing one is kept.
PutKeysRequest.replace: Resets or rotates the account's keys. A different accountKey is accepted, and the previous packages are deleted. Devices that have not uploaded keys since then are treated as unable to read encrypted conversations.
PutKeysRequest.replaceUnusedKey: The account's current key. Like \`replace\`, but only if the vault entry \`unused\` contains this key and none of the account's packages was claimed recently. The entry then contains the new key. Otherwise, the call fails with \`VERSION_CONFLICT\` and changes nothing.
PutKeysResponse.packages: The number of remaining packages, excluding the last-resort package.
GetKeysRequest.userIds: At most 200 IDs. Defaults to the caller.
GetKeysResponse.accounts: Accounts that have no keys are omitted.
AccountKeys.ready: True if every device that has used the account in the last 30 days can read encrypted conversations. Unless the account is \`stranded\`, a device also counts if it has written the vault entry \`capable/<deviceId>\`. Always false for bots.
AccountKeys.sinceTimeMs: When accountKey was first uploaded.
AccountKeys.packages: The number of remaining packages. Set only for the caller's own account.
AccountKeys.stranded: True if no signed-in device has the keys and there is no recovery key, so the user may be unable to read a new encrypted conversation. Always false for bots, and if you or the user has blocked the other.
AccountKeys.locked: True if the signed-in device that the user used most recently does not have the keys. Always false for bots, and for users who hide their last-seen time from you.
ClaimKeysRequest.userIds: At most 200 IDs.
ClaimKeysResponse.packages: In request order.
VaultEntry.name: At most 100 characters from a-z, A-Z, 0-9 and \`._/-\`. If the name starts with \`device/\`, \`keys/\` or \`capable/\`, the prefix must be followed by the ID of one of the account's devices, and the entry is deleted when that device is removed.
VaultEntry.version: Increases by one on each write.
VaultEntry.sealed: At most 190 KiB, so that it fits in a frame even when encoded as JSON.
PutVaultRequest.sealed: If empty, the entry is deleted.
PutVaultRequest.version: The version of the entry being replaced, or 0 if there is none.
PutVaultResponse.version: The new version, or 0 if the entry was deleted.
GetVaultRequest.names: At most 50 names.
GetVaultRequest.prefix: An alternative to \`names\` that returns all entries with this prefix, sorted by name.
GetVaultResponse.entries: The entries that exist, sorted by name.
NotificationSettings.level: The default for conversations: \`all\`, \`mentions\` (which includes direct messages) or \`none\`.
NotificationSettings.keywords: Whole words or phrases that notify you like a mention, in any letter case.
NotificationSettings.snoozeUntilMs: No message notifies you before this time.
NotificationSettings.quietHours: The same value as \`User.quietHours\`.
NotificationSettings.activityReadTimeMs: Activity up to and including this time is read.
NotificationSettings.quietDays: If present, these hours apply instead of \`quietHours.from\` and \`quietHours.to\`, in \`quietHours.timeZone\`. A weekday that is not listed has no quiet hours.
NotificationSettings.layout: The web client's layout: \`workspace\` or \`messenger\`. If empty, the client uses \`messenger\`.
NotificationSettings.emailOff: True if you have turned off email about missed DMs and mentions.
NotificationSettings.emailLanguage: The language of emails and pushes, as a browser language tag. The default is English.
NotificationSettings.emailStatus: \`ready\`, or \`no_address\` until you verify an address. Empty if the server does not offer you these emails.
UpdateNotificationSettingsRequest.level: \`all\`, \`mentions\` or \`none\`.
UpdateNotificationSettingsRequest.keywords: Replaces all keywords.
UpdateNotificationSettingsRequest.snoozeUntilMs: 0 resumes notifications.
UpdateNotificationSettingsRequest.quietHours: Different times also remove the hours by weekday, unless the request has \`quietDays\`.
UpdateNotificationSettingsRequest.clearQuietHours: If true, turns quiet hours off.
UpdateNotificationSettingsRequest.activityReadTimeMs: The marker never moves back, or more than a few seconds past the current time.
UpdateNotificationSettingsRequest.quietDays: Replaces the hours by weekday. Quiet hours must be on. With an empty list, \`quietHours\` applies every day.
UpdateNotificationSettingsRequest.layout: \`workspace\` or \`messenger\`.
UpdateNotificationSettingsRequest.emailOff: Turns email about missed DMs and mentions off or on.
UpdateNotificationSettingsRequest.emailLanguage: A browser language tag, such as \`de\`.
QuietDayList.days: At most one for each weekday.
KeywordList.words: At most 50 keywords of up to 50 characters each.
ListActivityRequest.conversationId: Limits the list to one conversation. The list is empty if you are not a member.
ListActivityRequest.ifChangedAfter: With \`conversationId\`, the conversation's head at the time of your last call. If no later row affects the list, the response only has \`unchanged\` set.
ListActivityResponse.truncated: True if older items may be missing. The list has up to 200 items from the newest 1,000 rows or 1 MiB of 50 conversations, and from older unread messages. Set \`conversationId\` to list one conversation.
ActivityItem.kind: \`mention\`, \`here\`, \`keyword\`, \`reply\` or \`reaction\`.
ActivityItem.sequence: The message to show. For a reaction, this is your own message.
ActivityItem.userId: The user who wrote or reacted.
ActivityItem.threadRoot: Set if the message appears only in a thread.
ActivityItem.messageRead: True if you have read the message in its conversation or thread. Never set for a reaction.
ActivityItem.broadcastRoot: Set instead of \`threadRoot\` for a reply that was also sent to the conversation.
SendNotificationRequest.userId: Required unless \`user\` is set.
SendNotificationRequest.data: Passed to the app unchanged. At most 20 entries and 2 KiB in total.
SendNotificationRequest.requestId: A UUID. Reusing the same UUID within a day does not send another notification.
SendNotificationRequest.user: Instead of \`userId\`: your application's ID for the user, or \`parley:usr_…\`.
SendNotificationResponse.devices: The number of the user's devices that the notification is sent to.
GetAccountSummaryRequest: Each field selects the hint topic of that name. The response omits the other topics.
AccountSummary.hasCalls: True if \`Calls.List\` returns any call.
AccountSummary.hasScheduledItems: True if \`Schedule.List\` returns any item.
AccountSummary.userDataRevision: The newest revision in \`UserData.List\`.
ListConversationsRequest.since: A sync token. If empty, all conversations are returned.
ListConversationsRequest.messages: The number of messages to return for each of the first 5 conversations.
ListConversationsRequest.allowPartial: If part of a cluster is down, return the available conversations instead of failing with \`SHARD_UNAVAILABLE\`.
ListConversationsResponse.conversations: Most recently changed first, without duplicates.
ListConversationsResponse.syncToken: Set on the last page. Store it only after you have stored all the preceding data.
ListConversationsResponse.unavailable: Present, even if empty, when the list is incomplete. Requires \`allowPartial\`. An incomplete list has no \`syncToken\`. Keep the conversations that it omits, and list again later.
Unavailable: The conversations that the server cannot read because part of the cluster is down.
Unavailable.conversationIds: At most 1,000 IDs.
Unavailable.all: True if the server cannot name the conversations, so any of them may be affected.
RecentMessages: Forwarded from the broker without decoding, as parley.broker.v1.ViewMessages. The two messages have the same fields.
SyncConversationRequest.cursor: If absent, starts at the first readable row.
SyncConversationRequest.limit: The number of recent messages to return after the cursor. The default is 50, and the maximum is 200.
SyncConversationRequest.omitMembers: Omits \`members\`, which grows with the group. \`Conversations.ListMembers\` returns them in pages.
SyncConversationRequest.omitThreadReplies: Omits thread replies from \`messages\`, as in \`Messages.List\`.
SyncConversationResponse.changed: The current state of messages at or before the cursor that have changed since, without duplicates.
SyncConversationResponse.messages: The latest messages after the cursor, oldest first.
SyncConversationResponse.cursor: Store this cursor after the last page.
SyncConversationResponse.counts: In groups, the receipt counts for the caller's own messages in \`messages\`.
SyncConversationResponse.oldestOmittedRoot: The oldest root of a reply that \`messages\` omits, or 0 if it omits none.
Hole: A gap that covers the sequence numbers between \`after\` and \`before\`, exclusive.
OpenRequest: The field numbers match ClientFrame.
OpenRequest.hello: If this has no token, the token in the request's Authorization header is used.
OpenResponse: The field numbers match ServerFrame.
PollRequest.after: The \`last\` value of the most recently received response, or 0 if there is none. This acknowledges that response.
PollRequest.waitMs: How long to wait for a frame. At most 25000.
PollResponse.frames: Numbered from \`after\` + 1.
PollResponse.last: The number of the last frame, or \`after\` if there are no frames.
SubmitResponse.frames: The replies, in the order in which they were produced.
ClientFrame.id: If this is greater than 0, the server sends exactly one reply.
ServerFrame.id: The ID of the request, or 0 for a push.
ServerFrame.unavailable: Replaces the previous \`unavailable\` frame. Empty once the connection has caught up. Requires \`partialSync\`.
ServerFrame.hint: Requires \`hints\`.
ServerFrame.progress: Requires \`progress\`.
Hello.push: One of: full, heads.
Hello.features: The optional protocol features that the client supports: partialSync, hints, progress, previews. Unknown names are ignored. \`background\` starts the connection as if \`Focus.background\` were set.
Resume.cursors: At most 50 cursors.
Ready.epoch: The cluster's epoch, for use in cursors.
Ready.takesOutage: True if the server accepts \`outage\` frames.
Ready.partialSync: True if \`hello\` requested \`partialSync\`. The server then sends \`unavailable\` frames and accepts \`allowPartial\`.
Ready.progress: True if the client requested \`progress\` and the server supports it.
Ready.takesBackground: True if the server accepts \`Focus.background\`.
Ready.fastPort: Set if the server would rather serve this WebSocket on another port.
FastPort: A WebSocket endpoint with the same scheme and host name as the current connection, which takes less of the server's memory. A firewall can block it, so test it with a handshake, and keep the current URL as a fallback.
FastPort.proof: The endpoint's first message is the text \`{"proof":"<this value>"}\`, with either subprotocol. Another program may have the port, so wait for that message on every connection before you send a token.
Call: Calls a unary method by its short name, such as \`Messages.List\`. \`request\` uses the frame's own encoding: inline for JSON, and bytes for protobuf.
Receipts: Contains one of peer, counts, me or thread.
ThreadUpdate: A thread's current state as you see it. Your devices receive it after you call \`Threads.Update\`, when a thread that you follow gets a reply, and when a reply is deleted from any thread that you can read. It follows the row that caused it. It is not repeated after a disconnect, so call \`Threads.List\` when you reconnect.
ThreadUpdate.head: The conversation's latest sequence number. The state includes all replies up to this number.
Typing.state: One of: typing, stopped.
Typing.userId: Set by the server.
Typing.preview: Set by the server, in which case \`state\` applies only to this preview. Requires \`previews\`.
TypingPreview: The unfinished text of a message. The row with the same sender and \`clientMessageId\` replaces it.
TypingPreview.offset: The number of UTF-16 code units to keep from the text that this connection has received: all of them, or 0.
TypingPreview.markdown: The text that follows \`offset\`.
Focus.background: True while the app is in the background. The device then gets push notifications as if it were disconnected. Send it only to servers that set \`takesBackground\`.
UserPresence.status: One of: online, away, busy, offline. For the caller's own account, this is the status that they set: online, away, busy or invisible.
UserPresence.updateTimeMs: When the User was last updated. A client with an older value should fetch the user again.
Contacts: The caller's contacts that changed, on this device or another.
Hint: Some of the caller's data has changed. Hints are best-effort, so also fetch the data after you reconnect.
Hint.topic: Names the data, such as \`userData\`. Ignore unknown topics.
Hint.data: For the topic \`callSignal\`, the signal.
Gap.scope: One of: conversation, all.
Gap.reason: One of: BACKLOG, EXPIRED, RESYNC.
Close.message: A human-readable message, as in errors. Absent if the reason needs no explanation.
Outage: Reports how long the client was disconnected before this connection, while it was trying to connect and the device had network access. Servers track this value. Send it only to servers that set \`takesOutage\`.
Progress: Shows that the server is alive although its next frame may be late.
Progress.bytes: The size of the next WebSocket message, or 0 while the server has paused the connection's input.
GetPresenceRequest.userIds: At most 200 IDs. A user is omitted from the response unless they have a direct conversation with the caller or are in one of \`conversations\`.
GetPresenceRequest.conversations: At most 20 conversations whose members may be queried.
SetPresenceRequest.status: One of: online, away, busy, invisible.
DeviceInput.deviceId: The ID previously assigned to the device. Leave it empty for a new device.
SignUpRequest.email: A server that requires an email address responds with EMAIL_CODE_REQUIRED. SignInService.Continue then creates the account.
SignUpRequest.language: The language of the email, as a browser language tag such as en or de-AT. Defaults to English.
LogInRequest.username: The username, or the account's verified email address.
CreateGuestRequest.requestId: A UUID chosen by the caller, which must be kept secret. Repeating the request with it returns the same guest.
RefreshRequest.currentOnly: If true, a token that was already replaced fails with \`TOKEN_INVALID\` and does not count as reuse. Set this on a request that you may abandon. If the request fails, repeat it without this field.
ExchangeTokenRequest.token: The JWT that your application signed.
ExchangeTokenRequest.device: Your name for the browser or app installation, of at most 255 characters. Requests with the same name share one device and session.
ExchangeTokenRequest.application: The name of your application. If empty, the user signs in to the built-in application.
CheckSessionRequest.sessionId: Omit this field to check only for an erasure.
CheckSessionResponse.revoked: The session was revoked, or this user has no such session. Remove the cached messages.
CheckSessionResponse.erased: The account was erased. Also remove its drafts, unsent messages and keys. False for an unknown user.
AuthResponse.recoveryCodes: The recovery codes, if this sign-in set up two-factor authentication. They are returned only once.
AuthResponse.isNewAccount: True for the first sign-in to an account that single sign-on created.
ListSessionsResponse.nextPageToken: A page has up to 200 entries, most recently used first. The token is empty on the last page.
RevokeSessionRequest.sessionId: A session ID or \`current\`.
GetUserRequest.userId: A user ID or \`me\`.
SearchUsersRequest.ids: Up to 200 IDs, as an alternative to a query.
SearchUsersRequest.includeDisabled: Also matches disabled accounts, for example to search their messages. Ignored without a query.
SearchUsersResponse.truncated: True if the result reached its limit, or if an empty query could not list all users. Use a longer query.
DeleteMeRequest.password: Optional. Replaces a confirmation for this request, unless the account has 2FA. If sent, it must be correct.
DeleteMeRequest.messages: Whether to \`keep\` or \`delete\` the messages that other users have received.
GetPermissionsResponse.confined: True if a policy applies to you. You then have only the permissions in \`grants\`, and no workspace features.
GetPermissionsResponse.grants: The grants that match your role.
GetPermissionsResponse.denied: What the server's settings deny you: \`create_channels\`, or \`mention_all\` for \`@channel\` and \`@here\` in groups and channels that you do not manage. Ignore unknown names.
GetPermissionsResponse.mentionAllMembersMax: If not 0, \`mention_all\` is also denied in conversations with more members than this.
GetPermissionsResponse.disabledFeatures: The features that your application has turned off for your role.
DisabledFeatureRule.conversationType: A conversation type, or \`*\` for every type.
DisabledFeatureRule.features: Names such as \`edit\`. Ignore unknown names.
PermissionGrant.conversationType: \`direct\`, \`group\`, a type that the backend gave a group, or \`*\` for every type.
PermissionGrant.permissions: Names such as \`upload\`. Ignore unknown names.
SetContactRequest.state: \`none\`, \`friend\` or \`blocked\`.
ListContactsRequest.since: The syncToken from an earlier response, to return only later changes. If empty, all contacts are returned.
ListContactsResponse.contacts: If \`since\` is set, this also includes former contacts, with the state \`none\`.
ListContactsResponse.syncToken: Set on the last page.
ListContactsResponse.whole: True if this is the full list even though only changes were requested. Delete any stored contacts that are not in the list.
CreateReportRequest.requestId: An ID chosen by the caller. Retrying with the same ID returns the same report. You can also set this field with an Idempotency-Key header.
CreateReportRequest.userId: The reported user. When you report messages, this is their sender and may be omitted.
CreateReportRequest.conversationId: The conversation that contains the messages.
CreateReportRequest.sequences: At most 10 messages, all from the same sender.
CreateReportRequest.text: The caller's description of the problem.
CreateReportRequest.shown: The decrypted content of end-to-end encrypted messages, from the caller's device. Without it, the operator sees only that the messages were reported.
ShownMessage: The content of an encrypted message, as signed by its sender.
ShownMessage.sequence: One of the sequence numbers in the report.
ShownMessage.row: The row that contains this content: the message's latest edit, or 0 for the original message.
ShownMessage.content: UTF-8 JSON, byte for byte as it was before encryption.
ListDevicesResponse.nextPageToken: A page has up to 200 entries, most recently used first. The token is empty on the last page.
TestPushResponse.taken: True if the provider accepted the notification.
TestPushResponse.answer: The provider's response, or the reason it was not contacted.
BeginProviderRequest.returnUrl: The page that the provider redirects the user back to. It must be on this server, on an allowed origin, or on the user's own machine, and it must be registered with the provider. The mobile app sends \`parley://sign-in\`. The provider then redirects to this server's \`/sign-in\`, which links to \`parley://sign-in/{encoded origin}?{response}\`.
BeginProviderRequest.reauthenticate: Makes the provider request credentials even if the browser is signed in there. Set it after a sign-out.
BeginProviderResponse.url: The provider's sign-in page, which the client opens next.
ContinueRequest.returnedUrl: After BeginProvider, the full URL that the user was redirected back to.
ContinueRequest.inviteCode: For invite-only servers.
ContinueRequest.code: After EMAIL_CODE_REQUIRED, the code from the email. After SECOND_FACTOR_REQUIRED, the code from an authenticator app or a recovery code.
ContinueRequest.passkey: The browser's passkey response, as JSON.
BeginPasskeyResponse.options: The options to pass to the browser, as JSON (PublicKeyCredentialRequestOptionsJSON).
ForgotPasswordRequest.account: A username or an email address.
ForgotPasswordRequest.language: The language of the email, as a browser language tag such as en or de-AT. Defaults to English.
CheckResetLinkResponse.state: - \`valid\`: the link can set a password. - \`expired\`: the link is older than an hour, or unknown. - \`used\`: the password has changed since the link was sent. - \`email_changed\`: the account no longer has the address that received the link. - \`disabled\`: the account is disabled. - \`sso_required\`: password sign-in is off, or single sign-on has locked the account.
CheckResetLinkResponse.userId: Both are set only if the link is valid.
OwnSignIn.email: Empty if the account has no email address.
OwnSignIn.emailManaged: True if the address comes from the identity provider, and the user cannot change it.
OwnSignIn.confirmationMethods: How you can confirm your identity. Each is one of: password, passkey, provider.
BeginConfirmationRequest.method: One of: passkey, provider.
BeginConfirmationRequest.returnUrl: For \`provider\`, as in BeginProvider.
BeginConfirmationResponse.ticket: Pass this to Confirm. It works only for this session.
BeginConfirmationResponse.url: For \`provider\`, the provider's sign-in page.
BeginConfirmationResponse.options: For \`passkey\`, the options to pass to the browser, as JSON (PublicKeyCredentialRequestOptionsJSON).
ConfirmRequest.ticket: From BeginConfirmation or a SECOND_FACTOR_REQUIRED error.
ConfirmRequest.code: The code from an authenticator app, or a recovery code.
ConfirmRequest.passkey: The browser's passkey response, as JSON.
ConfirmRequest.returnedUrl: The full URL that the provider redirected the user to.
Factor.kind: One of: totp, passkey.
Factor.useTimeMs: When the method was last used, or 0 if it has never been used.
BeginFactorRequest.kind: One of: totp, passkey.
BeginFactorRequest.password: Optional. Replaces a confirmation for this request, unless the account has 2FA. If sent, it must be correct.
BeginFactorResponse.ticket: Pass this to AddFactor.
BeginFactorResponse.secret: For an authenticator app, the secret for manual entry, and the same secret as a URI for a QR code.
BeginFactorResponse.options: For a passkey, the options to pass to the browser, as JSON (PublicKeyCredentialCreationOptionsJSON).
AddFactorRequest.passkey: The browser's response, as JSON.
RecoveryCodes.recoveryCodes: Each code can be used once in place of 2FA. If empty, the existing codes remain valid.
RemoveFactorRequest.password: Optional. Replaces a confirmation for this request, unless the account has 2FA. If sent, it must be correct.
RenewRecoveryCodesRequest.password: Optional. Replaces a confirmation for this request, unless the account has 2FA. If sent, it must be correct.
SetEmailRequest.email: If empty, the account's email address is removed.
SetEmailRequest.password: Optional. Replaces a confirmation for this request, unless the account has 2FA. If sent, it must be correct.
SetEmailResponse.ticket: Pass this to ConfirmEmail. Empty if no confirmation is needed.
CheckInviteRequest.username: The \`username\` in an imported user's link. Only the links of 0.4.0 and earlier need it.
CheckInviteResponse.state: \`valid\`, \`used\`, \`expired\`, or \`invalid\` for any other code that admits nobody.
CheckInviteResponse.cause: With \`invalid\`: \`closed\` while sign-up is closed, \`suspended\` while single sign-on locks the invitation's creator, or \`revoked\`. Empty for any other cause.
UserGroup.handle: The text after the \`@\`. No user has the same username.
UserGroup.memberCount: Excludes disabled accounts.
UserGroup.userIds: The members whose accounts are enabled. Set only if the request has \`userGroupIds\`.
ListUserGroupsRequest.userGroupIds: Returns only these groups, with their members. At most 10. Unknown IDs are ignored.
ReadTopicRequest.group: The consumer group name: 1 to 50 characters from a-z 0-9 . _ -. A new group starts with the next new event.
ReadTopicRequest.waitMs: How long to wait if no event is available, at most 25,000.
ReadTopicRequest.after: Continues after this position from an earlier response, whether or not it was committed.
ReadTopicRequest.from: Where a new group starts: \`earliest\` for the oldest retained event, otherwise the next new event.
ReadTopicRequest.member: The name of one of several consumers that share the group's shards, in the same format as \`group\`. A member loses its share if it neither reads nor renews for 7 s. Its reads wait at most 2 s.
ReadTopicRequest.readAhead: Set by a consumer that reads while it handles earlier events. Use gRPC or Connect, because it may not fit in a URL.
ReadAhead: The server libraries use this to [hand over shards in order](docs/build/consume-events.md#multiple-members).
ReadAhead.shardCount: From the latest \`assignment\`, or 0 before the first.
ReadAhead.shards: The shards that the member has had in every \`assignment\` since it received \`after\`. Others start at their commit.
ReadAhead.busyShards: The shards with unfinished events. No other member receives them yet, even if they leave this member's \`assignment\`.
Assignment.shards: The member's share. Drop the waiting events of other shards. Empty without \`member\`.
Assignment.seeks: How often an operator has moved the group. If this number grows, drop all waiting events.
Assignment.eventShards: The shard of each event in the response.
ReadTopicResponse.position: The position after the last event. Commit it once you have processed the events.
ReadTopicResponse.assignment: Present if you set \`readAhead\`.
SubscribeTopicRequest.from: Same as in ReadTopicRequest.
SubscribeTopicRequest.progressTimeoutMs: A member with uncommitted events loses its share if it neither commits nor renews for this long. From 1,000 to 3,600,000. The default of 60,000 applies only if the group commits every page, and grows after a late commit.
SubscribeTopicResponse.position: The position after the last event. Commit it once you have processed the events.
TopicEvent.eventId: A redelivered event has the same ID.
TopicEvent.key: Identifies a conversation, user or file. Events with the same key are delivered in order.
CommitTopicRequest.skippedShards: Leaves the positions of these shards unchanged, because you have dropped some of their events.
RenewTopicRequest.readAhead: Set by a consumer that has paused its reading. The call then rebalances as a read does, and \`member\` is optional.
RenewTopicResponse.assignment: Same as in ReadTopicResponse. The REST route returns no body.
`;

/** By the name of a method, `POST /path` of a plain call, `Message` or `Message.field`. */
export const API_TEXTS: ReadonlyMap<string, string> = new Map(
  LINES.split('\n').map((line) => {
    const end = line.indexOf(': ');
    return [line.slice(0, end), line.slice(end + 2)];
  }),
);
