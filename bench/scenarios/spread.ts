/** The `spread` scenario: measures the cost of first messages and the overhead of existing conversations. */
import { createUsers } from '../../tests/harness/users/accounts.ts';
import { round, runLoads, type Measurements, type Timing } from '../load/fleet.ts';
import type { SendLoad } from '../load/load.ts';
import { computeMedians } from '../compare/medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import {
  toDirectTarget,
  FLUSH_ROUND_SECONDS,
  waitForFlush,
  buildSendLoad,
} from '../load/send-load.ts';
import { startServer, type ServerUnderLoad } from '../load/server-process.ts';

/**
 * The number of online users, all of whom send messages. The number is the same for 10^3 and 10^5 conversations,
 * because spreading messages over more sockets increases their cost. Runs with more than 10^5 conversations need more
 * users.
 */
const USERS_MIN = 450;
const FEW_CONVERSATIONS = 1000;
/** The total number of messages in flight across all writers when `window` is 1. */
const IN_FLIGHT = 100;
/**
 * The number of messages to store before measuring anything other than first messages, regardless of the conversation
 * count. RocksDB does not compact until four memtables are full, so without this preload, conversations would look
 * cheaper in a fresh store than in one with 10^5 conversations.
 */
const MESSAGES_BEFORE = 250_000;

/** A server populated with conversations and messages. */
interface SeededServer {
  readonly conversations: number;
  /** The number of conversations per writer. */
  readonly perWriter: number;
  readonly first: Measurements;
  /** Makes every writer send to `each` conversations in round-robin order. */
  readonly send: (each: number, timing: Timing) => Promise<Measurements>;
}

/**
 * Measures three phases: first messages in new conversations, later messages spread across all conversations, and
 * messages from the same writers to only 1,000 conversations. The last phase shows the overhead of idle conversations.
 */
export async function runSpread(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  if (options.beside > 0) return measureAlternating(server, options);
  const { conversations, perWriter, first, send } = await seed(server, options);
  const timing = { warmSeconds: options.warm, seconds: options.seconds };
  const later = await send(perWriter, timing);
  const few = Math.ceil((FEW_CONVERSATIONS * perWriter) / conversations);
  const laterOverFew = await send(Math.min(few, perWriter), timing);
  const firstToLaterAckP50 = round(first.ackMs.p50 / Math.max(later.ackMs.p50, 0.001));
  return { conversations, first, later, laterOverFew, firstToLaterAckP50 };
}

/**
 * Alternates measurements between this server and a second server that has few conversations, because host performance
 * varies from minute to minute. Each run starts after the other server has finished flushing, and measurement begins
 * once the active server's flushes reach a steady state.
 */
async function measureAlternating(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  if (options.url !== undefined) throw new TypeError('--beside starts both servers: omit --url');
  if (options.turns === 0) throw new TypeError('--turns must be at least 1');
  const second = await startServer();
  try {
    const many = await seed(server, options);
    const few = await seed(second, { ...options, conversations: options.beside });
    const timing = { warmSeconds: FLUSH_ROUND_SECONDS, seconds: options.seconds };
    const turns: {
      readonly later: Measurements;
      readonly beside: Measurements;
      readonly share: number;
    }[] = [];
    for (let turn = 0; turn < options.turns; turn++) {
      await waitForFlush();
      const beside = await few.send(few.perWriter, timing);
      await waitForFlush();
      const later = await many.send(many.perWriter, timing);
      const share = round(later.sendsPerSecond / Math.max(beside.sendsPerSecond, 1));
      turns.push({ later, beside, share });
    }
    return {
      conversations: many.conversations,
      besideConversations: few.conversations,
      first: many.first,
      ...(computeMedians(turns) as Report),
      shares: turns.map(({ share }) => share),
    };
  } finally {
    await second.stop();
  }
}

async function seed(server: ServerUnderLoad, options: BenchOptions): Promise<SeededServer> {
  const count = Math.max(USERS_MIN, Math.ceil(Math.sqrt(2 * options.conversations)) + 2);
  const users = await createUsers(server.url, 'spread', count + (count % 2));
  // Sender s sends to the next `each` users. As long as `each` is less than half the number of users, no pair occurs
  // twice.
  const writers = users.length;
  const perWriter = Math.ceil(options.conversations / writers);
  const load = (each: number, more: Partial<SendLoad>): SendLoad => ({
    ...buildSendLoad(options, server),
    users,
    senders: users.map((_, s) => ({
      user: s,
      targets: Array.from({ length: each }, (_unused, k) =>
        toDirectTarget(users[(s + 1 + k) % writers]),
      ),
    })),
    marks: false,
    ...more,
  });
  const first = await runLoads(server, [load(perWriter, { window: 1, sendsMax: perWriter })], {
    warmSeconds: 0,
    seconds: Math.max(10, Math.ceil(options.conversations / 500)),
  });
  const window = Math.max(1, Math.round((options.window * IN_FLIGHT) / writers));
  const more = Math.ceil((MESSAGES_BEFORE - writers * perWriter) / writers);
  if (more > 0)
    await runLoads(server, [load(perWriter, { window, sendsMax: more })], {
      warmSeconds: 0,
      seconds: MESSAGES_BEFORE / 500,
    });
  return {
    conversations: writers * perWriter,
    perWriter,
    first,
    send: (each, timing) => runLoads(server, [load(each, { window })], timing),
  };
}
