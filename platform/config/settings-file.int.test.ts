import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { after, describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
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
    const readText = (): string => 'postgres://localhost/file';
    const flags = ['--data-dir', dataDir];
    return loadConfig({ flags, env, workingDir: root, readText, readSettingsFile }).config;
  }

  it('apply unless the environment overrides them, whatever characters they contain', () => {
    assert.equal(loaded().signup, 'local');
    const url = 'postgres://a:p w$D"\\n@localhost/x';
    const settings = { PARLEY_SIGNUP: 'closed', PARLEY_POSTGRES_URL: url };
    writeFileSync(getSettingsPath(dataDir), formatSettings(settings));
    assert.equal(loaded().signup, 'closed');
    assert.equal(loaded().postgresUrl.reveal(), url);
    assert.equal(loaded({ PARLEY_SIGNUP: 'invite' }).signup, 'invite');
    const named = loaded({ PARLEY_POSTGRES_URL_FILE: 'pg' });
    assert.equal(named.postgresUrl.reveal(), 'postgres://localhost/file');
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
    const forms = [utf16, Buffer.from(utf16).swap16()];
    for (const bytes of [Buffer.from(`\ufeff${text}`), ...forms]) {
      writeFileSync(getSettingsPath(dataDir), bytes);
      assert.deepEqual(
        { ...readSettingsFile(dataDir) },
        { PARLEY_SIGNUP: 'closed', PARLEY_REGION: 'zürich' },
      );
    }
    for (const [bytes, line] of [
      [Buffer.from(text, 'utf16le'), 1],
      [Buffer.from(text, 'latin1'), 2],
      [`${text}\0\0\0`, 3],
    ] as const) {
      writeFileSync(getSettingsPath(dataDir), bytes);
      assert.throws(() => loaded(), new RegExp(`line ${line}, .*encoding.*Save it as UTF-8`));
    }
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

  it('keep the next line if a value is only a space', () => {
    writeFileSync(getSettingsPath(dataDir), 'PARLEY_METRICS_TOKEN= \nPARLEY_SIGNUP=closed\n');
    assert.deepEqual([loaded().metricsToken.reveal(), loaded().signup], ['', 'closed']);
  });

  it('are never cut at a "#" inside a value', () => {
    const token = 'Fh3kPq8sVn2xLw7d#Ty5';
    writeFileSync(getSettingsPath(dataDir), `\nPARLEY_METRICS_TOKEN=${token}\n`);
    assert.throws(() => loaded(), /data\.env, line 2: .*single quotes/);
    writeFileSync(getSettingsPath(dataDir), `PARLEY_METRICS_TOKEN='${token}' # Prometheus\n`);
    assert.equal(loaded().metricsToken.reveal(), token);
  });

  it('keep a sender with a quoted name whole', () => {
    const from = '"Acme, Inc." <chat@example.org>';
    writeFileSync(getSettingsPath(dataDir), `PARLEY_MAIL_FROM=${from}\n`);
    assert.equal(loaded().mailFrom, from);
  });

  it('are rejected if a name is misspelled', () => {
    writeFileSync(getSettingsPath(dataDir), 'PARLEY_SIGN_UP=closed\nPARLEY_ORIGINS=\n');
    assert.throws(
      () => loaded(),
      /line 1: PARLEY_SIGN_UP: unknown.*\n.*line 2: .*did you mean PARLEY_ALLOWED_ORIGINS/,
    );
  });

  it('lose every line of a replaced value, and no other line', () => {
    const file = getSettingsPath(dataDir);
    const kept = "# PARLEY_REGION=x\nPARLEY_APP_JWT_KEY='a\nb'\n";
    writeFileSync(file, `${kept}export PARLEY_REGION = "c\nd"\nPARLEY_POSTGRES_URL_FILE=pg`);
    prepareSettingsUpdate(dataDir, { PARLEY_REGION: 'e', PARLEY_POSTGRES_URL: '' })();
    assert.equal(readFileSync(file, 'utf8'), `${kept}PARLEY_REGION='e'\n`);
  });

  it('mean the same as in a shell', async () => {
    const text = (units: string): fc.Arbitrary<string> =>
      fc.string({ unit: fc.constantFrom(...units.split('')), maxLength: 8 });
    const values = fc.oneof(
      text('aZ0=:/@,.%+-_é'),
      text('aZ #=$"\\`;<\n').map((value) => `'${value}'`),
      text("aZ #='\\;<\n").map((value) => `"${value}"`),
    );
    const lines = fc.tuple(
      fc.constantFrom('', ' ', '\t', 'export ', "# it's\n", '\n'),
      values,
      fc.constantFrom('', ' ', '\t# a "b', ' #', '#a'),
    );
    const file = getSettingsPath(dataDir);
    // Each file has its own names, so that one shell can read them all.
    const read: Record<string, string | undefined> = {};
    let script = '';
    const files = fc.array(lines, { minLength: 1, maxLength: 4 });
    const samples = await fc.sample(files, { seed: deriveSeed(1), numRuns: 500 });
    for (const [at, sample] of samples.entries()) {
      const content = sample
        .map(([before, value, end], line) => `${before}V_${at}_${line}=${value}${end}\n`)
        .join('');
      writeFileSync(file, content);
      try {
        Object.assign(read, readSettingsFile(dataDir));
        script += content;
      } catch (error) {
        assert.match(String(error), /line \d+: /);
      }
    }
    const names = [...script.matchAll(/V_\d+_\d/g)].map(([name]) => name);
    const input = `${script}printf '%s\\0' ${names.map((name) => `"$${name}"`).join(' ')}`;
    const printed = execFileSync('sh', { input, encoding: 'utf8' }).split('\0');
    assert.ok(names.length > 200);
    assert.deepEqual(read, Object.fromEntries(names.map((name, at) => [name, printed[at]])));
  });

  it('reject a value that the file cannot represent instead of altering it', () => {
    assert.throws(() => formatSettings({ PARLEY_REGION: `'" #` }), /PARLEY_REGION contains quotes/);
  });
});
