/** The faults, in the order in which they run. */
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { sendSignal } from '../harness/server-under-test.ts';
import { HOST_IDS } from './hosts.ts';
import { TOKEN_TTL_MS, type Installation } from './installation.ts';
import type { Operation } from './probes.ts';
import type { Workload } from './workload.ts';

interface FaultContext {
  readonly site: Installation;
  readonly workload: Workload;
  /** The host that `target` selects. */
  readonly host: number;
}

type Repair = () => void;

export interface Fault {
  /** The host that may leave rotation. With `all`, every host may. Without a target, none may. */
  readonly target?: 'primary' | 'standby' | 'all';
  /** The operations that cannot work until the repair. The first must fail, which proves that the fault took effect. */
  readonly disables?: readonly Operation[];
  readonly promotes?: boolean;
  readonly durationMsMin?: number;
  readonly prepare?: (site: Installation) => Promise<void>;
  readonly apply: (context: FaultContext) => Repair | Promise<Repair | undefined>;
}

const ALL_PACKETS = ['INPUT -i eth0', 'OUTPUT -o eth0'];
const DATABASE_OUTAGE = {
  disables: ['signIn', 'search', 'upload', 'push'],
  durationMsMin: TOKEN_TTL_MS + 1000,
} as const;

export const FAULTS: Readonly<Record<string, Fault>> = {
  host: { target: 'standby', apply: ({ site, host }) => drop(site, [host], ALL_PACKETS) },
  'primary-host': {
    target: 'primary',
    promotes: true,
    apply: ({ site, host }) => drop(site, [host], ALL_PACKETS),
  },
  peers: { target: 'standby', apply: ({ site, host }) => drop(site, [host], matchPort(8082)) },
  'database-path': {
    target: 'standby',
    apply: ({ site, host }) => drop(site, [host], matchPort(5432)),
  },
  standbys: {
    ...DATABASE_OUTAGE,
    apply: async ({ site }) => {
      const pids = await site.database.listWalReceivers();
      for (const pid of pids) sendSignal(pid, 'SIGSTOP');
      return () => pids.forEach((pid) => sendSignal(pid, 'SIGCONT'));
    },
  },
  database: { ...DATABASE_OUTAGE, apply: ({ site }) => drop(site, HOST_IDS, matchPort(5432)) },
  'database-and-restart': {
    ...DATABASE_OUTAGE,
    target: 'standby',
    apply: async ({ site, host }) => {
      const repair = drop(site, HOST_IDS, matchPort(5432));
      await site.restartNode(host);
      await deliberatePause(4000, 'the restarted node serves clients without the database');
      return repair;
    },
  },
  switchover: {
    promotes: true,
    apply: ({ site, host }) => site.database.switchOver(host).then(() => undefined),
  },
  'packet-loss': {
    apply: ({ site, host }) =>
      drop(site, [host], ['INPUT -i eth0 -m statistic --mode random --probability 0.02']),
  },
  'rolling-restart': {
    target: 'all',
    apply: async ({ site }) => {
      for (const host of HOST_IDS) await site.restartNode(host);
      return undefined;
    },
  },
  directory: { disables: ['upload'], durationMsMin: 15_000, apply: hangFileStore },
  // This fault is last, because the files stay in the bucket.
  s3: {
    disables: ['upload'],
    durationMsMin: 15_000,
    prepare: (site) => site.moveFilesToBucket(),
    apply: hangFileStore,
  },
};

function matchPort(port: number): readonly string[] {
  return [`INPUT -p tcp --dport ${port}`, `INPUT -p tcp --sport ${port}`];
}

function drop({ hosts }: Installation, ids: readonly number[], rules: readonly string[]): Repair {
  for (const id of ids) hosts.dropPackets(id, rules);
  return () => ids.forEach((id) => hosts.dropPackets(id, []));
}

function hangFileStore({ site, workload }: FaultContext): Repair {
  site.signalFileServer('SIGSTOP');
  // Within ten seconds, each node gets more downloads than it has file system threads.
  const downloads = setInterval(() => workload.startDownload(), 150);
  return () => {
    clearInterval(downloads);
    site.signalFileServer('SIGCONT');
  };
}
