import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { it } from 'mocha';
import { satisfies, subset } from 'semver';
import { BUNDLED_NODE_VERSION, UWS_NODE_VERSION } from './node-version.mjs';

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
  const range = `${readSupportedRange()} || ${UWS_NODE_VERSION}`;
  const { packages } = JSON.parse(read('package-lock.json')) as {
    packages: Record<string, Manifest>;
  };
  const stricter = Object.entries(packages)
    .filter(([path]) => path.includes('node_modules/'))
    // The server does not run on Windows.
    .filter(([, { os, engines }]) => os?.join() !== 'win32' && !subset(range, engines?.node ?? '*'))
    .map(([path, { engines }]) => `${path} ${engines?.node}`);
  assert.deepEqual(stricter, []);
  assert.ok(satisfies(BUNDLED_NODE_VERSION, readSupportedRange()));
});

it('names the same Node versions in the manual and in error messages', () => {
  const text = `${readSupportedRange().replace('>=', '')} or later`;
  for (const path of [
    'CONTRIBUTING.md',
    'docs/install/options.md',
    'tools/node-version.mjs',
    'tools/parley.cjs',
  ])
    assert.ok(read(path).includes(text), `${path} must name Node ${text}`);
});

it('builds the image with the Node version that uWebSockets.js needs', () => {
  const majors = read('Dockerfile').match(/(?<=^FROM node:)\d+/gm);
  assert.deepEqual(new Set(majors), new Set([UWS_NODE_VERSION.split('.')[0]]));
});

it('rejects a Node version before 24', () => {
  const versions = ['20.19.0', '22.22.0', '23.11.1', '24.0.0', '26.1.0'];
  const program = `import { canRunParley } from './tools/node-version.mjs';
    process.stdout.write(JSON.stringify(${JSON.stringify(versions)}.filter(canRunParley)));`;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    cwd: new URL('..', import.meta.url),
    encoding: 'utf8',
  });
  assert.deepEqual(JSON.parse(stdout), ['24.0.0', '26.1.0']);
});
