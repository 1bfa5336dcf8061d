/** Fails if the server's code gains a way to make HTTP requests that has not been connected to the outbound proxy. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const SOURCES =
  '{admin,api,broker,cli,cluster,core,gateways,platform,server,services,storage-engine}/**/*.ts';
const NOT_SHIPPED = /\.test\.ts$|(-|websocket\/)contract\.ts$|\/(testing|test-kit)(\/|\.ts$)/;
/** These connect only to servers that the same command has started on this machine. */
const LOCAL_TOOLS = /^(cli\/capacity|cluster\/local)\//;

/** Each way to make a request, and the only files that may use it. Oxlint restricts the global `fetch`. */
const CLIENTS: readonly (readonly [RegExp, RegExp])[] = [
  [/^(node:https|undici)\b/, /^platform\/outbound\//],
  [
    /^node:http (\*|request|get|Agent|globalAgent|ClientRequest)$/,
    /^(platform\/outbound\/|gateways\/http\/http1-server)/,
  ],
  [
    /^(node:http2 (\*|connect)|ws (\*|WebSocket)|web-push (\*|sendNotification))$/,
    /^gateways\/http\/http-port/,
  ],
  [/^@connectrpc\/connect-node (\*|create\w+(Transport|Client))$/, /^$/],
  [/^jose (\*|createRemoteJWKSet)$/, /\/jwks-cache\.ts$/],
  [/^openid-client /, /\/open-id(-errors)?\.ts$/],
  [/^apns2 /, /\/apns\.ts$/],
  [/^@aws-sdk\/client-s3 (\*|S3|S3Client)$/, /\/s3-client\.ts$/],
  [/^@opentelemetry\/exporter-/, /\/telemetry\.ts$/],
];

/** Add a package here only if it makes no HTTP requests, or has a row in CLIENTS. */
const REVIEWED_PACKAGES = `
@aws-sdk/client-s3 @aws-sdk/s3-request-presigner @bufbuild/protobuf @connectrpc/connect @connectrpc/connect-node
@fastify/busboy @grpc/grpc-js @grpc/proto-loader @harperfast/rocksdb-js @node-rs/argon2 @opentelemetry/api
@opentelemetry/exporter-trace-otlp-proto @opentelemetry/resources @opentelemetry/sdk-trace @peculiar/x509
@platformatic/kafka @prometheus-io/client @simplewebauthn/server @zxcvbn-ts/language-common apns2 cassandra-driver
commander encoding-sniffer eventsource-parser gemoji htmlparser2 jose nodemailer openid-client otpauth pg pino redis
intl-messageformat markdown-it reflect-metadata sharp ts-mls undici web-push ws yauzl yazl uWebSockets.js @nats-io/transport-node
`
  .trim()
  .split(/\s+/);

/** Returns `module name` for each imported value, with `*` for a whole module. */
function listImports(text: string): string[] {
  const whole = [...text.matchAll(/\b(?:import|require|getBuiltinModule)\(\s*'([^'.][^']*)'/g)];
  const named = [
    ...text.matchAll(/^(?:import|export) (?!type )([^;'=]*?)\s*from '([^'.][^']*)'/gm),
  ];
  return [
    ...whole.map(([, module]) => `${module} *`),
    ...named.flatMap(([, clause = '', module]) =>
      (clause.startsWith('{') ? clause.slice(1, -1).split(',') : ['*'])
        .map((name) => name.trim().split(' ')[0])
        .filter((name) => name !== '' && name !== 'type')
        .map((name) => `${module} ${name}`),
    ),
  ];
}

function findBypasses(path: string, text: string): string[] {
  return listImports(text).filter((name) => {
    const owner = /^(@[^/]+\/)?[^/ ]+/.exec(name)?.[0] ?? '';
    if (!owner.startsWith('node:') && !REVIEWED_PACKAGES.includes(owner)) return true;
    return CLIENTS.some(([client, files]) => client.test(name) && !files.test(path));
  });
}

describe('outbound HTTP clients', () => {
  it('are all connected to the proxy (platform/outbound/README.md)', () => {
    const paths = globSync(SOURCES, { cwd: ROOT }).filter(
      (path) => !NOT_SHIPPED.test(path) && !LOCAL_TOOLS.test(path),
    );
    assert.ok(paths.length > 500, `only ${paths.length} files`);
    const found = paths.flatMap((path) =>
      findBypasses(path, readFileSync(join(ROOT, path), 'utf8')).map((name) => `${path}: ${name}`),
    );
    assert.deepEqual(found, []);
  });

  it('are recognized in every form of import', () => {
    for (const text of [
      "import { createServer,\n  request as send } from 'node:http';",
      "import https from 'node:https';",
      "const { Pool } = await import('undici');",
      "import * as jose from 'jose';",
      "import { S3Client } from '@aws-sdk/client-s3';",
      "import axios from 'axios';",
    ])
      assert.equal(findBypasses('services/new/client.ts', text).length, 1, text);
  });
});
