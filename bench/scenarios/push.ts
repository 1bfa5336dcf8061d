/**
 * `push`: sends messages to offline users at a given rate and measures the time from commit until the push service
 * receives the notification, and the rows that PostgreSQL writes. The push service is a mock that accepts everything.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { call, createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { fetchMetrics } from '../../tests/harness/metrics-page.ts';
import { Histogram } from '../load/histogram.ts';
import type { BenchOptions, Report } from '../options.ts';
import { createTextGenerator } from '../load/search-text.ts';
import { startPushService } from '../../tests/harness/peers/push-service.ts';
import { toDirectTarget } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';
import { countWrittenRows, subtractRows } from '../../tests/harness/written-rows.ts';

const TEXT = createTextGenerator(100);
/** An offline device, and the commit time of the message whose notification is still pending. */
interface OfflineDevice {
  readonly account: Account;
  committedMs: number;
  isWaiting: boolean;
}

interface Sample {
  readonly rows: ReadonlyMap<string, number> | undefined;
  readonly cpuSeconds: readonly number[];
  readonly notified: number;
}

const CPU_METRICS = {
  mainUsPerNotification: 'parley_thread_cpu_seconds_total{thread="main"}',
  processUsPerNotification: 'parley_process_process_cpu_seconds_total',
};
const SENDERS = 16;
/** Notifications that arrive later than this count as lost. */
const LATE_MS = 10_000;

export async function runPush(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { rate, warm, seconds } = options;
  const senders = await createUsers(server.url, 'sender', SENDERS);
  const devices = (await createUsers(server.url, 'away', options.devices || rate)).map(
    (account): OfflineDevice => ({ account, committedMs: 0, isWaiting: false }),
  );
  const delays = new Histogram();
  const fromMs = (): number => beganMs + warm * 1000;
  let beganMs = Infinity;
  let notified = 0;
  const accounts = devices.map(({ account }) => account);
  const stopService = await startPushService(server.url, accounts, (index) => {
    const device = devices[index];
    if (device === undefined) return;
    notified++;
    if (device.committedMs >= fromMs())
      delays.add(Math.max(0, performance.now() - device.committedMs) * 1000);
    device.isWaiting = false;
  });
  beganMs = performance.now();
  const untilMs = fromMs() + seconds * 1000;
  const takeSample = async (): Promise<Sample> => ({
    rows: await countWrittenRows(server.dataDir),
    cpuSeconds: await fetchMetrics(server.url, Object.values(CPU_METRICS)),
    notified,
  });
  let first: Sample | undefined;
  let sent = 0;
  let skipped = 0;
  let refused = 0;
  for (let i = 0; performance.now() < untilMs; i++) {
    if (performance.now() >= fromMs()) first ??= await takeSample();
    const dueMs = beganMs + (i * 1000) / rate;
    if (dueMs > performance.now()) await sleep(dueMs - performance.now());
    const device = devices[i % devices.length];
    if (device === undefined || device.isWaiting) {
      skipped++;
      continue;
    }
    device.isWaiting = true;
    sent++;
    void sendMessage(server.url, senders[i % SENDERS], device).then((isTaken) => {
      if (!isTaken) refused++;
    });
  }
  const last = await takeSample();
  const endMs = performance.now() + LATE_MS;
  while (devices.some(({ isWaiting }) => isWaiting) && performance.now() < endMs) await sleep(50);
  stopService();
  const { p50, p99, p999 } = delays.summary();
  return {
    messagesPerSecond: Math.round(sent / (warm + seconds)),
    notificationsPerSecond: Math.round((last.notified - (first ?? last).notified) / seconds),
    ...describeRows(first ?? last, last),
    ...describeCpu(first ?? last, last),
    commitToPushMsP50: p50,
    commitToPushMsP99: p99,
    commitToPushMsP999: p999,
    notTold: devices.filter(({ isWaiting }) => isWaiting).length,
    skipped,
    refused,
  };
}

function describeCpu(first: Sample, last: Sample): Report {
  const notified = last.notified - first.notified;
  return Object.fromEntries(
    Object.keys(CPU_METRICS).map((name, i) => {
      const seconds = (last.cpuSeconds[i] ?? 0) - (first.cpuSeconds[i] ?? 0);
      return [name, notified === 0 ? null : Math.round((seconds * 1e6) / notified)];
    }),
  );
}

/** PostgreSQL publishes a busy connection's statistics about once a second, which delays both samples alike. */
function describeRows(first: Sample, last: Sample): Report {
  const notified = last.notified - first.notified;
  if (last.rows === undefined || notified === 0) return { postgresRowsPerNotification: null };
  const written = subtractRows(last.rows, first.rows);
  const total = written.reduce((sum, [, count]) => sum + count, 0);
  return {
    postgresRowsPerNotification: Number((total / notified).toFixed(3)),
    postgresRowsByTable: Object.fromEntries(written),
  };
}

/** Returns false if the server is overloaded. */
async function sendMessage(
  url: string,
  sender: Account | undefined,
  device: OfflineDevice,
): Promise<boolean> {
  const to = encodeURIComponent(toDirectTarget(device.account));
  const body = {
    clientMessageId: crypto.randomUUID(),
    body: { message: { text: { body: TEXT.nextMessage() } } },
  };
  const token = sender?.accessToken ?? '';
  // The notification may arrive before this response.
  device.committedMs = performance.now();
  const path = `/v1/conversations/${to}/messages`;
  const { status } = await call(url, 'POST', path, { body, token }).catch(() => ({ status: 0 }));
  if (status !== 201) device.isWaiting = false;
  else if (device.isWaiting) device.committedMs = performance.now();
  return status === 201;
}
