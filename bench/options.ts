/** Types for benchmark options and scenarios. */
import type { Transport } from './load/load.ts';
import type { ServerUnderLoad } from './load/server-process.ts';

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
  readonly members: number;
  /** The number of messages to write before searching. Used by the `search` scenario. */
  readonly messages: number;
  /** A directory of real text to use for those messages. Used by the `search` scenario. */
  readonly corpus?: string;
  /** The size of the data to back up, migrate or import. */
  readonly megabytes: number;
  /** The number of channels that the `channel-directory` and `channel-search` scenarios create. */
  readonly channels: number;
  /** Whether a user makes calls during the `batch-send` scenario. */
  readonly activeUser?: boolean;
  /** The number of accounts that the `upsert-users` scenario creates. */
  readonly accounts: number;
  /** Whether `pairs` compares an application's users with workspace users. */
  readonly application?: boolean;
  readonly applications: number;
  readonly connections: number;
  /** The number of offline users in the `push` scenario. 0 selects `rate`. */
  readonly devices: number;
  /** Whether the locally started server uses TLS. */
  readonly tls: boolean;
  /**
   * The number of conversations on a second server. `spread` alternates its measurements between the two servers. 0
   * disables the second server.
   */
  readonly beside: number;
  readonly turns: number;
  /** The kinds of requests that the `heavy-account` and `heavy-application` scenarios send. All of them, if omitted. */
  readonly requests?: readonly string[];
  readonly processes: number;
  readonly bytes: number;
  readonly marks: boolean;
  readonly transport: Transport;
}

export type Report = Readonly<Record<string, unknown>>;
export type Scenario = (server: ServerUnderLoad, options: BenchOptions) => Promise<Report>;
