/**
 * The feature levels at which the outcome of a command changed. A shard's level is a setting in its log. Its leader raises
 * it once every replica supports a higher one, and it is never lowered.
 *
 * A server only serves at `FEATURE_LEVEL_MIN` or higher, but **the checks in this folder must stay**: a crashed data
 * directory or a backup of an old release replays entries at their original level, and each must keep its original outcome.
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
  /** An etag on the system user's commands. */
  systemConditions: 9,
  /** A muted member cannot change a group's name, description, topic or photo. */
  mutedUpdates: 9,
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
  /** An edit that must be its message's first. */
  conditionalEdits: 10,
  /** A nameless group of two lists its members. */
  unnamedPairs: 10,
  /** A send that was queued before its conversation was deleted fails. */
  knownSequence: 11,
  /** Following or unfollowing a thread is a change that the user's devices sync. */
  syncedFollows: 12,
  /** Threads record unread mentions, and unread threads are stored after they leave the thread index. */
  unreadThreads: 13,
  /** A conversation that is not created yet can have bans and mutes, which a restore has applied. */
  restoredBans: 13,
  /** The file store ends the links of a deleted file that it keeps. A bucket moves the object, where 0.7.0 cannot find it. */
  endedLinks: 13,
} as const;

/**
 * The level of 0.7.0. No gateway or worker runs until every shard has reached it (cluster/membership/level-barrier.ts),
 * and nodes below it are rejected.
 */
export const FEATURE_LEVEL_MIN: number = 12;

/** The highest level that this version supports. */
export const FEATURE_LEVEL_MAX: number = 13;
