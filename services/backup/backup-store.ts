/** Manages the backups at a single location, which are stored as deduplicated parts plus one manifest per backup. */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { getErrorCode, ParleyError, toParleyError } from '../../core/errors.ts';
import type { BackupKey } from './backup-key.ts';
import {
  compareBackups,
  findUnnumberedUntil,
  orderFolder,
  toBackupId,
  toBackupNumber,
} from './backup-order.ts';
import type { Backup, BackupFile, BackupStorage, BackupTest } from './contract.ts';
import { HashIndex } from './hash-index.ts';
import { selectRetained } from './retention.ts';
import { readLines } from './line-chunker.ts';

const OWNER = 'backups.json';
const FOLDER = 'backups';
const PARTS = 'parts';
const HASH = /^[0-9a-f]{64}$/;
/** The maximum number of concurrent writes. Each holds a part in memory. */
const WRITES_MAX = 8;

interface PruneOptions {
  /** No more parts are removed once the lease is invalid. */
  readonly lease?: { readonly isValid: boolean };
  readonly isSuperseded?: boolean;
}

/** A part is missing or corrupt. An unavailable destination causes BACKEND_UNAVAILABLE instead. */
export class DamagedPartError extends ParleyError {
  readonly part: string;

  constructor(part: string, message: string) {
    super('CORRUPT_ENTRY', message);
    this.part = part;
  }
}

type BackupPosition = Pick<Backup, 'id' | 'number' | 'unnumberedUntilMs'>;

export class BackupStore {
  readonly storage: BackupStorage;
  readonly key: BackupKey;
  readonly #folders: readonly BackupStorage[];
  readonly #openLocation: (() => Promise<BackupStore>) | undefined;
  readonly #folderOf = new WeakMap<Backup, BackupStorage>();
  /** The folder that had the last part, and probably has the next. */
  #recent: BackupStorage;
  /** Existing parts and their sizes. */
  #partSizes: Promise<HashIndex> | undefined;
  /** Parts that were found to be corrupt when read. They are stored again if a backup contains them. */
  readonly #damaged = new Set<string>();
  readonly #writing = new Set<Promise<void>>();
  #failure: ParleyError | undefined;
  #newBytes = 0;
  #ignoredEpochs: readonly number[] = [];

  /**
   * `others` are more folders to read backups from. Do not create or prune backups with such a store.
   * `openLocation` opens all folders of the location, so that a new backup is numbered after theirs too.
   */
  constructor(
    storage: BackupStorage,
    key: BackupKey,
    others: readonly BackupStorage[] = [],
    openLocation?: () => Promise<BackupStore>,
  ) {
    this.#openLocation = openLocation;
    this.#folders = [storage, ...others];
    this.#recent = storage;
    this.storage = storage;
    this.key = key;
  }

  get label(): string {
    return this.storage.label;
  }

  /** Bytes stored since this instance was created. */
  get newBytes(): number {
    return this.#newBytes;
  }

  /**
   * A location can only hold backups from one installation, because a restore selects the newest.
   * `owner` is the cluster ID and a node ID. `isKnown` means that backups have been written here before. In that case, an
   * empty location indicates that the disk is not mounted.
   */
  async claim(owner: string, isKnown = false): Promise<void> {
    const found = await this.storage.read(OWNER);
    if (found === undefined && isKnown)
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `${this.label} held backups but is now empty: check that the right disk is mounted, or run "parley backup to" to start over`,
      );
    if (found === undefined) {
      await this.storage.write(OWNER, Buffer.from(`${JSON.stringify({ format: 1, owner })}\n`));
      return this.storage.settle();
    }
    if (parseClusterId(found) === owner.split(' ')[0]) return;
    throw new ParleyError(
      'BAD_FIELD',
      `${this.label} holds the backups of another server: use a separate folder`,
    );
  }

  /** Returns a store whose list omits these epochs. Do not create or prune backups with it. */
  withoutEpochs(epochs: readonly number[]): BackupStore {
    const store = new BackupStore(this.storage, this.key, this.#folders.slice(1));
    store.#ignoredEpochs = epochs;
    return store;
  }

  /** Returns the cluster ID of the installation that has claimed the location. */
  async readOwner(): Promise<string | undefined> {
    const found = await this.storage.read(OWNER);
    return found && parseClusterId(found);
  }

  /**
   * Returns all backups, oldest first. If a backup's file is corrupt or has been modified, the backup is listed in
   * `damaged` instead.
   */
  async list(): Promise<{
    readonly backups: readonly Backup[];
    readonly damaged: readonly string[];
  }> {
    const backups: Backup[] = [];
    const damaged: string[] = [];
    for (const storage of this.#folders) {
      const intact: Backup[] = [];
      for (const name of await listNames(storage, '.json')) {
        const bytes = await readFile(storage, name);
        if (bytes === undefined) continue;
        const backup = this.#parseManifest(bytes);
        if (backup === undefined)
          damaged.push(posix.relative(this.label, `${storage.label}/${name}`));
        else intact.push(backup);
      }
      for (const backup of orderFolder(intact)) {
        if (!this.#ignoredEpochs.includes(backup.epoch)) backups.push(backup);
        this.#folderOf.set(backup, storage);
      }
    }
    return { backups: backups.sort(compareBackups), damaged };
  }

  /** Returns the IDs of the unreadable manifests that were written after `backup`, oldest first. */
  async listDamagedAfter(backup: Pick<Backup, 'number'>): Promise<readonly string[]> {
    const ids = (await this.list()).damaged.map(getManifestId);
    return ids.filter((id) => toBackupNumber(id) > backup.number).sort();
  }

  /**
   * Call this before pinning the data, and call the result right before `finish`. A slow backup then does not overtake
   * one that began later.
   */
  async beginNumbering(nodeId: number): Promise<(timeMs: number) => Promise<BackupPosition>> {
    const own = await this.list();
    // The credentials may be limited to this folder.
    const all = await this.#openLocation?.()
      .then((one) => one.list())
      .catch(() => undefined);
    const numbers = [own, all ?? own].flatMap(({ backups, damaged }) => [
      backups.at(-1)?.number ?? 0,
      ...damaged.map((path) => toBackupNumber(getManifestId(path))),
    ]);
    return async (timeMs) => {
      const taken = new Set((await listNames(this.storage, '.json')).map(getManifestId));
      const highest = Math.max(...numbers);
      // Nodes that finish at the same moment must not choose the same number.
      let number = timeMs > highest ? timeMs : highest + 1 + nodeId;
      while (taken.has(toBackupId(number))) number++;
      const unnumberedUntilMs = findUnnumberedUntil(own.backups) ?? timeMs;
      return { id: toBackupId(number), number, unnumberedUntilMs };
    };
  }

  /** Returns the newest intact backup in the main folder, without reading the older ones. */
  readNewest(epoch?: number): Promise<Backup | undefined> {
    return this.#findNewest('.json', epoch);
  }

  async #findNewest(ending: string, epoch: number | undefined): Promise<Backup | undefined> {
    for (const name of (await listNames(this.storage, ending)).toReversed()) {
      const bytes = await readFile(this.storage, name.replace(ending, '.json'));
      const backup = bytes && this.#parseManifest(bytes);
      if (backup !== undefined && (epoch === undefined || backup.epoch === epoch)) return backup;
    }
    return undefined;
  }

  readTest(backup: Backup): Promise<BackupTest | undefined> {
    const storage = this.#folderOf.get(backup) ?? this.storage;
    return readTestFile(storage, `${FOLDER}/${backup.id}.test.json`);
  }

  async readNewestTest(epoch: number): Promise<BackupTest | undefined> {
    const tested = await this.#findNewest('.test.json', epoch);
    return tested && this.readTest(tested);
  }

  async recordTest(backup: Backup, test: BackupTest): Promise<void> {
    const storage = this.#folderOf.get(backup) ?? this.storage;
    await storage.write(
      `${FOLDER}/${backup.id}.test.json`,
      Buffer.from(`${JSON.stringify(test)}\n`),
    );
    await storage.settle();
  }

  /**
   * Stores a part unless it already exists, and returns its name. The write may still be in flight when this returns.
   * `finish` waits for it.
   */
  async store(part: Uint8Array): Promise<string> {
    const known = await (this.#partSizes ??= this.parts());
    const name = sha256Hex(part);
    const isDamaged = this.#damaged.delete(name);
    if (known.get(name) === part.length && !isDamaged) return name;
    known.set(name, part.length);
    while (this.#writing.size >= WRITES_MAX) await Promise.race(this.#writing);
    this.#throwIfFailed();
    const writing = this.storage.write(getPartPath(name), part).then(
      () => {
        this.#newBytes += part.length;
        this.#writing.delete(writing);
      },
      (error: unknown) => {
        this.#failure ??= toParleyError(error);
        this.#writing.delete(writing);
      },
    );
    this.#writing.add(writing);
    return name;
  }

  async has(part: string): Promise<boolean> {
    return (await (this.#partSizes ??= this.parts())).has(part) && !this.#damaged.has(part);
  }

  /** Resolves once all stored parts are durable. */
  async flush(): Promise<void> {
    await Promise.all(this.#writing);
    this.#throwIfFailed();
    await this.storage.settle();
  }

  /** Commits the backup once everything that it references is durable. */
  async finish(make: () => Backup): Promise<Backup> {
    await this.flush();
    const backup = make();
    const text = JSON.stringify(backup);
    const signature = this.key.sign(text).toString('hex');
    const file = `{"signature":"${signature}","backup":${text}}\n`;
    await this.storage.write(`${FOLDER}/${backup.id}.json`, Buffer.from(file));
    await this.storage.settle();
    return backup;
  }

  /** Returns the bytes of a part as stored. `of` describes what the part belongs to. */
  async read(part: string, of: string): Promise<Uint8Array> {
    let corrupt: BackupStorage | undefined;
    for (const storage of new Set([this.#recent, ...this.#folders])) {
      const bytes = await readFile(storage, getPartPath(part));
      if (bytes === undefined) continue;
      this.#recent = storage;
      if (sha256Hex(bytes) === part) return bytes;
      corrupt = storage;
    }
    if (corrupt === undefined) await assertMounted(this.#folders);
    this.#damaged.add(part);
    throw new DamagedPartError(
      part,
      `${corrupt?.label ?? this.label}/${getPartPath(part)}, a part of ${of}, ${corrupt === undefined ? 'is missing' : 'is corrupt'}`,
    );
  }

  listFiles({ id, list }: Pick<Backup, 'id' | 'list'>): AsyncGenerator<BackupFile> {
    return this.#readFileList(list, `backup ${id}`);
  }

  async *#readFileList(list: readonly string[], of: string): AsyncGenerator<BackupFile> {
    // The signature also covers the file list, because the backup contains the hashes of the list's parts.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    for await (const line of readLines(list, (part) => this.read(part, of)))
      yield JSON.parse(line) as BackupFile;
  }

  /** Removes backups according to `selectRetained`, then removes unreferenced parts. Returns the number of backups removed. */
  async prune(nowMs: number, { lease, isSuperseded }: PruneOptions = {}): Promise<number> {
    const { backups, damaged } = await this.list();
    // Don't remove anything if a backup or its file list is corrupt, because we can't tell which parts it references.
    if (damaged.length > 0) return 0;
    // Pruning follows a backup, so an empty listing is wrong, and would make every part look unreferenced.
    if (backups.length === 0 && isSuperseded !== true) return 0;
    const kept = new Set(selectRetained(backups, nowMs, isSuperseded));
    const gone = backups.filter((backup) => !kept.has(backup));
    for (const { id } of gone) {
      await this.storage.remove(`${FOLDER}/${id}.json`);
      await this.storage.remove(`${FOLDER}/${id}.test.json`);
    }
    await this.storage.settle();
    const named = await this.#findReferencedParts([...kept]).catch(ignoreCorruption);
    if (named === undefined) return gone.length;
    this.#partSizes = undefined;
    // This also removes partial files left behind by an interrupted backup, because their names are not hashes.
    for await (const { name } of this.storage.list(PARTS)) {
      if (lease?.isValid === false) break;
      const part = posix.basename(name);
      if (!HASH.test(part) || !named.has(part)) await this.storage.remove(name);
    }
    return gone.length;
  }

  /** Returns all existing parts and their sizes. */
  async parts(): Promise<HashIndex> {
    const found = new HashIndex();
    for (const storage of this.#folders)
      for await (const { name, bytes } of storage.list(PARTS)) {
        const hash = posix.basename(name);
        if (HASH.test(hash)) found.set(hash, bytes);
      }
    return found;
  }

  /** File lists have most of their parts in common, so read each part only once. */
  async #findReferencedParts(backups: readonly Backup[]): Promise<HashIndex> {
    const lists = new Set(backups.flatMap(({ list }) => list));
    const named = new HashIndex();
    for (const part of [...lists, ...backups.flatMap(({ accounts }) => accounts)])
      named.set(part, 0);
    for await (const { parts } of this.#readFileList([...lists], 'a file list'))
      for (const part of parts) named.set(part, 0);
    return named;
  }

  #parseManifest(bytes: Uint8Array): Backup | undefined {
    const text = Buffer.from(bytes).toString();
    const [, signature = '', backup = ''] =
      /^\{"signature":"([0-9a-f]{64})","backup":(\{.*\})\}\n$/s.exec(text) ?? [];
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const found = tryParseJson(Buffer.from(backup)) as Backup | undefined;
    const number = toBackupNumber(found?.id ?? '');
    if (typeof found?.key !== 'string' || Number.isNaN(number)) return undefined;
    // A backup made with a different key file cannot be verified, and a restore reports the mismatch. If the signature
    // fits this key after all, the key's name is damaged.
    const withOwnKey = backup.replace(/"key":"[^"]*"/, `"key":"${this.key.name}"`);
    const isSigned = this.key.verify(withOwnKey, Buffer.from(signature, 'hex'));
    return isSigned === (found.key === this.key.name) ? { ...found, number } : undefined;
  }

  #throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}

/** Lists the manifests or test results, oldest first. */
async function listNames(storage: BackupStorage, ending: string): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const { name } of storage.list(FOLDER))
    if (name.endsWith(ending) && toBackupNumber(posix.basename(name, ending)) >= 0)
      names.push(name);
  return names.sort();
}

function getManifestId(path: string): string {
  return posix.basename(path, '.json');
}

/** Returns no bytes for a file on a bad sector, which callers treat like any other corrupt content. */
async function readFile(storage: BackupStorage, name: string): Promise<Uint8Array | undefined> {
  for (let isRetry = false; ; isRetry = true)
    try {
      return await storage.read(name);
    } catch (error) {
      if (getErrorCode(toParleyError(error).cause) !== 'EIO') throw error;
      // A network drive reports an outage with the same code, but for every file.
      if ((await storage.read(OWNER)) === undefined) throw error;
      if (isRetry) return new Uint8Array(0);
    }
}

/** Every file of an unmounted disk appears to be missing. */
async function assertMounted(folders: readonly BackupStorage[]): Promise<void> {
  for (const name of [FOLDER, PARTS])
    for (const storage of folders)
      if ((await storage.list(name)[Symbol.asyncIterator]().next()).done !== true) return;
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    `${folders[0]?.label} held backups but is now empty: check that the right disk is mounted`,
  );
}

async function readTestFile(storage: BackupStorage, name: string): Promise<BackupTest | undefined> {
  const bytes = await storage.read(name);
  // The cast is safe because this program wrote the file and the result is used only for display.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return bytes && (tryParseJson(bytes) as BackupTest | undefined);
}

function parseClusterId(ownerFile: Uint8Array): string | undefined {
  return /"owner":"(\w+)/.exec(Buffer.from(ownerFile).toString())?.[1];
}

function ignoreCorruption(thrown: unknown): undefined {
  if (toParleyError(thrown).reason !== 'CORRUPT_ENTRY') throw thrown;
}

function getPartPath(part: string): string {
  return `${PARTS}/${part.slice(0, 1)}/${part}`;
}

function sha256Hex(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function tryParseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(bytes).toString());
  } catch {
    return undefined;
  }
}
