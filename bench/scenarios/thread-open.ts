/** The `thread-open` scenario: compares the time to open a thread in a small and in a large conversation. */
import {
  call,
  createGroup,
  createTokenRefresher,
  createUsers,
  type Account,
} from '../../tests/harness/users/accounts.ts';
import { Histogram } from '../load/histogram.ts';
import { LoadClient } from '../load/load-client.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const SMALL_MESSAGES = 100;
const REPLIES = 50;
const SENDS_IN_FLIGHT = 16;

type Request = (path: string, body?: object) => Promise<Readonly<Record<string, unknown>>>;

export async function runThreadOpen(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Report> {
  const [reader, writer] = (await createUsers(server.url, 'thread', 2)) as [Account, Account];
  const refreshToken = createTokenRefresher(server.url, reader);
  let token = reader.accessToken;
  const request: Request = async (path, body) => {
    const response = await call(server.url, body ? 'POST' : 'GET', path, { body, token });
    if (response.status < 300) return response.body;
    throw new TypeError(`${path} failed: ${JSON.stringify(response.body)}`);
  };
  const client = new LoadClient({ onRow: () => undefined, closed: () => undefined });
  await client.connect(server, writer, { marks: false });
  const text = Buffer.alloc(options.bytes, 'lorem ipsum ');
  /** Spreads the replies evenly over the conversation, which is the worst case for reading them. */
  const createThread = async (messages: number): Promise<string> => {
    const id = await createGroup(server.url, [reader, writer]);
    const post = (threadRoot: number): ReturnType<Request> =>
      request(`/v1/conversations/${id}/messages`, {
        body: { message: { text: { body: text.toString() }, threadRoot } },
      });
    const root = Number((await post(0))['sequence']);
    for (let i = 0; i < REPLIES; i++) {
      await sendMessages(client, id, text, Math.ceil(messages / REPLIES) - 1);
      token = await refreshToken();
      await post(root);
    }
    return `/v1/conversations/${id}/threads/${root}`;
  };
  const [small, large] = [await createThread(SMALL_MESSAGES), await createThread(options.messages)];
  client.close();

  const openUs = async (path: string): Promise<number> => {
    const startMs = performance.now();
    const { replies = [] } = (await request(path)) as { replies?: unknown[] };
    if (replies.length !== REPLIES) throw new TypeError(`${path} has ${replies.length} replies`);
    return Math.round((performance.now() - startMs) * 1000);
  };
  const firstOpenMs = { small: (await openUs(small)) / 1000, large: (await openUs(large)) / 1000 };
  const [smallTimes, largeTimes] = [new Histogram(), new Histogram()];
  const fromMs = performance.now() + options.warm * 1000;
  while (performance.now() < fromMs + options.seconds * 1000) {
    const [smallUs, largeUs] = [await openUs(small), await openUs(large)];
    if (performance.now() < fromMs) continue;
    smallTimes.add(smallUs);
    largeTimes.add(largeUs);
  }
  return {
    replies: REPLIES,
    opens: smallTimes.total,
    firstOpenMs,
    smallMs: smallTimes.summary(),
    largeMs: largeTimes.summary(),
    medianRatio: Number((largeTimes.quantileMs(0.5) / smallTimes.quantileMs(0.5)).toFixed(2)),
  };
}

async function sendMessages(
  client: LoadClient,
  to: string,
  text: Buffer,
  count: number,
): Promise<void> {
  let remaining = count;
  const sendInTurn = async (): Promise<void> => {
    while (remaining-- > 0)
      await new Promise<void>((done, fail) =>
        client.send(to, text, (outcome, reason) =>
          outcome === 'commit' ? done() : fail(new TypeError(`a send failed: ${reason}`)),
        ),
      );
  };
  await Promise.all(Array.from({ length: SENDS_IN_FLIGHT }, sendInTurn));
}
