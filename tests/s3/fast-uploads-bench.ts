/** The `fast-uploads` benchmark. Takes the number of turns and another checkout, and prints one line of JSON. */
import { randomBytes } from 'node:crypto';
import { getLaunch, getModuleUrl, withLaunch } from '../harness/checkout.ts';
import { estimateTotalRatio } from '../../bench/compare/intervals.ts';
import { computeMedians } from '../../bench/compare/medians.ts';
import { startServer } from '../../bench/load/server-process.ts';
import { connectSender, signUpSender, type SdkModules } from '../harness/users/file-sender.ts';
import { S3UnderTest } from './s3-under-test.ts';

type Times = Record<'first' | 'later', number>;

interface Side {
  /** Times the first two uploads of a new client. */
  measure(bytes: Uint8Array<ArrayBuffer>): Promise<Times>;
  stop(): Promise<void>;
}

const MEGABYTES = [0.4, 3, 50];
const [turns = '', against = ''] = process.argv.slice(2);

async function startSide(hasBucket: boolean): Promise<Side> {
  const load = (name: string): Promise<unknown> =>
    import(getModuleUrl(`clients/sdk/dist/clients/sdk/src/${name}`));
  const modules = {
    sdk: await load('index.js'),
    media: await load('media.js'),
  } as SdkModules;
  const store = new S3UnderTest();
  if (hasBucket) await store.start();
  const server = await startServer({ PARLEY_RATE_LIMITS: 'off', PARLEY_MEDIA_S3_URL: store.url });
  return {
    async measure(bytes) {
      const user = await signUpSender(server.url);
      const { client, send } = await connectSender(user, server.url, { modules });
      await client.direct(user.userId).send({ text: { body: 'Creates the chat' } }).accepted;
      const time = async (): Promise<number> => {
        const startMs = performance.now();
        await send(bytes);
        return performance.now() - startMs;
      };
      const times = { first: await time(), later: await time() };
      await client.stop();
      return times;
    },
    async stop() {
      await server.stop();
      await store.remove();
    },
  };
}

async function compare(hasBucket: boolean): Promise<Record<string, unknown>> {
  const sides: Side[] = [];
  const report: Record<string, unknown> = {};
  try {
    for (const root of [getLaunch().root, against])
      sides.push(await withLaunch({ root }, () => startSide(hasBucket)));
    for (const megabytes of MEGABYTES) {
      const bytes = randomBytes(megabytes * 1e6);
      const results: Times[][] = [];
      // The first turn warms up.
      for (let turn = -1; turn < Number(turns); turn++) {
        const times: Times[] = [];
        const order = [...sides.entries()];
        for (const [i, side] of turn % 2 === 0 ? order : order.toReversed())
          times[i] = await side.measure(bytes);
        if (turn >= 0) results.push(times);
      }
      for (const upload of ['first', 'later'] as const) {
        const pairs = results.map(
          ([own, other]) => [own?.[upload] ?? Number.NaN, other?.[upload] ?? Number.NaN] as const,
        );
        const [ms, againstMs] = [0, 1].map((i) =>
          computeMedians(pairs.map((pair) => Math.round(pair[i] ?? Number.NaN))),
        );
        report[`${megabytes} MB ${upload}`] = { ...estimateTotalRatio(pairs), ms, againstMs };
      }
    }
    return report;
  } finally {
    for (const side of sides) await side.stop();
  }
}

const report = { directory: await compare(false), s3: await compare(true) };
process.stdout.write(`${JSON.stringify(report)}\n`);
