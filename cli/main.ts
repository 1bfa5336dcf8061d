/**
 * The operator CLI, for example `parley user reset-password ana`. In a clone, run it with `npm run parley -- …`. An
 * installed package runs it through parley.cjs. It works with or without a running server. Exit codes: 0 success, 1
 * rejected or failed, 2 usage error, 3 `status` of a server that is not running. `start` uses the server's own exit
 * codes.
 */
import { Command, CommanderError } from 'commander';
import { ParleyError, toParleyError } from '../core/errors.ts';
import { programVersion } from '../server/version.ts';
import { auditCommand } from './audit-commands.ts';
import { backupCommand, restoreCommand } from './backup-commands.ts';
import { botCommand } from './bot-commands.ts';
import { caCommand } from './ca-commands.ts';
import { capacityCommand } from './capacity-command.ts';
import { doctorCommand } from './doctor-command.ts';
import { exportCommand } from './export-command.ts';
import { importCommand } from './import-command.ts';
import { groupCommand } from './group-commands.ts';
import { inviteCommand } from './invite-commands.ts';
import { reportCommand } from './report-commands.ts';
import { joinCommand } from './join-command.ts';
import { keyCommand } from './key-command.ts';
import { nodeCommand } from './node-commands.ts';
import { say } from './output.ts';
import { searchCommand } from './search-commands.ts';
import { conversationCommand, holdCommand } from './privacy-commands.ts';
import { projectionsCommand } from './projections-commands.ts';
import { pushCommand } from './push-commands.ts';
import { recoverCommand } from './recover-command.ts';
import { sessionCommand } from './session-commands.ts';
import { settingsCommand } from './settings-commands.ts';
import { logCommand } from './log-commands.ts';
import { shardCommand } from './shard-commands.ts';
import { statusCommand } from './status-command.ts';
import { tokenCommand } from './token-commands.ts';
import { traceCommand } from './trace-command.ts';
import { userCommand } from './user-commands.ts';
import { webhookCommand } from './webhook-commands.ts';

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;

type Run = (name: string, flags: readonly string[]) => Promise<void>;

/** Creates a command that accepts every setting as a flag and lists them in its own help. */
function runningCommand(name: string, description: string, load: () => Promise<Run>): Command {
  const command = new Command(name)
    .description(`${description}; "${name} --help" lists all settings`)
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments();
  return command.action(async () => {
    const { dataDir }: { dataDir?: string } = command.optsWithGlobals();
    const named = dataDir === undefined ? [] : ['--data-dir', dataDir];
    const run = await load();
    await run(`parley ${name}`, [...named, ...command.args]);
  });
}

function startCommand(): Command {
  return runningCommand('start', 'run the server in this process', async () => {
    const { runServer } = await import('../server/run.ts');
    return runServer;
  });
}

function clusterCommand(): Command {
  return runningCommand(
    'cluster',
    'run a three-node cluster on this machine, or a larger one with --nodes 5',
    async () => {
      const { runCluster } = await import('../server/local-cluster/local-cluster.ts');
      return runCluster;
    },
  );
}

/** Lets the command finish normally if the reader closes the pipe, as in `parley user list | head`. */
function allowClosedOutput(): void {
  const onError = (error: NodeJS.ErrnoException): void => {
    if (error.code !== 'EPIPE') throw error;
  };
  process.stdout.on('error', onError);
  process.stderr.on('error', onError);
}

async function main(): Promise<void> {
  allowClosedOutput();
  const program = new Command('parley')
    .description('Run and operate a Parley server.')
    .version(programVersion(), '--version')
    .option('--data-dir <path>', 'data directory of the server (PARLEY_DATA_DIR)');
  const commands = [
    startCommand(),
    clusterCommand(),
    statusCommand(),
    doctorCommand(),
    capacityCommand(),
    nodeCommand(),
    joinCommand(),
    shardCommand(),
    logCommand(),
    settingsCommand(),
    backupCommand(),
    restoreCommand(),
    recoverCommand(),
    keyCommand(),
    caCommand(),
    userCommand(),
    sessionCommand(),
    inviteCommand(),
    groupCommand(),
    reportCommand(),
    auditCommand(),
    conversationCommand(),
    holdCommand(),
    tokenCommand(),
    botCommand(),
    projectionsCommand(),
    searchCommand(),
    pushCommand(),
    traceCommand(),
    webhookCommand(),
    importCommand(),
    exportCommand(),
  ];
  for (const command of commands) program.addCommand(command);
  for (const command of [program, ...commands, ...commands.flatMap((each) => each.commands)])
    command.exitOverride().configureOutput({ outputError: (text, write) => write(hinted(text)) });
  for (const leaf of commands.flatMap((each) => each.commands)) leaf.showHelpAfterError();
  try {
    await program.parseAsync();
  } catch (thrown) {
    process.exitCode = exitCodeOf(thrown);
  }
}

/** An extra argument is usually the second half of an unquoted value. */
function hinted(complaint: string): string {
  if (!complaint.startsWith('error: too many arguments')) return complaint;
  return `${complaint}Quote values that contain spaces, such as "2 million" or "Ana Pike".\n`;
}

function exitCodeOf(thrown: unknown): number {
  // Commander has already printed the error or the requested help.
  if (thrown instanceof CommanderError) return thrown.exitCode === 0 ? 0 : EXIT_USAGE;
  const error = toParleyError(thrown);
  say(`parley: ${error.message} (${error.reason})`);
  if (!(thrown instanceof ParleyError) && thrown instanceof Error) say(String(thrown.stack));
  return EXIT_FAILED;
}

await main();
