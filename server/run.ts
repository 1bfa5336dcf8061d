/**
 * Runs a server process (`npm start`, `parley start`) or the nodes on one machine (`parley cluster`). Reads the
 * configuration, starts the service, prints one ready line, and shuts down cleanly on SIGTERM and SIGINT. If startup
 * fails, prints the cause and the fix on one line.
 */
import { flushCompileCache } from 'node:module';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError } from '../core/errors.ts';
import { InvariantViolation } from '../core/invariant.ts';
import type { Logger } from '../core/monitoring/observe.ts';
import { getGrpcWarnings } from '../platform/config/grpc-warnings.ts';
import { createConfigCommand, hasRole, loadConfig } from '../platform/config/config.ts';
import { divideMemory, getMemoryWarnings } from '../platform/config/memory-budget.ts';
import { readNodeShare } from '../platform/config/node-share.ts';
import type { NodeOptions } from './node.ts';
import { clearMainHeapFlag, limitHeapGrowth, watchHeaps } from './threads/heap-flags.ts';
import { createLogger } from './monitoring/log.ts';
import { readSettingsFile } from '../platform/config/settings-file.ts';
import { validateVolumes } from '../platform/config/volumes.ts';
import { applyProxySettings, getProxyWarnings } from '../platform/config/proxy-settings.ts';
import { readMachineResources } from '../platform/system/machine-resources.ts';
import { getPoolSizes } from '../platform/system/pool-sizes.ts';
import { readSecretFile } from '../platform/system/file-text.ts';
import { areDrivesIdle } from '../platform/system/drives.ts';
import { limitServerDrives } from './drive-limits.ts';

/** The service that the process runs. */
export interface Service {
  /** Resolves with the ready line. */
  start(): Promise<string>;
  /** Called after `start`. Returns '' if the server needs no setup. */
  getSetupLink?(): Promise<string>;
  /** Can also be called after a failed start or while the service is starting. */
  stop(): Promise<void>;
}

export interface ServiceOptions extends NodeOptions {
  /** Prints a line to the operator's terminal. */
  readonly print: (line: string) => void;
}

export interface RunOptions {
  /** The command name as users type it. */
  readonly name: string;
  /** The flags that follow the command. */
  readonly flags: readonly string[];
  /** Overrides of the default settings for this command. */
  readonly defaults?: Readonly<Record<string, string>>;
  /** Extra shutdown time on top of PARLEY_DRAIN_DEADLINE_MS, which child processes use for their own shutdown. */
  readonly moreStopMs?: number;
  /** Receives the setup link, or '', instead of the terminal. */
  readonly onSetupLink?: ((link: string) => void) | undefined;
  readonly open: (options: ServiceOptions) => Service | Promise<Service>;
}

const EXIT_BAD_CONFIG = 78;
const EXIT_NO_START = 1;
/** EX_TEMPFAIL from sysexits.h. */
const EXIT_NO_START_YET = 75;
const EXIT_FAULT = 70;
const DRIVES_WAIT_MS = 2_000;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function printError(text: string): void {
  process.stderr.write(`${text}\n`);
}

function printNewKeyFile(path: string): void {
  printError(
    `Created a new key file: ${path}\nAll data is encrypted with it. Save a copy in a safe place: the data cannot be read without it.`,
  );
}

/** The link goes to standard error, because programs parse standard output. */
function printSetupLink(link: string): void {
  if (link !== '')
    printError(
      `To create the admin account, open this setup link. It works once, within 24 hours:\n${link}`,
    );
}

function printStartFailure(error: unknown): void {
  printError(
    `Parley could not start: ${error instanceof ParleyError ? error.message : String(error)}`,
  );
}

function exitProcess(code: number): never {
  // A normal exit would wait forever for a call to a hung drive.
  if (!areDrivesIdle()) killProcess();
  process.exit(code);
}

/**
 * Kills the process immediately. A normal exit would run native cleanup code while native threads are still running,
 * and would wait for a thread that is blocked on disk I/O.
 */
function killProcess(): void {
  process.kill(process.pid, 'SIGKILL');
  // Reached only by PID 1 in a container, which cannot kill itself with a signal.
  process.abort();
}

/** `flags` are the settings that follow the command `name`. This function exits the process. */
export function runServer(
  name: string,
  flags: readonly string[],
  onSetupLink?: RunOptions['onSetupLink'],
): Promise<void> {
  // Each role imports its own code, so that an edge does not load the modules of a node.
  const open = (options: ServiceOptions): Promise<Service> =>
    hasRole(options.config, 'edge') ? createEdgeService(options) : createNodeService(options);
  return runService({ name, flags, open, onSetupLink });
}

async function createEdgeService(options: ServiceOptions): Promise<Service> {
  const { EdgeServer } = await import('./edge/edge-server.ts');
  const edge = new EdgeServer(options);
  return {
    start: async () => {
      watchHeaps(options.config, options.log);
      const url = await edge.start();
      flushCompileCache();
      limitHeapGrowth(divideMemory(options.config).heapGrowthPercent);
      const { edgeUpstreams, publicUrl } = options.config;
      return `Parley is ready: open ${url}  (edge for ${edgeUpstreams.join(', ')})${formatPublicUrlLine(publicUrl)}`;
    },
    stop: () => edge.stop(),
  };
}

async function createNodeService(options: ServiceOptions): Promise<Service> {
  const { ParleyNode } = await import('./node.ts');
  limitServerDrives(options.config);
  const node = new ParleyNode(options);
  let setupLink = '';
  return {
    start: async () => {
      clearMainHeapFlag();
      watchHeaps(options.config, options.log);
      const { url, webSocketUrl, grpc } = await node.start();
      // Node saves the compile cache at exit, which a killed server never reaches.
      flushCompileCache();
      limitHeapGrowth(divideMemory(options.config).heapGrowthPercent);
      const { host, dataDir, publicUrl } = options.config;
      const code = await node.createSetupCode();
      if (code !== '') setupLink = new URL(`/setup#${code}`, publicUrl || url).href;
      if (webSocketUrl === '')
        return `Parley is ready: open ${url}/readyz  (holds conversations and serves no people; data ${dataDir})`;
      return `Parley is ready: open ${url}  (WebSocket ${webSocketUrl}, gRPC ${grpc}, data ${dataDir})${formatPublicUrlLine(publicUrl)}${formatLanHint(host, url)}`;
    },
    getSetupLink: () => Promise.resolve(setupLink),
    stop: async () => {
      await node.stop();
      for (let ms = 0; ms < DRIVES_WAIT_MS && !areDrivesIdle(); ms += 10) await sleep(10);
    },
  };
}

/**
 * Returns a line with the public URL, or '' if none is configured. It is printed separately below the ready line,
 * because the ready line lists the listen addresses and is parsed by programs.
 */
export function formatPublicUrlLine(publicUrl: string): string {
  return publicUrl === '' ? '' : `\nPeople open ${publicUrl}  (PARLEY_PUBLIC_URL)`;
}

/**
 * Describes how other devices can reach a server that listens on all addresses. Returns '' if the server listens on a
 * specific address or there is no network.
 */
function formatLanHint(host: string, url: string): string {
  if (host !== '0.0.0.0' && host !== '::') return '';
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const outer = all.find(({ family, internal }) => family === 'IPv4' && !internal);
  if (outer === undefined) return '';
  const { protocol, port } = new URL(url);
  const address = port === '' ? outer.address : `${outer.address}:${port}`;
  return `\nOther devices in this network open ${protocol}//${address}`;
}

/** This function exits the process. */
export async function runService(options: RunOptions): Promise<void> {
  if (options.flags.includes('--help') || options.flags.includes('-h')) {
    print(createConfigCommand(options.name).helpInformation());
    return;
  }
  const { config, origins, warnings } = readConfig(options);
  const log = createLogger(config.logLevel, 'main');
  applyProxySettings(config);
  for (const warning of [...warnings, ...getProxyWarnings(config, process.env)]) log.warn(warning);
  const availableBytes = readMachineResources().memoryBytes;
  for (const warning of getMemoryWarnings(config.memoryBytes, availableBytes)) log.warn(warning);
  process.on('uncaughtException', (error) => {
    const rule = error instanceof InvariantViolation ? error.rule : undefined;
    log.error('unexpected error; exiting', { cause: error.stack ?? String(error), rule });
    exitProcess(EXIT_FAULT);
  });
  const service = await options.open({
    config,
    origins,
    log,
    print,
    onNewKeyFile: printNewKeyFile,
    onFatal: (code) => {
      log.error('a component failed permanently; exiting', { code });
      killProcess();
    },
  });
  const stopMs = config.drainDeadlineMs + (options.moreStopMs ?? 0);
  const stopping = stopOnSignals(service, stopMs, log);
  try {
    const ready = await service.start();
    if (stopping.aborted) return;
    for (const warning of getGrpcWarnings(config)) log.warn(warning);
    print(ready);
    (options.onSetupLink ?? printSetupLink)((await service.getSetupLink?.()) ?? '');
  } catch (error) {
    if (stopping.aborted) return;
    printStartFailure(error);
    if (!(error instanceof ParleyError))
      log.error('unexpected error during startup', {
        cause: error instanceof Error ? (error.stack ?? error.message) : String(error),
      });
    await service.stop().catch(() => undefined);
    const mayPass = error instanceof ParleyError && (error.retryAfterMs ?? 0) > 0;
    exitProcess(mayPass ? EXIT_NO_START_YET : EXIT_NO_START);
  }
}

/**
 * Installs signal handlers that stop the service and exit the process. The returned AbortSignal is aborted when a
 * signal arrives.
 */
function stopOnSignals(service: Service, stopMs: number, log: Logger): AbortSignal {
  const stopping = new AbortController();
  const stop = (signal: string): void => {
    // Under npm, Ctrl-C arrives twice: once from the terminal and once from npm.
    if (stopping.signal.aborted) return;
    stopping.abort();
    log.info('stopping', { signal });
    setTimeout(() => {
      log.error('shutdown timed out; exiting anyway');
      killProcess();
    }, stopMs).unref();
    service.stop().then(
      () => {
        log.info('shutdown complete');
        exitProcess(0);
      },
      (error: unknown) => {
        log.error('shutdown failed', { cause: String(error) });
        exitProcess(EXIT_FAULT);
      },
    );
  };
  process.on('SIGTERM', () => stop('SIGTERM'));
  process.on('SIGINT', () => stop('SIGINT'));
  return stopping.signal;
}

function readConfig({ flags, defaults }: RunOptions): ReturnType<typeof loadConfig> {
  try {
    const loaded = loadConfig({
      flags,
      env: { ...defaults, ...process.env },
      workingDir: process.cwd(),
      readText: readSecretFile,
      readSettingsFile,
      validatePaths: validateVolumes,
    });
    if (loaded.origins.memoryBytes !== 'default') return loaded;
    const memoryBytes = getPoolSizes(readNodeShare(loaded.config)).memoryBudgetBytes;
    return { ...loaded, config: Object.freeze({ ...loaded.config, memoryBytes }) };
  } catch (error) {
    printStartFailure(error);
    exitProcess(EXIT_BAD_CONFIG);
  }
}
