/** The most expensive requests known for an ordinary account. All but `flood` are valid. */
import { randomInt } from 'node:crypto';
import type { Fields } from '../../proto/codec.ts';
import type { Text } from '../../proto/gen/parley/v1/content_pb.ts';

interface HeavyRequest {
  readonly format: 'json' | 'proto';
  /** Returns a frame without an ID. `to` is a group that only this kind of request uses. */
  createFrame(to: string): object;
  /** Returns the sends that fill the group before the measurement. */
  createHistory?(to: string): readonly object[];
}

const CODE_POINTS = 8000;

export function createSend(to: string, text: Fields<Text>): object {
  return { send: { to, body: { message: { text } } } };
}

export function generateText(first: number, count: number): string {
  return String.fromCodePoint(
    ...Array.from({ length: CODE_POINTS }, () => first + randomInt(count)),
  );
}

function sendEmoji(to: string): object {
  return createSend(to, { body: generateText(0x1f600, 80) });
}

function sendEntities(to: string): object {
  const entities = Array.from({ length: 7000 }, () => ({ type: 'pre', length: 1 }));
  return createSend(to, { body: 'x', entities });
}

export const HEAVY_REQUESTS: Readonly<Record<string, HeavyRequest>> = {
  flood: {
    format: 'proto',
    createFrame: (to) => ({
      send: { to, body: { message: Buffer.alloc(260_000, '1200', 'hex') } },
    }),
  },
  entities: { format: 'proto', createFrame: sendEntities },
  emoji: { format: 'proto', createFrame: sendEmoji },
  // Random Chinese characters produce the most search tokens.
  tokens: {
    format: 'proto',
    createFrame: (to) => createSend(to, { body: generateText(0x4e00, 20_000) }),
  },
  // Unicode normalization has to reorder these combining marks.
  marks: {
    format: 'proto',
    createFrame: (to) => createSend(to, { body: `a${generateText(0x300, 64).slice(1)}` }),
  },
  history: {
    format: 'json',
    createHistory: (to) => Array.from({ length: 8 }, () => sendEntities(to)),
    createFrame: (conversationId) => ({
      call: { method: 'Messages.List', request: { conversationId } },
    }),
  },
  search: {
    format: 'json',
    createHistory: (to) => Array.from({ length: 64 }, () => sendEmoji(to)),
    createFrame: (conversationId) => ({
      call: { method: 'Messages.Search', request: { conversationId, query: '😀', order: 'best' } },
    }),
  },
};
