/** Types for benchmark options and scenarios. */
import type { Transport } from './load.ts';
import type { ServerUnderLoad } from './server-process.ts';

export interface BenchOptions {
  readonly url: string | undefined;
  /** The number of nodes: 1, or 3 for a local cluster. */
  readonly nodes: number;
  readonly seconds: number;
  readonly warm: number;
  readonly pairs: number;
  readonly window: number;
  readonly conversations: number;
  readonly rate: number;
  /** How many times the leader is taken down, and whether it is drained instead of killed. */
  readonly kills: number;
  readonly drain: boolean;
  /** How long the node stays down (in seconds of traffic at `rate`), and whether it also loses its disk. */
  readonly away: number;
  readonly wiped: boolean;
  readonly members: number;
  /** The number of messages to write before searching. Used by the `search` scenario. */
  readonly messages: number;
  /** A directory of real text to use for those messages. Used by the `search` scenario. */
  readonly corpus?: string;
  /** How much data to store before taking the backup or losing the disk. Used by the `backup` and `empty` scenarios. */
  readonly megabytes: number;
  /** The number of channels that the `channel-directory` and `channel-search` scenarios create. */
  readonly channels: number;
  /** The number of accounts that the `console` and `upsert-users` scenarios create. */
  readonly accounts: number;
  /** Whether `pairs` compares an application's users with workspace users. */
  readonly application?: boolean;
  readonly applications: number;
  readonly connections: number;
  /** The number of devices that reconnect at once. 0 selects the default of 2,000. */
  readonly devices: number;
  /** Whether the locally started server uses TLS. */
  readonly tls: boolean;
  readonly readers: number;
  readonly pages: number;
  readonly changed: number;
  /**
   * The number of conversations on a second server. `spread` alternates its measurements between the two servers. 0
   * disables the second server.
   */
  readonly beside: number;
  readonly turns: number;
  /** The number of images sent per minute. */
  readonly pictures: number;
  /** The kinds of requests that the `heavy-account` and `heavy-application` scenarios send. All of them, if omitted. */
  readonly requests?: readonly string[];
  readonly processes: number;
  readonly bytes: number;
  readonly marks: boolean;
  readonly transport: Transport;
}

export type Report = Readonly<Record<string, unknown>>;
export type Scenario = (server: ServerUnderLoad, options: BenchOptions) => Promise<Report>;
