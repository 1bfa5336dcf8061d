/** `parley status`. */
import { Command } from 'commander';
import { ask, tell, withJson } from './asking.ts';
import type { JsonOption } from './asking.ts';
import { nodeTable } from './node-commands.ts';
import { momentOf, out, sizeOf } from './output.ts';

/** The service manager exit code for "not running" (LSB, "status"). */
const EXIT_NOT_RUNNING = 3;
/** Used whenever /readyz returns 503. */
const EXIT_NOT_READY = 1;

export function statusCommand(): Command {
  const command = new Command('status').description(
    `show server status, start time, addresses, users and nodes (exit code ${EXIT_NOT_READY} if not ready, ${EXIT_NOT_RUNNING} if not running)`,
  );
  return withJson(command).action(async (options: JsonOption) => {
    const status = await ask(command, (admin) => admin.getStatus({}));
    if (!status.running) process.exitCode = EXIT_NOT_RUNNING;
    else if (status.notReady.length > 0) process.exitCode = EXIT_NOT_READY;
    tell(options, status, () => {
      const { users, notReady } = status;
      const why = notReady.join('; ');
      if (!status.running) out(`Parley ${status.version} is not running: ${why}`);
      else {
        out(
          `Parley ${status.version} running since ${momentOf(status.startTimeMs)}, process ${status.processId}`,
        );
        out(`ready         ${notReady.length === 0 ? 'yes' : `no: ${why}`}`);
        if (status.url !== '') {
          const servesPeople = status.webSocketUrl !== '';
          out(`${servesPeople ? 'open  ' : 'health'}        ${status.url}`);
          if (servesPeople) {
            out(`WebSocket     ${status.webSocketUrl}`);
            out(`gRPC          ${status.grpc}`);
          }
        }
        out(
          `users         ${users === undefined ? whyNoUsers(status.roles) : `${users.total} (${users.disabled} disabled)`}`,
        );
        out(`connections   ${status.connections}`);
      }
      out(`data          ${status.dataDir}`);
      out(
        `disk          ${sizeOf(status.diskUsedBytes)} used, ${sizeOf(status.diskFreeBytes)} free`,
      );
      if (status.nodes.length > 0) out(`\n${nodeTable(status.nodes)}`);
    });
  });
}

function whyNoUsers(roles: readonly string[]): string {
  return roles.length > 0 && !roles.includes('gateway')
    ? 'available on gateway nodes only'
    : 'unknown: the accounts database is not responding';
}
