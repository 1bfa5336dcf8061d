/** A generator process of `sustained`. It runs the commands of generators.ts, and exits with its parent. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type * as Attempt from '../../../clients/sdk/dist/clients/sdk/src/connection/attempt.js';
import type * as Connection from '../../../clients/sdk/dist/clients/sdk/src/connection/connection.js';
import type * as Machine from '../../../clients/sdk/dist/clients/sdk/src/connection/connection-machine.js';
import { toErrorMessage } from '../../../core/errors.ts';
import { CentrifugoDevice } from './centrifugo-device.ts';
import { Device } from './device.ts';
import type { Observations } from './observations.ts';
import { Workload, type CreateDevice, type Load, type Slice } from './workload.ts';

const PAUSE_RESOLUTION_MS = 10;
/** By default, the SDK tries WebSocket and long polling. */
const SDK_TRANSPORTS = 2;

const pauses = monitorEventLoopDelay({ resolution: PAUSE_RESOLUTION_MS });
let workload: Workload;

const COMMANDS = {
  /** `folderUrl` is the SDK's connection folder in the checkout under test. */
  prepare: async (slice: Slice, folderUrl: string, centrifugoKey: string | null): Promise<void> => {
    const createDevice: CreateDevice =
      centrifugoKey === null
        ? await loadSdk(folderUrl)
        : (options) => new CentrifugoDevice(options, centrifugoKey);
    workload = new Workload(slice, createDevice);
    pauses.enable();
  },
  connect: (count: number, atOnce: number): Promise<void> => workload.connect(count, atOnce),
  start: (load: Load): void => workload.start(load),
  finish: (): Promise<number> => workload.finish(),
  expireTokens: (share: number): void => workload.expireTokens(share),
  observe: (): Observations => {
    const pauseMs = Math.max(0, Math.round(pauses.max / 1e6 - PAUSE_RESOLUTION_MS));
    pauses.reset();
    return { ...workload.observe(), pauseMs };
  },
};

export type Commands = typeof COMMANDS;

export interface Request {
  readonly id: number;
  readonly name: keyof Commands;
  readonly args: readonly unknown[];
}

export interface Response {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

async function loadSdk(folderUrl: string): Promise<CreateDevice> {
  const { ConnectionMachine } = (await import(
    `${folderUrl}/connection-machine.ts`
  )) as typeof Machine;
  const { getAttemptTimeoutMs } = (await import(`${folderUrl}/attempt.ts`)) as typeof Attempt;
  const timeoutMs = getAttemptTimeoutMs(SDK_TRANSPORTS);
  const { LIVE_REFRESH: liveRefresh } = (await import(
    `${folderUrl}/connection.ts`
  )) as typeof Connection;
  return (options) =>
    new Device({ ...options, machine: new ConnectionMachine(timeoutMs), liveRefresh });
}

async function respond({ id, name, args }: Request): Promise<Response> {
  try {
    return { id, result: await Reflect.apply(COMMANDS[name], undefined, args) };
  } catch (error) {
    return { id, error: toErrorMessage(error) };
  }
}

process.on('message', (request: Request) => {
  void respond(request).then((response) => process.send?.(response));
});
process.on('disconnect', () => process.exit());
