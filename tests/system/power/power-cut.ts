/**
 * Simulates power cuts. Builds the interposer (power-cut.c) and, after the processes have been killed, rolls back any
 * writes that were not synced. The seed determines whether each of those writes is lost, kept, or torn at a sector
 * boundary.
 */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const SOURCE = fileURLToPath(new URL('./power-cut.c', import.meta.url));
const RECORD_BYTES = 56;
const MAGIC = 0x54554350;
const SECTOR_BYTES = 512;
/** Longer than any test. */
const STALL_MS = 2 ** 30;

export interface Interposer {
  /** The environment variables to start the server with. Its child processes are also tracked. */
  readonly env: Readonly<Record<string, string>>;
  /** Blocks all syncs until the power is cut, so that any writes made in the meantime remain unsynced. */
  holdSyncs(): void;
  /** Delays every write and sync, including those that are waiting. Infinity stalls the disk, and 0 restores it. */
  setDelay(ms: number): void;
  /** Call this once all tracked processes have exited. Clears the journal. */
  cut(random: () => number): CutReport;
}

export interface CutReport {
  readonly writes: number;
  readonly unsynced: number;
  readonly lost: number;
  readonly torn: number;
}

interface Write {
  readonly time: bigint;
  readonly file: string;
  readonly offset: number;
  readonly oldSize: number;
  readonly old: Buffer;
  readonly next: Buffer;
}

/** Tracks all files under `root`. The journal and the library are stored in `workDir`. */
export function buildInterposer(root: string, workDir: string): Interposer {
  const library = join(workDir, 'power-cut.so');
  const journal = join(workDir, 'journal');
  const hold = join(workDir, 'hold');
  const delay = join(workDir, 'delay');
  mkdirSync(journal, { recursive: true, mode: 0o777 });
  execFileSync('gcc', ['-std=c23', '-shared', '-fPIC', '-O1', '-o', library, SOURCE]);
  return {
    env: {
      LD_PRELOAD: library,
      POWER_CUT_ROOT: root,
      POWER_CUT_JOURNAL: journal,
      POWER_CUT_HOLD: hold,
      POWER_CUT_DELAY: delay,
    },
    holdSyncs: () => writeFileSync(hold, ''),
    setDelay: (ms) => {
      writeFileSync(delay, '', { flag: 'a' });
      truncateSync(delay, Math.min(ms, STALL_MS));
    },
    cut: (random) => {
      rmSync(delay, { force: true });
      rmSync(hold, { force: true });
      return simulatePowerCut(root, journal, random);
    },
  };
}

function simulatePowerCut(root: string, journal: string, random: () => number): CutReport {
  const { writes, syncs } = readJournals(journal);
  const files = indexFilesByIdentity(root);
  const unsynced = writes.filter(
    ({ time, file }) => time > (syncs.get(file) ?? 0n) && files.has(file),
  );
  const report = { writes: writes.length, unsynced: unsynced.length, lost: 0, torn: 0 };
  // Undo all unsynced writes, newest first. Then reapply the ones that reached the disk, oldest first.
  for (const write of unsynced.toReversed()) undoWrite(files.get(write.file) ?? '', write);
  for (const [i, write] of unsynced.entries()) {
    const fate = random();
    // A power cut that does not lose any writes is no different from a kill, so drop the newest write if nothing else
    // was lost.
    const mustBeLost = i === unsynced.length - 1 && report.lost === 0;
    if (fate < 0.4 || mustBeLost) report.lost++;
    else if (fate < 0.6) {
      const sectors = Math.floor((random() * write.next.length) / SECTOR_BYTES);
      writeAt(
        files.get(write.file) ?? '',
        write.offset,
        write.next.subarray(0, sectors * SECTOR_BYTES),
      );
      report.torn++;
    } else writeAt(files.get(write.file) ?? '', write.offset, write.next);
  }
  for (const name of readdirSync(journal)) rmSync(join(journal, name));
  return report;
}

function undoWrite(path: string, write: Write): void {
  const file = openSync(path, 'r+');
  try {
    if (write.old.length > 0) writeSync(file, write.old, 0, write.old.length, write.offset);
    if (statSync(path).size > write.oldSize && write.offset + write.next.length > write.oldSize)
      ftruncateSync(file, write.oldSize);
  } finally {
    closeSync(file);
  }
}

function writeAt(path: string, offset: number, bytes: Buffer): void {
  if (bytes.length === 0) return;
  const file = openSync(path, 'r+');
  try {
    writeSync(file, bytes, 0, bytes.length, offset);
  } finally {
    closeSync(file);
  }
}

/** Identifies files by inode and birth time, because inode numbers can be reused after a file is deleted. */
function indexFilesByIdentity(root: string): Map<string, string> {
  const files = new Map<string, string>();
  const walk = (folder: string): void => {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) walk(path);
      else if (entry.isFile()) {
        const { ino, birthtimeNs } = statSync(path, { bigint: true });
        files.set(`${ino}:${birthtimeNs}`, path);
      }
    }
  };
  walk(root);
  return files;
}

function readJournals(journal: string): {
  readonly writes: Write[];
  readonly syncs: Map<string, bigint>;
} {
  const writes: Write[] = [];
  const syncs = new Map<string, bigint>();
  for (const name of readdirSync(journal)) {
    const bytes = readFileSync(join(journal, name));
    for (let at = 0; at + RECORD_BYTES <= bytes.length;) {
      if (bytes.readUInt32LE(at) !== MAGIC)
        throw new TypeError(`the journal ${name} is damaged at ${at}`);
      const kind = bytes.readUInt32LE(at + 4);
      const time = bytes.readBigUInt64LE(at + 8);
      const file = `${bytes.readBigUInt64LE(at + 16)}:${bytes.readBigUInt64LE(at + 24)}`;
      const oldLength = bytes.readUInt32LE(at + 48);
      const newLength = bytes.readUInt32LE(at + 52);
      const body = at + RECORD_BYTES;
      const end = body + oldLength + newLength;
      if (end > bytes.length) break;
      if (kind === 2) {
        if (time > (syncs.get(file) ?? 0n)) syncs.set(file, time);
      } else {
        const offset = Number(bytes.readBigUInt64LE(at + 32));
        const oldSize = Number(bytes.readBigUInt64LE(at + 40));
        writes.push({
          time,
          file,
          offset,
          oldSize,
          old: bytes.subarray(body, body + oldLength),
          next: bytes.subarray(body + oldLength, end),
        });
      }
      at = end;
    }
  }
  writes.sort((a, b) => (a.time < b.time ? -1 : a.time > b.time ? 1 : 0));
  return { writes, syncs };
}
