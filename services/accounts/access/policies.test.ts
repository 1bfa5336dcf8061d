import assert from 'node:assert/strict';
import { MessageChannel } from 'node:worker_threads';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { Application, ApplicationDirectory } from '../applications/contract.ts';
import { createRpcClient, serveCalls } from '../../../cluster/links/rpc.ts';
import { copyPolicies, type PolicyChanges } from './policies.ts';

describe("a gateway thread's copy of the policies", () => {
  it('gets 10,000 applications at startup, and their simultaneous changes', async () => {
    const all = Array.from({ length: 10_000 }, (_, id) => ({ id }) as Application);
    const listeners: Parameters<ApplicationDirectory['subscribe']>[0][] = [];
    const directory: Parameters<typeof copyPolicies>[0] = {
      list: () => all,
      subscribe: (listener) => {
        listeners.push(listener);
        return () => undefined;
      },
    };
    const copy = new Set<number>();
    const { port1, port2 } = new MessageChannel();
    serveCalls(port1, NOOP_LOGGER, {
      setPolicies(changes: PolicyChanges) {
        for (const [id, policy] of changes) copy[policy ? 'add' : 'delete'](id);
      },
    });
    try {
      await copyPolicies(directory, createRpcClient(port2), NOOP_LOGGER);
      assert.equal(copy.size, all.length);
      for (const listener of listeners) for (const { id } of all) listener(id, undefined);
      await waitFor(() => copy.size === 0, 'every deletion');
    } finally {
      port1.close();
    }
  });
});
