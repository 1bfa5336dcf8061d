/** Implements the `parley doctor` command. */
import { Command } from 'commander';
import { toParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { ServerStatus } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { CheckServicesResponse } from '../proto/gen/parley/admin/v1/troubles_pb.ts';
import type { AdminCalls } from '../services/admin/admin-calls.ts';
import { callServer, printResult, withJson } from './command-support.ts';
import type { JsonOption } from './command-support.ts';
import { assessFaultTolerance } from './fault-tolerance.ts';
import { diagnoseCluster, diagnoseNotRunning, diagnoseBackups, type Finding } from './findings.ts';
import { pluralize, printOutput, printMessage, escapeControls } from './output.ts';

const EXIT_FOUND = 1;

async function fetchBackupFindings(
  admin: AdminCalls,
  { roles }: Plain<ServerStatus>,
): Promise<readonly Finding[]> {
  if (roles.length > 0 && !roles.includes('broker')) return [];
  try {
    return diagnoseBackups(await admin.listBackups({}), Date.now());
  } catch (thrown) {
    const { message, reason } = toParleyError(thrown);
    // Older servers do not support backups.
    if (reason === 'PROTOCOL_UNSUPPORTED') return [];
    return [
      {
        node: 0,
        what: message,
        advice: 'fix the backups: without them, you cannot recover from a disk failure',
      },
    ];
  }
}

async function checkServices(admin: AdminCalls): Promise<Plain<CheckServicesResponse>> {
  try {
    return await admin.checkServices({});
  } catch (thrown) {
    // An older server does not have this method.
    if (toParleyError(thrown).reason === 'PROTOCOL_UNSUPPORTED')
      return { troubles: [], services: [] };
    throw thrown;
  }
}

export function doctorCommand(): Command {
  const command = new Command('doctor').description(
    `check all nodes for common problems and suggest fixes (exit code ${EXIT_FOUND} if any are found)`,
  );
  return withJson(command).action(async (options: JsonOption) => {
    const [status, cluster, own, checked] = await callServer(command, async (admin) => {
      const serverStatus = await admin.getStatus({});
      if (!serverStatus.running) return [serverStatus, { nodes: [], shards: [] }, [], []];
      const [seen, reported, backups] = await Promise.all([
        admin.getCluster({}),
        admin.listTroubles({}),
        fetchBackupFindings(admin, serverStatus),
      ]);
      // Check the services last, so that the time spent loading client libraries does not skew the clock comparison.
      const { troubles, services } = await checkServices(admin);
      return [serverStatus, seen, [...reported.troubles, ...troubles, ...backups], services];
    });
    const tolerance = assessFaultTolerance(cluster);
    const findings = status.running
      ? diagnoseCluster(status, cluster, [...own, ...tolerance.findings])
      : [diagnoseNotRunning(status)];
    if (findings.length > 0) process.exitCode = EXIT_FOUND;
    printResult(options, findings, () => {
      for (const service of checked) printMessage(`Checked ${escapeControls(service)}.`);
      for (const line of tolerance.summary) printMessage(escapeControls(line));
      if (findings.length === 0)
        return printMessage(`No problems found on ${pluralize(cluster.nodes.length, 'node')}.`);
      for (const { node, what, advice } of findings)
        printOutput(
          escapeControls(`${node === 0 ? '' : `node ${node} `}${what}. What to do: ${advice}.`),
        );
    });
  });
}
