/**
 * Tracks the data directory and run that each peer last connected from. Every data directory has a name and a start
 * counter, so nodes can detect when a peer comes back with an older backup, a copy of a directory that is still in use,
 * or a replacement disk. Such a peer may have lost its votes and acknowledgements, so its Links are rejected.
 *
 *   run.json    {data, start, names[]}: this node's own run
 *   nodes.json  {cluster, nodes: {number: {data, start, name, former[], wasListed?}}}: the other nodes' runs
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../core/clock.ts';
import { hex } from '../../core/bytes.ts';
import { writeFileAtomic } from '../../platform/system/atomic-write.ts';
import type { Greeting } from './tls-link.ts';

/** A single run of a node, on a particular data directory. */
export interface Run {
  readonly data: string;
  readonly start: number;
  /** Two copies of a directory have the same start counter but different names. */
  readonly name: string;
  /** The names of previous runs, newest first. A copied directory can reach the same start counter, but its names will differ. */
  readonly earlier: readonly string[];
}

interface KnownRun extends Omit<Run, 'earlier'> {
  /** The node's previous data directories, newest last. */
  readonly former: readonly string[];
  /** Whether the peer appeared in this node's node list at any point while it was using this data directory. */
  readonly wasListed?: boolean;
}

const ID_BYTES = 8;
const FORMER_MAX = 16;
const EARLIER_MAX = 64;
const OWN_FILE = 'run.json';
const OTHERS_FILE = 'nodes.json';

/** Records a new run on this data directory. The record has been durably written by the time this returns. */
export function beginRun(dataDir: string, random: Random): Run {
  const file = join(dataDir, OWN_FILE);
  const last = readJson(file) as
    | (Partial<Run> & { readonly names?: readonly string[] })
    | undefined;
  const data = last?.data ?? hex(random.bytes(ID_BYTES));
  const start = (last?.start ?? 0) + 1;
  const name = hex(random.bytes(ID_BYTES));
  const earlier = (last?.names ?? []).slice(0, EARLIER_MAX);
  writeFileAtomic(file, `${JSON.stringify({ data, start, names: [name, ...earlier] })}\n`);
  return { data, start, name, earlier };
}

/** Encodes the run as greeting fields. */
export function encodeRun({ data, start, name, earlier }: Run): Greeting {
  return { run: `${data} ${start} ${name}`, earlier: earlier.join(' ') };
}

/** Returns undefined if the greeting has no valid run. */
export function parseRun({ run = '', earlier = '' }: Greeting): Run | undefined {
  const [, data = '', start = '', name = ''] = /^(\w+) (\d{1,15}) (\w+)$/.exec(run) ?? [];
  if (data === '') return undefined;
  return { data, start: Number(start), name, earlier: earlier.match(/\w+/g) ?? [] };
}

export class KnownRuns {
  readonly #file: string;
  #listed: ReadonlySet<number>;
  #cluster = '';
  readonly #known = new Map<number, KnownRun>();
  /** Currently open Links, by node. */
  readonly #open = new Map<number, { readonly name: string; links: number }>();

  /** `listed` contains the IDs in this node's node list. */
  constructor(dataDir: string, listed: ReadonlySet<number> = new Set()) {
    this.#listed = listed;
    this.#file = join(dataDir, OTHERS_FILE);
  }

  /** Sets the current cluster. Records of nodes from another cluster or epoch are discarded. */
  setCluster(cluster: string): void {
    this.#cluster = cluster;
    this.#known.clear();
    const stored = readJson(this.#file) as
      | { readonly cluster: string; readonly nodes: Readonly<Record<string, KnownRun>> }
      | undefined;
    if (stored?.cluster !== cluster) return;
    for (const [node, known] of Object.entries(stored.nodes)) this.#known.set(Number(node), known);
    this.setListed(this.#listed);
  }

  /** Sets the IDs of the current members. */
  setListed(listed: ReadonlySet<number>): void {
    this.#listed = listed;
    for (const [node, known] of this.#known)
      if (this.#listed.has(node) && known.wasListed !== true)
        this.#remember(node, known, known.former);
  }

  /**
   * Whether this node and data directory used to be in the node list but have since been removed. A node that has never
   * been listed is new, and must be able to start before the other nodes have been restarted with the updated list.
   */
  isRemoved(node: number, run: Run): boolean {
    const known = this.#known.get(node);
    if (this.#listed.has(node) || known?.wasListed !== true) return false;
    return run.data === known.data;
  }

  /** Returns the reason for rejecting the node's Link, or undefined if the Link is allowed. */
  getRejection(node: number, run: Run): string | undefined {
    const open = this.#open.get(node);
    if (open !== undefined && open.name !== run.name)
      return 'another process is connected as this node: its data directory was copied, or two nodes have the same ID';
    const known = this.#known.get(node);
    if (known?.former.includes(run.data) === true)
      return 'this node has since run with a different data directory';
    if (known?.data !== run.data) {
      const former = known === undefined ? [] : [...known.former, known.data].slice(-FORMER_MAX);
      this.#remember(node, run, former);
      return undefined;
    }
    const nameThen = [run.name, ...run.earlier][run.start - known.start] ?? known.name;
    if (run.start < known.start || nameThen !== known.name)
      return 'its data directory is an older backup or a copy, and may be missing acknowledged writes';
    if (run.start > known.start) this.#remember(node, run, known.former);
    return undefined;
  }

  /** Registers an open Link for this run. Call the returned function when the Link closes. */
  trackLink(node: number, { name }: Run): () => void {
    const open = this.#open.get(node) ?? { name, links: 0 };
    open.links++;
    this.#open.set(node, open);
    return () => {
      if (--open.links === 0) this.#open.delete(node);
    };
  }

  /** Returns the name of the run that the node's open Links belong to. */
  getLinkedRun(node: number): string | undefined {
    return this.#open.get(node)?.name;
  }

  /** Nodes with an open Link. */
  get linked(): readonly number[] {
    return [...this.#open.keys()];
  }

  #remember(
    node: number,
    { data, start, name }: Omit<Run, 'earlier'>,
    former: readonly string[],
  ): void {
    this.#known.set(node, { data, start, name, former, wasListed: this.#listed.has(node) });
    const nodes = Object.fromEntries(this.#known);
    writeFileAtomic(this.#file, `${JSON.stringify({ cluster: this.#cluster, nodes })}\n`);
  }
}

/**
 * An unreadable file is treated as missing. The node is then considered new, and the other nodes track its runs from
 * that point on.
 */
export function readJson(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}
