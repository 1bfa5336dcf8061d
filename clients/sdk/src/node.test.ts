import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { nodeWebSocket } from './node.ts';

describe('nodeWebSocket', () => {
  it('names the required version on a Node without WebSocket', async () => {
    const { WebSocket } = globalThis;
    Reflect.set(globalThis, 'WebSocket', undefined);
    try {
      await assert.rejects(nodeWebSocket(), /use Node 26 or later/);
    } finally {
      Reflect.set(globalThis, 'WebSocket', WebSocket);
    }
  });
});
