/** Creates the services in services/team, which share one connection pool, and routes calls to them. */
import { hkdfSync } from 'node:crypto';
import type { UserGateways } from '../../api/store-client/user-gateways.ts';
import type { ShardCount } from '../../core/shard-count.ts';
import type { DatabaseTarget } from '../../platform/database/database-target.ts';
import { Database } from '../../platform/database/database.ts';
import { FieldCipher } from '../../platform/database/field-cipher.ts';
import type {
  SendHint,
  WorkspaceCalls,
  WorkspaceHandlers,
  WorkspaceService,
} from '../../services/team/contract.ts';
import { EmojiService } from '../../services/team/emoji/emoji-service.ts';
import { GroupDmBackfill } from '../../services/import-export/group-dm-backfill.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { DefaultChannels } from '../../services/team/channels/default-channels.ts';
import type { CallPusher } from '../../services/push/contract.ts';
import { CallService } from '../../services/team/calls/call-service.ts';
import { Notifications } from '../../services/team/notifications/notifications.ts';
import { UserData } from '../../services/team/user-data/user-data.ts';
import type { UserGroups } from '../../services/team/user-groups/user-groups.ts';
import { ScheduleService } from '../../services/team/scheduling/schedule-service.ts';
import type { SendHooks } from '../../services/backend/webhooks/send-hooks.ts';
import { createSendContext } from '../../platform/broker-client/send-context.ts';
import { ConversationStore } from '../../services/backend/server-api/conversation-store.ts';
import type { BrokerReader } from '../../platform/broker-client/broker-reader.ts';
import type { WorkersOptions } from '../../server/workers/workers-options.ts';
import { createPolicyLookup } from '../../services/accounts/access/policies.ts';
import type { ChannelOperations } from '../../api/routines/channel-operations.ts';
import { ChannelAuthority } from '../../services/team/channels/channel-authority.ts';
import { PgSpamLedger } from '../../services/team/spam/pg-spam-ledger.ts';
import { PolicyCache } from '../../api/methods/policy-cache.ts';
import { FileDisk } from '../../services/media/file-disk.ts';
import { listVisibleUsers } from '../../services/team/visible-users.ts';

interface WorkspaceOptions extends WorkersOptions {
  readonly target: DatabaseTarget;
  readonly broker: BrokerReader;
  readonly gateways: UserGateways;
  readonly shards: ShardCount;
  readonly sendHook: SendHooks;
  readonly getPush: () => CallPusher | undefined;
  /** A name for this node that is unique within the cluster. */
  readonly worker: string;
  /** True if this node takes background work only when no worker node does. */
  readonly isHelper: boolean;
}

export class Workspace implements WorkspaceCalls {
  readonly channelCalls: ChannelOperations;
  readonly countOutreach: WorkspaceCalls['countOutreach'];
  readonly emoji: EmojiService;
  readonly listVisibleUsers: (
    viewerId: string,
    ids: readonly string[],
  ) => Promise<readonly string[]>;
  readonly getUserGroups: () => UserGroups;
  readonly #database: Database;
  readonly #services: readonly WorkspaceService[];
  readonly #handlers: WorkspaceHandlers;
  readonly #groupDms: GroupDmBackfill;

  constructor(options: WorkspaceOptions) {
    const database = new Database({ target: options.target, poolMax: 4 });
    this.#database = database;
    const cipher = new FieldCipher();
    const secret = options.secret ?? options.cluster.hashKey;
    cipher.setSecret(new Uint8Array(hkdfSync('sha256', secret, '', 'parley.workspace.v1', 32)));
    const sendHint: SendHint = (hint) => void options.gateways.sendHint(hint);
    const isEnabled = (): boolean => !options.config.featuresOff.includes('channels');
    const channels = new DefaultChannels({ ...options, database, isEnabled, timers: REAL_TIMERS });
    channels.start();
    const { hashKey } = options.cluster;
    this.channelCalls = new ChannelAuthority({
      ...options,
      database,
      hashKey,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
    this.#groupDms = new GroupDmBackfill({ ...options, database, timers: REAL_TIMERS });
    this.#groupDms.start();
    const getPolicy = createPolicyLookup(options.applications);
    const ledger = new PgSpamLedger({ database, hashKey });
    this.countOutreach = (...args) => ledger.countOutreach(...args);
    const calls = new CallService({
      ...options,
      ledger,
      getPolicy,
      database,
      cipher,
      sendHint,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
    calls.start();
    const schedule = new ScheduleService({
      ...options,
      timers: REAL_TIMERS,
      ledger,
      limits: options.config,
      policyCache: new PolicyCache(),
      getPolicy,
      database,
      cipher,
      sendHint,
      store: new ConversationStore(options.stores),
      context: createSendContext(options.config, options.cluster),
      clock: REAL_CLOCK,
    });
    schedule.start();
    this.listVisibleUsers = (...args) =>
      listVisibleUsers({ ...options, getPolicy, ledger }, ...args);
    const { postgresUrl, dataDir, diskFreePercentMin } = options.config;
    const disk = postgresUrl.isEmpty() ? new FileDisk(dataDir, diskFreePercentMin) : undefined;
    const emoji = new EmojiService({ database, cipher, disk });
    this.emoji = emoji;
    const notifications = new Notifications({
      ...options,
      database,
      sendHint,
    });
    const userData = new UserData({ database, cipher, sendHint });
    const getUserGroups = (): UserGroups => options.accounts.requireOpen().userGroups;
    this.getUserGroups = getUserGroups;
    const userGroups = {
      handlers: { 'UserGroups.List': async (...args) => getUserGroups().listVisible(...args) },
      exportUser: async (userId) => getUserGroups().exportUser(userId),
    } satisfies WorkspaceService;
    this.#services = [calls, channels, schedule, emoji, notifications, userData, userGroups];
    this.#handlers = {
      ...calls.handlers,
      ...channels.handlers,
      ...schedule.handlers,
      ...emoji.handlers,
      ...notifications.handlers,
      ...userData.handlers,
      ...userGroups.handlers,
    };
  }

  handleWorkspaceCall: WorkspaceCalls['handleWorkspaceCall'] = async (method, request, caller) => {
    // The request was decoded with this method's descriptor, so the cast is safe.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return this.#handlers[method](request as never, caller);
  };

  // `callChannels` in api/routines/routine.ts checks the argument's type.
  handleChannelCall: WorkspaceCalls['handleChannelCall'] = async (call, argument) =>
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    this.channelCalls[call](argument as never);

  async exportUser(userId: string): Promise<object> {
    const fields = {};
    for (const service of this.#services) Object.assign(fields, await service.exportUser?.(userId));
    return fields;
  }

  async eraseUser(userId: string): Promise<void> {
    for (const service of this.#services) await service.eraseUser?.(userId);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#services.map(async (service) => service.stop?.()));
    await this.#groupDms.stop();
    await this.#database.stop();
  }
}
