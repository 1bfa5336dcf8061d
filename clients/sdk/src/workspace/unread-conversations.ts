/** The counts of every unread conversation. Unlike a list window, this has no size limit and loads no names. */
import type { Client } from '../client-interface.ts';
import type { Info } from '../conversation-interface.ts';
import { getEngine } from '../client.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { unreadCount } from '../log/unread.ts';
import { Cell, isShallowEqual, type Store } from '../store.ts';
import type { LiveListWindow } from '../views/list-window.ts';

export interface UnreadConversation
  extends Pick<
    Info,
    | 'id'
    | 'kind'
    | 'memberUserIds'
    | 'unread'
    | 'mentions'
    | 'markedUnread'
    | 'notify'
    | 'muteUntilMs'
    | 'archived'
    | 'archivedForAll'
  > {
  readonly groupDm: boolean;
  readonly notifyOverride: boolean;
  /** True once a timed mute has ended. No other field changes at that time. */
  readonly muteExpired: boolean;
}

type UnreadList = readonly UnreadConversation[];

const stores = new WeakMap<Client, Store<UnreadList>>();

/** Returns the same store on every call for a client. It includes archived and `unlisted` conversations. */
export function unreadConversations(client: Client): Store<UnreadList> {
  const store = stores.get(client) ?? createStore(client);
  stores.set(client, store);
  return store;
}

function createStore(client: Client): Store<UnreadList> {
  let watched: LiveListWindow | undefined;
  const cell = new Cell<UnreadList>(
    [],
    (a, b) => a.length === b.length && a.every((each, i) => isShallowEqual(each, b[i])),
    (by) => {
      watched?.close();
      watched = by > 0 ? open() : undefined;
    },
  );
  function open(): LiveListWindow {
    const list = client.conversations({ filter: 'unread', includeHidden: true }) as LiveListWindow;
    const refresh = (): void => cell.set(list.logs.get().map((log) => summarize(client, log)));
    list.show(0, 1);
    list.logs.subscribe(refresh);
    refresh();
    return list;
  }
  return {
    get: () => {
      if (!cell.isWatched) open().close();
      return cell.get();
    },
    subscribe: (fn) => cell.subscribe(fn),
  };
}

function summarize(client: Client, { id, resource, unread }: ConversationLog): UnreadConversation {
  const { me } = resource;
  const muteUntilMs = me?.muteUntilMs ?? 0;
  const { messages, mentions } = unreadCount(unread);
  const marked = me?.markedUnread ? client.conversation(id).info.get() : undefined;
  return {
    id,
    kind: resource.kind ?? 'direct',
    groupDm: resource.groupDm === true,
    ...(resource.memberUserIds?.length ? { memberUserIds: resource.memberUserIds } : {}),
    unread: marked?.unread ?? messages,
    mentions: marked?.mentions ?? mentions,
    markedUnread: marked !== undefined,
    notify: me?.notify ?? 'all',
    notifyOverride: me?.notifyOverride === true,
    muteUntilMs,
    muteExpired: muteUntilMs > 0 && muteUntilMs <= getEngine(client).host.nowMs(),
    archived: me?.archived === true,
    archivedForAll: resource.archived === true,
  };
}
