/** A test service that reads topics over REST. */
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { ServerUnderTest } from '../server-under-test.ts';
import { execParley } from '../cli.ts';

export interface Event {
  readonly eventId: string;
  readonly topic: string;
  readonly type: string;
  readonly key: string;
  readonly timeMs: number;
  readonly data: Readonly<Record<string, string>>;
}

export interface EventPage {
  readonly events?: readonly Event[];
  readonly position: string;
  readonly reason?: string;
}

export async function createServiceToken(server: ServerUnderTest, scope: string): Promise<string> {
  const made = ['token', 'create', '--name', 'reader', '--scope', scope, '--json'];
  const { stdout } = await execParley([...made, '--data-dir', server.dataDir]);
  return String((JSON.parse(stdout) as Record<string, unknown>)['text']);
}

export async function addWebhook(
  server: ServerUnderTest,
  url: string,
  topic: string,
): Promise<void> {
  const added = ['webhook', 'add', url, '--topic', topic, '--from', 'earliest'];
  await execParley([...added, '--data-dir', server.dataDir]);
}

export class TopicReader {
  readonly #url: string;
  readonly #token: string;
  readonly #group: string;

  constructor(url: string, token: string, group: string) {
    this.#url = url;
    this.#token = token;
    this.#group = group;
  }

  async read(topic: string, more: Readonly<Record<string, string>> = {}): Promise<EventPage> {
    const query = new URLSearchParams({ group: this.#group, ...more });
    const headers = { authorization: `Bearer ${this.#token}` };
    const response = await fetch(`${this.#url}/v1/events/${topic}?${query.toString()}`, {
      headers,
    });
    return (await response.json()) as EventPage;
  }

  /** Returns the number of shards that the member currently reads. */
  async countShards(topic: string, member: string): Promise<number> {
    const { position } = await this.read(topic, { member });
    return (JSON.parse(Buffer.from(position, 'base64url').toString()) as unknown[]).length;
  }

  async commit(topic: string, position: string): Promise<number> {
    const response = await fetch(`${this.#url}/v1/events/${topic}:commit`, {
      method: 'POST',
      headers: { authorization: `Bearer ${this.#token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ group: this.#group, position }),
    });
    return response.status;
  }

  /** Reads and commits until the last event is of type `type`. */
  async readUntil(topic: string, type: string, count = 1): Promise<readonly Event[]> {
    const found: Event[] = [];
    const hasAll = async (): Promise<boolean> => {
      const page = await this.read(topic, { waitMs: '2000' });
      if (page.reason !== undefined)
        throw new TypeError(`no ${type}: ${JSON.stringify({ page, found })}`);
      found.push(...(page.events ?? []));
      await this.commit(topic, page.position);
      return found.filter((event) => event.type === type).length >= count;
    };
    await waitFor(hasAll, () => `${count} × ${type} in ${JSON.stringify(found)}`, {
      timeoutMs: 90_000,
      intervalMs: 0,
    });
    return found;
  }
}
