/** Checks that the operations guides quote real log messages, metrics and settings, because operators search for them. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readdirSync, readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { loadConfig } from '../platform/config/config.ts';
import { createNodeCertificates } from '../cluster/links/node-certificates.ts';
import { REAL_CLOCK } from '../platform/system/real-time.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const ROOMS = [
  'server',
  'storage-engine',
  'broker',
  'api',
  'gateways',
  'platform',
  'services',
  'cluster',
  'admin',
  'core',
];
/** The minimum length of a fragment between two ellipses. Shorter fragments are not checked. */
const PIECE_CHARACTERS_MIN = 6;

function readSources(room: string): string[] {
  return readdirSync(join(ROOT, room), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))
    .map((path) => readFileSync(join(ROOT, room, path), 'utf8'));
}

function readPage(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** The rows of all tables on the page. */
function readTableRows(path: string): string[][] {
  return readPage(path)
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .map((line) => line.split('|').slice(1, -1));
}

function extractCodeSpans(cell: string | undefined): string[] {
  return [...(cell ?? '').matchAll(/`([^`]+)`/g)].map(([, text = '']) => text);
}

describe('the operations guides', () => {
  const document = globSync('docs/{install,operate}/*.md', { cwd: ROOT }).map(readPage).join('\n');
  const sources = ROOMS.flatMap(readSources).join('\n');

  it('quote only messages that the server logs', () => {
    const rows = readTableRows('docs/operate/troubleshooting.md');
    assert.ok(rows.length > 15);
    for (const row of rows)
      for (const line of extractCodeSpans(row[0]).filter((text) => text.includes(' ')))
        for (const piece of line.split(/…|process N|[()]/).map((text) => text.trim()))
          if (piece.length >= PIECE_CHARACTERS_MIN) assert.ok(sources.includes(piece), piece);
  });

  it('name only settings that exist', () => {
    const table = readFileSync(join(ROOT, 'docs/reference/configuration.md'), 'utf8');
    const commands = readSources('cli').join('\n');
    for (const [setting] of document.matchAll(/PARLEY_[A-Z0-9_]+[A-Z0-9]/g))
      assert.ok(
        commands.includes(`.env('${setting}')`) ||
          [setting, setting.replace(/_FILE$/, '')].some((name) =>
            table.includes(`### \`${name}\``),
          ),
        setting,
      );
  });
});

describe('the image', () => {
  it('listens externally on each port that it exposes, and advertises no other port to clients', () => {
    const dockerfile = readFileSync(join(ROOT, 'Dockerfile'), 'utf8');
    const [, settings = ''] = /^ENV (.*)$/m.exec(dockerfile) ?? [];
    const env: Record<string, string> = {};
    for (const [, name = '', value = ''] of settings.matchAll(/(\w+)=(\S+)/g)) env[name] = value;
    const { config } = loadConfig({ flags: [], env, workingDir: ROOT, readText: () => '' });
    assert.deepEqual([config.host, config.grpcHost], ['0.0.0.0', '0.0.0.0']);
    const ports = [config.httpPort, config.grpcPort, config.wsPort].map(String);
    assert.deepEqual(/^EXPOSE (.*)$/m.exec(dockerfile)?.[1]?.split(' '), ports);
  });

  for (const scheme of ['HTTP', 'HTTPS'])
    it(`reports healthy over ${scheme} only while it serves users, not as soon as it starts`, async () => {
      const [, command = ''] =
        /^HEALTHCHECK .* CMD (.*)$/m.exec(readFileSync(join(ROOT, 'Dockerfile'), 'utf8')) ?? [];
      const [program, ...args] = JSON.parse(command) as string[];
      assert.equal(program, 'node');
      let status = 503;
      const respond: RequestListener = ({ url }, response) => {
        response.writeHead(url === '/readyz' ? status : 404).end();
      };
      const isTls = scheme === 'HTTPS';
      const { cert, key } = await createNodeCertificates(new Uint8Array(32), REAL_CLOCK);
      const server = isTls ? createTlsServer({ cert, key }, respond) : createServer(respond);
      await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
      const env = {
        PARLEY_HTTP_PORT: String((server.address() as AddressInfo).port),
        ...(isTls && { PARLEY_TLS_CERT_FILE: '/tls/tls.crt' }),
      };
      const exitCode = async (): Promise<unknown> =>
        (await once(spawn(process.execPath, args, { env, stdio: 'ignore' }), 'exit'))[0];
      assert.equal(await exitCode(), 1, 'it is starting');
      status = 200;
      assert.equal(await exitCode(), 0);
      server.closeAllConnections();
      await new Promise((done) => server.close(done));
      assert.equal(await exitCode(), 1, 'nothing listens');
    });
});
