/** The interface between backups and the node whose data they copy or restore. The server implements it. */
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { AdminCalls } from '../../../platform/service/admin-calls.ts';
import type { BrokerJournal } from '../../../platform/broker-client/broker-queries.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import type { FileStore } from '../../media/ports.ts';
import type { SegmentTable } from '../../../storage-engine/contract.ts';
import type { StoreStorage } from '../../../broker/runtime/store-options.ts';
import type { IsolatedStore } from '../revocations/conversations/conversation-revocations.ts';
import type { OpenedStubs } from './store/archive-pages.ts';
import type { Config } from '../../../platform/config/config-table.ts';

/** The server settings that backups use. */
export type BackupSettings = Pick<
  Config,
  | 'dataDir'
  | 'keyFile'
  | 'nodeId'
  | 'clusterNodes'
  | 'backupTo'
  | 'backupMs'
  | 'backupFiles'
  | 'postgresUrl'
  | 'mediaDir'
  | 'mediaS3Url'
  | 'logUrl'
  | 'searchUrl'
  | 'diskFreePercentMin'
>;

/** The conversation store in a data directory, opened without running a server. */
export interface OpenedStore {
  readonly shards: number;
  readonly broker: { readonly journal: BrokerJournal };
  close(): Promise<void>;
}

export interface OpenedFiles {
  /** Undefined on a cluster node without shared storage. */
  readonly store: FileStore | undefined;
  /** Encrypts uploaded files in a directory and in a backup. */
  readonly secret: Uint8Array;
}

/** The logs of a node that has just begun a new epoch. */
export interface BegunEpoch {
  /** In hex. */
  readonly clusterId: string;
  readonly epoch: number;
  readonly shards: number;
  /** The last index before the epoch, for each shard that this node begins. */
  readonly starts: ReadonlyMap<number, number>;
  /** Those shards contain everything before this time, and possibly more. */
  readonly completeUntilMs: number;
}

export interface StoreSource {
  readonly node: number;
  /** The shards that were up to date when the store was copied. Absent in a backup of one node. */
  readonly shards?: readonly number[];
  /** True if the cluster may have continued after this store's log ends. */
  readonly isStopped?: boolean;
}

/** Combines the stores of several nodes. Each `dataDir` is a temporary copy of a node's data directory. */
export interface StoreAssembly {
  /** Starts with the store that is already in place. */
  open(source: StoreSource): Promise<void>;
  /** Takes the shards that are missing so far, or of which this store has a newer copy. */
  add(dataDir: string, source: StoreSource): Promise<void>;
  /** Continues shards up to a time, where this store's log has all of their entries. */
  extend(dataDir: string, source: StoreSource, untilMs: number): void;
  describe(): {
    readonly missing: readonly number[];
    readonly unextended: readonly number[];
    /** True if no other log could extend a shard further. */
    readonly isFinal: boolean;
    /** The earliest time at which a shard's extension ends because its node had stopped, or Infinity. */
    readonly stoppedMs: number;
    readonly sources: ReadonlySet<StoreSource>;
    /** The time of the first split that a log contains and the state does not, or Infinity. */
    readonly splitMs: number;
  };
  finish(): Promise<void>;
  close(): Promise<void>;
}

export interface RestoredMember {
  readonly id: number;
  readonly address: string;
  readonly role: 'broker' | 'gateway';
}

export interface BackupNode {
  readonly config: BackupSettings;
  /** The version of this program. */
  readonly version: string;
  /** False for a node that only stores conversations. */
  readonly hasAccounts: boolean;
  /**
   * The name of the file that holds the cluster's identity. A server refuses to start on existing data if this file is
   * missing.
   */
  readonly clusterFile: string;
  /** Returns a copy of this node that uses a different data directory. */
  at(dataDir: string): BackupNode;
  /** Returns a copy of this node that uses a different key file. */
  withKey(keyFile: string): BackupNode;
  /** Whether PARLEY_NODE_TLS_CA_FILE contains the CA that is derived from this secret. */
  trustsDerivedAuthority(secret: Uint8Array): Promise<boolean>;
  /** Returns a standalone node with its own database in another data directory. */
  standaloneAt(dataDir: string): BackupNode;
  /** Calls the running server, or handles the calls in this process if no server is running. */
  withAdmin<T>(work: (admin: AdminCalls) => Promise<T>): Promise<T>;
  /** Locks the data directory. Throws if another process holds the lock. */
  takeDataDirectory(): { release(): void };
  /** Whether a data directory with these entries holds no data yet. */
  isUnused(names: readonly string[]): boolean;
  /** Reads the cluster's identity with the secret from the key file. */
  readCluster(secret: Uint8Array): {
    readonly clusterId: Uint8Array;
    readonly epoch: number;
    readonly shards: number;
    readonly initialShards?: number;
    readonly level: number;
  };
  /** Opens the accounts database. Starts the embedded PostgreSQL if necessary and keeps it running until `close` is called. */
  openAccountsDatabase(options?: { readonly checksOwner: boolean }): Promise<{
    readonly target: DatabaseTarget;
    readonly close: () => Promise<void>;
  }>;
  /** Starts an empty embedded PostgreSQL in the folder. It stops as soon as this process ends. */
  startTemporaryDatabase(folder: string): ReturnType<BackupNode['openAccountsDatabase']>;
  /** Returns the wrapper of the keys that are stored in the accounts database. */
  openKeyWrap(): KeyWrap;
  openFileNameCipher(): FieldCipher;
  openFiles(): Promise<OpenedFiles>;
  /** No server may be running. */
  readBegunEpoch(log: Logger): Promise<BegunEpoch>;
  /** Returns undefined if no history archive is configured. */
  openHistory(options?: { readonly createsSchema: boolean }): Promise<SegmentTable | undefined>;
  /** Opens the archive stubs in a pinned or restored data directory. */
  openStubs(directory: string): Promise<OpenedStubs>;
  /** Throws if the settings specify a log engine, because restored logs are local. */
  mustNameNoEngine(): void;
  /** The data directory must hold a restored store. */
  assembleStore(log: Logger): StoreAssembly;
  /** Returns the store's files without opening them. The caches are small, because they suit a single pass. */
  createStorage(log: Logger): StoreStorage;
  /** Returns the active members in the data directory's cluster map. */
  readMembers(): readonly RestoredMember[];
  /** Returns the members that `recover` will record. Throws if this node is not one of the brokers. */
  chooseMembers(nodes: readonly string[] | undefined): readonly RestoredMember[];
  /** Makes the restored data this node's own, and starts a new epoch on the shards that it holds. */
  recover(options: {
    readonly nodes?: readonly string[] | undefined;
    readonly log: Logger;
  }): Promise<void>;
  /** Stops the embedded PostgreSQL if a killed process has left it running. */
  stopOrphanedDatabase(): Promise<void>;
  /** Records which folders the data directory depends on. */
  recordUsedParts(): void;
  openStore(log: Logger): Promise<OpenedStore>;
  /** Opens the store for changes, after `recover`. */
  openIsolatedStore(log: Logger): Promise<IsolatedStore>;
}
