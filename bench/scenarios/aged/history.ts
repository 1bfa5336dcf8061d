/** Generates three years of a workspace's history from a seed, in the export format. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { seededRandom } from '../../../core/testing/seeded-random.ts';

/** `channel` and `direct` are the messages in each channel other than #general, and in each DM. */
export const SIZES = {
  usual: { users: 200, channels: 50, directs: 100, general: 5000, channel: 450, direct: 30 },
  large: { users: 2000, channels: 500, directs: 1000, general: 50_000, channel: 90, direct: 6 },
} as const;
export type SizeName = keyof typeof SIZES;
export type Size = Readonly<Record<keyof (typeof SIZES)['usual'], number>>;

/**
 * The users who sign in. `heavy` is in every channel and DM. `ordinary` and `leaver` have 12 conversations, and `author`
 * is in every channel. `reader` and `author` share the channels with extreme content.
 */
export const ROLES = ['heavy', 'ordinary', 'leaver', 'author', 'reader', 'operator'] as const;
export type Role = (typeof ROLES)[number];

/** The two words of `phrase` are the second and third most common, but never occur in this order. */
export const WORDS = { common: 'project', rare: 'parachute', phrase: '"project meeting"' } as const;
export const PRIVATE_CHANNEL = 'launch-plan';
export const HISTORY_MS: number = 3 * 365 * 86_400_000;

const VOCABULARY = 20_000;
const RARE_MESSAGES = 10;
const CHANNEL_MEMBERS = 20;
const SHARES = { replies: 0.15, reactions: 0.12, files: 0.0025 };
const ONSETS = 'b c d f g h k l m n p r s t v w st tr pr ch sh pl gr'.split(' ');
const VOWELS = 'a a e e i i o o u ea ou'.split(' ');
const CODAS = ',,,,n,r,s,t,l,d,m,ng,nt,ck'.split(',');
const EMOJI = ['👍', '🎉', '👀'];

/** Shrinks a workspace for a quick trial. Its conversations keep their length, except for #general. */
export function scaleSize(size: Size, percent: number): Size {
  const scale = (count: number, min: number): number =>
    Math.max(min, Math.round((count * percent) / 100));
  return {
    ...size,
    users: scale(size.users, 30),
    channels: scale(size.channels, 2),
    directs: scale(size.directs, 5),
    general: scale(size.general, 100),
  };
}

/** Writes the export to `folder`, and returns the number of messages. */
export function writeHistory(folder: string, size: Size, seed: number, endMs: number): number {
  const history = new History(seed, endMs);
  history.addWorkspace(size);
  mkdirSync(join(folder, 'files'), { recursive: true });
  for (const [path, text] of history.files) writeFileSync(join(folder, path), text);
  writeFileSync(join(folder, 'history.jsonl'), history.lines.join('\n'));
  return history.messages;
}

class History {
  readonly lines: string[] = [];
  readonly files = new Map<string, string>();
  messages = 0;
  readonly #random: ReturnType<typeof seededRandom>;
  readonly #words: readonly string[];
  readonly #endMs: number;

  constructor(seed: number, endMs: number) {
    this.#random = seededRandom(seed);
    this.#endMs = endMs;
    // As in a natural language, the common words are short.
    const words = new Set(['the', WORDS.common, 'meeting']);
    const pickSyllable = (): string => this.#pick(ONSETS) + this.#pick(VOWELS) + this.#pick(CODAS);
    while (words.size < VOCABULARY) {
      const length = 1 + this.#below(Math.min(3, Math.log10(words.size)));
      words.add(Array.from({ length }, pickSyllable).join(''));
    }
    this.#words = [...words];
  }

  addWorkspace(size: Size): void {
    const others = Array.from({ length: size.users - ROLES.length }, (_, i) => `user${i}`);
    const everyone = [...ROLES, ...others];
    for (const id of everyone)
      this.#add({ type: 'person', id, username: id, name: this.#createText(2) });
    this.#addChat({ id: 'general', channel: true }, everyone, size.general);
    for (let i = 1; i < size.channels; i++) {
      const members = new Set(['heavy', 'author', ...(i <= 10 ? ['ordinary', 'leaver'] : [])]);
      while (members.size < CHANNEL_MEMBERS) members.add(this.#pick(others));
      const id = i === size.channels - 1 && i > 1 ? PRIVATE_CHANNEL : `channel-${i}`;
      this.#addChat({ id, channel: i % 5 !== 4 }, [...members], size.channel);
    }
    for (const peer of ['ordinary', 'leaver', ...others].slice(0, size.directs))
      this.#addChat({ id: `dm-${peer}`, kind: 'direct' }, ['heavy', peer], size.direct);
    this.#addThreadPair(Math.round(size.general * 0.06));
  }

  #addChat(
    chat: { id: string; channel?: boolean; kind?: string },
    members: string[],
    count: number,
  ): void {
    const startMs = this.#endMs - HISTORY_MS;
    const name = chat.kind === 'direct' ? undefined : chat.id;
    this.#add({ type: 'conversation', ...chat, name, members, timeMs: startMs });
    const times = Array.from({ length: count }, () => startMs + this.#below(HISTORY_MS));
    const rareInterval = chat.id === 'general' ? Math.ceil(count / RARE_MESSAGES) : Infinity;
    let root = 0;
    for (const [i, timeMs] of times.sort((a, b) => a - b).entries()) {
      const isReply = i > 0 && name !== undefined && this.#random.unit() < SHARES.replies;
      if (!isReply) root = i;
      const text = this.#createText(3 + this.#below(25));
      this.#addMessage(chat.id, i, {
        ...{ sender: this.#pick(members), timeMs },
        text: i % rareInterval === rareInterval - 1 ? `${text} ${WORDS.rare}` : text,
        ...(isReply && { replyTo: String(root), thread: 'reply' }),
        ...(this.#random.unit() < SHARES.reactions && {
          reactions: [{ emoji: this.#pick(EMOJI), people: [this.#pick(members)] }],
        }),
        ...(this.#random.unit() < SHARES.files && { files: [this.#createFile()] }),
      });
    }
  }

  /** Adds two channels with the same 100 messages. In #long-thread, the last message also has replies. */
  #addThreadPair(replies: number): void {
    const members = ['author', 'reader'];
    const texts = Array.from({ length: 100 + replies }, () => this.#createText(15));
    const startMs = this.#endMs - texts.length * 1000;
    for (const [id, count] of [
      ['no-thread', 100],
      ['long-thread', texts.length],
    ] as const) {
      this.#add({ type: 'conversation', id, name: id, channel: true, members, timeMs: startMs });
      for (const [i, text] of texts.slice(0, count).entries())
        this.#addMessage(id, i, {
          ...{ sender: 'author', timeMs: startMs + i * 1000, text },
          ...(i >= 100 && { replyTo: '99', thread: 'reply' }),
        });
    }
  }

  #addMessage(conversation: string, index: number, fields: object): void {
    this.messages += 1;
    this.#add({ type: 'message', conversation, id: String(index), ...fields });
  }

  #add(line: object): void {
    this.lines.push(JSON.stringify(line));
  }

  #createFile(): object {
    const name = `notes-${this.files.size}.txt`;
    this.files.set(`files/${name}`, this.#createText(2000));
    return { path: `files/${name}`, name, mimeType: 'text/plain' };
  }

  /** The nth word occurs about 1/n as often as the first. */
  #createText(length: number): string {
    const pickWord = (): string =>
      this.#words[Math.floor(VOCABULARY ** this.#random.unit()) - 1] ?? '';
    const text = Array.from({ length }, pickWord).join(' ');
    return text.replaceAll('project meeting', 'project the meeting');
  }

  #pick(choices: readonly string[]): string {
    return choices[this.#below(choices.length)] ?? '';
  }

  #below(limit: number): number {
    return Math.floor(this.#random.unit() * limit);
  }
}
