/**
 * Test helper: the real store, running in memory. All tests in a process share it, just as users share a server, so
 * each test creates its own users and conversations.
 */
import type { Store } from '../../broker/runtime/store.ts';
import { TestNode } from '../../broker/runtime/testing/test-node.ts';
import { createQueryHandler } from '../../broker/service/query-service.ts';
import { renderConversation } from '../../broker/service/render.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';

export const STORE_SHARDS = 4;

export const MEMORY_STORE: Store = new TestNode({
  limits: { shards: STORE_SHARDS },
  realTime: { ...REAL_CLOCK, ...REAL_TIMERS },
  queries: (reads) => createQueryHandler(reads, NOOP_LOGGER, REAL_CLOCK),
  render: renderConversation,
}).store;

// The store's timers do not keep the process alive, so it would otherwise exit before the store has started.
const alive = setInterval(() => undefined, 1000);
await MEMORY_STORE.start();
clearInterval(alive);
