/** English strings for the chat. */

type Role = 'owner' | 'admin' | 'member' | 'guest';

const pluralize = (count: number, one: string, more: string): string =>
  `${count} ${count === 1 ? one : more}`;
const formatList = (names: readonly string[]): string =>
  names.length < 2 ? (names[0] ?? '') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
/** "You" takes the plural verb form. */
const conjugate = (who: readonly string[], one: string, more: string): string =>
  who.length > 1 || who[0] === 'you' ? more : one;

/** Builds a possessive such as "Ana and Bo’s", or "your" for the current user. */
const formatPossessive = (names: readonly string[]): string => {
  const [only = ''] = names;
  if (names.length === 1) return only === 'you' ? 'your' : `${only}’s`;
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}’s`;
};

const nameGroup = (isChannel: boolean): string => (isChannel ? 'channel' : 'group');
const nameChat = (isChannel: boolean): string => (isChannel ? 'channel' : 'chat');

export const enChat = {
  views: {
    chats: 'Chats',
    channels: 'Channels',
    threads: 'Threads',
    activity: 'Activity',
    later: 'Later',
    unread: 'Unread',
    archive: 'Archived chats',
  },
  sidebar: {
    sections: {
      starred: 'Starred',
      channels: 'Channels',
      direct: 'Direct messages',
    } as Readonly<Record<string, string>>,
    newDirect: 'New direct message',
    inCall: 'Call in progress',
    draft: 'Draft',
    ctrl: 'Ctrl',
    setStatus: 'Set a status',
    until: (time: string) => `until ${time}`,
    star: 'Star',
    unstar: 'Unstar',
  },
  leaveOut: (name: string) => `Remove ${name}`,
  unblock: 'Unblock',
  youBlock: 'You blocked this person.',
  encrypted: 'End-to-end encrypted',
  waitingForMessage: 'Waiting for this message',
  cannotDecrypt: 'This message could not be decrypted. The sender was asked to resend it.',
  securedFromHere: 'Messages from here on are end-to-end encrypted',
  readersAdded: (who: readonly string[]) => `${formatList(who)} can read new messages`,
  showAllReaders: 'Show all names',
  safetyChanged: (who: readonly string[]) =>
    `${formatPossessive(who)} safety number${who.length > 1 ? 's' : ''} changed`,
  whySafetyChanged:
    'This happens when someone resets encryption, for example after losing all their devices. If you didn’t expect it, compare safety numbers.',
  ownSafetyChanged: 'Your contacts will be notified.',
  compareSafety: 'Compare',
  turnedOnEncryption: (who: string) =>
    `${who} turned on end-to-end encryption. Earlier messages are not encrypted.`,
  browserCannotEncrypt:
    'Encryption isn’t available in this browser. Open Parley over HTTPS in an up-to-date browser.',
  alreadyLinked: 'This device is already linked.',
  deviceWantsLink: (name: string) =>
    `${name || 'A new device'} wants access to your encrypted chats.`,
  ignoreDevice: 'Ignore',
  reviewDevice: 'Review',
  unlock: 'Link this device',
  unlocked: 'You can now read your encrypted messages on this device.',
  lockedHere: 'This device can’t read these messages yet.',
  recoveryCode: 'Recovery key',
  askRecovery: 'Create a recovery key in case you lose your devices?',
  noThanks: 'No, thanks',
  makeCode: 'Create a key',
  settings: 'Settings',
  close: 'Close',
  back: 'Back',
  renderFailed: 'Parley couldn’t display this page.',
  reloadPage: 'Reload',
  screenNotLoaded: 'Couldn’t load this part of the page.',
  reload: 'Reload page',
  there: { online: 'online', away: 'away', busy: 'busy' },
  notifications: 'Notifications',
  askNotifications: 'Get notified of new messages?',
  turnOn: 'Turn on',
  notNow: 'Not now',
  lastSeen: (when: string) => `Last seen ${when}`,
  deletedUser: 'Deleted user',
  accountDeleted: 'This account was deleted.',

  /** Messages for chat-specific error reasons. */
  chatReasons: {
    BAD_TEXT: 'This text is empty, is too long or contains invalid characters.',
    PAYLOAD_TOO_LARGE: 'This is too large to send.',
    QUOTA_EXCEEDED: 'Not enough storage space on the server.',
    MEDIA_TYPE: 'This file type isn’t allowed.',
    MEDIA_UNKNOWN: 'This file is no longer available.',
    CORRUPT_ENTRY: 'The file is damaged.',
    NOT_A_MEMBER: 'You are no longer in this conversation.',
    CONVERSATION_UNKNOWN: 'Conversation not found.',
    CONVERSATION_CLOSED: 'This group is closed.',
    ROLE_REQUIRED: 'You don’t have permission to do this.',
    BLOCKED: 'Messages between you and this person are blocked.',
    GROUP_FULL: 'This group is full.',
    SLOW_MODE: 'Slow mode is on. Wait before sending another message.',
    LAST_OWNER: 'A group needs an owner. Make someone else an owner first.',
    USER_UNKNOWN: 'User not found.',
    MESSAGE_UNKNOWN: 'This message isn’t loaded yet. Scroll up to it and try again.',
    TARGET_DELETED: 'The message has been deleted.',
    EDIT_WINDOW_PASSED: 'This message can no longer be edited.',
    DEADLINE: 'Couldn’t send within 24 hours.',
    CANCELED: 'Canceled.',
    COMMIT_UNKNOWN: 'Couldn’t confirm whether this was sent.',
    MESSAGE_REFUSED: 'This message isn’t allowed on this server.',
    KEYS_EXHAUSTED: 'Someone in this chat needs to open Parley before they can read this.',
    ENCRYPTION_MISMATCH: 'This chat is encrypted, but some members can’t use encryption.',
  } as Readonly<Record<string, string>>,

  // Onboarding
  quietHarbour: 'No chats yet',
  quietHarbourMore: (hasUsers: boolean): string =>
    hasUsers
      ? 'Invite people, or say hello to someone who’s already here.'
      : 'Invite people to start chatting.',
  nothingOpen: 'Select a conversation',
  nothingOpenMore: 'Choose one from the list, or start a new one.',
  copyInvite: 'Copy invite link',
  thisComputerOnly:
    'This link only works on this computer. To let others join, start the server with PARLEY_HOST=0.0.0.0.',
  invitedOnly: 'New users need an invitation from an admin.',
  adminCreatesAccounts: 'Sign-up is closed. Only admins can create accounts.',
  createInvitation: 'Create an invitation',
  makeGroup: 'Create group',
  hereAlready: 'People you can message',
  write: 'Message',
  writeTo: (name: string) => `Message ${name}`,

  // Conversation list
  conversations: 'Conversations',
  newConversation: 'New conversation',
  find: 'Search',
  findHint: 'Search',
  findPeople: 'Search people, conversations and messages',
  searchChat: 'Search this chat',
  startCall: (video: boolean) => `${video ? 'Video' : 'Voice'} call`,
  joinCall: 'Join call',
  callUnavailable: 'Couldn’t start the call. Check your connection and try again.',
  endFinding: 'Exit search',
  show: 'Show',
  filters: {
    all: 'All',
    unread: 'Unread',
    groups: 'Groups',
    mentions: 'Mentions',
    archived: 'Archive',
  },
  emptyLists: {
    all: 'Your conversations will appear here.',
    unread: 'You’re all caught up.',
    groups: 'No groups yet.',
    mentions: 'No unread mentions.',
    archived: 'No archived chats.',
  },
  draft: 'Draft:',
  noMessages: 'No messages yet',
  muted: 'Muted',
  pinned: 'Pinned',
  unread: 'unread',
  calledYou: 'You were mentioned',
  markedUnread: 'marked unread',
  cannotLookUp: 'Can’t search for people right now.',
  looking: 'Searching…',

  // Conversation actions
  conversationActions: 'Conversation menu',
  pin: 'Pin',
  unpin: 'Unpin',
  mute: 'Mute',
  muteShort: 'Mute for 8 hours',
  unmute: 'Unmute',
  archive: 'Archive',
  unarchive: 'Unarchive',
  markRead: 'Mark as read',
  markUnread: 'Mark as unread',

  // Conversation
  group: 'Group',
  notesToSelf: 'Note to self',
  someone: 'Someone',
  someoneInText: 'someone',
  you: 'you',
  youName: 'You',
  backToList: 'Back to conversations',
  details: 'Details',
  membersAndDetails: 'Members and details',
  closeDetails: 'Close details',
  vanishing: 'Disappearing messages',
  timerLocale: 'en',
  timerChanged: (by: string, time: string) =>
    time ? `${by} set disappearing messages to ${time}` : `${by} turned off disappearing messages`,
  remindMe: 'Remind me',
  vanishingMessage: 'Disappearing message',
  plaintextMessage: 'not end-to-end encrypted',
  vanishes: 'set to disappear',
  people: (count: number) => pluralize(count, 'person', 'people'),
  memberCount: (count: number) => pluralize(count, 'member', 'members'),
  online: (count: number) => `${count} online`,
  notOnServer: 'not synced yet',
  typing: (count: number) => (count > 1 ? `${count} people are typing…` : 'typing…'),
  isTyping: (name: string) => `${name} is typing…`,
  messagesWith: (title: string) => `Messages with ${title}`,
  writeFirst: 'No messages yet. Say hello!',
  firstDecides: 'If you send a message now, this chat won’t be encrypted.',
  ownDeviceInTheWay: 'To encrypt it, first open Parley on all your devices, or sign them out.',
  deviceInTheWay: (name: string) =>
    `To encrypt it, wait until ${name} has opened Parley on all their devices.`,
  newMessages: (count: number) =>
    count > 0 ? pluralize(count, 'new message', 'new messages') : 'New messages',
  newMark: 'New',
  notSentYet: (count: number) => (count === 1 ? 'Not sent yet' : `${count} not sent yet`),
  notLoaded: (count: number) => pluralize(count, 'message not loaded', 'messages not loaded'),
  showEarlier: (count: number) => `Show ${pluralize(count, 'earlier message', 'earlier messages')}`,
  loading: 'Loading…',
  olderUnavailable: 'Older messages are temporarily unavailable.',
  olderFailed: 'Couldn’t load older messages.',
  toNewest: (below: number) => `${below > 0 ? `${below} below. ` : ''}Jump to latest message`,
  arrived: (count: number, last: string) => `${count} new messages. Last: ${last}`,
  edited: 'edited',
  messageDeleted: 'Message deleted',
  brokenMessage: 'This message can’t be displayed',
  unknownMessage: 'This message isn’t supported in this version',

  // Group events
  made: (by: string, name: string, isChannel: boolean) =>
    name === '' ? `${by} created this chat` : `${by} created the ${nameGroup(isChannel)} “${name}”`,
  changedVisibility: (by: string, isPublic: boolean) =>
    `${by} made this a ${isPublic ? 'public channel' : 'private group'}`,
  changedArchive: (by: string, isArchived: boolean, isChannel: boolean) =>
    `${by} ${isArchived ? '' : 'un'}archived this ${nameChat(isChannel)}`,
  changedTopic: (by: string, topic: string) =>
    topic === '' ? `${by} cleared the topic` : `${by} set the topic: ${topic}`,
  archivedNotice: 'This chat is archived. An admin can unarchive it in Details.',
  browseChannels: 'Browse channels',
  groupCreated: (isChannel: boolean) => `This ${nameChat(isChannel)} was created`,
  renamed: (name: string, isChannel: boolean) =>
    `The ${nameGroup(isChannel)} was renamed to “${name}”`,
  /** `field` is the server's name for the changed field. */
  groupChanged: (field: string, isChannel: boolean): string => {
    if (field === 'description') return `The ${nameGroup(isChannel)} description was updated`;
    if (field === 'pictureMediaId') return `The ${nameGroup(isChannel)} photo was updated`;
    if (field === 'closed') return `This ${nameChat(isChannel)} was closed`;
    return `${nameChat(isChannel)} settings were updated`;
  },
  more: (count: number) => `${count} more`,
  added: (by: string, who: readonly string[]) =>
    by === ''
      ? `${formatList(who)} ${conjugate(who, 'was', 'were')} added`
      : `${by} added ${formatList(who)}`,
  joined: (who: readonly string[]) => `${formatList(who)} joined`,
  left: (who: readonly string[]) => `${formatList(who)} left`,
  removed: (by: string, who: readonly string[]) =>
    by === ''
      ? `${formatList(who)} ${conjugate(who, 'was', 'were')} removed`
      : `${by} removed ${formatList(who)}`,
  roleGiven: (who: readonly string[], role: Role) =>
    `${formatList(who)} ${conjugate(who, 'is', 'are')} now ${/^[aeiou]/.test(role) ? 'an' : 'a'} ${role}`,

  // Messages
  messageActions: 'Message actions',
  react: 'React',
  otherReaction: 'More reactions',
  reactions: 'Reactions',
  whoReacted: 'Who reacted',
  replyInThread: 'Reply in thread',
  viewThread: 'View thread',
  replies: (count: number) => (count === 1 ? '1 reply' : `${count || 'No'} replies`),
  lastReply: (when: string) => `Last reply ${when}`,
  newReplies: (count: number) => `${count} new`,
  reply: 'Reply',
  forward: 'Forward',
  guestBadge: 'Guest',
  forwardedFrom: (name: string) => `Forwarded from ${name}`,
  forwarded: 'Forwarded',
  pinMessage: 'Pin for everyone',
  unpinMessage: 'Unpin',
  pinnedMessages: (count: number) => (count === 1 ? 'Pinned message' : `${count} pinned messages`),
  copy: 'Copy',
  copyMessageLink: 'Copy link',
  copyText: 'Copy text',
  edit: 'Edit',
  delete: 'Delete',
  deleteKey: 'Del',
  keep: 'Cancel',
  remove: 'Remove',
  discard: 'Discard',
  retry: 'Retry',
  doNotSend: 'Don’t send',
  sendAgain: 'Send again',
  tryAgain: 'Try again',
  mutedByModerator: (until: string) => `A moderator muted you until ${until}.`,
  bannedOrBlocked: 'You can’t add someone who is blocked or banned from this group.',
  notSent: 'Not sent.',
  lostByServer: 'The server lost this message.',
  notChanged: 'Change not saved.',
  copied: 'Copied.',
  notCopied: 'Couldn’t copy. Select the text and copy it manually.',
  /** Screen readers announce these after a message. */
  states: {
    SENDING: 'sending',
    SENT: 'sent',
    STORED: 'sent',
    DELIVERED: 'delivered',
    READ: 'read',
    FAILED: 'not sent',
  },
  stateLines: { STORED: 'Sent, not delivered yet', DELIVERED: 'Delivered', READ: 'Read' },
  readBy: (count: number) => `Read by ${count}`,
  readByNobody: 'Not read yet',
  otherReceipts: (delivered: number, waiting: number) =>
    (delivered > 0 ? `, delivered to ${delivered}` : '') +
    (waiting > 0 ? `, waiting for ${waiting}` : ''),
  whoHasIt: 'Delivery details',

  // Composer
  message: 'Message',
  messageTo: (title: string) => `Message to ${title}`,
  send: 'Send',
  save: 'Save',
  cancel: 'Cancel',
  editing: 'Editing your message',
  replyTo: (name: string) => `Reply to ${name}`,
  replyToYourself: 'Reply to yourself',
  noReply: 'Cancel reply',
  mentionEveryone: 'Notify all members',
  mentionGroup: (count: number): string => `${count} ${count === 1 ? 'member' : 'members'}`,
  userGroupNote: 'A mention notifies only the members who are in the conversation.',
  userGroupDeleted: 'This user group was deleted.',
  notMember: 'Not a member',
  disabledBadge: 'Disabled',
  mentionOnline: 'Notify members who are online',
  mentionWhom: 'People to mention',
  askWhat: 'Commands',
  bot: 'bot',
  onlyToBot: 'only sent to the bot',
  emoji: 'Emoji',
  formatting: 'Formatting',
  showPreview: 'Preview',
  cardStatus: { red: 'Problem', yellow: 'Warning', green: 'OK' },
  length: (count: number, max: number) => `${count} of ${max} characters`,
  tooLongToKeep: 'This draft is too long to save and will be lost if you close this page.',
  keptToCopy: 'You can still copy your draft.',
  groupNotMade: 'Couldn’t create this group.',
  notAMember: 'You are no longer in this conversation.',
  groupClosed: 'This group is closed.',
  onlyAdminsWrite: 'Only admins can send messages.',

  // Files
  addFiles: 'Add files',
  filesToSend: 'Files to send',
  sendAsFile: 'Send as file',
  sendAsFileHint: 'Original quality, including any location data',
  folderDropped: 'Folders can’t be sent. Send individual files or a ZIP file instead.',
  photo: 'Photo',
  video: 'Video',
  sound: 'Audio',
  file: 'File',
  voiceMessage: 'Voice message',
  speak: 'Record a voice message',
  composerMenu: 'Attach and more',
  recording: 'Recording',
  takePhoto: 'Take a photo',
  noCamera: 'Can’t access your camera.',
  noMicrophone: 'Can’t access your microphone.',
  play: 'Play',
  pause: 'Pause',
  playbackSpeed: 'Playback speed',
  uploading: 'Uploading file',
  fileNotLoaded: 'Couldn’t load this file.',
  saveFile: 'Save',
  photoBefore: 'Previous photo',
  photoPosition: (position: number, count: number) => `${position} of ${count}`,
  photoAfter: 'Next photo',
  choosePicture: 'Choose a photo',
  removePicture: 'Remove photo',
  savingPicture: 'Saving photo…',
  linkCard: 'Link preview',
  noLinkCard: 'Remove link preview',

  // Connection
  useHere: 'Use here',
  otherTab: 'Parley is open in another tab.',
  keepsNothing:
    'Browser storage is unavailable. Unsent messages will be lost if you close this page.',
  offline: (waiting: number) =>
    waiting === 0
      ? 'Offline'
      : `Offline. ${pluralize(waiting, 'message', 'messages')} will be sent when you reconnect.`,
  blocked: 'Offline. Your connection is blocked.',
  webSocketsStopped: 'A proxy or firewall may be blocking WebSockets.',
  notConnected: 'Not connected.',
  catchingUp: 'Syncing…',
  partlyUnavailable: 'Some chats are temporarily unavailable. Retrying…',
  readOnly: 'Temporarily read-only.',
};
