/** Implements the `parley doctor` command. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { HealthReport } from '../proto/gen/parley/admin/v1/troubles_pb.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { callCluster, UnresponsiveNodeError } from './awaited-nodes.ts';
import { checkAllFiles } from './check-all-files.ts';
import { printResult, withJson, type JsonOption } from './command-support.ts';
import { diagnoseNotRunning, formatProblem, listFindings, type Finding } from './findings.ts';
import { pluralize, printOutput, printMessage, escapeControls, formatTable } from './output.ts';

type Report = Plain<HealthReport>;

interface DoctorOptions extends JsonOption {
  readonly allFiles?: boolean;
}

const EXIT_FOUND = 1;

export function doctorCommand(): Command {
  const command = new Command('doctor')
    .description(
      `check the nodes, replicas, backups, files and background work, and suggest fixes (exit code ${EXIT_FOUND} if a check fails or cannot run)`,
    )
    .option('--all-files', 'check every recorded file instead of a sample');
  return withJson(command).action(async (options: DoctorOptions) => {
    const result = await callCluster<Report | Finding>(command, async (admin, isRunning) =>
      isRunning ? fetchReport(admin, options) : diagnoseNotRunning(await admin.getStatus({})),
    ).catch((thrown: unknown) => {
      if (thrown instanceof UnresponsiveNodeError) return thrown.finding;
      throw thrown;
    });
    const findings = 'checks' in result ? listFindings(result.checks) : [result];
    if (findings.length > 0) process.exitCode = EXIT_FOUND;
    printResult(options, findings, () => {
      if ('checks' in result) printChecks(result, findings.length === 0);
      for (const finding of findings)
        printOutput(escapeControls(`${formatProblem(finding)}. What to do: ${finding.advice}.`));
    });
  });
}

async function fetchReport(admin: AdminCalls, { allFiles }: DoctorOptions): Promise<Report> {
  const report = await admin.checkHealth({});
  if (allFiles !== true) return report;
  const checks = report.checks.map(async (check) =>
    check.name === 'files' ? checkAllFiles(admin, check) : check,
  );
  return { ...report, checks: await Promise.all(checks) };
}

function printChecks({ checks, services, nodes }: Report, isHealthy: boolean): void {
  const rows = checks.map(({ name, status, summary }) => [name, status, summary]);
  printMessage(`${formatTable(['CHECK', 'STATUS', 'DETAILS'], rows)}\n`);
  for (const service of services) printMessage(`Checked ${escapeControls(service)}.`);
  // The notes of the other checks are informational.
  const warnings = checks.find(({ name }) => name === 'system')?.notes ?? [];
  const notes = checks.flatMap((check) => (check.name === 'system' ? [] : check.notes));
  for (const note of notes) printMessage(escapeControls(note));
  if (warnings.length > 0) printMessage('\nWarnings:');
  for (const warning of warnings) printMessage(escapeControls(warning));
  if (!isHealthy) return;
  const { length } = warnings;
  const caveat = length === 0 ? '' : `, but review the ${pluralize(length, 'warning')} above`;
  printMessage(`No problems found on ${pluralize(nodes, 'node')}${caveat}.`);
}
