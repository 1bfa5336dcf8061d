/** Writes data on both sides of each threshold through the server-side API, and reads it back. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { fromJson, type JsonObject, toBinary } from '@bufbuild/protobuf';
import { getRule } from '../../api/codecs/methods.ts';
import { CONTENT_BYTES_MAX, PAGE_MAX } from '../../api/validation/limits.ts';
import { BACKEND_FILE_BYTES_MAX, BATCH_ITEMS_MAX } from '../../core/rules/field-limits.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import {
  assertSameContents,
  CONTENT_SIZES,
  createBytes,
  createContent,
  createList,
  fitSize,
  PAGE_LENGTHS,
} from './sized-input.ts';
import { listSizes } from './thresholds.ts';

/** Calls a method with a library or over a transport. Messages are in the JSON mapping of protobuf. */
export type Call = <T = unknown>(method: string, request: object) => Promise<T>;
export type Measure = (method: 'uploadFile' | 'batchSendMessages', request: object) => number;

interface MessagePage {
  readonly messages?: readonly { readonly content?: { readonly message?: object } }[];
  readonly nextPageToken?: string;
}

export const REQUEST_BYTES_MAX: number = getRule(ServerService.method.batchSendMessages).bytesMax;

export const measureProtobuf: Measure = (method, request) => {
  const { input } = ServerService.method[method];
  return toBinary(input, fromJson(input, request as JsonObject)).length;
};

/** Creates the users `0`, `1` and so on, which the sweeps and the checks of maximums need. */
export async function createUsers(call: Call): Promise<void> {
  await call('batchUpsertUsers', {
    users: createList(BATCH_ITEMS_MAX, (id) => ({ id: String(id) })),
  });
}

export async function createGroup(call: Call, memberCount = 0): Promise<string> {
  const key = randomUUID();
  const members = createList(memberCount, (user) => ({ user: String(user) }));
  await call('upsertConversation', { key, members });
  return key;
}

export async function readContents(
  call: Call,
  conversation: string,
  limit: number = PAGE_MAX,
): Promise<object[]> {
  const contents: object[] = [];
  let pageToken = '';
  do {
    const page = await call<MessagePage>('listMessages', {
      conversation,
      limit,
      after: 0,
      pageToken,
    });
    for (const { content } of page.messages ?? []) if (content?.message) contents.push(content);
    pageToken = page.nextPageToken ?? '';
  } while (pageToken !== '');
  return contents;
}

export async function fetchFile(call: Call, serverUrl: string, mediaId: string): Promise<Buffer> {
  const getFile = () => call<{ state: string; url: string }>('getFile', { mediaId });
  await waitFor(async () => (await getFile()).state === 'ready', 'the file', {
    timeoutMs: 120_000,
  });
  const response = await fetch(new URL((await getFile()).url, serverUrl));
  return Buffer.from(await response.arrayBuffer());
}

export async function sweepRequests(
  call: Call,
  serverUrl: string,
  measure: Measure,
): Promise<void> {
  const sample = { data: createBytes(3000).toString('base64') };
  const isBase64 = measure('uploadFile', sample) >= sample.data.length;
  for (const size of listSizes('request')) {
    const bytes = createBytes(Math.floor((size - 64) * (isBase64 ? 3 / 4 : 1)));
    const data = bytes.toString('base64');
    const request = fitSize(
      size,
      (padding) => ({ name: 'a'.repeat(padding), data }),
      (value) => measure('uploadFile', value),
    );
    assert.equal(measure('uploadFile', request), size);
    const { mediaId } = await call<{ mediaId: string }>('uploadFile', request);
    assert.ok(bytes.equals(await fetchFile(call, serverUrl, mediaId)), `changed at ${size} bytes`);
  }
}

export async function sweepFiles(call: Call, serverUrl: string): Promise<void> {
  for (const size of listSizes('file', [-1, 0, 1], BACKEND_FILE_BYTES_MAX)) {
    const bytes = createBytes(size);
    const { mediaId } = await call<{ mediaId: string }>('uploadFile', {
      data: bytes.toString('base64'),
    });
    assert.ok(bytes.equals(await fetchFile(call, serverUrl, mediaId)), `changed at ${size} bytes`);
  }
}

/** Returns the key of the group that holds the messages. */
export async function sweepContents(
  call: Call,
  sizes: readonly number[] = CONTENT_SIZES,
): Promise<string> {
  const conversation = await createGroup(call);
  for (const body of sizes.map(createContent)) {
    const { sequence } = await call<{ sequence: number }>('sendMessage', { conversation, body });
    const { message } = await call<{ message: { content: object } }>('getMessage', {
      conversation,
      sequence,
    });
    assertSameContents([message.content], [body]);
  }
  return conversation;
}

export async function sweepPages(call: Call): Promise<void> {
  const conversation = await createGroup(call);
  const bodies = createList(Math.max(...PAGE_LENGTHS) + 1, (i) =>
    createContent(CONTENT_BYTES_MAX - i),
  );
  await call('batchSendMessages', { messages: bodies.map((body) => ({ conversation, body })) });
  for (const limit of PAGE_LENGTHS.slice(0, -1)) {
    const { messages = [] } = await call<MessagePage>('listMessages', { conversation, limit });
    assertSameContents(
      messages.map(({ content }) => content),
      bodies.slice(-limit),
    );
  }
  assertSameContents(await readContents(call, conversation), bodies);
}

export async function sweepCounts(call: Call): Promise<void> {
  for (const count of listSizes('count')) {
    const conversation = await createGroup(call, count);
    const users = createList(count, String);
    const messages = users.map((sender) => ({
      conversation,
      sender,
      body: { message: { text: { body: sender } } },
    }));
    await call('batchSendMessages', { messages });
    assertSameContents(
      await readContents(call, conversation),
      messages.map(({ body }) => body),
    );
    const listed: string[] = [];
    let pageToken = '';
    do {
      type Page = { members?: { user: string }[]; nextPageToken?: string };
      const page = await call<Page>('listMembers', { conversation, pageSize: PAGE_MAX, pageToken });
      listed.push(...(page.members ?? []).map(({ user }) => user));
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
    assert.deepEqual(listed.toSorted(), users.toSorted());
  }
}

/**
 * Returns a batch of exactly `size` bytes. Its first item is padding, which the server decodes and then rejects, because
 * storing megabytes for each transport would take minutes. Its last item is a valid message.
 */
export function createPaddedBatch(size: number, conversation: string, measure: Measure): object {
  return fitSize(
    size,
    (padding) => ({
      messages: [
        { conversation: 'missing', text: 'a'.repeat(padding) },
        { conversation, text: 'last' },
      ],
    }),
    (request) => measure('batchSendMessages', request),
  );
}
