/** Connects an outbox to the engine's other components. */
import type { Account } from './account.ts';
import type { ClientOptions } from './client-interface.ts';
import type { Connection } from './connection/connection.ts';
import type { Emitter } from './emitter.ts';
import type { LocalDirects } from './local/local-directs.ts';
import { Outbox } from './outbox/outbox.ts';
import { createTransmitter } from './outbox/transmit.ts';
import type { ContentPort } from './protocol/content-port.ts';
import type { ResilientStore } from './storage/resilient-store.ts';
import type { Sync } from './sync/sync.ts';
import type { TabGroup } from './tabs/tabs-port.ts';
import type { ViewContext } from './views/view-context.ts';
import type { Views } from './views/views.ts';

type MediaClient = Parameters<NonNullable<ClientOptions['media']>['connect']>[0];

interface OutboxDependencies {
  readonly engine: MediaClient &
    Pick<ViewContext, 'host' | 'me' | 'history' | 'outbox'> & {
      readonly account: Account;
      readonly connection: Connection;
      readonly tabs: TabGroup | undefined;
    };
  readonly options: ClientOptions;
  readonly store: ResilientStore;
  readonly views: Views;
  readonly events: Emitter;
  readonly directs: LocalDirects;
  getSync(): Sync;
}

export function createOutbox(
  internals: OutboxDependencies,
  content: ContentPort,
  former: Pick<Outbox, 'refs'> | undefined,
): Outbox {
  const { engine, options, store, views, events, directs } = internals;
  const outbox: Outbox = new Outbox({
    former,
    store,
    host: engine.host,
    content,
    files: options.media?.connect(engine),
    hooks: {
      server: engine.connection,
      request: createTransmitter(engine.connection, directs, () => engine.account.features.get()),
      me: () => ({ userId: engine.me(), deviceId: engine.account.deviceId }),
      committed: (settled, message, done) =>
        internals.getSync().push({
          is: 'committed',
          conversationId: settled.entry.conversationId,
          ...(message === undefined ? {} : { message }),
          done,
        }),
      cached: (id) => {
        engine.tabs?.leader?.onOutboxChange();
        views.onSendCached(id);
      },
      failed: ({ conversationId, key }, { reason, metadata }) =>
        events.emit('failed', {
          conversationId,
          key,
          reason,
          ...(metadata && { metadata }),
        }),
      changed: (id, settled) => {
        engine.tabs?.leader?.onOutboxChange(settled);
        views.onOutboxChange(id, settled);
      },
      compare: (id, keys) => engine.history.reconcile(id, keys),
      // During a promotion, the follower fills a second outbox, which stores its own entries.
      getDelegate: () =>
        outbox === engine.outbox ? engine.tabs?.session?.follower?.outbox : undefined,
    },
  });
  return outbox;
}
