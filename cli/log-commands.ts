/** `parley log …`: manages where the shards' logs are stored. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { ParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { Logs, NodeLogs } from '../proto/gen/parley/admin/v1/logs_pb.ts';
import type { AdminCalls } from '../services/admin/admin-calls.ts';
import { cleartextWarning } from '../server/config/cleartext-warnings.ts';
import { ask, settingsOf, tell, withJson, type JsonOption } from './asking.ts';
import { out, say, table } from './output.ts';

const OWN = 'own';
/** Selects the URL from the settings, which keeps the password out of the process list. */
const SETTING = 'setting';
/** Keep waiting for snapshots as long as at least one completes within each period of this length. */
const SNAPSHOT_MS = 600_000;
const LOOK_MS = 500;

export function logCommand(): Command {
  return new Command('log')
    .description('manage where shard logs are stored: on the nodes or in a log engine')
    .addCommand(status())
    .addCommand(move());
}

function status(): Command {
  const command = new Command('status').description('show where each node stores its logs');
  return withJson(command).action(async (options: JsonOption) => {
    const logs = await ask(command, (admin) => admin.getLogs({}));
    tell(options, logs, () => {
      const rows = logs.nodes.map((one) => [
        `${one.node}`,
        `${one.ledOnOwn.length}`,
        `${one.ledOnEngine.length}`,
        engineInWords(one),
      ]);
      out(table(['NODE', 'LED ON LOCAL LOGS', 'LED ON ENGINE', 'ENGINE'], rows));
      sayPromise(logs);
    });
  });
}

function move(): Command {
  const command = new Command('move')
    .description('move the logs of a running cluster to or from a log engine; sends pause briefly')
    .requiredOption(
      '--to <url>',
      `log engine URL, "${SETTING}" to use PARLEY_LOG_URL, or "${OWN}" to store the logs on the nodes`,
    );
  return withJson(command).action(async (options: JsonOption & { readonly to: string }) => {
    const given = options.to.trim();
    const to = given === SETTING ? settingsOf(command).logUrl.reveal() : given;
    if (to === '' && given === SETTING)
      throw new ParleyError('BAD_FIELD', 'PARLEY_LOG_URL is not set for this command');
    if (to === '') throw new ParleyError('BAD_FIELD', `--to is empty: specify a URL or ${OWN}`);
    const url = to.toLowerCase() === OWN ? '' : to;
    const warning = await cleartextWarning(url, 'the --to address');
    if (warning !== undefined) say(`Warning: ${warning}`);
    const logs = await ask(command, async (admin) =>
      withSnapshots(admin, await admin.moveLogs({ url })),
    );
    tell(options, logs, () => sayMoved(logs, url === ''));
  });
}

/** Messages from before the move are not in the engine, so the nodes' disks are still needed until the snapshot is taken. */
async function withSnapshots(admin: AdminCalls, moved: Plain<Logs>): Promise<Plain<Logs>> {
  const engine = new Set(moved.nodes.flatMap(({ ledOnEngine }) => ledOnEngine));
  let untilMs = performance.now() + SNAPSHOT_MS;
  for (let logs = moved; ; logs = await admin.getLogs({})) {
    for (const { ledOnEngine, withoutSnapshot } of logs.nodes)
      for (const shard of ledOnEngine)
        if (!withoutSnapshot.includes(shard) && engine.delete(shard))
          untilMs = performance.now() + SNAPSHOT_MS;
    if (engine.size === 0) return logs;
    if (performance.now() > untilMs)
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `the logs are on the engine, but ${engine.size} shards have no snapshot yet: keep the nodes' disks, and check their logs for the cause`,
      );
    await sleep(LOOK_MS);
  }
}

function sayMoved(logs: Plain<Logs>, isBack: boolean): void {
  const { shards, nodes } = logs;
  if (isBack) say(`The logs of all ${shards} shards are stored on the nodes.`);
  else {
    const engine = nodes.find((one) => one.engine !== '')?.engine;
    say(`The logs of all ${shards} shards are on ${engine}, and their snapshots are complete.`);
    sayPromise(logs);
  }
  for (const { node, unreachable, hasSetting } of nodes) {
    if (unreachable !== '') say(`Node ${node} is unavailable. It will switch when it is back.`);
    else if (isBack && hasSetting) say(`Remove PARLEY_LOG_URL from the settings of node ${node}.`);
  }
  if (!isBack && nodes.some(({ hasSetting }) => !hasSetting))
    say(
      'Also set PARLEY_LOG_URL to this address, so that a node that loses its disk can find the engine.',
    );
}

function sayPromise({ nodes }: Plain<Logs>): void {
  const known = nodes.find(({ acknowledges }) => acknowledges !== '');
  if (known === undefined) return;
  say(`Durability: acknowledged writes are ${known.acknowledges}.`);
  for (const warning of known.warnings) say(`Warning: ${warning}`);
}

function engineInWords({ unreachable, engine, trouble }: Plain<NodeLogs>): string {
  if (unreachable !== '') return `unreachable: ${unreachable}`;
  return trouble === '' ? engine || 'none' : `${engine} is unavailable: ${trouble}`;
}
