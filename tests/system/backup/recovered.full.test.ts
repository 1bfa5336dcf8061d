// @covers services/recovery/backup cli/backup server/workers/backup
// @no-rerun
/** Tests a server restored from an older backup, with devices that have newer data than the server. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { after, describe, it } from 'mocha';
import { type Client, createClient, memoryStore, type StorePort, type Timeline } from '@parley/sdk';
import { type Auth, createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

interface TestUser {
  readonly auth: Auth;
  readonly store: StorePort;
  readonly id: string;
  client: Client;
}

describe('a restored backup', () => {
  const server = new ServerUnderTest();
  const running: Client[] = [];
  after(async () => {
    await Promise.all(running.map((client) => client.stop()));
    await server.remove();
  });

  async function connected(auth: Auth, store: StorePort): Promise<Client> {
    const transports = [await nodeWebSocket()];
    const { credential } = auth;
    const client = createClient({ url: server.url, credential, store, transports });
    running.push(client);
    await client.start();
    await waitFor(() => client.connection.get().phase === 'live', 'live');
    return client;
  }

  async function user(username: string): Promise<TestUser> {
    const auth = createAuth({ url: server.url });
    const { userId: id } = await auth.signUp({ username, password: 'correct horse battery' });
    const store = memoryStore();
    return { auth, store, id, client: await connected(auth, store) };
  }

  function parley(...args: readonly string[]): {
    readonly status: number;
    readonly output: string;
  } {
    const ran = spawnSync(process.execPath, [PARLEY, '--data-dir', server.dataDir, ...args], {
      env: { ...process.env, ...server.settings },
      encoding: 'utf8',
    });
    return { status: ran.status ?? -1, output: ran.stdout + ran.stderr };
  }

  it('starts a new epoch, after which every device keeps working', async () => {
    await server.start();
    const [ana, bo, cy] = [await user('ana'), await user('bob'), await user('cyd')];
    const sendText = (from: TestUser, to: TestUser, body: string): Promise<unknown> =>
      from.client.direct(to.id).send({ text: { body } }).accepted;
    const timelines = new Map<string, Timeline>();
    const getTimeline = ({ client }: TestUser, of: TestUser): Timeline => {
      const name = `${running.indexOf(client)} ${of.id}`;
      const timeline = timelines.get(name) ?? client.direct(of.id).timeline();
      timelines.set(name, timeline);
      return timeline;
    };
    const seen = (by: TestUser, of: TestUser): string[] => getTexts(getTimeline(by, of));
    for (const body of ['1', '2', '3']) await sendText(ana, bo, body);
    await waitFor(() => seen(bo, ana).length === 3, 'three');

    await server.stop();
    cpSync(server.dataDir, `${server.root}/backup`, { recursive: true });
    await server.start();
    for (const body of ['lost 4', 'lost 5', 'lost 6', 'lost 7']) await sendText(ana, bo, body);
    await sendText(bo, ana, 'lost 8');
    await sendText(cy, ana, 'lost first');
    await waitFor(() => seen(bo, ana).length === 8 && seen(ana, cy).length === 1, 'what is lost');
    assert.match(parley('recover').output, /in use by process/);
    // One device stays connected. The others shut down and come back later with their stored state.
    await bo.client.stop();
    await server.stop();
    rmSync(server.dataDir, { recursive: true });
    cpSync(`${server.root}/backup`, server.dataDir, { recursive: true });
    const recovered = parley('recover');
    assert.equal(recovered.status, 0, recovered.output);
    await server.start();

    await waitFor(() => ana.client.connection.get().phase === 'live', 'ana again');
    // This device resumes from a sequence number that the restored server never reached.
    await sendText(ana, bo, 'new 4');
    await sendText(cy, ana, 'new first');
    await sendText(ana, bo, 'new 5');
    bo.client = await connected(bo.auth, bo.store);
    await waitFor(() => seen(bo, ana).includes('new 5'), 'the new ones');
    await sendText(bo, ana, 'new 6');
    await waitFor(() => seen(ana, bo).includes('new 6'), 'the answer');
    // Everyone sees the same history. Lost messages show as unsent for their authors, who can resend them.
    const common = ['1', '2', '3', 'new 4', 'new 5', 'new 6'];
    const lost = ['4', '5', '6', '7'].map((number) => `not sent: lost ${number}`);
    await waitFor(() => isSame(seen(ana, bo), [...common, ...lost]), 'all of ana');
    await waitFor(() => isSame(seen(bo, ana), [...common, 'not sent: lost 8']), 'all of bob');
    await waitFor(() => isSame(seen(ana, cy), ['new first']), 'a conversation that was lost');
    await waitFor(() => isSame(seen(cy, ana), ['new first', 'not sent: lost first']), 'all of cyd');
    assert.deepEqual([bo.client.unread.get().messages, ana.client.unread.get().messages], [5, 2]);
    const last = getTimeline(bo, ana).get().rows.at(-1);
    if (last?.is === 'message') last.pending?.retry();
    await waitFor(() => seen(ana, bo).includes('lost 8'), 'what was sent again');
    await waitFor(() => isSame(seen(bo, ana), [...common, 'lost 8']), 'it once');
  });
});

function getTexts(timeline: Timeline): string[] {
  return timeline.get().rows.flatMap((row) => {
    if (row.is !== 'message') return [];
    const state = row.state?.get();
    const isLost = state?.is === 'FAILED' && state.reason === 'CURSOR_TRUNCATED';
    return [`${isLost ? 'not sent: ' : ''}${row.content?.text?.body ?? ''}`];
  });
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, i) => text === b[i]);
}
