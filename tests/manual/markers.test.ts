/** Checks that a reason is given for every example that shell-examples.full.test.ts skips. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, it } from 'mocha';
import { migrateCommand } from '../../cli/migrate-command.ts';
import { listConfigNames, toEnvName } from '../../platform/config/config.ts';
import { isShell, readManualBlocks, parseBlocks, ROOT, type Block } from './blocks.ts';

const COMMAND =
  /^(\$ |PARLEY_\w+=|(sudo|parley|npm|npx|node|curl|docker|kubectl|helm|openssl) [a-z$-])/;

describe('the code blocks of the manual', () => {
  let blocks: Block[] = [];
  before(() => {
    blocks = readManualBlocks();
  });

  it('are found in lists and transcripts, each with only its own marker', () => {
    const page = [
      '1. Restart:\n\n   <!-- not run: needs root -->\n   ```sh\n   reboot\n   ```\n',
      '```console\n$ parley \\\n  status\nserving\n```\n',
    ].join('\n');
    assert.deepEqual(parseBlocks('a.md', page), [
      { page: 'a.md', language: 'sh', code: 'reboot', marker: 'not run: needs root' },
      { page: 'a.md', language: 'console', code: 'parley \\\n  status', marker: undefined },
    ]);
    assert.ok(blocks.filter(isShell).length > 40);
  });

  it('are labelled sh, console or dotenv if they contain commands or settings', () => {
    const unlabelled = blocks.filter(
      ({ language, code }) => ['', 'text'].includes(language) && COMMAND.test(code),
    );
    assert.deepEqual(unlabelled, []);
  });

  it('give a reason or an existing test file in each marker', () => {
    const invalid = blocks.filter(isShell).filter(({ marker }) => {
      if (marker === undefined || /^not run: \w+ \w/.test(marker)) return false;
      return !/^run by: \S+\.test\.ts$/.test(marker);
    });
    assert.deepEqual(invalid, [], 'write "not run: REASON" or "run by: tests/….test.ts"');
    const missing = blocks
      .flatMap(({ marker }) => marker?.match(/\S+\.test\.ts/g) ?? [])
      .filter((path) => !existsSync(join(ROOT, path)));
    assert.deepEqual(missing, []);
  });

  it('set only settings that exist', () => {
    const known = new Set([
      ...listConfigNames().map(toEnvName),
      ...migrateCommand().options.map(({ envVar }) => envVar),
    ]);
    const unknown = blocks
      .filter((block) => isShell(block) || block.language === 'dotenv')
      .flatMap(({ code }) => code.match(/\bPARLEY_\w+/g) ?? [])
      .filter((name) => !known.has(name) && !known.has(name.replace(/_FILE$/, '')));
    assert.deepEqual(unknown, []);
  });
});
