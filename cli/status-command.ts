/** Implements the `parley status` command. */
import { Command } from 'commander';
import { formatSize } from './amounts.ts';
import { callCluster } from './awaited-nodes.ts';
import { printResult, withJson, type JsonOption } from './command-support.ts';
import { describeNotRunning } from './findings.ts';
import { formatNodeTable } from './node-commands.ts';
import { formatUtcTime, printMessage, printOutput, formatStorage } from './output.ts';

/** The exit code that service managers expect for "not running" (see the LSB "status" action). */
const EXIT_NOT_RUNNING = 3;
/** The exit code for any state in which /readyz would return 503. */
const EXIT_NOT_READY = 1;

export function statusCommand(): Command {
  const command = new Command('status').description(
    `show server status, start time, addresses, users and nodes (exit code ${EXIT_NOT_READY} if not ready, ${EXIT_NOT_RUNNING} if not running)`,
  );
  return withJson(command).action(async (options: JsonOption) => {
    const status = await callCluster(command, (admin) => admin.getStatus({}));
    if (!status.running) process.exitCode = EXIT_NOT_RUNNING;
    else if (status.notReady.length > 0) process.exitCode = EXIT_NOT_READY;
    printResult(options, status, () => {
      const { users, notReady } = status;
      const why = notReady.join('; ');
      if (!status.running) printOutput(`Parley ${status.version} ${describeNotRunning(status)}.`);
      else {
        printOutput(
          `Parley ${status.version} running since ${formatUtcTime(status.startTimeMs)}, process ${status.processId}`,
        );
        printOutput(`ready         ${notReady.length === 0 ? 'yes' : `no: ${why}`}`);
        if (status.url !== '') {
          const servesUsers = status.webSocketUrl !== '';
          printOutput(`${servesUsers ? 'open  ' : 'health'}        ${status.url}`);
          if (servesUsers) {
            printOutput(`WebSocket     ${status.webSocketUrl}`);
            printOutput(`gRPC          ${status.grpc}`);
          }
        }
        printOutput(
          `users         ${users === undefined ? explainMissingUsers(status.roles) : `${users.total} (${users.disabled} disabled)`}`,
        );
        printOutput(`connections   ${status.connections}`);
      }
      printOutput(`data          ${status.dataDir}`);
      printOutput(
        `disk          ${formatSize(status.diskUsedBytes)} used, ${formatSize(status.diskFreeBytes)} free`,
      );
      if (status.storageUsedBytes !== undefined)
        printOutput(`files         ${formatStorage(status)}`);
      if (status.nodes.length > 0) printOutput(`\n${formatNodeTable(status.nodes)}`);
      if (status.nodes.some(({ state }) => state === undefined))
        printMessage(
          'Some nodes did not respond. Run parley doctor to see whether conversations are affected.',
        );
    });
  });
}

function explainMissingUsers(roles: readonly string[]): string {
  return roles.length > 0 && !roles.includes('gateway')
    ? 'available on gateway nodes only'
    : 'unknown: the accounts database is not responding';
}
