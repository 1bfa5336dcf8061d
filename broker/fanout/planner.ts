/**
 * Plans the frames for an applied entry. Each gateway receives one frame, which contains a single copy of the row and
 * the handles of its recipients. Runs on the shard leader, right after `apply`.
 *
 * Clients rely on the following order. New members receive the full conversation before the row that added them.
 * Removed members receive `removed`, but not the row that removed them or any later rows.
 */
import { allocateTransient, ByteWriter } from '../../core/bytes.ts';
import { encodeReceipts, type ReceiptsPayload } from '../../core/wire/link-payload.ts';
import { invariant } from '../../core/invariant.ts';
import { RECORD, type RecordKind } from '../../core/wire/record.ts';
import { encodeTypingSignal, type TypingSignal } from '../../core/wire/typing-signal.ts';
import {
  CONVERSATION_FLAG,
  RECORD_COUNT_MAX,
  ROW_RECORD_FLAG,
} from '../../core/wire/record-flags.ts';
import { BODY_KIND, redactRow, ROW_AT, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import type {
  ConversationView,
  MembershipChange,
  RegisterChange,
} from '../conversation/contract.ts';
import type { DirectoryChange } from './feed-history.ts';
import type { Outlet, Route, Routes } from './routes.ts';

/** Encodes the parley.v1.Conversation as seen by a user. Returns undefined if the user may not see it. */
export type RenderConversation = (
  view: ConversationView,
  user: Uint8Array,
) => Uint8Array | undefined;

type RouteLookup = Pick<Routes, 'get' | 'getFollowers'>;

interface PlannerOptions {
  readonly routes: RouteLookup;
  readonly render: RenderConversation;
  /**
   * Groups with at least this many members are flagged as large. Clients that do not have a large group open only
   * receive updates to its head, not the rows themselves.
   */
  readonly headsMembersMin: number;
}

/** The shard and epoch to include in each frame, and the log entry that causes the push. */
export interface PushOrigin {
  readonly shard: number;
  readonly epoch: number;
  /** 0 if the push does not result from applying an entry. */
  readonly index: number;
}

const NO_OUTLETS: ReadonlySet<Outlet> = new Set();

export class Planner {
  readonly #routes: RouteLookup;
  readonly #render: RenderConversation;
  readonly #headsMembersMin: number;
  /** The gateways that will receive frames in the current plan. */
  readonly #outlets: Outlet[] = [];
  /** The sender of the row that is being fanned out. The sender is not included in the queued count. */
  #sender: Uint8Array = new Uint8Array(0);
  #queued = 0;
  readonly #gatherOne: (user: Uint8Array) => undefined;
  readonly #countOne: (user: Uint8Array) => undefined;

  constructor(options: PlannerOptions) {
    this.#routes = options.routes;
    this.#render = options.render;
    this.#headsMembersMin = options.headsMembersMin;
    this.#gatherOne = this.#gatherMember.bind(this);
    this.#countOne = this.#countMember.bind(this);
  }

  /** Returns a planner with the same settings that sends to other routes. */
  withRoutes(routes: RouteLookup): Planner {
    return new Planner({ routes, render: this.#render, headsMembersMin: this.#headsMembersMin });
  }

  /**
   * Collects the recipients of a row: all current members, plus the sender's own devices. Returns the number of
   * members, other than the sender, who are not connected to any gateway. The caller must call `deliver` next.
   */
  gather(view: ConversationView, sender: Uint8Array): number {
    invariant(this.#outlets.length === 0, 'fanout.one-plan-at-a-time');
    this.#sender = sender;
    this.#queued = 0;
    view.forEachMember(this.#gatherOne);
    this.#gatherFollowers(view);
    return this.#getQueuedCount(view);
  }

  /** Sends the row to the collected recipients, using one frame per gateway. `sequence` is the row's sequence number. */
  deliver(origin: PushOrigin, view: ConversationView, row: Uint8Array, sequence: number): void {
    if (row[ROW_AT.bodyKind] === BODY_KIND.edit) this.#deliverEdit(origin, view, row, sequence);
    else this.#deliverRow(origin, view, row, { sequence, index: origin.index });
  }

  /** An edit contains the full new text, so members who cannot see the edited message receive the edit without a body. */
  #deliverEdit(
    origin: PushOrigin,
    view: ConversationView,
    row: Uint8Array,
    sequence: number,
  ): void {
    for (const outlet of this.#outlets.splice(0)) outlet.planned.length = 0;
    const { target } = new RowView(row);
    const excluded: (readonly Route[] | undefined)[] = [];
    view.forEachReader(target, (user, mayRead) => {
      if (mayRead) this.#gatherRoutes(this.#routes.get(user));
      else excluded.push(this.#routes.get(user));
    });
    this.#gatherFollowers(view);
    // A gateway cannot resume from between the two records, so the first one has no index.
    const isSplit = excluded.some((routes) => routes !== undefined);
    this.#deliverRow(origin, view, row, { sequence, index: isSplit ? 0 : origin.index });
    for (const routes of excluded) this.#gatherRoutes(routes);
    this.#deliverRow(origin, view, redactRow(row), { sequence, index: origin.index });
  }

  #gatherFollowers(view: ConversationView): void {
    for (const outlet of this.#routes.getFollowers(view.conversation) ?? NO_OUTLETS)
      if (!this.#outlets.includes(outlet)) this.#outlets.push(outlet);
  }

  #deliverRow(
    origin: PushOrigin,
    view: ConversationView,
    row: Uint8Array,
    { sequence, index }: { readonly sequence: number; readonly index: number },
  ): void {
    const size = view.memberCount >= this.#headsMembersMin ? ROW_RECORD_FLAG.largeGroup : 0;
    const kind = view.kind === 'direct' ? 0 : ROW_RECORD_FLAG.group;
    const followers = this.#routes.getFollowers(view.conversation);
    for (const outlet of this.#outlets) {
      const handles = outlet.planned;
      const flags =
        size | kind | (followers?.has(outlet) === true ? ROW_RECORD_FLAG.subscribed : 0);
      if (outlet.admit(origin.shard, origin.index)) {
        const bytes = 4 + 4 * handles.length + row.length;
        const header = {
          kind: RECORD.row,
          flags,
          handle: index >>> 0,
          request: Math.floor(index / 2 ** 32),
          shard: origin.shard,
          count: Math.min(handles.length, RECORD_COUNT_MAX),
          extra: origin.epoch,
          position: sequence,
          id: view.conversation,
        };
        const at = writeHandles(outlet, outlet.out.begin(header, bytes), handles);
        outlet.out.slab.bytes.set(row, at);
      }
      handles.length = 0;
    }
    this.#outlets.length = 0;
  }

  /** Returns the number of current members, other than the sender, who are not connected to any gateway. */
  countQueued(view: ConversationView, sender: Uint8Array): number {
    this.#sender = sender;
    this.#queued = 0;
    view.forEachMember(this.#countOne);
    return this.#getQueuedCount(view);
  }

  /** If the conversation is blocked, do not reveal whether the other user is online. */
  #getQueuedCount(view: ConversationView): number {
    return view.blocked ? view.memberCount - 1 : this.#queued;
  }

  /** Sends the full conversation to new members and `removed` to removed members. Called before the row is delivered. */
  sendMemberships(
    origin: PushOrigin,
    view: ConversationView,
    changes: readonly MembershipChange[],
  ): void {
    for (const change of changes) {
      if (change.joined) this.sendConversation(origin, view, change.user);
      else this.sendRemoved(origin, view.conversation, change.user);
    }
  }

  /** Notifies users of mentions in large groups, where clients may not receive rows. Called before the row is delivered. */
  sendMentions(origin: PushOrigin, view: ConversationView, row: Uint8Array): void {
    if (view.memberCount < this.#headsMembersMin) return;
    const read = new RowView(row);
    if (read.has(ROW_FLAG.mentionAll)) {
      this.broadcastConversation(origin, view);
      return;
    }
    const mentions = read.mentions;
    for (let at = 0; at < mentions.length; at += 16) {
      const user = mentions.subarray(at, at + 16);
      if (view.getMembership(user) === 'member') this.sendConversation(origin, view, user);
    }
  }

  /** Sends the full conversation to every current member. */
  broadcastConversation(origin: PushOrigin, view: ConversationView): void {
    view.forEachMember((user) => {
      this.sendConversation(origin, view, user);
      return true;
    });
  }

  /** Sends the full conversation to one user. */
  sendConversation(origin: PushOrigin, view: ConversationView, user: Uint8Array): void {
    const routes = this.#routes.get(user);
    if (routes === undefined) return;
    const rendered = this.#render(view, user);
    if (rendered === undefined) return;
    this.#forEachAdmitted(origin, routes, ({ outlet, handle }) => {
      const { shard, epoch: extra } = origin;
      outlet.out.write(
        { kind: RECORD.conversation, handle, shard, extra, id: view.conversation },
        rendered,
      );
    });
  }

  /**
   * Notifies a member's devices when the member's markers or settings change. In a direct conversation, also notifies
   * the other user.
   */
  sendRegisterChange(origin: PushOrigin, view: ConversationView, change: RegisterChange): void {
    const { user } = change;
    if (change.what === 'settings') {
      this.sendConversation(origin, view, user);
      return;
    }
    if (this.#routes.get(user) !== undefined) this.sendOwnMarkers(origin, view, user, 0);
    if (view.kind === 'direct' && change.what === 'marks') this.#notifyPeer(origin, view, user);
  }

  /** Sends receipts to the given users, using one frame per gateway. */
  sendReceipts(
    origin: PushOrigin,
    conversation: Uint8Array,
    update: { readonly users: readonly Uint8Array[]; readonly payload: ReceiptsPayload },
  ): void {
    invariant(this.#outlets.length === 0, 'fanout.one-plan-at-a-time');
    for (const user of update.users) this.#gatherRoutes(this.#routes.get(user));
    if (this.#outlets.length === 0) return;
    const out = new ByteWriter(allocateTransient(64));
    encodeReceipts(update.payload, out);
    this.#send(RECORD.receipts, origin, conversation, out.finish());
  }

  /**
   * Sends a typing indicator to all current members except the user who is typing. Typing indicators are not written to
   * the log.
   */
  sendTyping(origin: PushOrigin, view: ConversationView, signal: TypingSignal): void {
    view.forEachMember((user) => {
      if (!isSameId(user, signal.user)) this.#gatherRoutes(this.#routes.get(user));
      return true;
    });
    this.#send(RECORD.typingOut, origin, view.conversation, encodeTypingSignal(signal));
  }

  /** Sends an account log entry to the user's devices. */
  sendAccountEntry(origin: PushOrigin, user: Uint8Array, payload: Uint8Array): void {
    this.#forEachAdmitted(origin, this.#routes.get(user) ?? [], ({ outlet, handle }) => {
      outlet.out.write(
        { kind: RECORD.account, handle, shard: origin.shard, extra: origin.epoch, id: user },
        payload,
      );
    });
  }

  /** Reports a change to the user's directory to the gateways that scope their routes. */
  sendDirectoryChange(origin: PushOrigin, change: DirectoryChange): void {
    const { user, conversation: id, joinSequence: position } = change;
    const routes = this.#routes.get(user)?.filter(({ outlet }) => outlet.takesMemberships === true);
    this.#forEachAdmitted(origin, routes ?? [], ({ outlet, handle }) => {
      outlet.out.begin({ kind: RECORD.membership, handle, shard: origin.shard, position, id }, 0);
    });
  }

  isConnected(user: Uint8Array): boolean {
    return this.#routes.get(user) !== undefined;
  }

  /** Returns true if the user is connected to more than one gateway. */
  isShared(user: Uint8Array): boolean {
    return (this.#routes.get(user)?.length ?? 0) > 1;
  }

  /** Tells the user's gateways the order in which a device's connection arrived relative to other connections. */
  sendArrival(origin: PushOrigin, user: Uint8Array, payload: Uint8Array): void {
    if (!this.isShared(user)) return;
    const routes = (this.#routes.get(user) ?? []).filter(({ outlet }) => outlet.takesArrivals);
    this.#forEachAdmitted(origin, routes, ({ outlet, handle }) => {
      outlet.out.write({ kind: RECORD.arrival, handle, shard: origin.shard }, payload);
    });
  }

  /** Sends a user's markers and counts to their devices, unless the user has already read row `unlessRead`. */
  sendOwnMarkers(
    origin: PushOrigin,
    view: ConversationView,
    user: Uint8Array,
    unlessRead: number,
  ): void {
    const me = view.me(user);
    if (me === undefined || (unlessRead > 0 && me.readThrough >= unlessRead)) return;
    const { deliveredThrough, readThrough, unreadCount, mentionCount } = me;
    const { head } = view;
    this.sendReceipts(origin, view.conversation, {
      users: [user],
      payload: { is: 'me', deliveredThrough, readThrough, unreadCount, mentionCount, head },
    });
  }

  #notifyPeer(origin: PushOrigin, view: ConversationView, user: Uint8Array): void {
    const peer = view.peer(user);
    if (peer === undefined || isSameId(peer, user)) return;
    const marks = view.member(user, peer);
    if (marks === undefined) return;
    if (this.#routes.get(peer) === undefined) return;
    const { deliveredThrough, readThrough } = marks;
    const timeMs = Math.max(marks.deliveredTimeMs, marks.readTimeMs);
    this.sendReceipts(origin, view.conversation, {
      users: [peer],
      payload: { is: 'peer', user, deliveredThrough, readThrough, timeMs },
    });
  }

  /** Notifies a user who can no longer see the conversation. */
  sendRemoved(origin: PushOrigin, conversation: Uint8Array, user: Uint8Array): void {
    this.#forEachAdmitted(origin, this.#routes.get(user) ?? [], ({ outlet, handle }) => {
      const { shard, epoch: extra } = origin;
      outlet.out.begin(
        {
          kind: RECORD.conversation,
          flags: CONVERSATION_FLAG.removed,
          handle,
          shard,
          extra,
          id: conversation,
        },
        0,
      );
    });
  }

  #forEachAdmitted(
    origin: PushOrigin,
    routes: readonly Route[],
    send: (route: Route) => void,
  ): void {
    for (const route of routes) if (route.outlet.admit(origin.shard, origin.index)) send(route);
  }

  /** Sends the payload to the collected recipients and clears the current plan. */
  #send(kind: RecordKind, origin: PushOrigin, id: Uint8Array, payload: Uint8Array): void {
    for (const outlet of this.#outlets) {
      const handles = outlet.planned;
      const isTyping = kind === RECORD.typingOut;
      if (isTyping ? outlet.isWritable : outlet.admit(origin.shard, origin.index)) {
        const header = { kind, shard: origin.shard, extra: origin.epoch, id };
        const start = outlet.out.begin(header, 4 + 4 * handles.length + payload.length);
        outlet.out.slab.bytes.set(payload, writeHandles(outlet, start, handles));
      }
      handles.length = 0;
    }
    this.#outlets.length = 0;
  }

  #gatherMember(user: Uint8Array): undefined {
    const routes = this.#routes.get(user);
    if (routes !== undefined) this.#gatherRoutes(routes);
    else if (!isSameId(user, this.#sender)) this.#queued++;
  }

  #countMember(user: Uint8Array): undefined {
    if (this.#routes.get(user) === undefined && !isSameId(user, this.#sender)) this.#queued++;
  }

  #gatherRoutes(routes: readonly Route[] | undefined): void {
    if (routes === undefined) return;
    for (let i = 0; i < routes.length; i++) {
      const route = routes[i];
      if (route === undefined) continue;
      const { planned } = route.outlet;
      if (planned.length === 0) this.#outlets.push(route.outlet);
      planned.push(route.handle);
    }
  }
}

/** Writes a u32 count followed by that many u32 handles. Returns the end offset. */
function writeHandles(outlet: Outlet, start: number, handles: readonly number[]): number {
  // Records and their payloads are 4-byte aligned.
  const { words } = outlet.out.slab;
  let word = start >>> 2;
  words[word++] = handles.length;
  for (let i = 0; i < handles.length; i++) words[word++] = handles[i] ?? 0;
  return word << 2;
}

function isSameId(a: Uint8Array, b: Uint8Array): boolean {
  // IDs are most likely to differ in their last bytes.
  for (let i = 15; i >= 0; i--) if (a[i] !== b[i]) return false;
  return true;
}
