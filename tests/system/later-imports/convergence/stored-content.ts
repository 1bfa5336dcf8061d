/** Reads what a server stores, through its export, in a form that does not depend on sequence numbers or media IDs. */
import { createHash } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { openArchive } from '../../../../services/import-export/formats/archive.ts';
import type { HistoryKind } from '../../../../services/import-export/import/read-history.ts';
import type { Json } from '../../../harness/users/rest-user.ts';
import type { ImportTarget } from './import-target.ts';
import { SHARED_MS } from './source.ts';

export interface StoredFile {
  readonly name: string;
  readonly mediaId: string;
  /** Undefined if the file was deleted. */
  readonly digest: string | undefined;
  /** The name and the digest. */
  readonly identity: string;
  readonly details: Json;
}

/** A message of the source, which can be stored in several parts. */
export interface StoredMessage {
  readonly timeMs: number;
  readonly sequences: number[];
  /** The text, formatting and other editable content of each part that has some. */
  readonly parts: string[];
  readonly files: StoredFile[];
  /** The files that the text only names. */
  readonly namedFiles: string[];
  /** The fields that no edit can change. */
  readonly fixed: Json;
  /** The key of the message that this one replies to, `deleted`, or ''. */
  readonly parent: string;
  readonly isEdited: boolean;
  readonly reactions: string[];
  readonly pins: string[];
  readonly follows: { readonly followers: string[]; readonly unfollowers: string[] };
}

export interface StoredChat {
  readonly conversationId: string;
  readonly fields: Json;
  /** By time, in the order of the log. */
  readonly messages: ReadonlyMap<string, StoredMessage>;
}

export interface StoredContent {
  /** By the name in the anchor. A second conversation with the same anchor has the suffix ` again`. */
  readonly chats: ReadonlyMap<string, StoredChat>;
  /** By user ID, which an import derives from the source. */
  readonly people: ReadonlyMap<string, Json>;
  /** By type and name. */
  readonly items: ReadonlyMap<string, string>;
}

export interface Snapshot {
  readonly getContent: (format: HistoryKind) => StoredContent;
  /** The export's lines. They change with every edit and upload. */
  readonly lines: readonly string[];
}

export const NOTHING: StoredContent = { chats: new Map(), people: new Map(), items: new Map() };
/** The text of every message that a user posts on the server. */
export const USER_POST = 'posted in Parley';
const NAMED_FILE = /(?:^|\n)📎 (.*)$/;

export function computeDigest(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex').slice(0, 12);
}

export async function takeSnapshot(target: ImportTarget): Promise<Snapshot> {
  const path = join(target.root, 'snapshot.zip');
  const accounts = await target.callAdmin(async (admin) => {
    const { exportId } = await admin.startExport({});
    const chunks: Uint8Array[] = [];
    do chunks.push((await admin.readExport({ exportId })).data);
    while (chunks.at(-1)?.length !== 0);
    await writeFile(path, chunks);
    const [{ users }, { claims }] = [
      await admin.listUsers({ limit: 200 }),
      await admin.listClaims({ limit: 200 }),
    ];
    return { users, claims };
  });
  const archive = await openArchive(path, () => undefined);
  const [lines, digests] = [[] as string[], new Map<string, string>()];
  for (const name of archive.files.keys()) {
    const bytes = await buffer(await archive.open(name));
    if (name.startsWith('files/')) digests.set(name, computeDigest(bytes));
    else if (name.endsWith('.jsonl')) lines.push(...bytes.toString().split('\n').filter(Boolean));
  }
  archive.close();
  await rm(path);
  const details = new Map<string, Json>();
  for (const { userId, pictureMediaId } of accounts.users) {
    details.set(userId, {
      email: accounts.claims.find((claim) => claim.userId === userId)?.email,
      photo:
        pictureMediaId && computeDigest(await target.fetchBytes(`/v1/pictures/${pictureMediaId}`)),
    });
  }
  const records = lines.map((line) => JSON.parse(line) as Json);
  return {
    lines: lines.sort(),
    getContent: (format) => new ContentReader(format, records, digests).read(details),
  };
}

function getList(record: Json, name: string): Json[] {
  return (record[name] ?? []) as Json[];
}

class ContentReader {
  readonly #prefix: string;
  readonly #records: readonly Json[];
  readonly #digests: ReadonlyMap<string, string>;
  /** The name of each user and conversation, by its ID. */
  readonly #names = new Map<unknown, string>();
  /** The key of each message, by its conversation and sequence. */
  readonly #keys = new Map<string, string>();

  constructor(format: HistoryKind, records: readonly Json[], digests: ReadonlyMap<string, string>) {
    this.#prefix = `${format}-`;
    this.#records = records;
    this.#digests = digests;
  }

  read(details: ReadonlyMap<string, Json>): StoredContent {
    const people = new Map<string, Json>();
    for (const { id, type: _, ...person } of this.#list('person')) {
      const username = String(person['username']);
      if (!username.startsWith(this.#prefix)) continue;
      this.#names.set(id, username.slice(this.#prefix.length).replace(/\.new$/, ''));
      if (username !== `${this.#prefix}import`)
        people.set(String(id), { ...person, ...details.get(String(id)) });
    }
    const anchors = new Set<string>();
    for (const { text, sender, conversation } of this.#list('message')) {
      const name = /^anchor (.*)/.exec(String(text))?.[1];
      if (name === undefined || !this.#names.has(sender)) continue;
      this.#names.set(
        conversation,
        anchors.has(name) || this.#names.has(conversation) ? `${name} again` : name,
      );
      anchors.add(name);
    }
    const messages = this.#list('message');
    const chats = new Map<string, StoredChat>();
    for (const line of this.#list('conversation')) {
      const isOwn = String(line['name']).startsWith(this.#prefix);
      const name =
        this.#names.get(line['id']) ??
        (isOwn ? `${String(line['name'])} without an anchor` : undefined);
      if (name !== undefined)
        chats.set(
          name,
          this.#readChat(
            line,
            messages.filter(({ conversation }) => conversation === line['id']),
          ),
        );
    }
    return { people, chats, items: this.#readItems() };
  }

  #list(type: string): readonly Json[] {
    return this.#records.filter((record) => record['type'] === type);
  }

  /** Replaces the IDs of users and conversations with their names. */
  #format(value: unknown): string {
    return JSON.stringify(
      value,
      (_, each: unknown) => (typeof each === 'string' && this.#names.get(each)) || each,
    );
  }

  /** Omits the users of other formats, who join a default channel when they sign in. */
  #listNames(ids: unknown): string[] {
    return ((ids ?? []) as unknown[]).flatMap((id) => this.#names.get(id) ?? []).sort();
  }

  #readChat(
    { id, members = [], restrictions = [], settings, ...others }: Json,
    lines: readonly Json[],
  ): StoredChat {
    const fields: Json = { ...others, ...(settings as Json | undefined) };
    for (const { id: user, role } of members as Json[])
      if (this.#names.has(user)) fields[`member ${this.#names.get(user)}`] = role;
    for (const { id: user, banned } of restrictions as Json[])
      if (banned === true) fields[`ban ${this.#names.get(user)}`] = true;
    const messages = new Map<string, StoredMessage>();
    for (const part of lines.filter(({ deleted }) => deleted !== true)) {
      const key = this.#getKey(part);
      this.#keys.set(`${String(id)} ${String(part['id'])}`, key);
      const message = messages.get(key) ?? this.#createMessage(part);
      messages.set(key, message);
      this.#addPart(message, part);
    }
    const creator = this.#names.get(fields['creator']);
    return { conversationId: String(id), fields: { ...fields, creator }, messages };
  }

  #getKey({ id, timeMs, sender, text }: Json): string {
    if (text === USER_POST) return `post ${String(id)}`;
    return Number(timeMs) % 1000 === SHARED_MS
      ? `${Number(timeMs)} ${this.#names.get(sender)}`
      : String(timeMs);
  }

  #createMessage(first: Json): StoredMessage {
    const { conversation, timeMs, replyTo, editTimeMs, followers, unfollowers } = first;
    const { sender, senderName, thread, poll, forwarded, forwardedFrom, expireAfterMs } = first;
    const fixed = { sender, senderName, thread, poll, forwarded, forwardedFrom, expireAfterMs };
    return {
      ...{
        timeMs: Number(timeMs),
        sequences: [],
        parts: [],
        files: [],
        namedFiles: [],
        reactions: [],
        pins: [],
      },
      fixed: JSON.parse(this.#format(fixed)) as Json,
      parent:
        replyTo === undefined
          ? ''
          : (this.#keys.get(`${String(conversation)} ${Number(replyTo)}`) ?? 'deleted'),
      isEdited: editTimeMs !== undefined,
      follows: { followers: this.#listNames(followers), unfollowers: this.#listNames(unfollowers) },
    };
  }

  #addPart(message: StoredMessage, part: Json): void {
    const { card, custom, fallback } = part;
    let text = (part['text'] ?? '') as string;
    for (let named = NAMED_FILE.exec(text); named !== null; named = NAMED_FILE.exec(text)) {
      message.namedFiles.push(named[1] ?? '');
      text = text.slice(0, named.index);
    }
    const entities = getList(part, 'entities').filter(
      ({ offset = 0 }) => Number(offset) < text.length,
    );
    if (text !== '') message.parts.push(this.#format({ text, entities, card, custom, fallback }));
    message.sequences.push(Number(part['id']));
    if (part['pinned'] === true) message.pins.push('pin');
    for (const { emoji, people } of getList(part, 'reactions'))
      message.reactions.push(...this.#listNames(people).map((name) => `${String(emoji)} ${name}`));
    for (const { path, name, thumbnail, ...details } of getList(part, 'files')) {
      const digest = this.#digests.get(String(path));
      message.files.push({
        ...{ name: String(name), mediaId: String(path).split('/')[1] ?? '', digest },
        identity: `${String(name)} ${digest}`,
        details: { ...details, thumbnail: this.#digests.get(String(thumbnail)) },
      });
    }
  }

  #readItems(): ReadonlyMap<string, string> {
    const items = new Map<string, string>();
    for (const { name, image } of this.#list('emoji'))
      if (String(name).startsWith(this.#prefix))
        items.set(`emoji ${String(name)}`, computeDigest(Buffer.from(String(image))));
    if (this.#prefix !== 'parley-') return items;
    for (const { handle, name, members } of this.#list('user_group'))
      items.set(`user_group ${String(handle)}`, this.#format([name, this.#listNames(members)]));
    for (const { person, kind, key, conversation, message, value } of this.#list('user_data')) {
      const about = this.#keys.get(`${String(conversation)} ${String(message)}`);
      if (this.#names.has(person))
        items.set(
          `user_data ${this.#format([person, kind, key, conversation, about])}`,
          String(value),
        );
    }
    for (const { text, dueTimeMs, conversation } of this.#list('scheduled'))
      items.set(
        `scheduled ${String(text).split(' ')[0]}`,
        this.#format([text, dueTimeMs, conversation]),
      );
    return items;
  }
}
