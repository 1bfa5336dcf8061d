/** `parley doctor`. */
import { Command } from 'commander';
import { toParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { ServerStatus } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { AdminCalls } from '../services/admin/admin-calls.ts';
import { ask, tell, withJson } from './asking.ts';
import type { JsonOption } from './asking.ts';
import { findingsOf, notRunning, ofBackups, type Finding } from './findings.ts';
import { counted, out, say, shown } from './output.ts';

const EXIT_FOUND = 1;

async function backupFindings(
  admin: AdminCalls,
  { roles }: Plain<ServerStatus>,
): Promise<readonly Finding[]> {
  if (roles.length > 0 && !roles.includes('broker')) return [];
  try {
    return ofBackups(await admin.listBackups({}), Date.now());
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

async function serviceFindings(admin: AdminCalls): Promise<readonly Finding[]> {
  try {
    return (await admin.checkServices({})).troubles;
  } catch (thrown) {
    // An older server does not have this method.
    if (toParleyError(thrown).reason === 'PROTOCOL_UNSUPPORTED') return [];
    throw thrown;
  }
}

export function doctorCommand(): Command {
  const command = new Command('doctor').description(
    `check all nodes for common problems and suggest fixes (exit code ${EXIT_FOUND} if any are found)`,
  );
  return withJson(command).action(async (options: JsonOption) => {
    const [status, cluster, own] = await ask(command, async (admin) => {
      const asked = await admin.getStatus({});
      if (!asked.running) return [asked, { nodes: [], shards: [] }, []];
      const [seen, told, backups] = await Promise.all([
        admin.getCluster({}),
        admin.listTroubles({}),
        backupFindings(admin, asked),
      ]);
      // Run this afterward, so that loading client libraries does not distort the clock comparison.
      const services = await serviceFindings(admin);
      return [asked, seen, [...told.troubles, ...services, ...backups]];
    });
    const findings = status.running
      ? [...findingsOf(status, cluster), ...own]
      : [notRunning(status)];
    if (findings.length > 0) process.exitCode = EXIT_FOUND;
    tell(options, findings, () => {
      if (findings.length === 0)
        return say(`No problems found on ${counted(cluster.nodes.length, 'node')}.`);
      for (const { node, what, advice } of findings)
        out(shown(`${node === 0 ? '' : `node ${node} `}${what}. What to do: ${advice}.`));
    });
  });
}
