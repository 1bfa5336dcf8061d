/**
 * The table in docs/concepts/notifications.md, for one conversation. The model keeps plain lists, recomputes everything
 * on each read, and shares no code with the product. A message is read once a view on the user's screen has displayed it.
 */
export type ConversationType = 'dm' | 'groupDm' | 'group' | 'channel';
export type Level = 'all' | 'mentions' | 'none';
export type Reason = 'mention' | 'reply' | 'keyword' | 'here';

export interface ModelText {
  readonly names: readonly number[];
  /** The members of a mentioned user group. */
  readonly group: readonly number[];
  readonly channel: boolean;
  readonly here: boolean;
  readonly body: string;
  readonly hasKeyword: boolean;
}

export interface ModelMessage {
  readonly sequence: number;
  readonly sender: number;
  /** 0 unless the message is a reply. */
  readonly root: number;
  readonly isBroadcast: boolean;
  readonly isSilent: boolean;
  text: ModelText;
  isDeleted: boolean;
}

export interface ModelUser {
  readonly accountLevel: Level;
  readonly usesKeyword: boolean;
  isMember: boolean;
  historyFrom: number;
  /** The marker that the user's client reports. */
  readThrough: number;
  readonly seenInTimeline: Set<ModelMessage>;
  /** The replies before a new follow are `skipped`: the screen shows them as read. */
  readonly seenInThread: Map<ModelMessage, 'seen' | 'skipped'>;
  level: Level | undefined;
  /** When the conversation's level ends. */
  until: 'never' | 'past' | 'future';
  readonly hidden: Set<number>;
  /** Keyed by root. */
  readonly follows: Map<number, boolean>;
  readonly markers: Map<number, number>;
}

/** Only a user's own device can read an encrypted message. */
export type Viewer = 'server' | 'device';

/** This user is online for `@here`, and may have a device. */
export const OBSERVER = 1;

export class NotificationModel {
  readonly messages: ModelMessage[] = [];
  readonly type: ConversationType;
  readonly isEncrypted: boolean;
  readonly users: readonly ModelUser[];
  readonly online: Set<number> = new Set([OBSERVER]);
  /** Whether the observer's device is connected. */
  hasDevice = false;

  constructor(type: ConversationType, isEncrypted: boolean, users: readonly ModelUser[]) {
    this.type = type;
    this.isEncrypted = isEncrypted;
    this.users = users;
  }

  get isDm(): boolean {
    return this.type === 'dm' || this.type === 'groupDm';
  }

  getUser(user: number): ModelUser {
    return this.users[user] as ModelUser;
  }

  send(message: ModelMessage): void {
    const root = this.messages.find(({ sequence }) => sequence === message.root);
    if (root !== undefined)
      for (const [user, { follows }] of this.users.entries()) {
        const isDefault = this.isDm || (!root.isDeleted && this.#isNamed(user, root.text));
        const mayFollow = this.#mayFollow(user, root.sequence);
        const isOptIn = user === root.sender || (mayFollow && isDefault);
        const isForced =
          user === message.sender || (mayFollow && this.#isNamed(user, message.text));
        if (isForced || (isOptIn && !follows.has(root.sequence))) this.follow(user, root.sequence);
      }
    this.messages.push(message);
  }

  edit(message: ModelMessage, text: ModelText): void {
    const root = message.root || message.sequence;
    for (const user of this.users.keys()) {
      const isNew = this.#isNamed(user, text) && !this.#isNamed(user, message.text);
      if (this.isEncrypted && (this.getUser(user).markers.get(root) ?? 0) >= message.sequence)
        continue;
      if (
        isNew &&
        user !== message.sender &&
        this.#mayFollow(user, root) &&
        this.listReplies(root).length > 0
      )
        this.follow(user, root, message.root === 0 ? Infinity : message.sequence - 1);
    }
    message.text = text;
  }

  follow(user: number, root: number, readThrough: number = Infinity): void {
    const { follows } = this.getUser(user);
    if (follows.get(root) !== true) this.readThread(user, root, readThrough, 'skipped');
    follows.set(root, true);
  }

  readTimeline(user: number, through: number): void {
    const state = this.getUser(user);
    for (const message of this.messages.filter(isInTimeline))
      if (message.sequence <= through) state.seenInTimeline.add(message);
    state.readThrough = Math.max(state.readThrough, through);
  }

  readThread(user: number, root: number, through: number, how: 'seen' | 'skipped' = 'seen'): void {
    const { markers, seenInThread } = this.getUser(user);
    for (const reply of this.listReplies(root))
      if (reply.sequence <= through && !seenInThread.has(reply)) seenInThread.set(reply, how);
    const last = this.listReplies(root).at(-1)?.sequence ?? 0;
    markers.set(root, Math.max(markers.get(root) ?? 0, Math.min(through, last)));
  }

  listReplies(root: number): ModelMessage[] {
    return this.messages.filter((message) => message.root === root && !message.isDeleted);
  }

  canSee(user: number, sequence: number): boolean {
    const { isMember, historyFrom, hidden } = this.getUser(user);
    return isMember && sequence >= historyFrom && !hidden.has(sequence);
  }

  isFollowing(user: number, root: number): boolean {
    return this.canSee(user, root) && this.getUser(user).follows.get(root) === true;
  }

  getLevel(user: number): Level {
    const { level, until, accountLevel } = this.getUser(user);
    if (until === 'future') return level === 'mentions' ? 'mentions' : 'none';
    if (level !== undefined && until === 'never') return level;
    return this.isDm && accountLevel === 'mentions' ? 'all' : accountLevel;
  }

  /** Returns the messages that can concern the user. */
  listIncoming(user: number): ModelMessage[] {
    return this.messages.filter(
      ({ sequence, sender, isSilent, isDeleted }) =>
        sender !== user && !isSilent && !isDeleted && this.canSee(user, sequence),
    );
  }

  getReason(user: number, message: ModelMessage, viewer: Viewer): Reason | undefined {
    const { text } = message;
    const isReadable = viewer === 'device' || !this.isEncrypted;
    const isBroad = isReadable && isInTimeline(message);
    if ((isReadable && namesUser(text, user)) || (isBroad && text.channel)) return 'mention';
    if (this.isFollowing(user, message.root)) return 'reply';
    if (isBroad && text.hasKeyword && this.getUser(user).usesKeyword) return 'keyword';
    return isBroad && text.here ? 'here' : undefined;
  }

  isRead(user: number, message: ModelMessage, viewer: Viewer = 'server'): boolean {
    const { seenInTimeline, seenInThread } = this.getUser(user);
    // A device finds encrypted mentions itself, and loses a thread's marker with its hidden root.
    const hasMarker =
      viewer === 'device' && this.isEncrypted
        ? this.canSee(user, message.root)
        : this.#mayFollow(user, message.root);
    return (
      seenInTimeline.has(message) ||
      this.#isPassed(user, message) ||
      (seenInThread.has(message) && hasMarker)
    );
  }

  /** Whether the user has seen the message or can no longer see it, so that nothing may still announce it. */
  isOver(user: number, message: ModelMessage): boolean {
    const { seenInTimeline, seenInThread } = this.getUser(user);
    if (message.isDeleted || !this.canSee(user, message.sequence)) return true;
    return (
      seenInTimeline.has(message) ||
      this.#isPassed(user, message) ||
      (seenInThread.get(message) === 'seen' && this.#mayFollow(user, message.root))
    );
  }

  /** Whether an incoming message causes a push (on the server) or a sound (on a device). */
  notifies(user: number, message: ModelMessage, viewer: Viewer): boolean {
    const level = this.getLevel(user);
    if (level === 'none' || this.isRead(user, message, viewer)) return false;
    const reason = this.getReason(user, message, viewer);
    if (reason !== undefined && (reason !== 'here' || this.online.has(user))) return true;
    return level === 'all' && isInTimeline(message);
  }

  /** Returns the messages that belong in an email. */
  listMissed(user: number): ModelMessage[] {
    return this.listIncoming(user).filter((message) => {
      const [level, reason] = [this.getLevel(user), this.getReason(user, message, 'server')];
      const isDm = this.isDm && (reason === 'reply' || (level === 'all' && isInTimeline(message)));
      return level !== 'none' && !this.isRead(user, message) && (reason === 'mention' || isDm);
    });
  }

  countUnread(user: number, viewer: Viewer): { unread: number; mentions: number } {
    const unread = this.listIncoming(user).filter(
      (message) => isInTimeline(message) && !this.getUser(user).seenInTimeline.has(message),
    );
    const mentions = unread.filter((each) => this.getReason(user, each, viewer) === 'mention');
    return { unread: unread.length, mentions: mentions.length };
  }

  /** Whether the title counts every unread message in the main timeline, or only those that address the user. */
  titleCountsAll(user: number, isWorkspace: boolean): boolean {
    return this.getLevel(user) === 'all' && (this.isDm || !isWorkspace);
  }

  /** Returns what the conversation adds to Unread and Chats. Only the conversation's own level mutes its row. */
  countRow(user: number, isWorkspace: boolean): number {
    const { level = 'all', until } = this.getUser(user);
    const isMuted = until === 'future' || (until === 'never' && level !== 'all');
    const { unread, mentions } = this.countUnread(user, 'device');
    return !isMuted && (this.isDm || !isWorkspace) ? unread : mentions;
  }

  /** Returns the unread replies that the mobile app adds to the conversation's row. */
  listRowReplies(user: number): ModelMessage[] {
    const { historyFrom } = this.getUser(user);
    return this.listIncoming(user).filter((message) => {
      if (isInTimeline(message) || this.isRead(user, message, 'device')) return false;
      const isMention = this.getReason(user, message, 'device') === 'mention';
      return this.isFollowing(user, message.root) || (isMention && message.root < historyFrom);
    });
  }

  /** Returns the user's followed threads, as pairs of a root and its number of unread replies. */
  listThreads(user: number): [root: number, unread: number][] {
    const incoming = this.listIncoming(user);
    return this.messages
      .filter(
        ({ sequence }) => this.isFollowing(user, sequence) && this.listReplies(sequence).length > 0,
      )
      .map(({ sequence: root }) => {
        const marker = this.getUser(user).markers.get(root) ?? 0;
        return [
          root,
          incoming.filter((each) => each.root === root && each.sequence > marker).length,
        ];
      });
  }

  /** Whether the user has scrolled past a reply whose thread they cannot open. */
  #isPassed(user: number, { root, sequence }: ModelMessage): boolean {
    return root > 0 && !this.canSee(user, root) && sequence <= this.getUser(user).readThrough;
  }

  #mayFollow(user: number, root: number): boolean {
    const { isMember, historyFrom } = this.getUser(user);
    return isMember && root >= historyFrom;
  }

  /** An encrypted mention starts a follow only through the user's device. */
  #isNamed(user: number, text: ModelText): boolean {
    return (!this.isEncrypted || (this.hasDevice && user === OBSERVER)) && namesUser(text, user);
  }
}

/** The start and end of a weekday's quiet hours, in minutes. */
export type ModelQuietDay = readonly [from: number, to: number] | undefined;

/** Returns the quiet minutes of a week of wall-clock time, counted from the start of Monday. */
export function listQuietMinutes(week: readonly ModelQuietDay[]): Set<number> {
  const minutes = new Set<number>();
  for (const [day, range] of week.entries()) {
    if (range === undefined) continue;
    const [from, to] = range;
    const [nextFrom, nextTo] = week[(day + 1) % 7] ?? [0, 0];
    const morning = to - from === 1440 && nextTo < nextFrom ? nextTo : 0;
    const end = to < from ? to + 1440 : to + morning;
    for (let minute = from; minute < end; minute++) minutes.add((day * 1440 + minute) % (7 * 1440));
  }
  return minutes;
}

export function isInTimeline({ root, isBroadcast }: ModelMessage): boolean {
  return root === 0 || isBroadcast;
}

function namesUser({ names, group }: ModelText, user: number): boolean {
  return names.includes(user) || group.includes(user);
}
