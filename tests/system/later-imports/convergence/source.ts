/** The content of a source system, independent of the format of its export. */
import type { HistoryKind } from '../../../../services/import-export/import/read-history.ts';
import type { Json } from '../../../harness/users/rest-user.ts';

export const DAY_MS = 86_400_000;
/** Messages that share a millisecond have a time that ends in this number, and different senders. */
export const SHARED_MS = 500;

export interface File {
  readonly id: string;
  name: string;
  content: string;
  /** `missing` files are listed but not included. Only Slack has `linked` files, and it links to missing ones too. */
  state: 'packed' | 'missing' | 'linked';
  /** Fields of Parley's format. */
  native?: Json;
}

export interface Post {
  readonly id: string;
  timeMs: number;
  sender: string;
  senderName?: string;
  text: string;
  /** These four follow the text. */
  bold?: string;
  url?: string;
  mention?: string;
  channel?: string;
  /** The text of a Slack or Mattermost message attachment. */
  card?: string;
  editTimeMs?: number;
  isPinned?: boolean;
  readonly reactions: (readonly [emoji: string, person: string])[];
  readonly files: File[];
  readonly replies: Post[];
  isBroadcast?: boolean;
  /** The export omits the post, and its replies too in Mattermost's format. */
  isAbsent?: boolean;
  /** The export shows that the post was deleted. */
  isTombstone?: boolean;
  native?: Json;
}

export interface Chat {
  readonly id: string;
  readonly kind: 'channel' | 'dm';
  /** The name in URLs, which identifies a Mattermost channel. */
  slug: string;
  name: string;
  topic: string;
  description: string;
  creator: string;
  timeMs: number;
  members: string[];
  admins: string[];
  readonly posts: Post[];
  isPrivate?: boolean;
  isArchived?: boolean;
  isAbsent?: boolean;
  native?: Json;
}

export interface Person {
  readonly id: string;
  username: string;
  name: string;
  title: string;
  timeZone: string;
  email: string;
  /** The name of an image. */
  photo?: string;
  isBot?: boolean;
  isGuest?: boolean;
  isGone?: boolean;
  isAbsent?: boolean;
}

export interface Source {
  readonly format: HistoryKind;
  readonly people: Person[];
  readonly chats: Chat[];
  /** The name of each custom emoji's image. */
  readonly emoji: Record<string, string>;
  /** Lines of Parley's format that belong to no conversation. */
  readonly items: Json[];
}

/** Ann is a member of every chat. */
export const MEMBERS: readonly string[] = ['ann', 'bob', 'cid', 'dan'];

export function createPerson(id: string): Person {
  const profile = { title: 'Engineer', timeZone: 'Europe/Berlin', email: `${id}@example.org` };
  return { id, username: id, name: `Person ${id}`, ...profile };
}

export function createPost(id: string, timeMs: number, sender = 'bob'): Post {
  return { id, timeMs, sender, text: `text of ${id}`, reactions: [], files: [], replies: [] };
}

export function createFile(id: string, state: File['state'] = 'packed'): File {
  return { id, name: `${id}.txt`, content: `content of ${id}`, state };
}

/**
 * The chat's only post is an anchor, which never changes and is newer than any retention period. It identifies the chat
 * on a server.
 */
export function createChat(id: string, nowMs: number, fields: Partial<Chat> = {}): Chat {
  return {
    ...{ id, kind: 'channel', slug: id, name: id, creator: 'ann', timeMs: nowMs - 1000 * DAY_MS },
    ...{ topic: `topic of ${id}`, description: `purpose of ${id}` },
    ...{ members: [...MEMBERS], admins: [] },
    posts: [{ ...createPost(`${id}-anchor`, nowMs - DAY_MS / 4, 'ann'), text: `anchor ${id}` }],
    ...fields,
  };
}

/** Returns the posts and replies that the export contains, each with the post that it replies to. */
export function listPosts(format: HistoryKind, { posts }: Chat): (Post & { root?: Post })[] {
  return posts
    .filter(({ isAbsent }) => format !== 'mattermost' || !isAbsent)
    .flatMap((root) => [root, ...root.replies.map((reply) => ({ ...reply, root }))])
    .filter(({ isAbsent }) => !isAbsent);
}
