/** A reference model of one group's threads. It keeps a plain list of messages and recounts everything on each read. */
export interface ModelMessage {
  readonly sequence: number;
  readonly sender: number;
  /** 0 for a top-level message. */
  readonly root: number;
  readonly isSilent: boolean;
  readonly isBroadcast: boolean;
  readonly mention: number | undefined;
  isDeleted: boolean;
}

export interface ModelSummary {
  readonly replyCount: number;
  readonly lastSequence: number;
  readonly participants: readonly number[];
  readonly following: boolean;
  readonly unreadCount: number;
}

export class ThreadModel {
  readonly messages: ModelMessage[] = [];
  firstKept = 1;
  /** The read marker in the conversation, which all users share in this model. */
  readThrough = 0;
  /** The keys of these collections are `<user>/<sequence>`. */
  readonly #following = new Map<string, boolean>();
  readonly #markers = new Map<string, number>();
  readonly #hidden = new Set<string>();

  find(sequence: number): ModelMessage | undefined {
    if (sequence < this.firstKept) return undefined;
    return this.messages.find((message) => message.sequence === sequence);
  }

  /** Returns the reason for which the sequence cannot be a root, if there is one. */
  checkRoot(sequence: number): string | undefined {
    const root = this.find(sequence);
    if (root === undefined) return 'MESSAGE_UNKNOWN';
    return root.root === 0 ? undefined : 'BAD_FIELD';
  }

  add(message: ModelMessage): void {
    const { root, sender, mention = sender } = message;
    const first = this.find(root);
    if (first !== undefined) {
      for (const user of [first.sender, first.isDeleted ? undefined : first.mention])
        if (user !== undefined && !this.#following.has(`${user}/${root}`))
          this.setFollowing(user, root, true);
      for (const user of [sender, mention]) this.setFollowing(user, root, true);
    }
    this.messages.push(message);
  }

  setFollowing(user: number, root: number, following: boolean, readThrough = 0): void {
    const key = `${user}/${root}`;
    if (following && this.#following.get(key) !== true)
      this.read(user, root, readThrough || Infinity);
    this.#following.set(key, following);
  }

  read(user: number, root: number, through: number): void {
    const key = `${user}/${root}`;
    const marker = Math.min(through, this.listReplies(root).at(-1)?.sequence ?? 0);
    this.#markers.set(key, Math.max(marker, this.#markers.get(key) ?? 0));
  }

  hide(user: number, sequence: number): void {
    this.#hidden.add(`${user}/${sequence}`);
  }

  canSee(user: number, { sequence }: ModelMessage): boolean {
    return sequence >= this.firstKept && !this.#hidden.has(`${user}/${sequence}`);
  }

  listReplies(root: number): ModelMessage[] {
    return this.messages.filter((message) => message.root === root && !message.isDeleted);
  }

  summarize(user: number, root: number): ModelSummary {
    const replies = this.listReplies(root);
    const following = this.#following.get(`${user}/${root}`) === true;
    const marker = this.#markers.get(`${user}/${root}`) ?? 0;
    return {
      replyCount: replies.length,
      lastSequence: replies.at(-1)?.sequence ?? 0,
      participants: [...new Set(replies.map(({ sender }) => sender).reverse())].slice(0, 5),
      following,
      unreadCount: following ? this.#countUnread(user, replies, marker) : 0,
    };
  }

  countTimelineUnread(user: number): number {
    const timeline = this.messages.filter(({ root, isBroadcast }) => root === 0 || isBroadcast);
    return this.#countUnread(user, timeline, this.readThrough);
  }

  #countUnread(user: number, messages: readonly ModelMessage[], marker: number): number {
    return messages
      .filter(({ sequence, sender }) => sequence > marker && sender !== user)
      .filter((message) => !message.isSilent && !message.isDeleted && this.canSee(user, message))
      .length;
  }
}
