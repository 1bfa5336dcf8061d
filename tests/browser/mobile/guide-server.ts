/** The server for the mobile app's `guide.scenario.ts`, and the app that it runs with the packed SDK. */
import { execSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { installSdk } from '../../compat/packed-sdk.ts';
import { ROOT } from '../../manual/blocks.ts';
import { ApplicationsFixture, TestUser } from '../../system/applications/fixture.ts';
import { GUIDE_FILES } from './expo-project.ts';
import type { GuideServer } from './guide-server-interface.ts';

const JWT = { issuer: 'shop', audience: 'parley', secret: 's'.repeat(40) };
const ENTRY = `
import { registerRootComponent } from 'expo';
import * as Crypto from 'expo-crypto';
import * as Network from 'expo-network';
import * as SecureStore from 'expo-secure-store';
import * as SQLite from 'expo-sqlite';
import { AppState, Platform } from 'react-native';
import App from './App';
export * from './account';
export * from './password';
export * from './options';
export * from './files';
export * from '@parley/sdk/react-native';
export const modules = { AppState, Crypto, Network, Platform, SecureStore, SQLite };
registerRootComponent(App);`;

export async function startGuideServer(): Promise<GuideServer> {
  const folder = mkdtempSync(join(tmpdir(), 'parley-native-'));
  const parley = await ApplicationsFixture.start();
  const shop = await parley.createApplication('shop', { jwt: JWT });
  const { url } = parley.server;
  return {
    url,
    signIn: (user) => shop.signIn(user),
    callBackend: (route, body) => shop.backend.call(route, body),
    createStaff: async (username) => (await parley.admin.createUser({ username })).password,
    createPeer: () => parley.createStaff('peer'),
    async revokeSession(stored) {
      const user = new TestUser(parley.server, JSON.parse(stored) as TestUser['tokens']);
      await user.call(`DELETE /v1/auth/sessions/${user.tokens.sessionId}`);
    },
    createExpiredToken: (user) =>
      new SignJWT({ iss: JWT.issuer, aud: JWT.audience, sub: user })
        .setProtectedHeader({ alg: 'HS256' })
        .setIssuedAt('2 hours ago')
        .setExpirationTime('1 hour ago')
        .sign(Buffer.from(JWT.secret)),
    createGuideApp: (backend) => createGuideApp(folder, { server: url, backend }),
    async stop() {
      await parley.stop();
      rmSync(folder, { recursive: true });
    },
  };
}

async function createGuideApp(
  folder: string,
  urls: { server: string; backend: string },
): Promise<string> {
  const pack = `npm pack -s --ignore-scripts -w clients/sdk --pack-destination ${folder}`;
  const tarball = join(folder, String(execSync(pack, { cwd: ROOT })).trim());
  const project = await installSdk(tarball, folder);
  for (const [file, code] of Object.entries({ ...GUIDE_FILES, 'main.ts': ENTRY }))
    writeFileSync(
      join(project, file),
      code
        .replace('http://127.0.0.1:8080', urls.server)
        .replace('http://localhost:3000', urls.backend)
        // Only JWTs need this option.
        .replace('new TokenAccount({', "$& application: 'shop',"),
    );
  const module = 'modules/parley-device';
  cpSync(join(ROOT, 'clients/mobile', module), join(project, module), { recursive: true });
  return join(project, 'main.ts');
}
