/**
 * The accounts and conversations of `sustained`, in a data directory that every run copies. Users form communities
 * without contact between them, so a dataset also serves any smaller number of users.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mapParallel, type Account } from '../../../tests/harness/users/accounts.ts';
import { createApi, type Api } from '../../load/applications.ts';
import {
  COMMUNITY_USERS,
  DIRECTS,
  GROUPS,
  listDirectMembers,
  listGroupMembers,
  OFFLINE_USERS,
} from '../../load/community.ts';
import { fetchSearchLag } from '../../load/fleet.ts';
import { copyFolder } from '../../../tests/harness/machine.ts';
import { listenForPushes, registerDevices } from '../../../tests/harness/peers/push-service.ts';
import { startServer, type ServerUnderLoad } from '../../load/server-process.ts';

/** Access tokens last for a day. */
const AGE_MS_MAX = 12 * 3_600_000;
const SETTLE_MS = 3000;
const INDEXING_MS_MAX = 120_000;
const SETTINGS = { PARLEY_PUSH_PRIVATE: 'on' };
const CREATION_SETTINGS = { PARLEY_RATE_LIMITS: 'off' };

interface Created {
  readonly conversationId: string;
}

export interface Conversation {
  readonly id: string;
  /** Indexes into the community's online users. */
  readonly online: readonly number[];
  readonly offlineMembers: number;
}

export interface Community {
  readonly online: readonly Account[];
  readonly offline: readonly Account[];
  readonly directs: readonly Conversation[];
  readonly groups: readonly Conversation[];
}

export interface Dataset {
  readonly createdMs: number;
  /** The port in the devices' push subscriptions. */
  readonly pushPort: number;
  readonly communities: readonly Community[];
}

/** Reuses the folder's dataset if it is large and recent enough. */
export async function prepareDataset(folder: string, users: number): Promise<Dataset> {
  const file = join(folder, 'dataset.json');
  const count = users / COMMUNITY_USERS;
  const saved = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Dataset) : undefined;
  if (saved && saved.communities.length >= count && Date.now() - saved.createdMs < AGE_MS_MAX)
    return { ...saved, communities: saved.communities.slice(0, count) };
  process.stderr.write(`Creating a dataset for ${users} online users ...\n`);
  mkdirSync(folder, { recursive: true });
  for (const path of [file, getTemplate(folder)]) rmSync(path, { recursive: true, force: true });
  const server = await startServer({ ...SETTINGS, ...CREATION_SETTINGS });
  try {
    const dataset = await createDataset(server, count);
    await server.shutDown();
    copyFolder(dirname(server.dataDir), getTemplate(folder));
    writeFileSync(file, JSON.stringify(dataset));
    return dataset;
  } finally {
    await server.stop();
  }
}

export function startOnDataset(
  folder: string,
  settings: Readonly<Record<string, string>>,
): Promise<ServerUnderLoad> {
  return startServer({ ...SETTINGS, ...settings }, undefined, getTemplate(folder));
}

/** Online users need no push device, because the server does not look one up for a recipient who reads in time. */
export function listPushAccounts(communities: readonly Community[]): Account[] {
  return communities.flatMap(({ offline }) => offline);
}

function getTemplate(folder: string): string {
  return join(folder, 'dataset-server');
}

async function createDataset(server: ServerUnderLoad, count: number): Promise<Dataset> {
  const createdMs = Date.now();
  const backend = createApi(
    `${server.url}/v1/server/`,
    await server.createServiceToken('server,act_as'),
  );
  const create = (i: number): Promise<Community> => {
    if (i % 10 === 0)
      process.stderr.write(
        `${i * COMMUNITY_USERS} users after ${Math.round((Date.now() - createdMs) / 1000)} s\n`,
      );
    return createCommunity(backend, i);
  };
  const communities = await mapParallel(count, create, 2);
  await sleep(SETTLE_MS);
  const service = await listenForPushes(() => undefined);
  await registerDevices(server.url, listPushAccounts(communities), service.url).finally(
    service.stop,
  );
  const deadline = AbortSignal.timeout(INDEXING_MS_MAX);
  while ((await fetchSearchLag(server)) > SETTLE_MS / 1000) {
    if (deadline.aborted) throw new TypeError('the search index did not catch up with the dataset');
    await sleep(SETTLE_MS);
  }
  return { createdMs, pushPort: Number(new URL(service.url).port), communities };
}

async function createCommunity(backend: Api, index: number): Promise<Community> {
  const callBatch = async <T>(route: string, body: object): Promise<T[]> =>
    (await backend<{ results: T[] }>(route, body)).results;
  const ids = Array.from(
    { length: COMMUNITY_USERS + OFFLINE_USERS },
    (_, i) => `user-${index}-${i}`,
  );
  await callBatch('users:batchUpsert', { users: ids.map((id) => ({ id, name: id })) });
  const issued = await callBatch<{ tokens: Account }>('tokens:batchIssue', {
    requests: ids.map((user) => ({ user, refreshable: true })),
  });
  const directs = await callBatch<{ commit: Created }>('messages:batchSend', {
    messages: Array.from({ length: DIRECTS }, (_, i) => {
      const [sender, recipient] = listDirectMembers(i).map((member) => ids[member]);
      return { sender, recipient, text: 'Hello', idempotencyKey: randomUUID() };
    }),
  });
  const groups = await callBatch<{ conversation: Created }>('conversations:batchUpsert', {
    conversations: Array.from({ length: GROUPS }, (_, i) => ({
      key: `group-${index}-${i}`,
      name: 'Group',
      members: listGroupMembers(i).map((member) => ({ user: ids[member] })),
    })),
  });
  const accounts = issued.map(({ tokens }) => tokens);
  return {
    online: accounts.slice(0, COMMUNITY_USERS),
    offline: accounts.slice(COMMUNITY_USERS),
    directs: directs.map(({ commit }, i) => toConversation(commit, listDirectMembers(i))),
    groups: groups.map(({ conversation }, i) => toConversation(conversation, listGroupMembers(i))),
  };
}

export function toConversation(
  { conversationId }: Created,
  members: readonly number[],
): Conversation {
  const online = members.filter((member) => member < COMMUNITY_USERS);
  return { id: conversationId, online, offlineMembers: members.length - online.length };
}
