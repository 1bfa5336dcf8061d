/**
 * Adds parity to a backup, so that a restore can rebuild one damaged part in each group of parts. It covers everything
 * except uploaded files.
 *
 * A parity part is the XOR of its group's parts, padded with zeros to one byte more than the longest. Without that byte,
 * the parity of a single part would be the same object. Each group is a line of the file list, so every version's pruning
 * keeps its parity. These lines fill separate parts of the list, because they also protect the rest of it.
 */
import { hash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { type BackupStore, ignoreDamage } from './backup-store.ts';
import type { Backup, BackupFile } from '../contract.ts';
import { LineChunker, readLines } from './line-chunker.ts';
import type { Throttle } from '../create/throttle.ts';

type Member = readonly [part: string, bytes: number];

interface ParityGroup extends BackupFile {
  readonly members: readonly Member[];
}

interface ParityOptions {
  readonly backups: BackupStore;
  readonly previous: Backup | undefined;
  /** The stored parts to protect. A function reads a local copy, which saves a download. */
  readonly parts: ReadonlyMap<string, (() => Promise<Uint8Array>) | undefined>;
  readonly throttle: Pick<Throttle, 'wait'>;
}

const GROUP_PARTS = 8;
/** Parts up to this size share a size class. */
const SMALL_BYTES: number = 16 << 10;

/**
 * Returns the parts to append to the file list. A group holds parts of similar size, so a small change never rewrites a
 * large parity part. A group ends when one of its parts leaves the backup, because its parity would retain deleted data.
 */
export async function storeParity(options: ParityOptions): Promise<readonly string[]> {
  const { backups, previous, parts } = options;
  await backups.flush();
  const known = await readGroups(backups, previous?.parity ?? []);
  // Older parts come first, so that short-lived parts tend to share their groups.
  const older = known.flatMap(({ members }) => members.map(([part]) => part));
  const ungrouped = new Set([...older.filter((part) => parts.has(part)), ...parts.keys()]);
  const intact: ParityGroup[] = [];
  for (const group of known) {
    const isCurrent = group.members.every(([part]) => ungrouped.has(part));
    if (!isCurrent || !(await backups.has(group.parts[0] ?? ''))) continue;
    intact.push(group);
    for (const [part] of group.members) ungrouped.delete(part);
  }
  const classes = new Map<number, Member[]>();
  for (const part of ungrouped) {
    const bytes = await backups.getSize(part);
    const members = classes.get(toSizeClass(bytes)) ?? [];
    classes.set(toSizeClass(bytes), members);
    members.push([part, bytes]);
  }
  const lines = new LineChunker((part) => backups.store(part));
  for (const group of intact) {
    const waiting = classes.get(toSizeClass(group.bytes - 1));
    if (waiting !== undefined && group.members.length < GROUP_PARTS)
      waiting.unshift(...group.members);
    else await lines.add(JSON.stringify(group));
  }
  for (const members of classes.values())
    for (let at = 0; at < members.length; at += GROUP_PARTS) {
      const group = await storeGroup(options, known, members.slice(at, at + GROUP_PARTS));
      if (group.members.length > 0) await lines.add(JSON.stringify(group));
    }
  return lines.end();
}

/** Omits a part that is damaged beyond repair, so that the parity still protects the others. */
async function storeGroup(
  { backups, parts, throttle }: ParityOptions,
  known: readonly ParityGroup[],
  wanted: readonly Member[],
): Promise<ParityGroup> {
  const read = async (part: string): Promise<Uint8Array | undefined> => {
    const local = await parts.get(part)?.();
    if (local !== undefined && hash('sha256', local) === part) return local;
    const stored = await readIntact(backups, part);
    if (stored !== undefined) return stored;
    const rebuilt = await rebuildPart(backups, known, part);
    if (rebuilt !== undefined) await backups.store(rebuilt);
    return rebuilt;
  };
  const sum = new Uint8Array(Math.max(...wanted.map(([, bytes]) => bytes)) + 1);
  const members: Member[] = [];
  for (const [part] of wanted) {
    const bytes = await read(part);
    // A truncated part was listed with the wrong size. The next backup groups it.
    if (bytes === undefined || bytes.length >= sum.length) continue;
    xorInto(sum, bytes);
    members.push([part, bytes.length]);
    await throttle.wait(bytes.length);
  }
  const parity = await backups.store(sum);
  return { path: `parity/${parity}`, bytes: sum.length, changed: '', parts: [parity], members };
}

/** Rebuilds damaged parts in memory while a restore reads them. It writes nothing to the destination. */
export class PartRepair {
  /** Reads like the original store, but rejects only for a part that cannot be rebuilt. */
  readonly backups: BackupStore;
  readonly repaired: Set<string> = new Set();
  readonly lost: Set<string> = new Set();
  readonly #original: BackupStore;
  #lists: Promise<ReadonlySet<string>> | undefined;
  #groups: Promise<readonly ParityGroup[]> | undefined;

  constructor(backups: BackupStore) {
    this.#original = backups;
    this.backups = backups.withRepair((part) => this.#repair(part));
  }

  async #repair(part: string): Promise<Uint8Array | undefined> {
    const original = this.#original;
    const lists = await (this.#lists ??= original
      .list()
      .then(({ backups }) => new Set(backups.flatMap(({ parity = [] }) => parity))));
    // This part of the file list names no data, so an empty part can replace it.
    const bytes = lists.has(part)
      ? gzipSync('')
      : await rebuildPart(original, await (this.#groups ??= readGroups(original, lists)), part);
    (bytes === undefined ? this.lost : this.repaired).add(part);
    return bytes;
  }
}

/** Writes back those of the damaged parts that the rest of their group can replace. */
export async function rewriteFromParity(
  backups: BackupStore,
  parts: readonly string[],
): Promise<void> {
  const lists = (await backups.list()).backups.flatMap(({ parity = [] }) => parity);
  const groups = await readGroups(backups, new Set(lists));
  const grouped = new Set(groups.flatMap(listMembers).map(([part]) => part));
  for (const part of parts.filter((one) => grouped.has(one))) {
    const rebuilt = await rebuildPart(backups, groups, part);
    if (rebuilt !== undefined) await backups.store(rebuilt);
  }
  await backups.flush();
}

/** Includes the parity part, which is also the XOR of all others. */
function listMembers({ parts, bytes, members }: ParityGroup): readonly Member[] {
  return [...parts.map((part): Member => [part, bytes]), ...members];
}

/** Backups can have the part in different groups, and any of them will do. */
async function rebuildPart(
  backups: BackupStore,
  groups: readonly ParityGroup[],
  part: string,
): Promise<Uint8Array | undefined> {
  for (const group of groups) {
    const members = listMembers(group);
    const own = members.find(([name]) => name === part);
    if (own === undefined) continue;
    const sum = new Uint8Array(group.bytes);
    for (const other of members.flatMap(([name]) => (name === part ? [] : name))) {
      const content = await readIntact(backups, other);
      if (content === undefined) break;
      xorInto(sum, content);
    }
    const rebuilt = sum.subarray(0, own[1]);
    if (hash('sha256', rebuilt) === part) return rebuilt;
  }
  return undefined;
}

/** Omits the groups in damaged parts of the list. */
async function readGroups(backups: BackupStore, list: Iterable<string>): Promise<ParityGroup[]> {
  const groups = new Map<string, ParityGroup>();
  const read = async (part: string): Promise<Uint8Array> =>
    (await readIntact(backups, part)) ?? gzipSync('');
  for await (const line of readLines([...list], read)) {
    const group = JSON.parse(line) as ParityGroup;
    groups.set(group.members.join(), group);
  }
  return [...groups.values()];
}

function readIntact(backups: BackupStore, part: string): Promise<Uint8Array | undefined> {
  return backups.read(part, 'a parity group').catch(ignoreDamage);
}

function toSizeClass(bytes: number): number {
  return Math.ceil(Math.log2(Math.max(bytes, SMALL_BYTES)));
}

function xorInto(sum: Uint8Array, part: Uint8Array): void {
  const to = new DataView(sum.buffer, sum.byteOffset);
  const from = new DataView(part.buffer, part.byteOffset);
  let at = 0;
  for (; at + 4 <= part.length; at += 4)
    to.setInt32(at, to.getInt32(at, true) ^ from.getInt32(at, true), true);
  for (; at < part.length; at++) to.setUint8(at, to.getUint8(at) ^ from.getUint8(at));
}
