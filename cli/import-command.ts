/** `parley import …`: imports history from another system or another Parley server. */
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { ParleyError } from '../core/errors.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import type { ImportLimits } from '../services/import-export/import/dry-run-port.ts';
import {
  UNCLEAR_CHOICES,
  type AccessOptions,
} from '../services/import-export/import/access/contract.ts';
import { createNameCheck } from '../services/import-export/import/access/details-plan.ts';
import {
  narrowAccess,
  previewAccess,
} from '../services/import-export/import/access/narrow-access.ts';
import { openArchive } from '../services/import-export/formats/archive.ts';
import { MISSING_MESSAGE_CHOICES } from '../services/import-export/contract.ts';
import { fetchLimits, rejectOwnExport } from '../services/import-export/import/import-checks.ts';
import type { ImportPort } from '../services/import-export/import/import-port.ts';
import { ImportReport } from '../services/import-export/import/import-report.ts';
import {
  Importer,
  type ImportedUser,
  type ImporterOptions,
} from '../services/import-export/import/importer.ts';
import { LinkFetcher } from '../services/import-export/import/link-fetcher.ts';
import {
  HISTORY_KINDS,
  OLDER_EXPORT_CHOICES,
  type ContentChoices,
  readHistory,
  type HistoryKind,
  type ParsedHistory,
} from '../services/import-export/import/read-history.ts';
import {
  callServer,
  loadSettings,
  printResult,
  withJson,
  type JsonOption,
} from './command-support.ts';
import { printSummary, buildSummary } from './import-summary.ts';
import { checkWritable } from './output-file.ts';
import { pluralize, printMessage } from './output.ts';
import { Progress } from './progress.ts';
import { escapeCell, CSV_BOM } from '../core/portable/text/csv.ts';

interface ImportOptions extends JsonOption, ContentChoices {
  readonly from?: HistoryKind;
  readonly existing?: 'same' | 'new';
  readonly unclearAccess?: string;
  readonly source?: string;
  readonly links?: string;
  readonly dryRun?: boolean;
  readonly enableGuests?: boolean;
  readonly addAuthors?: boolean;
  readonly fetchFiles?: boolean;
}

type Input = Pick<
  ImporterOptions,
  'archive' | 'history' | 'source' | 'enableGuests' | 'addAuthors' | 'prepare'
> & {
  /** Returns undefined unless linked files are fetched. */
  readonly createFetcher: (limits: ImportLimits) => LinkFetcher | undefined;
};

const EXIT_INCOMPLETE = 1;
const CLAIMS_AT_ONCE = 200;
const NAMES_SHOWN = 10;

export function importCommand(): Command {
  const command = new Command('import')
    .description('import messages from Slack, Mattermost or another Parley server')
    .argument('<file>', 'export to import: a zip archive, a directory or a .jsonl file')
    .addOption(
      new Option('--from <format>', 'source format, if it is not detected automatically').choices(
        HISTORY_KINDS,
      ),
    )
    .addOption(
      new Option(
        '--existing <mode>',
        'treat imported users whose usernames already exist as the same users or as new users',
      ).choices(['same', 'new']),
    )
    .addOption(
      new Option(
        '--unclear-access <action>',
        'keep or remove the access that differs from an earlier import, where the import cannot decide',
      ).choices(UNCLEAR_CHOICES),
    )
    .addOption(
      new Option(
        '--missing-messages <action>',
        'keep or delete the messages of an earlier import that the export lacks, where the import cannot tell whether they were deleted',
      ).choices(MISSING_MESSAGE_CHOICES),
    )
    .addOption(
      new Option(
        '--older-export <action>',
        'apply the changes in an export that seems older than an earlier import, or keep the stored content',
      ).choices(OLDER_EXPORT_CHOICES),
    )
    .option(
      '--source <name>',
      'name that distinguishes this workspace from others imported from the same product',
    )
    .option('--links <file>', 'write a password setup link for each new user to this file')
    .option(
      '--enable-guests',
      'give Slack and Mattermost guests full accounts instead of disabled ones',
    )
    .option(
      '--add-authors',
      'make message authors members of any group that has no member list in the export',
    )
    .option(
      '--fetch-files',
      'download the files, photos and custom emoji that a Slack export links to, using the token in SLACK_TOKEN if it is set (the default)',
    )
    .option('--no-fetch-files', 'keep only the links, which stop working when the workspace closes')
    .option('--dry-run', 'report what would be imported and skipped, without making changes');
  return withJson(command).action(async (path: string, options: ImportOptions) => {
    if (options.links !== undefined) await checkWritable('--links', options.links);
    const report = new ImportReport();
    const archive = await openArchive(path, (what, where) => report.note(what, where));
    let history: ParsedHistory | undefined;
    try {
      printMessage(`Reading ${path} …`);
      const read = await readHistory(archive, options.from, report);
      history = read.history;
      history.choose(options);
      const { kind } = read;
      const source = options.source === undefined ? kind : `${kind} ${options.source}`;
      const { enableGuests = false, addAuthors = false } = options;
      const createFetcher: Input['createFetcher'] = ({ mediaFileBytesMax: fileBytesMax }) => {
        if (options.fetchFiles === false || kind !== 'slack') return undefined;
        const { slackUrl } = loadSettings(command);
        return new LinkFetcher({ token: process.env['SLACK_TOKEN'], fileBytesMax, slackUrl });
      };
      const input = { archive, history, source, enableGuests, addAuthors, createFetcher };
      const users = await callServer(command, (admin) =>
        options.dryRun === true
          ? dryRun(admin, input, { ...options, configured: loadSettings(command) })
          : runImport(admin, input, options),
      );
      const summary = buildSummary(kind, report, users.filter(({ made }) => made).length);
      printResult(options, summary, () => printSummary(summary, options));
      if (!summary.complete) process.exitCode = EXIT_INCOMPLETE;
    } finally {
      history?.spool.close();
      archive.close();
    }
  });
}

async function runImport(
  admin: AdminCalls,
  input: Input,
  options: ImportOptions,
): Promise<readonly ImportedUser[]> {
  const { existing, links } = options;
  const { running } = await admin.getStatus({});
  if (!running)
    throw new ParleyError(
      'BAD_FIELD',
      'no server is running on this data directory: start it first',
    );
  await checkServer(admin, input, existing);
  const limits = await fetchLimits(admin);
  input.history.historyMs = limits.historyMs;
  const prepare = (): Promise<void> => narrowAccess(toAccessOptions(admin, input, options));
  const users = await importWithPort(admin, { ...input, prepare }, limits, existing);
  if (links !== undefined) await writeLinks(admin, links, users);
  return users;
}

async function dryRun(
  admin: AdminCalls,
  input: Input,
  options: ImportOptions & { readonly configured: ImportLimits },
): Promise<readonly ImportedUser[]> {
  const { existing, configured } = options;
  const { DryRunPort } = await import('../services/import-export/import/dry-run-port.ts');
  const { running } = await admin.getStatus({});
  const limits = running ? await fetchLimits(admin) : configured;
  input.history.historyMs = limits.historyMs;
  if (running) {
    await previewAccess(toAccessOptions(admin, input, options));
    await checkServer(admin, input, existing).catch((thrown: unknown) => {
      if (!(thrown instanceof ParleyError)) throw thrown;
      input.history.report.note('problems that stop the whole import', thrown.message);
    });
  } else
    printMessage(
      'No server is running, so the limits come from the environment and the settings file. The export is not compared with earlier imports.',
    );
  const { existingUserIds } = input.history;
  const isNameTaken = createNameCheck({ ...input, admin });
  const server = running ? { admin, existingUserIds, isNameTaken } : undefined;
  return importWithPort(new DryRunPort(limits, server), input, limits, existing);
}

function toAccessOptions(
  admin: AdminCalls,
  input: Input,
  { existing, unclearAccess }: ImportOptions,
): AccessOptions {
  const isMerged = (): boolean => existing !== 'new';
  return { ...input, admin, unclearAccess, isMerged, pause: (ms) => sleep(ms) };
}

/** Throws if the import is not allowed to start. Has no side effects. */
async function checkServer(
  admin: AdminCalls,
  input: Input,
  existing: ImportOptions['existing'],
): Promise<void> {
  const { history } = input;
  await rejectOwnExport(admin, history);
  if (existing === undefined)
    rejectNameConflicts(
      await Importer.findUsernameConflicts({ ...input, port: admin }, history.people.values()),
    );
}

function importWithPort(
  port: ImportPort,
  input: Input,
  limits: ImportLimits,
  existing: ImportOptions['existing'] = 'new',
): Promise<readonly ImportedUser[]> {
  const fetchLinks = input.createFetcher(limits);
  const progress = new Progress('messages', input.history.spool.count);
  const importer = new Importer({
    ...{ ...input, port, existing, fetchLinks },
    pause: (ms) => sleep(ms),
    onProgress: (messages) => progress.add(messages),
  });
  return importer.run().finally(() => {
    progress.end();
    fetchLinks?.stop();
  });
}

function rejectNameConflicts(names: readonly string[]): void {
  if (names.length === 0) return;
  const shown = names.slice(0, NAMES_SHOWN).join(', ');
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
  throw new ParleyError(
    'USERNAME_TAKEN',
    `these usernames already exist: ${shown}${more}. Use --existing same if they belong to the same users, or --existing new to import them under names such as ${names[0]}-2`,
  );
}

async function writeLinks(
  admin: AdminCalls,
  path: string,
  users: readonly ImportedUser[],
): Promise<void> {
  const { publicUrl } = await admin.listClaims({ limit: 1 });
  const url = publicUrl.replace(/\/$/, '') || (await admin.getStatus({})).url;
  const lines = ['username,name,link,email'];
  for (let i = 0; i < users.length; i += CLAIMS_AT_ONCE) {
    const some = users.slice(i, i + CLAIMS_AT_ONCE);
    const { codes } = await admin.createClaims({ userIds: some.map(({ userId }) => userId) });
    for (const [at, { username, displayName, email = '' }] of some.entries()) {
      const code = codes[at] ?? '';
      const query = new URLSearchParams({ invite: code, username }).toString();
      if (code !== '')
        lines.push(
          [
            /^\w/.test(username) ? username : escapeCell(username),
            escapeCell(displayName),
            `${url}/?${query}`,
            escapeCell(email),
          ].join(','),
        );
    }
  }
  // Anyone who has one of these links can take over the corresponding account.
  await writeFile(path, `${CSV_BOM}${lines.join('\r\n')}\r\n`, { mode: 0o600 });
  printMessage(
    `Wrote ${pluralize(lines.length - 1, 'link')} to ${path}. Keep this file private. Its links expire after 30 days.`,
  );
}
