/**
 * Checks at startup that the database and the file store belong to this node's cluster, and claims them if they have no
 * owner. An unavailable store does not prevent startup. It is checked before its first use instead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { toErrorMessage, retryError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import { readDatabaseOwner, updateDatabaseOwner } from '../inventory/ownership.ts';
import type { FileRef, FileStore, ProbedStore } from '../../media/ports.ts';
import { hasRole, type Config } from '../../../platform/config/config.ts';
import { checkSnapshotStore, claimFileStore } from '../ownership/file-store-guard.ts';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { openFileStore } from '../ownership/open-file-store.ts';
import { checkUsedParts } from '../inventory/used-parts.ts';
import { recordUsedStores } from '../ownership/used-stores.ts';
import { assertOwner, isWrongStore } from '../ownership/wrong-store.ts';
import {
  assertDatabaseSetting,
  checkDatabase,
  lacksEmbeddedAccounts,
  recordUsedDatabase,
  withDatabase,
} from './database-guard.ts';
import { StoreHealth } from '../../media/store-health.ts';
import { setDependencyLost } from '../../../platform/system/dependency-state.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';

interface StoreGuardOptions {
  readonly config: Config;
  readonly clusterId: string;
  readonly secret: Uint8Array;
  readonly log: Logger;
  /** A node's `accounts` is empty until it has opened an accounts database. */
  readonly listNodes: () => Promise<{
    readonly nodes: readonly { readonly state?: { readonly accounts: string } | undefined }[];
  }>;
  readonly isServing: () => boolean;
  readonly onFileStored?: (file: FileRef) => void;
  readonly onFatal: (code: number) => void;
}

/** The longest time that an unresponsive file store delays startup. */
const FILES_WAIT_MS = 3000;

export class StoreGuard {
  readonly #options: StoreGuardOptions;
  #files: FileStore | undefined;
  #health: StoreHealth | undefined;
  #target: DatabaseTarget | undefined;
  /** Stays set once the check has passed. */
  #fileCheck: Promise<void> | undefined;

  constructor(options: StoreGuardOptions) {
    this.#options = options;
  }

  /** Runs the checks that need no database. Call it before any other component starts. */
  async start(): Promise<void> {
    const { config, secret } = this.#options;
    if (config.clusterNodes.length === 0) assertDatabaseSetting(config);
    checkUsedParts(
      config.dataDir,
      config.clusterNodes.length === 0 && config.postgresUrl.isEmpty(),
    );
    const hasSnapshots = hasRole(config, 'broker') && !config.logUrl.isEmpty();
    if (hasSnapshots || hasRole(config, 'gateway'))
      this.#watchFiles(await openFileStore(config, secret, config.diskFreePercentMin));
    if (hasSnapshots && this.#files)
      await this.#waitBriefly(this.#exitIfWrong(checkSnapshotStore(this.#options, this.#files)));
  }

  /** Call this before anything is written to the database. */
  readonly checkStores = async (target: DatabaseTarget): Promise<void> => {
    const { config } = this.#options;
    await this.#exitIfWrong(this.#claimDatabase(target));
    this.#target = target;
    if (hasRole(config, 'gateway') && config.mediaTypes.length > 0)
      await this.#waitBriefly(this.#checkFiles());
  };

  /** Returns the file store, which starts no upload and removes no file until its owner has been checked. */
  getFileStore(): FileStore | undefined {
    const files = this.#files;
    return (
      files && {
        begin: (key) => this.#checkFiles().then(() => files.begin(key)),
        remove: (file) => this.#checkFiles().then(() => files.remove(file)),
        pieces: {
          ...files.pieces,
          removeOrphans: (beforeMs) =>
            this.#checkFiles().then(() => files.pieces.removeOrphans(beforeMs)),
        },
        verifiesHashes: files.verifiesHashes.bind(files),
        limitLinkExpiry: files.limitLinkExpiry.bind(files),
        createPartLink: files.createPartLink.bind(files),
        put: files.put.bind(files),
        listParts: files.listParts.bind(files),
        finish: async (file, parts) => {
          await files.finish(file, parts);
          const sizeBytes = parts.reduce((sum, part) => sum + part.sizeBytes, 0);
          this.#options.onFileStored?.({ key: file.key, uploadId: '', sizeBytes });
        },
        createLink: files.createLink.bind(files),
        setLinksEnabled: files.setLinksEnabled.bind(files),
        read: files.read.bind(files),
        has: files.has.bind(files),
        readMarker: files.readMarker.bind(files),
        writeMarker: files.writeMarker.bind(files),
      }
    );
  }

  getFileHealth(): StoreHealth | undefined {
    return this.#health;
  }

  #watchFiles(store: ProbedStore | undefined): void {
    if (store === undefined) return;
    const { log } = this.#options;
    this.#health = new StoreHealth(store, REAL_CLOCK, REAL_TIMERS);
    this.#files = this.#health.files;
    this.#health.onChange((outage) => {
      setDependencyLost('files', outage !== undefined);
      if (outage === undefined) log.info('the file store is available again');
      else
        log.warn('the file store is unavailable: check its mount or bucket', {
          cause: outage.message,
        });
    });
  }

  async #claimDatabase(target: DatabaseTarget): Promise<void> {
    const { config, clusterId, secret } = this.#options;
    const wrap = createSecretWrap(secret);
    const isOpenElsewhere = async (): Promise<boolean> =>
      config.clusterNodes.length > 0 &&
      this.#options.listNodes().then(
        ({ nodes }) => nodes.some(({ state }) => Boolean(state?.accounts)),
        () => false,
      );
    await withDatabase(target, async (database) => {
      const compare = async (): Promise<boolean> => {
        const isLacking = await lacksEmbeddedAccounts(config, wrap, database);
        recordUsedStores(config.dataDir, { isSwitchVerified: !isLacking });
        return isLacking;
      };
      const options = { config, clusterId, wrap, isOpenElsewhere, lacksEmbeddedAccounts: compare };
      if (!(await checkDatabase(options, database))) {
        const owner = await updateDatabaseOwner(database, (current) => current ?? { clusterId });
        assertOwner(config, 'database', owner, clusterId);
      }
      recordUsedDatabase(config, await readDatabaseOwner(database));
    });
  }

  async #checkFiles(): Promise<void> {
    if (this.#target === undefined)
      throw retryError('BACKEND_UNAVAILABLE', 'the accounts database is unavailable');
    if (this.#health?.outage !== undefined) throw this.#health.outage;
    this.#fileCheck ??= this.#exitIfWrong(
      withDatabase(this.#target, (database) =>
        claimFileStore(this.#options, this.#files, database),
      ),
    ).catch((error: unknown) => {
      // Amazon S3 reports a missing object this way to a key that may not list the bucket. Such a key can still upload.
      if (
        error instanceof Error &&
        error.cause instanceof Error &&
        error.cause.name === 'AccessDenied'
      )
        return this.#options.log.warn(
          'cannot check the owner of the bucket: allow s3:ListBucket and s3:GetObject for the key in PARLEY_MEDIA_S3_URL',
        );
      this.#fileCheck = undefined;
      throw error;
    });
    await this.#fileCheck;
  }

  async #waitBriefly(check: Promise<void>): Promise<void> {
    const settled = check.catch((error: unknown) => {
      if (isWrongStore(error)) throw error;
      this.#options.log.warn(
        'the file store is unavailable, so its owner will be checked before the next upload',
        { cause: toErrorMessage(error) },
      );
    });
    await Promise.race([settled, sleep(FILES_WAIT_MS, undefined, { ref: false })]);
    // Startup no longer waits for the result.
    settled.catch((error: unknown) => this.#exit(error));
  }

  /** During startup, the rejection itself stops the node. */
  async #exitIfWrong(check: Promise<void>): Promise<void> {
    await check.catch((error: unknown) => {
      if (isWrongStore(error) && this.#options.isServing()) this.#exit(error);
      throw error;
    });
  }

  #exit(error: unknown): void {
    this.#options.log.error(toErrorMessage(error));
    this.#options.onFatal(1);
  }
}
