/** The most expensive valid calls known for an application's backend. */
import { generateText } from './heavy-requests.ts';

export interface HeavyCall {
  readonly method: string;
  readonly transport: 'rest' | 'connect-json' | 'connect-proto' | 'grpc';
  /** Consecutive variants differ, so that an upsert always changes its target. */
  createRequest(variant: number): object;
  /** The calls in flight. The default is 2. */
  readonly concurrency?: number;
}

export const HEAVY_USERS = 1000;
export const HEAVY_GROUP = 'heavy';

function repeat<T>(length: number, create: (i: number) => T): T[] {
  return Array.from({ length }, (_, i) => create(i));
}

export function createEntityBatch(count: number): object {
  const entities = repeat(5000, () => ({ type: 'pre', length: 1 }));
  const body = { message: { text: { body: 'word', entities } } };
  return { messages: repeat(count, () => ({ conversation: HEAVY_GROUP, body })) };
}

/** Each distinct value becomes a term in the query index. */
function createCustom(seed: number): object {
  return { [`k${seed}`]: repeat(1200, (i) => i) };
}

export const HEAVY_CALLS: Readonly<Record<string, HeavyCall>> = {
  'entities-rest': {
    method: 'BatchSendMessages',
    transport: 'rest',
    createRequest: () => createEntityBatch(55),
  },
  'entities-connect': {
    method: 'BatchSendMessages',
    transport: 'connect-json',
    createRequest: () => createEntityBatch(55),
  },
  'entities-grpc': {
    method: 'BatchSendMessages',
    transport: 'grpc',
    createRequest: () => createEntityBatch(180),
  },
  // Random Chinese characters produce the most search tokens.
  tokens: {
    method: 'BatchSendMessages',
    transport: 'connect-proto',
    createRequest: () => ({
      messages: repeat(340, () => ({
        conversation: HEAVY_GROUP,
        text: generateText(0x4e00, 20_000),
      })),
    }),
  },
  markdown: {
    method: 'BatchSendMessages',
    transport: 'connect-proto',
    createRequest: () => ({
      messages: repeat(1000, () => ({ conversation: HEAVY_GROUP, markdown: '*a* '.repeat(2000) })),
    }),
  },
  custom: {
    method: 'BatchUpsertUsers',
    transport: 'rest',
    createRequest: (variant) => ({
      users: repeat(HEAVY_USERS, (i) => ({
        id: `user-${i}`,
        custom: createCustom(2 * i + variant),
      })),
    }),
  },
  groups: {
    method: 'BatchUpsertConversations',
    transport: 'grpc',
    createRequest: (variant) => ({
      conversations: repeat(1000, (i) => ({
        key: `group-${variant}-${i}`,
        name: 'Group',
        members: repeat(400, (member) => ({ user: `user-${member}` })),
      })),
    }),
  },
  sessions: {
    method: 'BatchIssueTokens',
    transport: 'rest',
    createRequest: () => ({ requests: repeat(HEAVY_USERS, (i) => ({ user: `user-${i}` })) }),
  },
  users: {
    method: 'BatchGetUsers',
    transport: 'connect-json',
    concurrency: 8,
    createRequest: () => ({ users: repeat(HEAVY_USERS, (i) => `user-${i}`) }),
  },
  history: {
    method: 'ListMessages',
    transport: 'connect-json',
    concurrency: 8,
    createRequest: () => ({ conversation: HEAVY_GROUP, after: 0 }),
  },
  search: {
    method: 'SearchMessages',
    transport: 'connect-json',
    concurrency: 8,
    createRequest: () => ({ conversation: HEAVY_GROUP, query: 'word' }),
  },
};
