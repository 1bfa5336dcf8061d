/** Helpers for reading a conversation. */
import assert from 'node:assert/strict';
import type { Plain } from '../../proto/codec.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { Row } from '../../proto/gen/parley/v1/types_pb.ts';
import type { TestClient } from '../test-client.ts';

const { list, listRows } = MessagesService.method;
const PAGE = 200;

/** Returns the text of every message, with `undefined` for deleted messages. */
export async function readBodies(
  reader: TestClient,
  conversationId: string,
): Promise<(string | undefined)[]> {
  const all: (string | undefined)[] = [];
  for (let after = 0; ;) {
    const page = await reader.call(list, { conversationId, after, limit: PAGE });
    for (const { content, deleted } of page.messages)
      if (deleted || content?.message !== undefined) all.push(content?.message?.text?.body);
    if (page.messages.length < PAGE && !page.cut) return all;
    after = page.messages.at(-1)?.sequence ?? 0;
  }
}

/** Returns every row, in order. */
export async function readRows(reader: TestClient, conversationId: string): Promise<Plain<Row>[]> {
  const all: Plain<Row>[] = [];
  let page = await reader.call(listRows, { conversationId, limit: PAGE });
  while (page.rows.length > 0) {
    all.push(...page.rows);
    page = await reader.call(listRows, { conversationId, cursor: page.cursor, limit: PAGE });
  }
  return all;
}

/** Returns the test users as a fixed-size tuple, asserting that each one exists. */
export async function two(
  coming: Promise<readonly TestClient[]>,
): Promise<[TestClient, TestClient]> {
  const [first, second] = await coming;
  assert.ok(first !== undefined && second !== undefined);
  return [first, second];
}

export async function one(coming: Promise<readonly TestClient[]>): Promise<TestClient> {
  const [first] = await coming;
  assert.ok(first !== undefined);
  return first;
}

export async function three(
  coming: Promise<readonly TestClient[]>,
): Promise<[TestClient, TestClient, TestClient]> {
  const [first, second, third] = await coming;
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  return [first, second, third];
}

/** Returns the integers from `from` to `to`, inclusive. */
export function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from + 1) }, (_, i) => from + i);
}
