/** Test helpers: an archive built from strings, and a sink that records what it receives. */
import type { Archive } from '../formats/archive.ts';
import type {
  SourceConversation,
  SourceEmoji,
  SourceItem,
  SourceMessage,
  SourceUser,
  SourceUserGroup,
  HistorySink,
} from '../contract.ts';

export function createMemoryArchive(files: Readonly<Record<string, unknown>>): Archive {
  const bytes = new Map(
    Object.entries(files).map(([path, content]) => [
      path,
      content instanceof Uint8Array
        ? content
        : Buffer.from(typeof content === 'string' ? content : JSON.stringify(content)),
    ]),
  );
  return {
    files: new Map([...bytes].map(([path, { length }]) => [path, length])),
    open: async (path) => toChunks(bytes.get(path) ?? Buffer.alloc(0)),
    close: () => undefined,
  };
}

/** Yields the bytes in chunks with arbitrary boundaries. */
export async function* toChunks(bytes: Uint8Array, length = 7): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

export class RecordingSink implements HistorySink {
  readonly people: SourceUser[] = [];
  readonly conversations: SourceConversation[] = [];
  readonly messages: (SourceMessage & { readonly conversation: string })[] = [];
  readonly items: SourceItem[] = [];
  readonly userGroups: SourceUserGroup[] = [];
  readonly customEmoji: SourceEmoji[] = [];
  readonly left: string[] = [];
  fromServer = '';

  person(user: SourceUser): void {
    this.people.push(user);
  }
  conversation(conversation: SourceConversation): void {
    this.conversations.push(conversation);
  }
  message(conversation: string, message: SourceMessage): void {
    this.messages.push({ ...message, conversation });
  }
  emoji(emoji: SourceEmoji): void {
    this.customEmoji.push(emoji);
  }
  item(item: SourceItem): void {
    this.items.push(item);
  }
  userGroup(group: SourceUserGroup): void {
    this.userGroups.push(group);
  }
  reportSkipped(what: string, where: string): void {
    this.left.push(`${where}: ${what}`);
  }
  server(id: string): void {
    this.fromServer = id;
  }
  get texts(): readonly string[] {
    return this.messages.map(({ text }) => text.body);
  }
}
