/** `npm run bench:engine -- <engine> <scenario> [options]`: runs the benchmark with a real log engine next to the server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Admin } from '@platformatic/kafka';
import { KafkaUnderTest } from '../kafka/kafka-under-test.ts';
import { PostgresUnderTest, buildUrl } from './postgres-under-test.ts';

const BENCH = fileURLToPath(new URL('../../bench/main.ts', import.meta.url));
/** The shard count of a new cluster. */
const SHARDS = 16;

const started: { remove(): Promise<void> }[] = [];

function usePostgres(servers: readonly PostgresUnderTest[]): string {
  started.push(...servers);
  return buildUrl(servers);
}

async function startKafka(isSynced: boolean): Promise<string> {
  const broker = new KafkaUnderTest();
  started.push(broker);
  await broker.prepare();
  await broker.start();
  if (!isSynced) {
    const admin = new Admin({ clientId: 'bench', bootstrapBrokers: [broker.address] });
    await admin.createTopics({ topics: ['parley.log'], partitions: SHARDS, replicas: 1 });
    await admin.close();
  }
  return `kafka://${broker.address}`;
}

const ENGINES: Readonly<Record<string, () => Promise<string>>> = {
  postgres: async () => usePostgres([await PostgresUnderTest.createPrimary()]),
  'postgres-standby': async () => usePostgres(await PostgresUnderTest.createPair()),
  kafka: () => startKafka(true),
  'kafka-unsynced': () => startKafka(false),
};

const [name = '', ...rest] = process.argv.slice(2);
const start = ENGINES[name];
if (start === undefined) {
  process.stderr.write(`name an engine first: ${Object.keys(ENGINES).join(', ')}\n`);
  process.exit(2);
}
try {
  const bench = spawn(process.execPath, [BENCH, ...rest, '--log-url', await start()], {
    stdio: 'inherit',
  });
  const [code] = (await once(bench, 'exit')) as [number | null];
  process.exitCode = code ?? 1;
} finally {
  await Promise.all(started.map((engine) => engine.remove()));
}
