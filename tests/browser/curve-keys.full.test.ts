// @requires webkit xvfb
// @covers clients/sdk/src/e2ee/curve-keys clients/sdk/src/e2ee/suite
/** WebKitGTK rejects curve keys that start with a zero byte. Node creates such keys, and checks WebKit's results. */
import assert from 'node:assert/strict';
import { createPrivateKey, createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { rolldown } from 'rolldown';
import { createSuite, randomBytes, type Suite } from '../../clients/sdk/src/e2ee/suite.ts';
import { toBase64 } from '../../clients/sdk/src/media/bytes.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BrowserProcesses } from './browser-processes.ts';
import type { WebDriverPage } from './webdriver.ts';
import { openWebKit } from './webkit.ts';

const TEXT = new Uint8Array([1, 2, 3]);
/** Without retries, this many keys include a failure in 98% of the runs for X25519, and in more for Ed25519. */
const KEY_COUNT = 1_000;

describe('curve keys in WebKit', () => {
  const processes = new BrowserProcesses();
  let script = '';
  const site = createServer(({ url }, response) => {
    const isScript = url === '/page.js';
    response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html');
    response.end(isScript ? script : '<script type="module" src="/page.js"></script>');
  });
  let page: WebDriverPage;
  let suite: Suite;

  before(async () => {
    const input = fileURLToPath(new URL('curve-keys-page.ts', import.meta.url));
    const bundle = await rolldown({ input, platform: 'browser', external: ['crypto'] });
    script = (await bundle.generate({ codeSplitting: false })).output[0].code;
    await once(site.listen(0, '127.0.0.1'), 'listening');
    suite = await createSuite();
    page = await openWebKit(processes);
  });
  after(async () => {
    await processes.stop();
    site.close();
  });

  async function call(...args: readonly (string | Uint8Array)[]): Promise<string> {
    const query = JSON.stringify(
      args.map((arg) => (typeof arg === 'string' ? arg : toBase64(arg))),
    );
    const { port } = site.address() as AddressInfo;
    await page.goto(`http://127.0.0.1:${port}/?${encodeURIComponent(query)}`);
    const readTitle = async () => (await page.evaluate(() => document.title)) || undefined;
    return waitFor(readTitle, 'the result', { timeoutMs: 90_000 });
  }

  for (const curve of ['Ed25519', 'X25519'])
    it(`generates ${curve} keys without a failure`, async () => {
      assert.equal(await call('generate', curve, String(KEY_COUNT)), 'done');
    });

  for (const part of ['privateKey', 'publicKey'] as const) {
    it(`signs with an account whose ${part} starts with zero`, async () => {
      const { privateKey, publicKey } = await findKeys(part, async () => {
        const keys = await suite.signature.keygen();
        return { privateKey: keys.signKey, publicKey: keys.publicKey };
      });
      const expected = toBase64(await suite.signature.sign(privateKey, TEXT));
      assert.equal(await call('sign', privateKey, publicKey), expected);
    });

    it(`derives and imports an X25519 pair whose ${part} starts with zero`, async () => {
      const { hpke } = suite;
      const { seed, privateKey, publicKey } = await findKeys(part, async () => {
        const random = randomBytes(32);
        const pair = await hpke.deriveKeyPair(random);
        return {
          seed: random,
          privateKey: await hpke.exportPrivateKey(pair.privateKey),
          publicKey: await hpke.exportPublicKey(pair.publicKey),
        };
      });
      const { enc, ct } = await hpke.seal(await hpke.importPublicKey(publicKey), TEXT, TEXT);
      assert.deepEqual(
        [await call('derive', seed), await call('open', privateKey, enc, ct)],
        [toBase64(publicKey), toBase64(TEXT)],
      );
    });
  }

  it('signs with an account whose keys both start with zero', async () => {
    const { privateKey, publicKey } = await findKeys('publicKey', async () => {
      const key = Buffer.from((await suite.signature.keygen()).signKey).fill(0, 16, 17);
      const pair = createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' }));
      const spki = pair.export({ format: 'der', type: 'spki' });
      return { privateKey: key, publicKey: spki.subarray(-32) };
    });
    const expected = toBase64(await suite.signature.sign(privateKey, TEXT));
    assert.equal(await call('sign', privateKey, publicKey), expected);
  });
});

/** Every key has 32 bytes, which follow a header in PKCS #8. */
async function findKeys<Part extends string, Keys extends Record<Part, Uint8Array>>(
  part: Part,
  create: () => Promise<Keys>,
): Promise<Keys> {
  for (;;) {
    const keys = await create();
    if (keys[part].at(-32) === 0) return keys;
  }
}
