/** Implements the `parley accept-loss` command. */
import { Command } from 'commander';
import { ParleyError } from '../core/errors.ts';
import { ACCEPTED_IDS_MAX } from '../admin/health/contract.ts';
import { findGateway, scanFiles } from './check-all-files.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { formatProblem } from './findings.ts';
import { escapeControls, pluralize, printMessage, printOutput } from './output.ts';

const EXIT_UNACCEPTED = 1;

export function acceptLossCommand(): Command {
  const command = new Command('accept-loss')
    .description(
      `list known losses of data and missing files, and accept them so that "doctor" passes again (exit code ${EXIT_UNACCEPTED} if any is not accepted)`,
    )
    .option('--yes', 'accept everything that is listed');
  return withJson(command).action((options: JsonOption & { readonly yes?: boolean }) =>
    callServer(command, async (admin) => {
      const { losses, splits, unchecked } = await admin.listLosses({});
      if (splits[0] !== undefined)
        throw new ParleyError(
          'BAD_FIELD',
          `you cannot accept a loss while ${formatProblem(splits[0])}: ${splits[0].advice}`,
        );
      for (const one of unchecked)
        printMessage(escapeControls(`Not checked: ${formatProblem(one)}.`));
      const missingFiles: string[] = [];
      for await (const page of scanFiles(admin, await findGateway(admin, { unchecked: [] })))
        missingFiles.push(...page.missingMediaIds);
      const isEmpty = losses.length + missingFiles.length === 0;
      const accepted = options.yes === true && !isEmpty;
      if (accepted) {
        for (let at = 0; at < missingFiles.length; at += ACCEPTED_IDS_MAX)
          await admin.acceptLosses({ mediaIds: missingFiles.slice(at, at + ACCEPTED_IDS_MAX) });
        if (losses.length > 0)
          await admin.acceptLosses({ lossIds: losses.map(({ lossId }) => lossId) });
      } else if (!isEmpty) process.exitCode = EXIT_UNACCEPTED;
      printResult(options, { losses, missingFiles, accepted }, () => {
        if (isEmpty) return printMessage('There is no loss to accept.');
        for (const { recordTimeMs, description } of losses)
          printOutput(escapeControls(`${new Date(recordTimeMs).toISOString()}  ${description}`));
        for (const id of missingFiles) printOutput(`Missing: ${id}`);
        const found = `${losses.length} ${losses.length === 1 ? 'loss' : 'losses'} and ${pluralize(missingFiles.length, 'missing file')}`;
        printMessage(
          accepted
            ? `Accepted ${found}. Create a new backup now.`
            : `Found ${found}. Recover what you can (docs/operate/recover-from-a-failure.md), then add --yes to accept the rest.`,
        );
      });
    }),
  );
}
