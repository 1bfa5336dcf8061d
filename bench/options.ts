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
  /** The number of messages to store or import before the measurement. */
  readonly messages: number;
  /** The size of the export to import. */
  readonly megabytes: number;
  /** The number of channels that the `new-key` scenario creates. */
  readonly channels: number;
  readonly connections: number;
  /** Whether the locally started server uses TLS. */
  readonly tls: boolean;
  /**
   * The number of conversations on a second server. `spread` alternates its measurements between the two servers. 0
   * disables the second server.
   */
  readonly beside: number;
  readonly turns: number;
  readonly processes: number;
  readonly bytes: number;
  readonly marks: boolean;
  readonly transport: Transport;
}

export type Report = Readonly<Record<string, unknown>>;
export type Scenario = (server: ServerUnderLoad, options: BenchOptions) => Promise<Report>;
