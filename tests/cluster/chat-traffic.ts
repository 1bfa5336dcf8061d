/** Two SDK users who continuously message each other, and a record of what each of them saw. */
import { type Client, createClient, type Timeline } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import { waitFor } from '../../core/testing/wait-for.ts';

type RequestTransport = 'long-poll' | 'connect';

interface TestUser {
  readonly client: Client;
  readonly userId: string;
}

/**
 * Tracks one participant: the messages they sent, when those were acknowledged, and the sequence number at which they
 * saw each message.
 */
class Participant {
  readonly sent: Promise<void>[] = [];
  /** Message texts, keyed by the sequence number in their acknowledgment. */
  readonly accepted: Map<number, string> = new Map();
  readonly seen: Map<number, string> = new Map();
  /** Records sequence numbers whose text changed, and messages that failed to send. */
  readonly wrong: string[] = [];
  readonly #name: string;
  readonly #user: TestUser;
  readonly #peer: string;
  readonly #timeline: Timeline;

  constructor(name: string, user: TestUser, peer: string) {
    this.#name = name;
    this.#user = user;
    this.#peer = peer;
    this.#timeline = user.client.direct(peer).timeline();
    this.#timeline.subscribe(() => this.recordRows());
  }

  startSending(): void {
    const text = `${this.#name} ${this.sent.length}`;
    const { accepted } = this.#user.client.direct(this.#peer).send({ text: { body: text } });
    this.sent.push(
      accepted.then(
        ({ sequence }) => this.#note(this.accepted, sequence, text),
        (error: unknown) => void this.wrong.push(`${text}: ${String(error)}`),
      ),
    );
  }

  recordRows(): void {
    for (const row of this.#timeline.get().rows)
      if (row.is === 'message' && row.sequence !== undefined)
        this.#note(this.seen, row.sequence, row.content?.text?.body ?? '');
  }

  /**
   * Scrolls to any of these messages that have not been seen yet, because after a long gap a timeline contains only the
   * latest messages.
   */
  async scrollTo(sequences: Iterable<number>): Promise<void> {
    for (const sequence of sequences) {
      if (this.seen.has(sequence)) continue;
      await this.#timeline.moveTo({ sequence });
      this.recordRows();
    }
  }

  #note(texts: Map<number, string>, sequence: number, text: string): void {
    const before = texts.get(sequence);
    if (before !== undefined && before !== text)
      this.wrong.push(`${this.#name}: ${sequence} was "${before}" and is "${text}"`);
    texts.set(sequence, text);
  }
}

export class ChatTraffic {
  readonly #users: readonly TestUser[];
  readonly sides: readonly [Participant, Participant];
  #writing: NodeJS.Timeout | undefined;

  private constructor(ana: TestUser, bob: TestUser) {
    this.#users = [ana, bob];
    this.sides = [new Participant('ana', ana, bob.userId), new Participant('bob', bob, ana.userId)];
  }

  /** `url` is either a single URL for both users or one URL for each. If no transport is given, both use WebSockets. */
  static async create(
    url: string | readonly [string, string],
    one = 'ana',
    other = 'bob',
    transport?: RequestTransport,
  ): Promise<ChatTraffic> {
    const [oneUrl, otherUrl] = typeof url === 'string' ? [url, url] : url;
    return new ChatTraffic(
      await createUser(oneUrl, one, transport),
      await createUser(otherUrl, other, transport),
    );
  }

  /** Each user sends one message per period. */
  startSending(periodMs: number): void {
    this.#writing = setInterval(() => {
      for (const side of this.sides) side.startSending();
    }, periodMs);
  }

  /** Waits until each side has had `count` more messages acknowledged. */
  async waitForAcks(count = 10): Promise<void> {
    const targets = this.sides.map(({ accepted }) => accepted.size + count);
    await waitFor(
      () => this.sides.every(({ accepted }, i) => accepted.size >= (targets[i] ?? 0)),
      `${count} more acknowledgements on each side`,
      { timeoutMs: 120_000 },
    );
  }

  /** Resolves when every message has been acknowledged or has failed, and both sides have scrolled through all of them. */
  async finish(): Promise<void> {
    clearInterval(this.#writing);
    await Promise.all(this.sides.flatMap(({ sent }) => sent));
    const sequences = this.sides.flatMap(({ accepted }) => [...accepted.keys()]);
    const last = Math.max(...sequences);
    await waitFor(
      () => this.sides.every(({ seen }) => seen.has(last)),
      `message ${last} on every side`,
      { timeoutMs: 120_000 },
    );
    for (const side of this.sides) await side.scrollTo(sequences);
  }

  async stop(): Promise<void> {
    clearInterval(this.#writing);
    await Promise.all(this.#users.map(({ client }) => client.stop()));
  }
}

async function createUser(
  url: string,
  username: string,
  transport: RequestTransport | undefined,
): Promise<TestUser> {
  const auth = createAuth({ url });
  const { userId } = await auth.signUp({ username, password: 'correct horse battery' });
  const client = createClient({
    url,
    credential: auth.credential,
    transports: [transport ?? (await nodeWebSocket())],
  });
  await client.start();
  return { client, userId };
}
