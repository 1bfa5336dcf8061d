import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { exportCommand } from './export-command.ts';
import { importCommand } from './import-command.ts';
import { checkWritable } from './output-file.ts';

describe('output paths of commands', () => {
  let root = '';
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'parley-output-'));
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('import and its dry run reject an unwritable --links path before reading the export', async () => {
    const args = [join(root, 'export.zip'), '--links', join(root, 'missing', 'people.csv')];
    for (const more of [[], ['--dry-run']])
      await assert.rejects(importCommand().parseAsync([...args, ...more], { from: 'user' }), {
        reason: 'BAD_FIELD',
        message: /people\.csv: its directory does not exist.*--links/,
      });
  });

  it('export rejects a directory as --output', async () => {
    await assert.rejects(
      exportCommand().parseAsync(['--everything', '--output', root], { from: 'user' }),
      { reason: 'BAD_FIELD', message: /it is a directory.*--output/ },
    );
  });

  it('accepts new and existing files without changing them, but no path below a file', async () => {
    const existing = join(root, 'old.csv');
    writeFileSync(existing, 'kept');
    await checkWritable('--links', existing);
    await checkWritable('--links', join(root, 'new.csv'));
    await assert.rejects(checkWritable('--links', join(existing, 'new.csv')), /not a directory/);
    assert.deepEqual(readdirSync(root), ['old.csv']);
    assert.equal(readFileSync(existing, 'utf8'), 'kept');
  });
});
