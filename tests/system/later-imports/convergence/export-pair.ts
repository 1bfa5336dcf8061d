/** Generates a trial export and a final export that differ in every variation. */
import assert from 'node:assert/strict';
import { seededRandom } from '../../../../core/testing/seeded-random.ts';
import type { HistoryKind } from '../../../../services/import-export/import/read-history.ts';
import { createChat, createPerson, createPost, DAY_MS, MEMBERS } from './source.ts';
import type { Chat, Post, Source } from './source.ts';
import {
  CHAT_DETAILS,
  CHAT_VARIATIONS,
  COMBINABLE,
  createItems,
  CROWD,
  CROWDED,
  EXCLUSIVE,
  PERSON_VARIATIONS,
  SOLITARY,
  type Side,
  type Variation,
} from './variations.ts';

export interface ExportPair {
  readonly trial: Source;
  readonly final: Source;
  /** The variations of each post, by `chat/timeMs`, and of each person. Failures show them. */
  readonly labels: ReadonlyMap<string, string>;
}

export const RETENTION_MS: number = 365 * DAY_MS;
/** The chats whose names start with this prefix get a retention period of their own. */
export const EXPIRING = 'expiring';
/** People use the chats whose names start with this prefix. They can still edit the recent posts. */
export const ACTIVE = 'active';
const BIG_POSTS = 1000;
/** A conversation remembers this many IDs of each sender, which would hide the return of an expired message. */
const KEY_RING_SIZE = 64;
/** Leaves room for a post's replies. */
const STEP_MS = 10_000;
const AGES_MS = { expired: 900 * DAY_MS, old: 100 * DAY_MS, recent: DAY_MS / 2 };
/** Each of these gets one post for every action in user-activity.ts. */
const CONTESTED = [
  'edited',
  'reaction added',
  'pinned',
  'unpinned',
  'file packed',
  'newer reply added',
  'message removed',
  'unchanged',
];
export const POST_ACTIONS = [
  'delete',
  'edit',
  'react',
  'unreact',
  'pin',
  'unpin',
  'reply',
  'deleteReply',
  'deleteFile',
] as const;

export function createExportPair(format: HistoryKind, seed: number, nowMs: number): ExportPair {
  const labels = new Map<string, string>();
  const [trial, final] = [false, true].map((isFinal) =>
    new SourceBuilder({ format, isFinal, nowMs: nowMs - DAY_MS / 8 }, seed, labels).build(),
  );
  return { trial: trial ?? assert.fail(), final: final ?? assert.fail(), labels };
}

/** Both sides make the same random choices. */
class SourceBuilder {
  readonly #side: Side;
  readonly #unit: () => number;
  readonly #labels: Map<string, string>;
  readonly #source: Source;

  constructor(side: Side, seed: number, labels: Map<string, string>) {
    const { format, isFinal } = side;
    this.#side = side;
    this.#unit = seededRandom(seed).unit;
    this.#labels = labels;
    const emoji = {
      deleted: 'first',
      logo: isFinal ? 'second' : 'first',
      [isFinal ? 'added' : 'removed']: 'first',
    };
    const people = [...MEMBERS, 'eve', ...CROWD].map(createPerson);
    this.#source = { format, people, chats: [], emoji, items: [] };
  }

  build(): Source {
    const { format, isFinal } = this.#side;
    const { people, items } = this.#source;
    people.push({ ...createPerson('hook'), isBot: true });
    for (const variation of this.#filter(PERSON_VARIATIONS)) {
      const person = createPerson(toId(variation));
      variation[1](person, isFinal, this.#side);
      people.push(person);
    }
    // Eve also changes her own profile.
    for (const person of people)
      if (person.id === 'eve' && isFinal)
        Object.assign(person, { name: 'Eve Source', title: 'Source' });
    const general = this.#addChat('general', {
      members: people.filter(({ isBot }) => !isBot).map(({ id }) => id),
    });
    const saved = this.#addPost(general, 'old', [CROWDED]);
    // A deactivated person gets an account only if the export mentions them.
    for (const sender of ['deactivated', 'reactivated'])
      this.#addPost(general, 'old', []).sender = sender;
    if (format === 'parley') items.push(...createItems(this.#side, saved.id));
    const catalog = this.#addChat('catalog');
    for (const variation of this.#filter([...COMBINABLE, ...EXCLUSIVE, ...SOLITARY]))
      this.#addPost(catalog, 'old', [variation]);
    for (const variation of this.#filter(CHAT_VARIATIONS)) {
      const chat = this.#addChat(toId(variation));
      variation[1](chat, isFinal, this.#side);
      this.#addPost(chat, 'old', this.#find('edited', 'reaction added'));
    }
    this.#addRandomPosts(this.#addChat('random'), 'old', 25);
    this.#addRandomPosts(this.#addChat('private', { isPrivate: true }), 'old', 8);
    this.#addRandomPosts(this.#addDm('pair', ['ann', 'bob']), 'old', 8);
    this.#addRandomPosts(this.#addDm('trio', ['ann', 'bob', 'cid']), 'old', 8);
    this.#addBigChat();
    this.#addExpiringChats();
    this.#addActiveChats();
    return this.#source;
  }

  #addBigChat(): void {
    const chat = this.#addChat('big');
    for (let i = 0; i < BIG_POSTS; i++)
      if (i < 10 || this.#unit() < 0.02) this.#addRandomPosts(chat, 'old', 1);
      else this.#addPost(chat, 'old', i % 5 === 0 ? this.#find('reaction kept') : []);
  }

  #addExpiringChats(): void {
    const chats = [this.#addChat(EXPIRING), this.#addDm(`${EXPIRING}-dm`, ['ann', 'bob', 'dan'])];
    for (const chat of chats) {
      for (const name of [
        'unchanged',
        'edited',
        'file kept',
        'file packed',
        'pin kept',
        'older message added',
        'newer reply added',
      ])
        this.#addPost(chat, 'expired', this.#find(name));
      this.#addRandomPosts(chat, 'expired', 5);
      this.#addRandomPosts(chat, 'old', 5);
      for (let i = 0; i < KEY_RING_SIZE; i++) this.#addPost(chat, 'old', []);
    }
  }

  /** A post's ID ends in the action that a user applies to it. */
  #addActiveChats(): void {
    const chat = this.#addChat(ACTIVE);
    for (const action of POST_ACTIONS)
      for (const name of CONTESTED) {
        const needed = {
          unreact: 'reaction kept',
          unpin: 'pin kept',
          deleteReply: 'reply kept',
          deleteFile: 'file kept',
        }[action as string];
        if (action === 'pin' && name === 'unpinned') continue;
        if (action === 'unpin' && name === 'pinned') continue;
        const names = needed === undefined ? [name] : [needed, name];
        this.#addPost(chat, 'recent', this.#find(...names), action);
      }
    for (const changes of [[], CHAT_DETAILS]) {
      const renamed = this.#addChat(`${ACTIVE}-details${changes.length}`);
      for (const [, apply] of changes) apply(renamed, this.#side.isFinal, this.#side);
    }
    this.#addChat(`${ACTIVE}-unarchived`, { isArchived: true });
    this.#addRandomPosts(this.#addChat(`${ACTIVE}-archived`), 'old', 3);
    const busy = this.#addChat(`${ACTIVE}-random`);
    for (let i = 0; i < 12; i++)
      this.#addRandomPosts(busy, 'recent', 1, this.#pick(['delete', 'edit', 'react', 'reply']));
  }

  /** Every chat gets a newer message. */
  #addChat(id: string, fields: Partial<Chat> = {}): Chat {
    const { nowMs, isFinal } = this.#side;
    const chat = createChat(id, nowMs, fields);
    chat.posts.push({ ...createPost(`${id}-newer`, nowMs + 3_500_000), isAbsent: !isFinal });
    this.#source.chats.push(chat);
    return chat;
  }

  #addDm(id: string, members: string[]): Chat {
    return this.#addChat(id, { kind: 'dm', members, topic: '', description: '' });
  }

  #addRandomPosts(chat: Chat, age: keyof typeof AGES_MS, count: number, action?: string): void {
    for (let i = 0; i < count; i++) {
      const first = this.#unit() < 0.25 ? [this.#pick(EXCLUSIVE)] : [];
      const others = Array.from({ length: 1 + Math.floor(this.#unit() * 4) }, () =>
        this.#pick(this.#filter(COMBINABLE)),
      );
      this.#addPost(chat, age, [...first, ...new Set(others)], action);
    }
  }

  #addPost(
    chat: Chat,
    age: keyof typeof AGES_MS,
    variations: readonly Variation<Post>[],
    action?: string,
  ): Post {
    const { nowMs, isFinal } = this.#side;
    const index = chat.posts.length;
    const id = [chat.id, index, ...(action === undefined ? [] : [action])].join('-');
    const post = createPost(id, nowMs - AGES_MS[age] + index * STEP_MS);
    const others = variations.flatMap(([, apply]): Post[] => {
      const result = apply(post, isFinal, this.#side);
      return Array.isArray(result) ? (result as Post[]) : [];
    });
    const label = [
      ...variations.map(([name]) => name),
      ...(action === undefined ? [] : [`a user’s ${action}`]),
    ];
    for (const each of [post, ...post.replies])
      this.#labels.set(`${chat.id}/${each.timeMs}`, label.join(' + '));
    if (chat.kind === 'dm') restrictToMembers(post, chat.members);
    chat.posts.push(...others, post);
    return post;
  }

  #filter<T>(variations: readonly Variation<T>[]): Variation<T>[] {
    return variations.filter(
      ([, , ...formats]) => formats.length === 0 || formats.includes(this.#side.format),
    );
  }

  #find(...names: string[]): Variation<Post>[] {
    const all = [...COMBINABLE, ...EXCLUSIVE, ...SOLITARY];
    return names.map((wanted) => all.find(([name]) => name === wanted) ?? assert.fail(wanted));
  }

  #pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.#unit() * list.length)] ?? assert.fail();
  }
}

/** Only its members can write in a DM. */
function restrictToMembers(post: Post, members: readonly string[]): void {
  if (!members.includes(post.sender)) post.sender = 'ann';
  const kept = post.reactions.splice(0).filter(([, person]) => members.includes(person));
  post.reactions.push(...kept);
  for (const reply of post.replies) restrictToMembers(reply, members);
}

function toId<T>([name]: Variation<T>): string {
  return name.replaceAll(' ', '-');
}
