/** `idle-applications`: measures an idle server with no applications, with one and with many. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { mapParallel } from '../../tests/harness/users/accounts.ts';
import { createApplication, openAdmin } from '../load/applications.ts';
import type { BenchOptions, Report } from '../options.ts';
import { measureByComponent, measureCpuPercent, readResidentMb } from './quiet.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';
import { queryEmbedded } from '../../tests/harness/written-rows.ts';

/** A statement outside a transaction block counts as a transaction. */
const TRANSACTIONS = `select (xact_commit + xact_rollback)::float8 as count
  from pg_stat_database where datname = current_database()`;

export async function runIdleApplications(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Report> {
  const admin = await openAdmin(server);
  const receiver = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(receiver, 'listening');
  const base = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const addApplication = async (i: number): Promise<void> => {
    const name = `customer-${i}`;
    const backend = await createApplication(server, admin, name);
    const jwt = { issuer: `${base}/${name}`, audience: name, secret: crypto.randomUUID() };
    await backend('application', { jwt }, 'PATCH');
    await admin('AddWebhook', {
      url: `${base}/${name}`,
      topics: ['message-events'],
      application: name,
    });
  };
  try {
    const none = await measureIdle(server, options);
    await addApplication(0);
    const one = await measureIdle(server, options);
    await mapParallel(options.applications - 1, (i) => addApplication(i + 1), 4);
    const many = await measureIdle(server, options);
    return {
      addedMb: many.totalMb - none.totalMb,
      addedTransactionsPerMinute: many.transactionsPerMinute - none.transactionsPerMinute,
      none,
      one,
      many,
    };
  } finally {
    receiver.close();
  }
}

async function measureIdle(
  { pid, dataDir }: ServerUnderLoad,
  { warm, seconds }: BenchOptions,
): Promise<Report & Record<'totalMb' | 'transactionsPerMinute', number>> {
  if (pid === undefined || dataDir === undefined)
    throw new TypeError('this scenario starts its own single node: omit --url and --nodes');
  const count = async (): Promise<number> =>
    (await queryEmbedded<{ count: number }>(dataDir, TRANSACTIONS))[0]?.count ?? NaN;
  await sleep(warm * 1000);
  const before = await count();
  const percentOfCore = await measureCpuPercent(pid, seconds);
  const megabytes = measureByComponent(pid, readResidentMb);
  const transactionsPerMinute = Math.round((((await count()) - before) * 60) / seconds);
  return {
    transactionsPerMinute,
    totalMb: megabytes.node + megabytes.database,
    megabytes,
    percentOfCore,
  };
}
