/**
 * `node tests/compat/fill-encrypted.ts <url>` creates an end-to-end encrypted DM and group using the packed
 * SDK of the latest release, and saves the keys to `<commit>/encrypted.json`. The server must be running with
 * PARLEY_ENCRYPTION=on.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LATEST_RELEASE } from '../../tools/releases.ts';
import {
  SdkDevice,
  exchangeMessages,
  loadReleasedSdk,
  type EncryptedFixture,
} from './sdk-device.ts';

const [, , url = ''] = process.argv;
const { commit } = LATEST_RELEASE;
const folder = mkdtempSync(join(tmpdir(), 'parley-fill-'));
const sdk = await loadReleasedSdk(folder);
const gus = await new SdkDevice(sdk, url).signUp('released.gus');
const hal = await new SdkDevice(sdk, url).signUp('released.hal');
const recoveryCode = await gus.e2ee.newRecoveryCode();
const groupName = 'Secret crew ⛵';
const direct = gus.client.direct(hal.userId);
const group = gus.client.encrypted?.createGroup({ name: groupName, members: [hal.userId] });
const conversations = [];
for (const { id, info } of [direct, group ?? assert.fail('encryption is off')]) {
  conversations.push({ id, texts: await exchangeMessages(id, [gus, hal]) });
  assert.ok(info.get().encrypted);
}
const devices = [await gus.stop(), await hal.stop()] as const;
const fixture: EncryptedFixture = { recoveryCode, groupName, conversations, devices };
writeFileSync(new URL(`${commit}/encrypted.json`, import.meta.url), `${JSON.stringify(fixture)}\n`);
rmSync(folder, { recursive: true });
