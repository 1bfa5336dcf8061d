/**
 * Features that a shard enables only once all of its replicas support them. The feature level is a shard setting, so it
 * is stored as a log entry. The leader raises it after confirming that every replica is running a version that supports
 * the new level, and it is never lowered. Until it is raised, commands that require the new level are rejected, so that
 * replicas on different versions behave identically.
 */
import { CHANNEL_RULES_LEVEL } from '../../core/rules/channel-rules.ts';

export const FEATURE_LEVEL = {
  first: 1,
  /** Reactions, pins, forwarded and expiring messages, trimmed history. */
  rows: 2,
  /** Invitations, guests, descriptions, and messages hidden for a single member. */
  groups: 3,
  /** Freezing each user's markers, as seen by the other user, while a direct conversation is blocked. */
  people: 4,
  /** Commands that include the original timestamp of an imported event. */
  imports: 5,
  /** End-to-end encrypted conversations. */
  sealed: 6,
  /** Per-conversation retention, holds, and members whose accounts have been erased. */
  kept: 7,
  /** Long-lived send deduplication, stricter invitations, turning encryption on later, the cluster map, marker histories, threads, and the system user. */
  hardening: 8,
  /** Quarantine of a conversation or account whose command throws in `apply`. */
  quarantine: 9,
  /** Push outcomes recorded per round, which older workers cannot read. */
  pushRounds: 9,
  /** An etag on the system user's commands. Older replicas ignore it, so the proposer checks the level. */
  systemConditions: 9,
  /** A muted member cannot change a group's name, description, topic or photo. */
  mutedUpdates: 9,
  /** More than 256 shards. */
  manyShards: 9,
  /** Gateways search the rows that are not indexed yet, so indexing can be deferred. */
  searchTail: 9,
  /** The boundary between applications, conversation types, locks, deletion, and a backend's changes to DMs. */
  applications: 9,
  /** Mention counts follow edits, and DMs and mentions in a thread's first message start a follow. */
  notificationRule: 9,
  /** Group DMs. */
  groupDms: 9,
  /** Unique channel names, and pins and topics by a channel's members and by server admins. */
  channelRules: CHANNEL_RULES_LEVEL as typeof CHANNEL_RULES_LEVEL,
  /** Votes are independent of reaction limits, and a poll's message cannot change. */
  polls: 9,
  /** Other outboxes cannot evict the outbox of scheduled messages. */
  scheduleOutbox: 9,
  /** Node IDs above 255, more than 1,024 shards, and the compressed cluster map that either requires. */
  wideClusters: 10,
  /** In a large cluster, a join is acknowledged after its delivery to the user's directory. */
  heldCommits: 10,
  /** Member search and mention resolution, which need a query that older stores do not know. */
  memberSearch: 10,
  /** Queued invitations and confirmed addresses, which an older node would not end when it revokes an invitation. */
  claimQueue: 10,
  /** Replacing unused encryption keys. An older node could hand out a package of the old key meanwhile. */
  unusedKeys: 10,
  /** An edit that must be its message's first. Older replicas ignore the condition, so the proposer checks the level. */
  conditionalEdits: 10,
  /** A group DM lists its removed members, in a field that older gateways do not know. */
  groupDmRemovedUsers: 10,
  /** A nameless group of two lists its members. An older leader would not announce their changes. */
  unnamedPairs: 10,
  /** Invitations that admit no guests. Older replicas cannot enforce this, so the proposer checks the level. */
  accountsOnlyInvites: 10,
  /** Push deletes an unread count when it reaches zero. An older worker would use its cached count instead. */
  pushUnreadOnly: 10,
  /** Email for missed messages. Older gateways cannot serve its unsubscribe links. */
  emailNotifications: 10,
  /** An erasure can delete the groups that its user created, a step that older workers would skip. */
  spammerRemoval: 10,
  /** An application's disabled features and push credentials, which older gateways and workers would ignore. */
  applicationFeatures: 10,
  /** Checks with the identity provider. A sign-in on an older node would not restart the session limit. */
  providerChecks: 11,
  /** A send that was queued before its conversation was deleted fails. Older replicas ignore its `knownSequence`. */
  knownSequence: 11,
  /** Attachments with thumbnails. An older node cannot decode their rows, so the proposer checks the level. */
  thumbnails: 11,
  /** Rotation of the token signing keys. Older nodes know only one refresh token key, and never retire a key. */
  signingKeyRotation: 11,
  /** Refresh tokens can have claims for a database outage. */
  outageRefresh: 11,
  /** A consumer's stream loses its share without progress. An older node would not record a commit as progress. */
  consumerProgress: 11,
  /** Notifications about expired sessions, which an older worker would drop. */
  expiryNotices: 11,
  /** Adding holds to a shard's list. Older replicas would replace the list, so the proposer checks the level. */
  mergedHolds: 11,
  /** An SSO lock suspends sign-up links instead of revoking them. An older node would accept a suspended link. */
  suspendedLinks: 12,
  /** A sign-up link can depend on a group invitation. An older node would accept it after that invitation has ended. */
  groupSignupCodes: 12,
  /** Webhook URLs are encrypted at rest. An older worker cannot read them. */
  encryptedWebhookUrls: 12,
  /** An import's upload is encrypted in a bucket. An older worker cannot read it. */
  encryptedImportUploads: 12,
  /** Following or unfollowing a thread is a change that the user's devices sync. */
  syncedFollows: 12,
  /** An operator can move a consumer group. An older node would accept a commit from before the move. */
  consumerSeeks: 12,
} as const;

/**
 * The level of 0.7.0. No gateway or worker runs until every shard has reached it (cluster/membership/level-barrier.ts),
 * and nodes below it are rejected.
 */
export const FEATURE_LEVEL_MIN: number = 12;

/** The highest level that this version supports. */
export const FEATURE_LEVEL_MAX: number = 12;
