import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'mocha';
import { major, minVersion, subset } from 'semver';
import { BUNDLED_NODE_VERSION } from './release/bundled-node.ts';

interface Manifest {
  readonly engines?: { readonly node?: string };
  readonly os?: readonly string[];
}

function read(path: string): string {
  return readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
}

function readSupportedRange(): string {
  return (JSON.parse(read('package.json')) as Manifest).engines?.node ?? '*';
}

it('promises only Node versions that every dependency supports', () => {
  const range = readSupportedRange();
  const { packages } = JSON.parse(read('package-lock.json')) as {
    packages: Record<string, Manifest>;
  };
  const stricter = Object.entries(packages)
    .filter(([path]) => path.includes('node_modules/'))
    // The server does not run on Windows.
    .filter(([, { os, engines }]) => os?.join() !== 'win32' && !subset(range, engines?.node ?? '*'))
    .map(([path, { engines }]) => `${path} ${engines?.node}`);
  assert.deepEqual(stricter, []);
});

it('names the same Node versions in the manual and in error messages', () => {
  const text = `${readSupportedRange().replace('>=', '')} or later`;
  for (const path of [
    'CONTRIBUTING.md',
    'docs/install/options.md',
    'README.md',
    'tools/check-node.cjs',
  ])
    assert.ok(read(path).includes(text), `${path} must name Node ${text}`);
});

it('ships the image and the Debian package with the Node version that the tests run on', () => {
  const shipped = [...read('Dockerfile').matchAll(/^FROM node:(\d+)/gm)].map(([, n]) => Number(n));
  const required = minVersion(readSupportedRange())?.major;
  assert.deepEqual([...shipped, major(BUNDLED_NODE_VERSION)], [required, required, required]);
});
