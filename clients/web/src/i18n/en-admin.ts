/** English strings for the admin console. */

const pluralize = (count: number, one: string, more: string): string =>
  `${count.toLocaleString()} ${count === 1 ? one : more}`;

export const enAdmin = {
  administration: 'Administration',
  toChats: 'Back to chats',
  pages: {
    overview: 'Overview',
    people: 'People',
    groups: 'Groups',
    reports: 'Reports',
    invitations: 'Invitations',
    programs: 'Bots and webhooks',
    messages: 'Trace a message',
    server: 'Nodes and indexes',
    settings: 'Settings',
    backups: 'Backups',
    audit: 'Audit log',
  },
  noAdmin: 'You don’t have admin access.',
  noAdminMore: 'An admin can grant it with: parley user role … admin',
  loading: 'Loading…',
  again: 'Try again',
  more: 'Show more',
  never: 'never',
  since: (when: string) => `Submitted ${when}`,

  // Reauthentication
  confirmTitle: 'Confirm it’s you',
  confirmWhy: 'This is a sensitive action. Enter your password to continue.',
  confirm: 'Continue',
  confirmElse: 'Your account has no password. To continue, sign out and sign in again.',

  // Overview
  isWell: 'All systems operational',
  needsLook: 'Needs attention',
  standstill: { some: 'Some chats are unavailable', all: 'All chats are unavailable' },
  doctorKnows: 'Run “parley doctor” to check clocks and settings and get suggested fixes.',
  nearlyFull: 'disk is almost full',
  shardStopped: 'a shard stopped after an error',
  version: 'Version',
  runsSince: 'Running since',
  peopleCount: (total: number, disabled: number) =>
    disabled === 0
      ? pluralize(total, 'account', 'accounts')
      : `${pluralize(total, 'account', 'accounts')}, ${disabled} disabled`,
  connections: 'Active connections',
  accounts: 'People',
  disk: 'Disk',
  diskFacts: (used: string, free: string) => `${used} used, ${free} free`,
  openReports: (count: number, hasMore: boolean) =>
    count === 0
      ? 'No open reports'
      : `${count}${hasMore ? '+' : ''} open ${count === 1 ? 'report' : 'reports'}`,
  nodesServing: (count: number, of: number) => `${count} of ${of} online`,
  leastFree: (free: string) => `${free} free on the fullest node`,

  // Users
  findPerson: 'Name or username',
  onlyDisabled: 'Disabled only',
  disabled: 'disabled',
  isAdmin: 'admin',
  joined: 'Joined',
  lastHere: 'Last seen',
  userId: 'ID',
  nobody: 'No users found.',
  sessions: 'Signed-in devices',
  noSessions: 'No signed-in devices.',
  endSession: (device: string) => `Sign out ${device}`,
  endSessions: 'Sign out everywhere',
  resetPassword: 'Reset password',
  askResetPassword: 'Reset this user’s password?',
  askResetPasswordMore:
    'They’ll be signed out on all devices. You’ll get a new password to share with them.',
  newPassword: 'New password (shown only once)',
  disable: 'Disable account',
  askDisable: 'Disable this account?',
  askDisableMore:
    'They’ll be signed out on all devices and won’t be able to sign in. Their messages will be kept. You can re-enable the account later.',
  enable: 'Enable account',
  makeAdmin: 'Make admin',
  askMakeAdmin: 'Make this person a server admin?',
  askMakeAdminMore: 'They’ll be able to manage the server and all accounts, including yours.',
  dropAdmin: 'Remove admin role',
  newAccount: 'New account',
  newUsername: 'Username',
  newName: 'Display name',
  makeAccount: 'Create account',
  passwordOf: (username: string) => `Password for ${username} (shown only once)`,
  signsInThere: (username: string) =>
    `Account created. ${username} can sign in with single sign-on.`,
  files: 'Files',
  quota: 'Custom quota',
  quotaFacts: (used: string, max: string, isOwn: boolean) =>
    `${used} of ${max} used (${isOwn ? 'custom quota' : 'default quota'})`,
  whatWasDone: 'Activity',
  copy: 'Copy',
  cancel: 'Cancel',

  // Groups
  findGroup: 'Group name',
  noGroups: 'No groups.',
  members: (count: number) => pluralize(count, 'member', 'members'),
  messagesIn: (count: number) => pluralize(count, 'message', 'messages'),
  closed: 'closed',
  encrypted: 'encrypted',
  unnamed: 'Unnamed',
  made: 'Created',
  lastChange: 'Last updated',
  groupId: 'ID',

  // Reports
  withClosed: 'Show closed',
  reportedBy: (who: string) => `Reported by ${who}`,
  aboutWhom: 'Reported user',
  reportedMessages: 'Reported messages',
  /** The signature status of encrypted messages that were submitted with a report. */
  reportProofs: {
    holds: 'This encrypted message was signed by the sender.',
    fails: 'This encrypted message wasn’t signed by the sender.',
    unknown: 'This encrypted message can’t be verified because the sender’s keys have changed.',
  } as Readonly<Record<string, string>>,
  reportActs: 'History',
  reportActNames: { read: 'viewed', closed: 'closed' } as Readonly<Record<string, string>>,
  note: 'Resolution',
  closeReport: 'Close report',
  isClosed: 'Closed',
  noReports: 'No open reports.',

  // Invitations
  inviteWhy: 'Anyone with the link can create an account, even if sign-up is invite-only.',
  uses: 'Maximum uses',
  makeInvite: 'Create invitation',
  inviteOnce: 'Invite link (shown only once)',
  usedOf: (used: number, of: number) => `${used} of ${of} used`,
  revoke: 'Revoke',
  revoked: 'revoked',
  noInvites: 'No invitations.',

  // Bots, webhooks, tokens
  bots: 'Bots',
  noBots: 'No bots.',
  addBot: 'Add a bot',
  botName: 'Bot username',
  tokensOf: (count: number) => pluralize(count, 'token', 'tokens'),
  newToken: 'New token',
  tokenOnce: 'Token (shown only once)',
  removeBot: 'Remove',
  askRemoveBot: (name: string) => `Remove ${name}?`,
  askRemoveBotMore: 'The bot’s tokens will be revoked, but its messages will be kept.',
  webhooks: 'Webhooks',
  noWebhooks: 'No webhooks.',
  webhookUrl: 'Endpoint URL',
  topics: 'Events',
  addWebhook: 'Add a webhook',
  secretOnce: 'Signing secret (shown only once)',
  failingSince: (when: string) => `failing since ${when}`,
  paused: (why: string) => `paused: ${why}`,
  works: 'active',
  test: 'Send test',
  testTaken: (ms: number) => `Delivered in ${ms} ms.`,
  testNot: (answer: string) => `Delivery failed: ${answer}`,
  resume: 'Resume',
  remove: 'Remove',
  askRemoveWebhook: 'Remove this webhook?',
  askRemoveWebhookMore: 'Pending events won’t be delivered.',
  serviceTokens: 'Service tokens',
  noTokens: 'No tokens.',

  // Message tracing
  traceWhy:
    'See who sent a message, where it was delayed, who received it and why someone wasn’t notified. Message content isn’t shown.',
  messageId: 'Message ID',
  messageIdHint: 'ID or cnv_…/12',
  trace: 'Trace',
  wayOf: 'Timeline',
  writtenBy: 'Sent by',
  recipientsOf: (delivered: number, read: number, of: number) =>
    `Delivered to ${delivered} of ${of}, read by ${read}`,
  notifications: 'Notifications',
  noNotifications: 'No notifications were needed.',
  wasSlow: 'Server delays',
  notKnown: 'Missing information',
  onNode: (node: number) => `node ${node}`,
  hops: {
    written: 'written',
    accepted: 'received by gateway',
    stamped: 'written to log',
    stored: 'stored and acknowledged',
    arrived: 'reached recipient’s gateway',
    acknowledged: 'delivered to device',
    delivered: 'delivered to device',
    read: 'read',
    pushed: 'notification',
    waiting: 'waiting',
    disk: 'slow disk sync',
    store: 'storage stalled',
    gateway: 'gateway stalled',
  } as Readonly<Record<string, string>>,

  // Nodes and indexes
  nodes: 'Nodes',
  oneNode: 'This is the only node.',
  node: (node: number) => `Node ${node}`,
  leads: (count: number) => `leads ${pluralize(count, 'shard', 'shards')}`,
  behind: (count: number) => `${count.toLocaleString()} entries behind`,
  standings: { serves: 'online', away: 'unreachable', drained: 'drained', notReady: 'not ready' },
  standstillMore:
    'Chats are only available while a majority of their nodes are online. Start the unreachable nodes to restore service.',
  drain: 'Drain',
  askDrain: (node: number) => `Drain node ${node}?`,
  askDrainMore:
    'Connected users will move to other nodes. The node won’t accept connections until you undrain it.',
  undrain: 'Undrain',
  searchIndex: 'Search index',
  indexFacts: (whole: number, of: number, size: string) =>
    whole === of ? `complete, ${size}` : `${whole} of ${of} shards indexed, ${size}`,
  rebuild: 'Rebuild index',
  askRebuild: 'Rebuild the search index?',
  askRebuildMore:
    'Search will still work, but results will be incomplete until the rebuild finishes.',

  // Settings
  settingsWhy:
    'Changes apply to all nodes within seconds. Other settings can only be set at startup.',
  findSetting: 'Search settings',
  origins: {
    settings: 'set here',
    flag: 'from the command line',
    environment: 'from the environment',
    file: 'from the config file',
    default: 'default',
  } as Readonly<Record<string, string>>,
  save: 'Save',
  takeBack: 'Reset',
  atStartOnly: 'Startup settings',
  liveSettings: 'Runtime settings',
  saved: 'Saved.',

  // Backups
  backupTo: (place: string) => `Destination: ${place}`,
  noBackupPlace: 'Automatic backups are off. Set PARLEY_BACKUP_TO to turn them on.',
  makeBackup: 'Back up now',
  isMaking: 'Backup in progress…',
  backupFault: (why: string) => `The last attempt failed: ${why}`,
  noBackups: 'No backups yet.',
  backupFacts: (size: string, fresh: string) => `${size} total, ${fresh} new`,
  untested: 'not tested yet',
  testedAt: (when: string) => `restore tested ${when}`,
  testFailed: (why: string) => `restore test failed: ${why}`,

  // Audit
  auditBy: 'Actor',
  auditAbout: 'Target',
  auditAct: 'Action',
  auditActHint: 'sign-in, admin.disable-user …',
  noEntries: 'No matching entries.',
  done: 'done',
  begun: 'incomplete',
  theServer: 'the server',
  verify: 'Verify log integrity',
  verifying: (count: number) => `${count.toLocaleString()} entries checked…`,
  verified: (count: number, hash: string) =>
    `${count.toLocaleString()} entries verified. Store this hash elsewhere to detect later changes: ${hash}`,
  isChanged: (fault: string) => `The log has been modified: ${fault}`,
};
