import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { describe, it } from 'mocha';
import { runTurn } from './push-requests.ts';

describe('a turn of the push-requests benchmark', () => {
  it('fails if its sender hangs', async () => {
    const sender = Object.assign(new EventEmitter(), { send: () => true });
    await assert.rejects(runTurn(sender as unknown as ChildProcess, 'fcm', 1), /did not finish/);
  });
});
