import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { readPemFile } from '../../../gateways/http/tls-certificate.ts';
import { readSecretFile } from '../../../platform/system/file-text.ts';
import { formatKey, openKeyFile } from '../../../storage-engine/key-file.ts';

const FORMS: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8 with a byte order mark': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16LE with CRLF': (text) => Buffer.from(`\ufeff${text}`.replaceAll('\n', '\r\n'), 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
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
});
