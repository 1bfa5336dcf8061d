/**
 * `parley key create`: creates a key file for nodes that cannot create their own, for example because they read it from
 * a Secret.
 */
import { resolve } from 'node:path';
import { Command } from 'commander';
import { ParleyError } from '../core/errors.ts';
import { REAL_RANDOM } from '../platform/system/real-time.ts';
import { printMessage } from './output.ts';

export function keyCommand(): Command {
  const create = new Command('create')
    .description('create a key file for a new server or cluster')
    .argument('<file>', 'output path; an existing file is never overwritten')
    .action(async (file: string) => {
      const { openKeyFile } = await import('../storage-engine/key-file.ts');
      const { path, created } = openKeyFile(resolve(file), {
        isDataDirectoryNew: true,
        random: REAL_RANDOM,
      });
      if (!created)
        throw new ParleyError(
          'BAD_FIELD',
          `${path} already exists, and existing data may depend on it`,
        );
      printMessage(`Created a new key file: ${path}`);
      printMessage('Save a copy in a safe place: the data cannot be read without it.');
    });
  return new Command('key').description('manage the key file').addCommand(create);
}
