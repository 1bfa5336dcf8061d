import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newRawId } from '../../../core/ids.ts';
import { getCodec } from '../../../proto/codec.ts';
import { BatchSendMessagesRequestSchema } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { createMessageHandlers } from './message-handlers.ts';
import type { ResolvedSend } from './message-sender.ts';

describe('a batch of Markdown', () => {
  it('lets other work run within a chunk, and keeps its order around an invalid item', async () => {
    const steps: string[] = [];
    const stored: string[] = [];
    const prepare = async ({ idempotencyKey }: ResolvedSend) => {
      if (steps.push('message') === 1) setImmediate(() => steps.push('other'));
      return async () => ({ sequence: stored.push(idempotencyKey) });
    };
    const handlers = createMessageHandlers({
      users: { resolveForSend: async () => [] },
      access: { resolveForSend: async () => newRawId(1) },
      sender: { prepare },
    } as never);
    const keys = Array.from({ length: 32 }, (_, i) => String(i));
    const messages = keys.map((idempotencyKey, i) => ({
      conversation: 'chat',
      idempotencyKey,
      markdown: i === 0 ? '\0' : '*a* '.repeat(2000),
    }));
    const request = getCodec(BatchSendMessagesRequestSchema).fromJson({ messages });
    await handlers.batchSendMessages(request, { application: { isConfined: true } } as never);
    assert.deepEqual(stored, keys.slice(1));
    assert.ok(steps.slice(0, -1).includes('other'));
  });
});
