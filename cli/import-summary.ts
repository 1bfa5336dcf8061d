/** The result of `parley import`, in machine-readable and human-readable form. */
import { ITEM_KINDS } from '../services/import-export/contract.ts';
import type { ImportReport, ReportEntry } from '../services/import-export/import/import-report.ts';
import type { HistoryKind } from '../services/import-export/import/read-history.ts';
import { pluralize, printOutput, printMessage, formatTable } from './output.ts';

interface ImportSummary {
  readonly kind: HistoryKind;
  /** This count, like the conversation and message counts, includes only imported items. */
  readonly people: number;
  readonly newAccounts: number;
  readonly conversations: number;
  readonly messages: number;
  readonly counts: ImportReport['counts'];
  readonly changes: ImportReport['changes'];
  readonly linked: ImportReport['linked'];
  readonly leftOut: readonly ReportEntry[];
  /** False if anything unexpected was skipped. */
  readonly complete: boolean;
}

interface SummaryOptions {
  readonly dryRun?: boolean;
  readonly fetchFiles?: boolean;
  readonly links?: string;
}

export function buildSummary(
  kind: HistoryKind,
  report: ImportReport,
  newAccounts: number,
): ImportSummary {
  const { counts, changes, linked, entries: leftOut, isComplete: complete } = report;
  return {
    ...{ kind, newAccounts, counts, changes, linked, leftOut, complete },
    people: counts.people.imported,
    conversations: counts.conversations.imported,
    messages: counts.messages.imported,
  };
}

export function printSummary(
  { people: users, newAccounts, conversations, messages, counts, ...summary }: ImportSummary,
  { dryRun = false, fetchFiles = true, links }: SummaryOptions,
): void {
  const { changes, linked, leftOut, complete } = summary;
  printMessage(formatCounts(counts, changes, dryRun));
  printEntries(
    'WARNING: these items are left out or changed',
    leftOut.filter(({ expected }) => expected),
  );
  printEntries(
    'ERROR: these items are not imported, or need a choice',
    leftOut.filter(({ expected }) => !expected),
  );
  const all = `${pluralize(messages, 'message')} in ${pluralize(conversations, 'conversation')} from ${pluralize(users, 'user')}`;
  printOutput(dryRun ? `Would import ${all}. Nothing was changed.` : `Imported ${all}.`);
  const { added, updated, unchanged } = changes.messages;
  if (added < messages)
    printMessage(
      `Messages: ${added} new, ${updated} updated and ${unchanged} already on this server.`,
    );
  const found = Object.entries(linked).filter(([, each]) => each.found > 0);
  const listed = found
    .map(([kind, each]) => `${kind}: ${fetchFiles ? `${each.fetched} of ` : ''}${each.found}`)
    .join(', ');
  if (found.length > 0 && fetchFiles)
    printMessage(`${dryRun ? 'Would fetch' : 'Fetched'} linked ${listed}.`);
  else if (found.length > 0)
    printMessage(
      `The export only links to some content (${listed}). To download it, import again without --no-fetch-files.`,
    );
  if (newAccounts > 0 && links === undefined)
    printMessage(
      `${pluralize(newAccounts, 'account')} created. To let users set their passwords, send their invitations from the admin console, or run this command again with --links people.csv.`,
    );
  if (leftOut.some(({ reason }) => reason === 'unclear-access'))
    printMessage(
      'The import would stop without changing anything. See "Unclear access" in docs/administer/import-again.md.',
    );
  else if (dryRun && leftOut.some(({ reason }) => reason === 'missing-messages'))
    printMessage(
      'The import would stop without changing anything. See "Deleted messages" in docs/administer/import-again.md.',
    );
  else if (!complete)
    printMessage(
      `The import ${dryRun ? 'would be' : 'is'} incomplete. See "Skipped items" in docs/administer/import.md.`,
    );
}

/** The last columns appear only if the server already has some of the content. */
function formatCounts(
  counts: ImportSummary['counts'],
  changes: ImportSummary['changes'],
  dryRun: boolean,
): string {
  const isLater = changes.conversations.added < counts.conversations.imported;
  const rows = ITEM_KINDS.map((kind) => {
    const { read, imported, skipped } = counts[kind];
    const { added, updated, unchanged, removed } = changes[kind];
    const later = isLater ? [added, updated, unchanged, removed] : [];
    return [kind, ...[read, imported, skipped, ...later].map(String)];
  });
  const headings = ['', 'READ', ...(dryRun ? ['TO IMPORT', 'TO SKIP'] : ['IMPORTED', 'SKIPPED'])];
  return formatTable(
    [...headings, ...(isLater ? ['NEW', 'UPDATED', 'UNCHANGED', 'REMOVED'] : [])],
    rows,
  );
}

function printEntries(title: string, entries: readonly ReportEntry[]): void {
  if (entries.length > 0) printMessage(`${title}:`);
  for (const { what, count, places } of entries) {
    printMessage(`  ${count} × ${what}`);
    for (const place of places) printMessage(`      ${place}`);
    if (places.length > 1 && count > places.length) printMessage('      …');
  }
}
