/** Version-independent server operations and checks for the upgrade tests. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { call } from '../harness/users/accounts.ts';
import { LOAD_SETTINGS } from '../harness/settings.ts';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkHistory } from '../checker/chat-checker.ts';
import { NEMESIS_ENV, assertGuarantees, type Load } from '../system/crashes/nemesis-run.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import type { Version } from './versions.ts';

export const HOLD = { PARLEY_UPGRADE: 'hold' } as const;
/** The interval between sends for each device in the load generator. */
export const SEND_INTERVAL_MS = 150;
export const WAIT_MS = 120_000;

const COMPAT_SCRIPT = fileURLToPath(new URL('../compat/world.mjs', import.meta.url));
const COMMITS_A_STEP = 40;
const run = promisify(execFile);

/** Disables the limits meant for human users, and flushes often enough that each version reads state written by the other. */
export function buildSettings(): Readonly<Record<string, string>> {
  const { PARLEY_HTTP_PORT: _, ...others } = LOAD_SETTINGS;
  return {
    ...others,
    ...NEMESIS_ENV,
    PARLEY_LOG_LEVEL: 'info',
    // Every shutdown must succeed, even when the nodes and the load generator saturate the machine.
    PARLEY_DRAIN_DEADLINE_MS: '30000',
  };
}

export function startVersion(
  server: ServerUnderTest,
  version: Version,
  more: Readonly<Record<string, string>> = {},
): Promise<void> {
  server.command = version;
  return server.start(more, WAIT_MS);
}

/**
 * Asserts that the given version refuses to start on the stopped server's data, prints a message matching `words`, and
 * leaves the store unchanged.
 */
export async function assertStartFails(
  server: ServerUnderTest,
  version: Version,
  words: RegExp,
  more: Readonly<Record<string, string>> = {},
): Promise<void> {
  const before = computeStoreDigest(server);
  await assert.rejects(startVersion(server, version, more), /exited with code 1 /);
  await waitFor(() => words.test(server.log), `${String(words)} in ${server.log}`, {
    timeoutMs: WAIT_MS,
  });
  assert.equal(computeStoreDigest(server), before);
}

function computeStoreDigest({ dataDir }: ServerUnderTest): string {
  const entries = readdirSync(join(dataDir, 'store-0'), { recursive: true, withFileTypes: true });
  const files = entries.filter((one) => one.isFile()).map((one) => join(one.parentPath, one.name));
  const digest = createHash('sha256');
  for (const file of files.toSorted()) digest.update(file).update(readFileSync(file));
  return digest.digest('hex');
}

/** Waits until the load generator has committed more messages. */
export async function waitForProgress({ events }: Load): Promise<void> {
  const seen = events.length;
  const commits = (): number => events.slice(seen).filter(({ is }) => is === 'committed').length;
  await waitFor(() => commits() >= COMMITS_A_STEP, 'sends to be answered', { timeoutMs: WAIT_MS });
}

/** Stops the load generator and runs the checker on its full history. */
export async function verifyLoad(load: Load, mayLosePushes = false): Promise<void> {
  const unanswered = await load.stop();
  const verdict = checkHistory({
    events: load.events,
    finals: await load.readAll(),
    mayLosePushes,
  });
  assertGuarantees({
    ...verdict,
    faults: 0,
    reconnects: load.countReconnects(),
    unanswered,
    broken: load.broken,
  });
  assert.equal(verdict.counts.refused, 0);
}

/** A data set of users, chats, edits, deletions, roles and markers. `fill` creates it, and `check` signs in and verifies it. */
export async function runDataset(
  action: 'fill' | 'check',
  url: string,
  folder: string,
): Promise<void> {
  const args = [COMPAT_SCRIPT, action, url, join(folder, 'expected.json')];
  const { stdout } = await run(process.execPath, args);
  assert.match(stdout, action === 'fill' ? /^filled/ : /^everything that was stored is there/);
}

export async function fetchFeatureLevel(url: string): Promise<unknown> {
  return (await call(url, 'GET', '/v1/meta')).body['featureLevel'];
}

export async function waitForNewestLevel(url: string): Promise<void> {
  const isNewest = async (): Promise<boolean> =>
    (await fetchFeatureLevel(url)) === FEATURE_LEVEL_MAX;
  await waitFor(isNewest, `feature level ${FEATURE_LEVEL_MAX}`, { timeoutMs: WAIT_MS });
}
