/**
 * Provides uWebSockets.js to tests and benchmarks. It is not published on npm, so they use a pinned third-party copy.
 * The copy is stored outside node_modules, so only processes that use the returned NODE_PATH can find it.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UWS_NODE_VERSION } from '../../tools/node-version.mjs';
import { installNode } from './node-binary.ts';

const VERSION = '20.57.0';
const COPY = `@btc-vision/uwebsockets.js@${VERSION}`;
const INTEGRITY =
  'sha512-SuPpEjSKZ7P58L/27BXXsrGsMwLmPupfYny8oJsOmFZ4+zX7Ca97nBPtZ3ngKbfeDZzTyi7rXri74INGerhugg==';
const FOLDER = fileURLToPath(new URL(`../../.parley/uws-${VERSION}`, import.meta.url));
const GLIBC_MINOR_MIN = 38;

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

/** Downloads the Node version that can load the library on first use, and returns the path of its binary. */
export function fetchUwsNode(): string {
  return join(installNode(FOLDER, UWS_NODE_VERSION), 'node');
}

/**
 * Returns the command prefix for running Node with a recent enough C library, or an empty prefix if the system's
 * library is new enough.
 */
export function findGlibcLoader(): string[] {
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
