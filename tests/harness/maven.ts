/** Downloads pinned files through Maven, whose own settings choose the repository, and keeps them in `.parley/maven`. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const CACHE = fileURLToPath(new URL('../../.parley/maven', import.meta.url));
const PLUGIN = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0';

export interface MavenArtifact {
  /** `group:artifact:version[:type[:classifier]]` */
  readonly coordinates: string;
  readonly sha256: string;
}

/** The classes and resources of Android 15 (API 35). */
export const ANDROID_ALL: MavenArtifact = {
  coordinates: 'org.robolectric:android-all:15-robolectric-14663667-2',
  sha256: '34ffc4b2ab328bb255d5e4752a20d50f815a739dbe4340b6819057b2f56cc132',
};

/** Returns the path of one file, without its dependencies. */
export async function fetchArtifact({ coordinates, sha256 }: MavenArtifact): Promise<string> {
  const [path] = await fetchFiles(coordinates, sha256, [
    `${PLUGIN}:copy`,
    `-Dartifact=${coordinates}`,
  ]);
  return path!;
}

/** Returns the paths of a POM's dependencies, including transitive ones. `sha256` covers all files, in order of name. */
export function fetchDependencies(pom: string, sha256: string): Promise<string[]> {
  return fetchFiles(pom, sha256, ['--file', pom, `${PLUGIN}:copy-dependencies`]);
}

async function fetchFiles(name: string, sha256: string, args: string[]): Promise<string[]> {
  const folder = join(CACHE, sha256);
  if (existsSync(folder)) return listFiles(folder);
  await mkdir(CACHE, { recursive: true });
  const download = await mkdtemp(join(CACHE, 'download-'));
  try {
    await runMaven([...args, `-DoutputDirectory=${download}`]);
    const hash = createHash('sha256');
    for (const path of await listFiles(download)) hash.update(await readFile(path));
    const actual = hash.digest('hex');
    assert.ok(actual === sha256, `${name} has the checksum ${actual}, but ${sha256} is pinned.`);
    await rename(download, folder).catch((error: unknown) => {
      // Another test process may have downloaded the same files.
      if (!existsSync(folder)) throw error;
    });
  } finally {
    await rm(download, { recursive: true, force: true });
  }
  return listFiles(folder);
}

async function runMaven(args: string[]): Promise<void> {
  try {
    await promisify(execFile)('mvn', ['--quiet', '--batch-mode', ...args], { cwd: CACHE });
  } catch (cause) {
    // Maven prints its errors on standard output.
    const { stdout = '' } = cause as { stdout?: string };
    throw new Error(`Maven failed. Check that it can reach Maven Central.\n${stdout}`, { cause });
  }
}

async function listFiles(folder: string): Promise<string[]> {
  return (await readdir(folder)).toSorted().map((name) => join(folder, name));
}
