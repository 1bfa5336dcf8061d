/** Operators and package managers identify a build by its version, so the version must be new and the same everywhere. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { LATEST_RELEASE, RELEASES } from '../../tools/releases.ts';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** The server and the Debian package read their version from this file. */
const { version: VERSION } = JSON.parse(readText('package.json')) as { version: string };

/** The files that repeat the version, and the pattern that captures it. */
const COPIES: readonly (readonly [glob: string, pattern: RegExp])[] = [
  ['clients/*/{package,app}.json', /"version": "(.+?)"/g],
  ['{.,clients/*}/package-lock.json', /"name": "@?parley[^"]*",\s+"version": "(.+?)"/g],
  ['{.,clients/*}/package{,-lock}.json', /"@parley\/\w+": "(\d.*?)"/g],
  ['clients/server-python/pyproject.toml', /^version = "(.+?)"/gm],
  [
    'clients/{sdk/src/connection,server-*/src{,/parley}}/*.{ts,py}',
    /["']parley-[a-z-]+\/([\d.]+)/g,
  ],
  ['deploy/helm/parley/Chart.yaml', /^(?:version|appVersion): (.+)/gm],
  [
    '{README.md,docs/**/*.md,clients/*/README.md,deploy/*.service}',
    /\bparley(?:-sdk|-react|[-_]server)?[-_:](\d+\.\d+\.\d+)/g,
  ],
];

function readText(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

describe('the version', () => {
  it('is higher than the name and the reported version of every release', () => {
    const released = RELEASES.flatMap(({ name, reportedVersion }) => [name, reportedVersion]);
    for (const version of released)
      assert.ok(
        VERSION.localeCompare(version, 'en', { numeric: true }) > 0,
        `${version} is released: set a higher version in package.json`,
      );
  });

  it('is the same in every file', () => {
    const stale = COPIES.flatMap(([glob, pattern]) => {
      const copies = globSync(glob, { cwd: ROOT }).flatMap((file) =>
        [...readText(file).matchAll(pattern)].map(([, version]) => `${file}: ${version}`),
      );
      assert.ok(copies.length > 0, `no version found in ${glob}`);
      return copies.filter((copy) => !copy.endsWith(`: ${VERSION}`));
    });
    assert.deepEqual(stale, []);
  });
});

describe('the table of releases', () => {
  it('matches the stored data and the packed libraries', () => {
    const expected = RELEASES.flatMap(({ commit }) => [
      `${commit}/killed.tar.br`,
      `${commit}/stopped.tar.br`,
    ]);
    const { commit, reportedVersion } = LATEST_RELEASE;
    expected.push(
      `sdk-${commit}.tgz`,
      `react-${commit}.tgz`,
      `server-node-${commit}.tgz`,
      `${commit}/parley_server-${reportedVersion}-py3-none-any.whl`,
    );
    const found = globSync(['*/*.{tar.br,whl}', '*.tgz'], { cwd: join(ROOT, 'tests/compat') });
    assert.deepEqual(found.toSorted(), expected.toSorted());
  });

  it('matches the disk formats in the upgrade guide', () => {
    const guide = readText('docs/operate/upgrades.md');
    const rows = guide.matchAll(/\| ([\d.]+) \((\w+)\).*feature level (\d+) \|/g);
    assert.deepEqual(
      [...rows].map((row) => row.slice(1)),
      RELEASES.map(({ name, commit, featureLevel }) => [name, commit, String(featureLevel)]),
    );
    assert.ok(
      guide.includes(`feature level ${FEATURE_LEVEL_MAX} |`),
      'the current format has a row',
    );
  });
});
