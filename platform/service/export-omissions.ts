/** The data that an export omits. Each omitted table and API field names an entry. */

/** `parley export` prints each `what`. */
export const OMISSIONS = {
  credentials: {
    what: 'passwords, email addresses, 2FA, single sign-on links, sessions, devices, tokens and invites',
    why: 'The file is not encrypted, and credentials are valid on one server only.',
  },
  profiles: {
    what: 'photos of users and groups, statuses, hidden time zones, presence and the server admin role',
    why: 'The format has no place for them.',
  },
  preferences: {
    what: 'contacts, blocked users, and privacy and notification settings',
    why: 'The format has no place for them.',
  },
  readState: {
    what: 'unread counts, receipts, and the chats and messages that a user muted, pinned, archived, cleared or hid',
    why: 'An import marks everything as read, so that it notifies nobody.',
  },
  changes: {
    what: 'deleted messages, earlier versions and times of edits, join times, and notices such as "Ana joined"',
    why: 'An export holds the current state of a conversation instead of its log.',
  },
  messageDetails: {
    what: 'link preview images, the dimensions of thumbnails, quotes in thread replies, mentions of deleted user groups, follows of messages without replies, and retention, bans and mutes in DMs',
    why: 'The format has no place for them.',
  },
  encryption: {
    what: 'end-to-end encrypted messages and their keys',
    why: 'Only the members’ devices can read them.',
  },
  guests: {
    what: 'the group memberships of guests and disabled users (an import keeps their messages under disabled accounts)',
    why: 'A guest’s access depends on an invite.',
  },
  integrations: {
    what: 'webhooks, consumer groups, and bots’ commands, buttons and callback URLs',
    why: 'They need credentials, and a second server must not call the same programs.',
  },
  applications: {
    what: 'applications’ settings, custom data, user roles, conversation types and locks (an import also skips their users and conversations)',
    why: 'An import writes only to the workspace.',
  },
  administration: {
    what: 'server settings, the workspace’s name and logo, quotas, reports, legal holds, erasure requests, usage history and the audit log',
    why: 'They belong to the server’s operator.',
  },
  recreated: {
    what: 'IDs, sequence numbers, indexes, thumbnails and work in progress, such as calls (links to the old server stop working)',
    why: 'The importing server assigns or computes its own.',
  },
} as const;
