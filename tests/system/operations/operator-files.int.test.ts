import assert from 'node:assert/strict';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { readPemFile } from '../../../gateways/http/tls-certificate.ts';
import { loadConfig, type LoadedConfig } from '../../../platform/config/config.ts';
import { readSecretFile } from '../../../platform/system/file-text.ts';
import { formatKey, openKeyFile } from '../../../storage-engine/key-file.ts';

const FORMS: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8 with a byte order mark': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16LE with CRLF': (text) => Buffer.from(`\ufeff${text}`.replaceAll('\n', '\r\n'), 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  'UTF-16LE without a byte order mark': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16BE without a byte order mark': (text) => Buffer.from(text, 'utf16le').swap16(),
};

describe('an operator’s file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-files-'));
  const random = seededRandom(1);
  after(() => rmSync(folder, { recursive: true }));

  function save(bytes: Uint8Array): string {
    writeFileSync(join(folder, 'file'), bytes);
    return join(folder, 'file');
  }

  for (const [form, encode] of Object.entries(FORMS))
    it(`is read in ${form}`, () => {
      const pem = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
      assert.equal(readPemFile(save(encode(pem)), 'PARLEY_TLS_CERT_FILE'), pem);
      assert.equal(readSecretFile(save(encode('pässword'))), 'pässword');
      const key = formatKey(random.bytes(32));
      const { secret } = openKeyFile(save(encode(key)), { isDataDirectoryNew: false, random });
      assert.equal(formatKey(secret), key);
    });

  it('keeps the value that earlier releases read from a secret of random bytes', () => {
    for (const start of [[], [0], [0xff, 0xfe]]) {
      const bytes = Buffer.from([...start, ...random.bytes(32)]);
      assert.equal(readSecretFile(save(bytes)), bytes.toString());
    }
  });

  it('opens as a key with the bytes of a Windows code page around it', () => {
    const key = formatKey(random.bytes(32));
    const file = save(Buffer.from(`\xa0${key}\xa0`, 'latin1'));
    assert.equal(formatKey(openKeyFile(file, { isDataDirectoryNew: false, random }).secret), key);
    const pair = generateKeyPairSync('ed25519');
    const pem = pair.privateKey.export({ type: 'pkcs8', format: 'pem' });
    const commented = save(Buffer.from(`friendlyName: Müller\r\n${pem}`, 'latin1'));
    const read = createPrivateKey(readPemFile(commented, 'PARLEY_TLS_KEY_FILE'));
    assert.ok(read.equals(pair.privateKey));
  });

  it('keeps its value as a secret in another encoding, and causes a warning', () => {
    const load = (bytes: Buffer): LoadedConfig => {
      const env = {
        PARLEY_SMTP_URL_FILE: save(bytes),
        PARLEY_MAIL_FROM: 'a@mail.example',
        PARLEY_PUBLIC_URL: 'https://chat.example',
      };
      return loadConfig({ flags: [], env, workingDir: folder, readText: readSecretFile });
    };
    const url = 'smtp://ana:pässword@mail.example';
    const { config, warnings } = load(Buffer.from(url, 'latin1'));
    assert.equal(config.smtpUrl.reveal(), url.replace('ä', '\ufffd'));
    assert.match(warnings.join(), /PARLEY_SMTP_URL_FILE names a file that is not valid UTF-8/);
    assert.deepEqual(load(Buffer.from(url)).warnings, []);
  });
});
