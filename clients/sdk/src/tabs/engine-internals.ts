/** The engine's private components, which leaders and followers need. */
import type { ClientOptions } from '../client-interface.ts';
import type { Emitter } from '../emitter.ts';
import type { Engine } from '../engine.ts';
import type { LocalDirects } from '../local/local-directs.ts';
import type { Markers } from '../local/markers.ts';
import type { MySettings } from '../local/my-settings.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { LoadedCache } from '../storage/load.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import type { Sync } from '../sync/sync.ts';
import type { Views } from '../views/views.ts';

export interface EngineInternals {
  readonly engine: Engine;
  readonly options: ClientOptions;
  readonly store: ResilientStore;
  readonly views: Views;
  readonly events: Emitter;
  readonly settings: MySettings;
  readonly directs: LocalDirects;
  readonly markers: Markers;
  getSync(): Sync;
  /** Adds the logs that are not known yet, and applies the unconfirmed read markers and settings to all of them. */
  loadLogs(logs: readonly ConversationLog[]): void;
  createOutbox(former: Pick<Outbox, 'refs'>): Outbox;
  /** Makes the engine run as the owner, with data that has already been loaded. */
  resume(outbox: Outbox, logs: readonly ConversationLog[], loaded: LoadedCache): void;
}
