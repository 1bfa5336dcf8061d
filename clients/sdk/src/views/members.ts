/** A conversation's members. They are fetched on demand, and again when a row reports a membership change. */
import type { MemberList, Members } from '../conversation-interface.ts';
import type { ConversationId, Member, Role, UserId } from '../protocol/contract.ts';
import type { ViewContext } from './view-context.ts';
import { Cell, type Watch } from '../store.ts';

const PAGE_SIZE = 200;
const PAGES_MAX = 10;

export class LiveMembers implements Members {
  readonly #context: ViewContext;
  readonly #id: ConversationId;
  readonly #state: Cell<MemberList>;
  /** The member list as returned by the server. */
  #listed: MemberList;
  #isLoaded = false;
  #hasFailed = false;
  /** True if the members have never been fetched, or could not be refetched after a change. */
  #isStale = true;
  #loading: Promise<void> | undefined;
  #memberCount: number | undefined;

  constructor(context: ViewContext, id: ConversationId, watch: Watch) {
    this.#context = context;
    this.#id = id;
    const group = context.localGroup(id);
    // A group created offline shows the members that it will be created with.
    const items = group === undefined ? [] : [context.me(), ...group.members];
    const state = { items: items.map((userId) => ({ userId })), complete: group !== undefined };
    this.#listed = state;
    this.#state = new Cell<MemberList>(state, Object.is, watch);
  }

  get(): MemberList {
    return this.#state.get();
  }

  subscribe(fn: () => void): () => void {
    const stop = this.#state.subscribe(fn);
    const show = (): void => void this.#publish().catch(() => undefined);
    const unwatch = this.#context.sealed?.watchReaders(this.#id, show);
    if (this.#isStale) this.load().catch(() => undefined);
    if (unwatch !== undefined) show();
    return () => {
      stop();
      unwatch?.();
    };
  }

  load(): Promise<void> {
    this.#isStale = true;
    this.#loading ??= this.#load()
      .catch((error: unknown) => {
        this.#hasFailed = true;
        this.#publish().catch(() => undefined);
        throw error;
      })
      .finally(() => {
        this.#loading = undefined;
      });
    return this.#loading;
  }

  /** Called when a row or the conversation resource indicates a membership change. */
  changed(): void {
    if (this.#isUsed) this.#reload().catch(() => undefined);
  }

  /** Skipped rows may have changed the members or their roles. A list without subscribers waits for its next one. */
  invalidate(): void {
    this.#isStale = true;
    if (this.#state.isWatched) this.changed();
  }

  /** A conversation without cached messages is not synced, so the count may be the only sign of a change. */
  onCount(count: number | undefined): void {
    if (count === this.#memberCount || this.#loading) return;
    this.#memberCount = count;
    if (this.#listed.complete && this.#isLoaded && count !== this.#listed.items.length)
      this.changed();
  }

  erase(): void {
    this.#isStale = true;
    this.#listed = { items: [], complete: false };
    this.#state.set(this.#listed);
  }

  /** Called on reconnect. */
  onOnline(): void {
    if (this.#isStale && this.#state.isWatched) this.load().catch(() => undefined);
  }

  async add(users: readonly UserId[], role?: Role): Promise<void> {
    await this.#context.callWhenReady('Conversations.AddMembers', {
      conversationId: this.#id,
      userIds: users,
      ...(role === undefined ? {} : { role }),
    });
    await this.#refresh();
  }

  async remove(user: UserId): Promise<void> {
    if (this.#context.localGroup(this.#id)?.failed !== undefined) return this.#removeLocally(user);
    await this.#context.callWhenReady('Conversations.RemoveMember', {
      conversationId: this.#id,
      userId: user,
    });
    if (user !== this.#context.me()) await this.#refresh();
  }

  async setRole(user: UserId, role: Role): Promise<void> {
    const request = { conversationId: this.#id, userId: user, role };
    await this.#context.callWhenReady('Conversations.UpdateMember', request);
    await this.#refresh();
  }

  async handOver(user: UserId): Promise<void> {
    await this.setRole(user, 'owner');
    await this.setRole(this.#context.me(), 'admin');
  }

  leave(): Promise<void> {
    return this.remove(this.#context.me());
  }

  /** The server has rejected the group. Leaving deletes it with its unsent messages, and removing a member tries again. */
  #removeLocally(user: UserId): void {
    const { groups, outbox } = this.#context;
    if (user === this.#context.me()) {
      for (const { key } of outbox.entries.getEntries(this.#id)) outbox.getRef(key)?.cancel();
      return groups.discard(this.#id);
    }
    const items = this.#listed.items.filter(({ userId }) => userId !== user);
    this.#listed = { ...this.#listed, items };
    this.#state.set(this.#listed);
    groups.retry(this.#id, user);
  }

  get #isUsed(): boolean {
    return this.#isLoaded || this.#loading !== undefined || this.#state.isWatched;
  }

  /** The change has succeeded even if the list cannot be loaded now. It stays stale, and loads on reconnect. */
  #refresh(): Promise<void> {
    return this.#reload().catch(() => undefined);
  }

  /** A load in flight may predate the change. All changes during that load share the next one. */
  async #reload(): Promise<void> {
    const { memberCount = 0 } = this.#context.getLog(this.#id)?.resource ?? {};
    // A change does not start loading a list that nobody uses and that would be incomplete.
    if (memberCount > PAGE_SIZE * PAGES_MAX && !this.#isUsed) return;
    const load = (): Promise<void> => this.load();
    return this.#loading?.then(load, load) ?? load();
  }

  async #load(): Promise<void> {
    const items: Member[] = [];
    let pageToken = '';
    for (let page = 0; page < PAGES_MAX; page++) {
      const answer = await this.#context.call('Conversations.ListMembers', {
        conversationId: this.#id,
        pageSize: PAGE_SIZE,
        ...(pageToken === '' ? {} : { pageToken }),
      });
      items.push(...answer.members);
      pageToken = answer.nextPageToken ?? '';
      if (pageToken === '') break;
    }
    this.#isLoaded = true;
    this.#isStale = false;
    this.#listed = { items, complete: pageToken === '' };
    await this.#publish();
  }

  async #publish(): Promise<void> {
    const listed = this.#listed;
    const { sealed } = this.#context;
    const shown = sealed === undefined ? listed : await sealed.withReaders(this.#id, listed);
    if (listed !== this.#listed) return;
    if (this.#isLoaded) this.#state.set(shown);
    // Show the users who can decrypt the conversation even if the server does not return its member list. In that case,
    // do not mark any of them as unlisted.
    else if (this.#hasFailed && shown !== listed)
      this.#state.set({ ...shown, items: shown.items.map(({ userId }) => ({ userId })) });
  }
}
