import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { loadConfig, type Config } from './config.ts';
import {
  readSettingsFile,
  getSettingsPath,
  formatSettings,
  prepareSettingsUpdate,
} from './settings-file.ts';

describe('settings next to the data directory', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-settings-'));
  const dataDir = join(root, 'data');
  after(() => rmSync(root, { recursive: true }));

  function loaded(env: Record<string, string> = {}): Config {
    const readText = (): string => 'postgres://from/file';
    const flags = ['--data-dir', dataDir];
    return loadConfig({ flags, env, workingDir: root, readText, readSettingsFile }).config;
  }

  it('apply unless the environment overrides them, whatever characters they contain', () => {
    assert.equal(loaded().signup, 'open');
    const url = 'postgres://a:p#w$d"\\n@db/x';
    const settings = { PARLEY_SIGNUP: 'closed', PARLEY_POSTGRES_URL: url };
    writeFileSync(getSettingsPath(dataDir), formatSettings(settings));
    assert.equal(loaded().signup, 'closed');
    assert.equal(loaded().postgresUrl.reveal(), url);
    assert.equal(loaded({ PARLEY_SIGNUP: 'invite' }).signup, 'invite');
    const named = loaded({ PARLEY_POSTGRES_URL_FILE: 'pg' });
    assert.equal(named.postgresUrl.reveal(), 'postgres://from/file');
  });

  it('are read, checked and updated with any line ending', () => {
    for (const end of ['\r', '\r\n', '\r\r\n', '\x85', '\u2028']) {
      const write = (...lines: string[]): void =>
        writeFileSync(getSettingsPath(dataDir), lines.join(end) + end);
      write('# Ours', 'PARLEY_SIGNUP=closed', 'PARLEY_REGION=a');
      assert.equal(loaded().signup, 'closed', JSON.stringify(end));
      prepareSettingsUpdate(dataDir, { PARLEY_REGION: 'b' })();
      assert.deepEqual(
        { ...readSettingsFile(dataDir) },
        { PARLEY_SIGNUP: 'closed', PARLEY_REGION: 'b' },
      );
      write('PARLEY_SIGNUP: closed', 'PARLEY_REGION=a');
      assert.throws(() => loaded(), /line 1: expected NAME=value/);
    }
  });

  it('are read in full from files saved by Windows editors, or startup fails', () => {
    const text = 'PARLEY_SIGNUP=closed\r\nPARLEY_REGION=zürich\r\n';
    const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le');
    const forms = [utf16, Buffer.from(utf16).swap16(), Buffer.from(text, 'utf16le')];
    for (const bytes of [Buffer.from(`\ufeff${text}`), ...forms]) {
      writeFileSync(getSettingsPath(dataDir), bytes);
      assert.deepEqual(
        { ...readSettingsFile(dataDir) },
        { PARLEY_SIGNUP: 'closed', PARLEY_REGION: 'zürich' },
      );
    }
    writeFileSync(getSettingsPath(dataDir), `${text}\0\0\0`);
    assert.throws(() => loaded(), /save it as UTF-8/);
  });

  it('produce a warning for a Node variable, unless it is also set in the environment', () => {
    const ofNode = { NODE_EXTRA_CA_CERTS: 'ca.pem' };
    writeFileSync(getSettingsPath(dataDir), formatSettings({ ...ofNode, PARLEY_SIGNUP: 'closed' }));
    const warned = (env: Record<string, string>): string =>
      loadConfig({
        flags: [],
        env,
        workingDir: root,
        readText: () => '',
        readSettingsFile,
      }).warnings.join();
    assert.match(warned({}), /^NODE_EXTRA_CA_CERTS has no effect [^,]+$/);
    assert.equal(warned(ofNode), '');
  });

  it('are rejected if a line names a setting without "=", and the value is not shown', () => {
    const file = getSettingsPath(dataDir);
    const lines = ['# a="', 'PARLEY_SIGNUP: invite', 'A="b"', ' export PARLEY_SMTP_URL hunter2'];
    for (const newline of ['\n', '\r\n']) {
      writeFileSync(file, lines.join(newline));
      const problems = [2, 4].map((line) => `\n- ${file}, line ${line}: expected NAME=value`);
      assert.throws(() => loaded(), { message: `invalid configuration:${problems.join('')}` });
    }
  });

  it('may contain other stray lines, and setting names in comments and quoted values', () => {
    const quoted = ['"', "'", '`'].map((mark) => `NOTE = ${mark}a\nPARLEY_SIGNUP: open\n${mark}`);
    const lines = ['[parley]', 'see PARLEY_HOST', '# PARLEY_HOST', 'PARLEY_SIGNUP = closed'];
    writeFileSync(getSettingsPath(dataDir), [...quoted, ...lines].join('\n'));
    assert.equal(loaded().signup, 'closed');
  });

  it('produce a warning without the value if the only "=" is inside the value', () => {
    writeFileSync(getSettingsPath(dataDir), 'PARLEY_REDIS_URL: redis://a:hunter2@b?c=d\n');
    const sources = { flags: [], env: {}, workingDir: root, readText: () => '', readSettingsFile };
    assert.deepEqual(loadConfig(sources).warnings, [
      'PARLEY_REDIS_URL: ignored; expected NAME=value',
    ]);
  });

  it('reject a value that the file cannot represent instead of altering it', () => {
    assert.throws(() => formatSettings({ PARLEY_REGION: `'"` }), /PARLEY_REGION contains quotes/);
  });
});
