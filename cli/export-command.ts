/** `parley export …`: exports conversations as a zip file that `parley import` accepts. */
import { createWriteStream } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { Command } from 'commander';
import { formatSize } from './amounts.ts';
import { ParleyError } from '../core/errors.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { OMISSIONS } from '../platform/service/export-omissions.ts';
import { callServer } from './command-support.ts';
import { checkWritable } from './output-file.ts';
import { pluralize, printMessage } from './output.ts';

interface ExportOptions {
  readonly everything?: boolean;
  readonly conversation?: string;
  readonly user?: string;
  readonly held?: boolean;
  readonly output: string;
}

export function exportCommand(): Command {
  const command = new Command('export')
    .description(
      'export conversations, users and files to a zip archive that "parley import" can read',
    )
    .option(
      '--everything',
      'export all conversations and accounts, with drafts and scheduled messages',
    )
    .option('--conversation <id>', 'export one conversation (cnv_…)')
    .option('--user <user>', 'export everything this user can read and all data stored about them')
    .option(
      '--held',
      'include deleted content under legal hold; with --user, include all of their conversations',
    )
    .option(
      '--output <file>',
      'output file; it contains unencrypted messages',
      'parley-export.zip',
    );
  return command.action(async (options: ExportOptions) => {
    const { everything, conversation = '', user = '', held = false, output } = options;
    const chosen = [everything === true, conversation !== '', user !== ''].filter(Boolean);
    if (chosen.length !== 1)
      throw new ParleyError(
        'BAD_FIELD',
        'specify exactly one of --everything, --conversation, --user',
      );
    await checkWritable('--output', output);
    const { bytes, omittedFiles } = await callServer(command, async (admin) => {
      // An erased account no longer has a name.
      const isId = held && user.startsWith('usr_');
      const userId = user === '' || isId ? user : ((await admin.getUser({ user })).userId ?? '');
      const request = { conversationId: conversation, user: userId, held };
      const { exportId } = await admin.startExport(request);
      return saveExport(admin, exportId, output);
    });
    printOmissions(options);
    if (omittedFiles > 0)
      printMessage(
        `Warning: the export omits ${pluralize(omittedFiles, 'attached file')}. See omitted-files.txt in the archive for the reasons.`,
      );
    printMessage(
      `Wrote ${output} (${formatSize(bytes)}). Anyone who has this file can read the messages in it.`,
    );
  });
}

function printOmissions({ conversation, user, held }: ExportOptions): void {
  const lines: string[] = Object.values(OMISSIONS).map(({ what }) => what);
  if (conversation !== undefined || user !== undefined)
    lines.push(
      'user groups, custom emoji, drafts, saved messages, folders and scheduled messages (use --everything)',
    );
  if (user !== undefined && held !== true)
    lines.push('other users’ removals, bans and mutes, and thread follows');
  printMessage('This export, or an import of it, omits:');
  for (const line of lines) printMessage(`  - ${line}`);
  if (held === true)
    printMessage(
      'The deleted messages, earlier versions and files that a hold preserved are in the held/ folder, which an import ignores.',
    );
  if (user !== undefined && held !== true)
    printMessage(
      'The user’s own profile, devices and private data are in account.json, which an import ignores.',
    );
  printMessage('To move a server with all of its data, use "parley backup" instead.');
}

/**
 * The file is only renamed to its final name once it is complete. If the download is interrupted, the partial file is
 * removed.
 */
async function saveExport(
  admin: AdminCalls,
  exportId: string,
  path: string,
): Promise<{ readonly bytes: number; readonly omittedFiles: number }> {
  const making = `${path}.part`;
  let [bytes, omittedFiles] = [0, 0];
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const { data, omittedFiles: count } = await admin.readExport({ exportId });
      omittedFiles = count;
      if (data.length === 0) return;
      bytes += data.length;
      yield data;
    }
  }
  try {
    await pipeline(chunks, createWriteStream(making, { mode: 0o600 }));
    await rename(making, path);
    return { bytes, omittedFiles };
  } catch (thrown) {
    await rm(making, { force: true });
    throw thrown;
  }
}
