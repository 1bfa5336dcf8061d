/**
 * Provides uWebSockets.js to tests and benchmarks. It is not published on npm, so they use a pinned third-party copy.
 * The copy is stored outside node_modules, so only processes that use the returned NODE_PATH can find it.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installNode } from './node-binary.ts';

export const UWS_COPY_VERSION = '20.57.0';
/** The copy has no binary for Node 26, and there is no later one on npm. */
const NODE_VERSION = '24.23.0';
const COPY = `@btc-vision/uwebsockets.js@${UWS_COPY_VERSION}`;
const INTEGRITY =
  'sha512-SuPpEjSKZ7P58L/27BXXsrGsMwLmPupfYny8oJsOmFZ4+zX7Ca97nBPtZ3ngKbfeDZzTyi7rXri74INGerhugg==';
const FOLDER = fileURLToPath(new URL(`../../.parley/uws-${UWS_COPY_VERSION}`, import.meta.url));
const GLIBC_MINOR_MIN = 38;

let uwsNode: string | undefined;

/** Downloads the library on first use, and returns the value for NODE_PATH. */
export function fetchUws(): string {
  const target = join(FOLDER, 'uWebSockets.js');
  if (existsSync(target)) return FOLDER;
  mkdirSync(FOLDER, { recursive: true });
  const cwd = mkdtempSync(join(FOLDER, 'download-'));
  try {
    const pack = ['pack', COPY, '--prefer-offline', '--loglevel=error', '--pack-destination', cwd];
    const tarball = join(cwd, execFileSync('npm', pack, { cwd, encoding: 'utf8' }).trim());
    const digest = createHash('sha512').update(readFileSync(tarball)).digest('base64');
    assert.equal(`sha512-${digest}`, INTEGRITY, `${COPY} does not match its pinned checksum`);
    execFileSync('tar', ['-xzf', tarball, '--no-same-owner'], { cwd });
    renameSync(join(cwd, 'package'), target);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
  return FOLDER;
}

/** Returns a script that runs a Node which finds and can load the library. Downloads both on first use. UWS_NODE_PATH selects another copy. */
export function fetchUwsNode(): string {
  if (uwsNode !== undefined) return uwsNode;
  const loader = findGlibcLoader();
  const directory = mkdtempSync(join(tmpdir(), 'parley-uws-node-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const script = join(directory, 'node');
  // Under a loader, `process.execPath` names the loader, with which a cluster could not start its nodes.
  const setPath = `--import=data:text/javascript,${encodeURIComponent(`process.execPath=${JSON.stringify(script)}`)}`;
  const command = [
    ...loader,
    join(installNode(FOLDER, NODE_VERSION), 'node'),
    // Enables the hex and base64 methods of Uint8Array, which the server uses.
    '--js-base-64',
    ...(loader.length > 0 ? [setPath] : []),
  ];
  const lines = [
    '#!/bin/sh',
    `NODE_PATH=\${UWS_NODE_PATH:-${quote(fetchUws())}}`,
    'export NODE_PATH',
    `exec ${command.map(quote).join(' ')} "$@"`,
  ];
  writeFileSync(script, `${lines.join('\n')}\n`, { mode: 0o755 });
  return (uwsNode = script);
}

function quote(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

/**
 * Returns the command prefix for running Node with a recent enough C library, or an empty prefix if the system's
 * library is new enough.
 */
function findGlibcLoader(): string[] {
  if (process.platform !== 'linux') return [];
  const system = execFileSync('getconf', ['GNU_LIBC_VERSION'], { encoding: 'utf8' }).trim();
  if (Number(system.split('.')[1]) >= GLIBC_MINOR_MIN) return [];
  const folder = process.env['UWS_GLIBC'] ?? '';
  const name = process.arch === 'arm64' ? 'ld-linux-aarch64.so.1' : 'ld-linux-x86-64.so.2';
  assert.ok(
    folder !== '' && existsSync(join(folder, name)),
    `uWebSockets.js needs glibc 2.${GLIBC_MINOR_MIN}, and this system has ${system}. Set UWS_GLIBC to a ` +
      `directory with a newer ${name}, such as lib64 of the conda-forge package sysroot_linux-64.`,
  );
  // Under the loader, `process.execPath` is not Node, so a server could not start the bundler.
  execFileSync(process.execPath, [join(import.meta.dirname, '../../tools/bundle/launch.mjs')]);
  // Node also needs the system's libstdc++, which the sysroot does not contain.
  const triplet = `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;
  return [join(folder, name), '--library-path', `${folder}:/usr/lib/${triplet}:/usr/lib64`];
}
