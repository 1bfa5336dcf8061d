/** One thread's push stores, providers and worker. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { decodeId, encodeId, encodeUuid, type UserId } from '../../core/ids.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import { SharedPositions } from '../../platform/journal/shared-positions.ts';
import type { PositionStore } from '../../platform/journal/contract.ts';
import type { Database } from '../../platform/database/database.ts';
import { NameEncryption } from '../accounts/identity/users/name-encryption.ts';
import type { PushProvider } from '../accounts/identity/contract.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import { type LiveUsers, type UserLookup, type Provider, PUSH_JOB } from './contract.ts';
import { createExpiryWalk, EXPIRY_SCAN_MS } from './expired-sessions.ts';
import { openPushKeys } from './push-keys.ts';
import { PgUnreadStore } from './pg-unread-store.ts';
import { PushTables } from './push-tables.ts';
import { RedisSwitch } from './redis-switch.ts';
import { PushWorker } from './push-worker.ts';
import { REAL_NETWORK } from '../../platform/outbound/public-address.ts';
import { defaultContact, WebPush, type VapidKeys } from './providers/web-push.ts';
import { Sender } from './sender.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { PgContacts } from '../accounts/identity/profiles/pg-contacts.ts';
import { Job } from '../../platform/jobs/job.ts';
import type { PushIds } from './application-ids.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import type { Config } from '../../platform/config/config-table.ts';
import type { WorkTrigger } from '../../platform/database/work-probe.ts';
import type { NodeContext } from '../../platform/service/descriptor.ts';
import { countSpareConnections } from './spare-connections.ts';
import { toRawId } from './candidates.ts';
import type { ApplicationId } from '../../core/rules/application.ts';
import type { PushCredentials } from '../accounts/applications/contract.ts';
import { ApplicationProviders } from './application-providers.ts';
import { createOwnProvider } from './providers/own-provider.ts';
import { decodeKeyFile } from '../../core/decode-text.ts';

const SETTINGS = [
  ...['publicUrl', 'pushContact', 'pushPrivate', 'pushTrace', 'pushCanary', 'pushEncryptedSender'],
  ...['apnsUrl', 'apnsTopic', 'apnsKeyId', 'apnsTeamId', 'apnsKeyFile', 'apnsCertFile'],
  ...['fcmUrl', 'fcmAccountFile'],
] as const;

/** A copy for any thread. None of these settings changes at run time. */
type PushSettings = Pick<Config, (typeof SETTINGS)[number]> & {
  readonly redisUrls: readonly string[];
};

/** The parts of its node that a worker uses. */
export interface PushNode
  extends Pick<NodeContext, 'shards' | 'worker' | 'isHelper' | 'isCutOff' | 'log'> {
  readonly settings: PushSettings;
  readonly keyWrap: KeyWrap;
  readonly broker: Pick<BrokerClient, 'createEventSource'>;
  readonly ids: PushIds;
  readonly live: LiveUsers;
  readonly getNames: UserLookup['getNames'];
  readonly getCredentials: (application: ApplicationId) => Promise<PushCredentials>;
  readonly whenDue: WorkTrigger;
}

const STOP_MS = 1_000;
const RELATIONS_AT_ONCE = 500;

export class PushRuntime {
  readonly tables: PushTables;
  readonly unread: RedisSwitch;
  /** Undefined until the database and the credentials are available. */
  sender: Sender | undefined;
  readonly #node: PushNode;
  readonly #database: Database;
  readonly #sealing: NameEncryption;
  readonly #jobs: readonly Job[];
  #opened: Promise<VapidKeys> | undefined;
  #worker: PushWorker | undefined;
  #hasHandedOver = false;

  constructor(node: PushNode, database: Database) {
    this.#node = node;
    this.#database = database;
    this.#sealing = new NameEncryption(database);
    this.tables = new PushTables(database, this.#sealing.sealer);
    this.unread = new RedisSwitch({
      database,
      postgres: new PgUnreadStore(database),
      urls: node.settings.redisUrls,
      clock: REAL_CLOCK,
    });
    const shared = { ...PUSH_JOB, timers: REAL_TIMERS, log: node.log };
    const expiries = createExpiryWalk(database);
    this.#jobs = [
      new Job({ ...shared, run: (job) => this.#startWorker(job) }),
      new Job({
        ...shared,
        everyMs: EXPIRY_SCAN_MS,
        run: async () => (this.#scansExpired ? expiries.step() : undefined),
      }),
    ];
  }

  start(): void {
    for (const job of this.#jobs) job.start();
  }

  /** Leaves all shards to other workers until `takeBack`. The stores and the sender stay usable. */
  async handOver(): Promise<void> {
    if (this.#hasHandedOver) return;
    this.#hasHandedOver = true;
    await this.#worker?.handOver();
  }

  /** Reverses a completed handover. Does nothing without one. */
  takeBack(): void {
    if (!this.#hasHandedOver) return;
    this.#hasHandedOver = false;
    this.#node.log.warn('no push thread is running, so the main thread sends the notifications');
    this.#worker?.start();
  }

  async stop(): Promise<void> {
    for (const job of this.#jobs) void job.stop();
    await Promise.race([this.#worker?.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    this.unread.stop();
    await this.tables.stop();
  }

  expectDue(): void {
    this.#worker?.expectDue();
  }

  metrics(): readonly MetricSample[] {
    return [...(this.#worker?.metrics() ?? []), ...this.unread.metrics()];
  }

  /** Creates any missing tables and keys. A failure is not cached, so the next call retries. */
  open(): Promise<VapidKeys> {
    this.#opened ??= this.tables
      .prepare()
      .then(() => this.#sealing.open(this.#node.keyWrap))
      .then(() => openPushKeys(this.#database, this.#node.keyWrap))
      .catch((thrown: unknown) => {
        this.#opened = undefined;
        throw toParleyError(thrown);
      });
    return this.#opened;
  }

  countSpareConnections(nodes: number): Promise<number> {
    return countSpareConnections(this.#database, nodes);
  }

  get #scansExpired(): boolean {
    return !this.#hasHandedOver && this.#worker?.scansDevices === true;
  }

  async #startWorker(job: Job): Promise<void> {
    const providers = await this.#loadProviders(await this.open());
    if (job.isStopped) return;
    const applications = new ApplicationProviders({
      ...REAL,
      getCredentials: this.#node.getCredentials,
      create: (name, own) => createOwnProvider(name, own, this.#node.settings),
    });
    this.sender = new Sender({ ...REAL, providers, applications });
    this.#worker = this.#createWorker(this.sender);
    if (!this.#hasHandedOver) this.#worker.start();
  }

  #createWorker(sender: Sender): PushWorker {
    const { broker, shards, worker, isHelper, isCutOff, live, keyWrap, settings, log } = this.#node;
    const changes = broker.createEventSource(shards);
    const positions: PositionStore = new SharedPositions({
      database: this.#database,
      consumer: 'push',
      worker,
      isHelper,
      isCutOff,
      shards,
    });
    const canary = settings.pushCanary === '' ? undefined : decodeId('dev', settings.pushCanary);
    return new PushWorker({
      ...REAL,
      journal: changes,
      conversations: changes,
      positions,
      tables: this.tables,
      unread: this.unread,
      hasTrace: settings.pushTrace === 'on',
      namesEncryptedSender: settings.pushEncryptedSender === 'on',
      whenDue: this.#node.whenDue,
      people: this.#createUserLookup(),
      ids: this.#node.ids,
      live,
      sender,
      keyWrap,
      canary: canary === undefined ? '' : encodeUuid(canary),
      log,
    });
  }

  #createUserLookup(): UserLookup {
    const contacts = new PgContacts(this.#database, this.#sealing.sealer);
    return {
      getNames: this.#node.getNames,
      areBlocked: async (pairs) => {
        const ids = pairs.map(([a, b]) => [toUserId(a), toUserId(b)] as const);
        const blocked: boolean[] = [];
        for (let at = 0; at < ids.length; at += RELATIONS_AT_ONCE)
          blocked.push(...(await contacts.areBlocked(ids.slice(at, at + RELATIONS_AT_ONCE))));
        return blocked;
      },
    };
  }

  /** The mobile providers and their libraries are loaded only if keys are configured for them. */
  async #loadProviders(keys: VapidKeys): Promise<Partial<Record<PushProvider, Provider>>> {
    const { settings } = this.#node;
    const contact = settings.pushContact || defaultContact(settings.publicUrl);
    const rules = {
      ...REAL_NETWORK,
      ...{ allowsPrivate: settings.pushPrivate === 'on', setting: 'PARLEY_PUSH_PRIVATE' },
    };
    const webPush = new WebPush({ keys, contact, rules, clock: REAL_CLOCK });
    const providers: Partial<Record<PushProvider, Provider>> = {
      webpush: webPush,
      unified: webPush,
    };
    if (settings.apnsTopic !== '') {
      const { Apns } = await import('./providers/apns.ts');
      const { apnsUrl: url, apnsTopic: topic, apnsKeyId: keyId, apnsTeamId: teamId } = settings;
      const proof =
        settings.apnsCertFile === ''
          ? { key: readKeyFile(settings.apnsKeyFile), keyId, teamId }
          : { certificate: readKeyFile(settings.apnsCertFile) };
      providers.apns = new Apns({ url, topic, proof });
    }
    if (settings.fcmAccountFile !== '') {
      const { Fcm, parseFcmAccount } = await import('./providers/fcm.ts');
      const account = parseFcmAccount(readKeyFile(settings.fcmAccountFile));
      providers.fcm = new Fcm({ account, url: settings.fcmUrl, clock: REAL_CLOCK });
    }
    return providers;
  }
}

const REAL = { clock: REAL_CLOCK, timers: REAL_TIMERS, random: REAL_RANDOM };

function readKeyFile(file: string): string {
  try {
    return decodeKeyFile(readFileSync(file));
  } catch (cause) {
    throw new ParleyError('BAD_FIELD', `${file} cannot be read`, {}, { cause });
  }
}

export function toPushSettings(config: Config): PushSettings {
  const { pushRedisUrl } = config;
  const copied = Object.fromEntries(SETTINGS.map((name) => [name, config[name]]));
  return {
    ...(copied as Omit<PushSettings, 'redisUrls'>),
    redisUrls: pushRedisUrl.isEmpty() ? [] : pushRedisUrl.reveal().split(','),
  };
}

export function toUserId(uuid: string): UserId {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the IDs come from the account tables
  return encodeId('usr', toRawId(uuid)) as UserId;
}
