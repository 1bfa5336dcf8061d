/** The measured process of `push-requests`. It receives a provider's name, and reports the CPU time per request in µs. */
import { createECDH, generateKeyPairSync, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { generateVAPIDKeys } from 'web-push';
import { REAL_NETWORK } from '../../platform/outbound/public-address.ts';
import { REAL_CLOCK as clock } from '../../platform/system/real-time.ts';
import { TEST_MESSAGE } from '../../services/push/notice-text.ts';
import type * as FcmModule from '../../services/push/providers/fcm.ts';
import type * as WebPushModule from '../../services/push/providers/web-push.ts';

const IN_FLIGHT = 16;
const REQUESTS = { fcm: 1_600, webpush: 480 };
const MESSAGE = { ...TEST_MESSAGE, body: 'x'.repeat(200) };

const [root = '', url = ''] = process.argv.slice(2);
const load = (file: string): Promise<unknown> =>
  import(pathToFileURL(join(root, 'services/push/providers', file)).href);
const { Fcm } = (await load('fcm.ts')) as typeof FcmModule;
const { WebPush } = (await load('web-push.ts')) as typeof WebPushModule;

const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const account = {
  project_id: 'bench',
  client_email: 'bench@example.org',
  private_key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  token_uri: `${url}/token`,
};
const rules = { ...REAL_NETWORK, allowsPrivate: true };
const providers = {
  fcm: new Fcm({ account, url, clock }),
  webpush: new WebPush({
    keys: generateVAPIDKeys(),
    contact: 'mailto:bench@example.org',
    rules,
    clock,
  }),
};
const keys = {
  p256dh: createECDH('prime256v1').generateKeys().toString('base64url'),
  auth: randomBytes(16).toString('base64url'),
};
const tokens = {
  fcm: 'a'.repeat(160),
  webpush: JSON.stringify({ endpoint: `${url}/device`, keys }),
};

async function runTurn(provider: keyof typeof providers): Promise<void> {
  const target = { device: 'bench', provider, token: tokens[provider], preview: 'full' } as const;
  const sendShare = async (): Promise<void> => {
    for (let i = 0; i < REQUESTS[provider] / IN_FLIGHT; i++) {
      const { is, text } = await providers[provider].send(target, MESSAGE);
      if (is !== 'taken') throw new TypeError(`a request failed: ${text}`);
    }
  };
  const before = process.cpuUsage();
  await Promise.all(Array.from({ length: IN_FLIGHT }, sendShare));
  const { user, system } = process.cpuUsage(before);
  process.send?.((user + system) / REQUESTS[provider]);
}

process.on('disconnect', () => process.exit());
process.on('message', (provider) => void runTurn(provider as keyof typeof providers));
