/**
 * The `import` scenario: uses the operator command to import a single file that contains a given number of messages
 * from another server.
 */
import { closeSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { round } from './fleet.ts';
import { readCpuSeconds, getProcessTree, readResidentBytes } from './machine.ts';
import type { BenchOptions, Report } from './options.ts';
import { createTextGenerator } from './search-text.ts';
import type { ServerUnderLoad } from './server-process.ts';

const TEXT = createTextGenerator(100);
const USERS = 50;
const CONVERSATIONS = 20;
const FIRST_MS = 1_500_000_000_000;
const MINUTE_MS = 60_000;
const POLL_MS = 200;

export async function runImport(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  if (server.pid === undefined)
    throw new TypeError('the import scenario starts its own server: omit --url');
  const { pid } = server;
  const folder = mkdtempSync(join(tmpdir(), 'parley-bench-import-'));
  const file = join(folder, 'messages.jsonl');
  writeMessages(file, options.messages);
  const most = { command: 0, server: 0 };
  const looking = setInterval(() => {
    const servers = getProcessTree(pid);
    const own = new Set([process.pid, ...servers]);
    const commands = getProcessTree(process.pid).filter((each) => !own.has(each));
    most.command = Math.max(most.command, readResidentBytes(commands));
    most.server = Math.max(most.server, readResidentBytes(servers));
  }, POLL_MS);
  try {
    const cpuBefore = readCpuSeconds(getProcessTree(pid));
    const beganMs = performance.now();
    const { messages } = await server.runJsonCommand<{ readonly messages: number }>([
      'import',
      file,
    ]);
    const seconds = (performance.now() - beganMs) / 1000;
    const cpu = readCpuSeconds(getProcessTree(pid)) - cpuBefore;
    return {
      messages,
      seconds: round(seconds),
      messagesPerSecond: Math.round(messages / seconds),
      serverCpuUsPerMessage: Math.round((cpu * 1e6) / messages),
      commandRssMb: Math.round(most.command / 1e6),
      serverRssMb: Math.round(most.server / 1e6),
    };
  } finally {
    clearInterval(looking);
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Every tenth message has a reaction. */
function writeMessages(path: string, messages: number): void {
  const file = openSync(path, 'w');
  const write = (line: object): number => writeSync(file, `${JSON.stringify(line)}\n`);
  const users = Array.from({ length: USERS }, (_, i) => `person${i}`);
  for (const id of users) write({ type: 'person', id, name: id });
  for (let i = 0; i < CONVERSATIONS; i++)
    write({ type: 'conversation', id: `c${i}`, name: `Channel ${i}`, members: users });
  for (let i = 0; i < messages; i++)
    write({
      type: 'message',
      conversation: `c${i % CONVERSATIONS}`,
      id: String(i),
      sender: users[(i * 7) % USERS],
      timeMs: FIRST_MS + i * MINUTE_MS,
      text: `${i}: ${TEXT.nextMessage()}`,
      ...(i % 10 === 0 && { reactions: [{ emoji: '👍', people: [users[i % USERS]] }] }),
    });
  closeSync(file);
}
