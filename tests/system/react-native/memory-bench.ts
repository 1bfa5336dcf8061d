/** Prints the peak memory that the React Native SDK adds while one phone sends a 50 MB video and another opens it. */
import assert from 'node:assert/strict';
import { createHash, randomFillSync } from 'node:crypto';
import { appendFileSync, createReadStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { pathToFileURL } from 'node:url';
import { startServer } from '../../../bench/load/server-process.ts';
import { findRow, imitateHermes, NodePhone } from './node-phone.ts';

const VIDEO_MB = 50;

async function hashFile(uri: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(new URL(uri)), hash);
  return hash.digest('hex');
}

/** Returns the peak memory of the process so far, in MB, above its memory at the start of this transfer. */
async function transfer(sender: NodePhone, reader: NodePhone, megabytes: number): Promise<object> {
  const name = `${megabytes}.mp4`;
  const uri = pathToFileURL(join(sender.folder, name)).href;
  const chunk = Buffer.alloc(1e6);
  for (let i = 0; i < megabytes; i++) appendFileSync(new URL(uri), randomFillSync(chunk));
  const before = process.memoryUsage.rss();
  const measure = (): number => Math.round((process.resourceUsage().maxRSS * 1024 - before) / 1e6);
  const files = [await sender.files.attach({ uri, name, mimeType: 'video/mp4' })];
  await sender.session.client.direct(reader.userId).send({}, { files }).accepted;
  const addedMbSending = measure();
  const { file, place } = await findRow(reader.session.client.direct(sender.userId), name);
  const opened = await reader.files.open(file, place);
  const addedMb = measure();
  assert.equal(await hashFile(opened), await hashFile(uri));
  return { megabytes, addedMbSending, addedMb };
}

const server = await startServer();
const [ana, bo] = [new NodePhone(), new NodePhone()];
try {
  imitateHermes();
  for (const phone of [ana, bo]) await (await phone.launch()).signIn(server.url);
  // The first transfer loads and compiles the code.
  await transfer(ana, bo, 1);
  process.stdout.write(JSON.stringify(await transfer(ana, bo, VIDEO_MB)));
} finally {
  await Promise.all([ana.remove(), bo.remove()]);
  await server.stop();
}
