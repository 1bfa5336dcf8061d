/** Defines the `parley` program and its commands. docs/reference/cli.md is generated from it. */
import { Command } from 'commander';
import { readProgramVersion } from '../platform/system/version.ts';
import { acceptLossCommand } from './accept-loss-command.ts';
import { appCommand } from './app-commands.ts';
import { auditCommand } from './audit-commands.ts';
import { backupCommand } from './backup-commands.ts';
import { botCommand } from './bot-commands.ts';
import { caCommand } from './ca-commands.ts';
import { capacityCommand } from './capacity-command.ts';
import { doctorCommand } from './doctor-command.ts';
import { exportCommand } from './export-command.ts';
import { importCommand } from './import-command.ts';
import { userGroupCommand } from './user-group-commands.ts';
import { groupCommand } from './group-commands.ts';
import { quarantineCommand } from './quarantine-commands.ts';
import { signupCommand } from './signup-commands.ts';
import { inviteCommand } from './invite-commands.ts';
import { reportCommand } from './report-commands.ts';
import { restoreCommand } from './restore-command.ts';
import { joinBeforeStart, joinCommand } from './join-command.ts';
import { keyCommand } from './key-command.ts';
import { adoptCommand, migrateCommand } from './migrate-command.ts';
import { nodeCommand } from './node-commands.ts';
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
import { consumerCommand } from './consumer-commands.ts';
import { webhookCommand } from './webhook-commands.ts';

type Run = (name: string, flags: readonly string[]) => Promise<void>;

/** Creates a command that accepts every setting as a flag and lists them in its own help. */
function createRunCommand(name: string, description: string, load: () => Promise<Run>): Command {
  const command = new Command(name)
    .description(`${description}; "${name} --help" lists all settings`)
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments();
  return command.action(async () => {
    const { dataDir, join }: { dataDir?: string; join?: string } = command.optsWithGlobals();
    const flags = [...(dataDir === undefined ? [] : ['--data-dir', dataDir]), ...command.args];
    if (join !== undefined) await joinBeforeStart(join, flags);
    const run = await load();
    await run(`parley ${name}`, flags);
  });
}

function startCommand(): Command {
  return createRunCommand('start', 'run the server in this process', async () => {
    const { runServer } = await import('../server/run.ts');
    return runServer;
  }).option('--join <code>', 'first join a cluster, using a code from "parley node add"');
}

function clusterCommand(): Command {
  return createRunCommand(
    'cluster',
    'run a three-node cluster on this machine, or a larger one with --nodes 5; --regions 3 --round-trip 80 simulates regions 80 ms apart',
    async () => {
      const { runCluster } = await import('../server/local-cluster.ts');
      return runCluster;
    },
  );
}

export function createProgram(): Command {
  const program = new Command('parley')
    .description('Run and operate a Parley server.')
    .version(readProgramVersion(), '--version')
    .option('--data-dir <path>', 'data directory of the server (PARLEY_DATA_DIR)');
  const commands = [
    startCommand(),
    clusterCommand(),
    statusCommand(),
    doctorCommand(),
    capacityCommand(),
    nodeCommand(),
    joinCommand(),
    migrateCommand(),
    adoptCommand(),
    shardCommand(),
    quarantineCommand(),
    logCommand(),
    settingsCommand(),
    backupCommand(),
    restoreCommand(),
    recoverCommand(),
    acceptLossCommand(),
    keyCommand(),
    caCommand(),
    userCommand(),
    userGroupCommand(),
    sessionCommand(),
    inviteCommand(),
    signupCommand(),
    groupCommand(),
    reportCommand(),
    auditCommand(),
    conversationCommand(),
    holdCommand(),
    appCommand(),
    tokenCommand(),
    botCommand(),
    projectionsCommand(),
    searchCommand(),
    pushCommand(),
    traceCommand(),
    webhookCommand(),
    consumerCommand(),
    importCommand(),
    exportCommand(),
  ];
  for (const command of commands) program.addCommand(command);
  return program;
}
