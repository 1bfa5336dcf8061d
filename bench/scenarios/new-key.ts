/** `new-key`: the time and memory of `parley restore --new-key`, with a tenth of the messages and with all of them. */
import assert from 'node:assert/strict';
import { closeSync, openSync, renameSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { spawnParley, waitForExit } from '../../tests/harness/cli.ts';
import { getProcessTree, readCpuSeconds, readResidentBytes } from '../../tests/harness/machine.ts';
import { LOAD_SETTINGS } from '../../tests/harness/settings.ts';
import { computeRatios } from '../compare/medians.ts';
import { round, waitForIndex } from '../load/fleet.ts';
import { startServer } from '../load/server-process.ts';
import { generateWord } from '../load/words.ts';
import type { BenchOptions, Report } from '../options.ts';

type Cost = Readonly<Record<'seconds' | 'cpuSeconds' | 'peakMb', number>>;

const SAMPLE_MS = 200;
const AUTHORS = 10;
const FIRST_MS = 1_500_000_000_000;
const MESSAGE_INTERVAL_MS = 30_000;

export async function runNewKey({ messages, channels }: BenchOptions): Promise<Report> {
  const tenth = await measureReplacement({ messages: Math.ceil(messages / 10), channels });
  const all = await measureReplacement({ messages, channels });
  return { tenth, all, ratios: computeRatios(all, tenth) };
}

async function measureReplacement(
  history: Pick<BenchOptions, 'messages' | 'channels'>,
): Promise<Cost & { readonly messages: number; readonly backupMb: number }> {
  const server = await startServer();
  const { dataDir } = server;
  const [file, place, newKey] = ['messages.jsonl', 'backups', 'new.key'].map((name) =>
    join(dirname(dataDir), name),
  ) as [string, string, string];
  try {
    writeHistory(file, history);
    await server.runJsonCommand(['import', file]);
    await waitForIndex(server);
    await server.shutDown();
    const { bytes } = await server.runJsonCommand<{ bytes: number }>(['backup', 'to', place]);
    renameSync(dataDir, `${dataDir}-old`);
    const cost = await measureCommand([
      'restore',
      place,
      '--new-key',
      newKey,
      '--data-dir',
      dataDir,
    ]);
    return { messages: history.messages, backupMb: Math.round(bytes / 1e6), ...cost };
  } finally {
    await server.stop();
  }
}

function writeHistory(
  path: string,
  { messages, channels }: Pick<BenchOptions, 'messages' | 'channels'>,
): void {
  const file = openSync(path, 'w');
  const write = (line: object): number => writeSync(file, `${JSON.stringify(line)}\n`);
  const members = Array.from({ length: AUTHORS }, (_, i) => `author${i}`);
  for (const id of members) write({ type: 'person', id, username: id });
  for (let i = 0; i < channels; i++)
    write({ type: 'conversation', id: `c${i}`, name: `channel-${i}`, channel: true, members });
  for (let i = 0; i < messages; i++)
    write({
      type: 'message',
      conversation: `c${Math.floor(Math.random() * channels)}`,
      id: String(i),
      sender: members[i % AUTHORS],
      timeMs: FIRST_MS + i * MESSAGE_INTERVAL_MS,
      text: Array.from({ length: 3 + (i % 25) }, generateWord).join(' '),
    });
  closeSync(file);
}

/** Includes the command's PostgreSQL servers. Shared pages count once (PSS). */
async function measureCommand(args: readonly string[]): Promise<Cost> {
  // The time of a child process counts toward its parent once it has exited.
  const readChildSeconds = (): number => {
    const { user, system } = process.cpuUsage();
    return readCpuSeconds([process.pid]) - (user + system) / 1e6;
  };
  const [startMs, cpuBefore] = [performance.now(), readChildSeconds()];
  const child = spawnParley(args, { env: { ...process.env, ...LOAD_SETTINGS } });
  let peakBytes = 0;
  const sampling = setInterval(() => {
    peakBytes = Math.max(peakBytes, readResidentBytes(getProcessTree(child.pid ?? -1)));
  }, SAMPLE_MS);
  const { code, output } = await waitForExit(child).finally(() => clearInterval(sampling));
  assert.equal(code, 0, output);
  return {
    seconds: round((performance.now() - startMs) / 1000),
    cpuSeconds: round(readChildSeconds() - cpuBefore),
    peakMb: Math.round(peakBytes / 1e6),
  };
}
