/** Test helper: a gateway's Link to the in-memory store, which can be silenced or disconnected. */
import { COMMAND_KIND, NO_ID, type SystemCommand } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { groupConversationRaw, newRawId } from '../../core/ids.ts';
import type { Link } from '../../core/wire/link.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { Stores } from '../../api/store-client/stores.ts';
import { MEMORY_STORE, STORE_SHARDS } from './memory-store.ts';

/** Used for commands that are issued by the helper itself rather than by a test user. */
const OWN_STORES = new Stores({
  connect: [
    () => {
      const [near, far] = MemoryLink.createPair(REAL_TIMERS);
      MEMORY_STORE.attach(far);
      return near;
    },
  ],
  shardCount: STORE_SHARDS,
  clock: REAL_CLOCK,
  timers: REAL_TIMERS,
  log: NOOP_LOGGER,
  onPush: () => undefined,
  onSlabDone: () => undefined,
  onConnected: () => undefined,
});
OWN_STORES.start();

export class TestBroker {
  /** While true, neither responses nor pushes reach the gateway. */
  isSilent = false;
  #link: MemoryLink | undefined;

  /** Creates a Link the way the gateway does. */
  connect(): Link {
    const [near, far] = MemoryLink.createPair(REAL_TIMERS);
    const send = far.send.bind(far);
    far.send = (slab) => {
      if (!this.isSilent) send(slab);
    };
    MEMORY_STORE.attach(far);
    this.#link = far;
    return near;
  }

  disconnect(): void {
    this.#link?.close(new ParleyError('SHARD_UNAVAILABLE', 'the store is gone'));
  }

  /** Creates a group with these users and returns its raw ID. */
  async addGroup([caller = NO_ID, ...members]: readonly Uint8Array[]): Promise<Uint8Array> {
    const requestId = newRawId(Date.now());
    const key = groupConversationRaw(caller, requestId);
    const settings = {
      historyAll: false,
      sendAdminsOnly: false,
      addMembersToo: false,
      slowModeMs: 0,
    };
    const header = { kind: COMMAND_KIND.createGroup, timeMs: 0, key, caller };
    await submitCommand({ ...header, requestId, name: 'group', members, settings });
    return key;
  }

  /** Applies a command that only a backend can send. */
  submit(command: SystemCommand): Promise<void> {
    return submitCommand(command);
  }

  /** Signs a session out through the account log, which notifies the gateways. */
  async revoke(user: Uint8Array, session: Uint8Array): Promise<void> {
    const kind = COMMAND_KIND.accountSessionRevoked;
    await submitCommand({ kind, timeMs: 0, key: user, caller: NO_ID, session });
  }
}

function submitCommand(what: Parameters<typeof encodeCommand>[0]): Promise<void> {
  return new Promise((resolve, reject) =>
    OWN_STORES.command(encodeCommand(what), (outcome) =>
      outcome instanceof ParleyError ? reject(outcome) : resolve(),
    ),
  );
}
