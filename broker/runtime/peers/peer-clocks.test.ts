import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { PeerClocks } from './peer-clocks.ts';

const PEER = 2 as ReplicaId;

/** Receives one sample a second from the only peer, each this far behind the local clock, and returns the warnings. */
function collectWarnings(samplesBehindMs: readonly number[]): string[] {
  const warnings: string[] = [];
  const clock = new VirtualTime();
  const log = { ...NOOP_LOGGER, warn: (message: string) => void warnings.push(message) };
  const clocks = new PeerClocks({ replica: 1 as ReplicaId, listPeers: () => [PEER], clock, log });
  for (const behindMs of samplesBehindMs) {
    clock.advanceSync(1000);
    clocks.addSample(PEER, clock.nowMs() - behindMs);
    clocks.check();
  }
  return warnings;
}

describe('comparing node clocks', () => {
  it('does not warn when the first samples arrive late', () => {
    assert.deepEqual(collectWarnings([900, 700, 0, 0, 0, 0]), []);
  });

  it('warns once about a lasting difference', () => {
    assert.deepEqual(collectWarnings([900, 900, 900, 900, 900, 900]), [
      'the node clocks differ: synchronize them',
    ]);
  });
});
