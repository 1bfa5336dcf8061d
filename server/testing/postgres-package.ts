import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { findInstalledBinaries } from '../../platform/postgres/postgres-binaries.ts';

/** Copies the package in the state that `npm ci --ignore-scripts` leaves it in, without its symlinks. */
export function copyWithoutSymlinks(place: string): string {
  const native = join(place, 'native');
  cpSync(findInstalledBinaries(), native, { recursive: true, verbatimSymlinks: true });
  const list = readFileSync(join(native, 'pg-symlinks.json'), 'utf8');
  const links = [...list.matchAll(/"target":"([^"]+)"/g)].map(([, target = '']) => target);
  assert.ok(links.length > 10);
  // The symlinks are missing until a server has started from this clone.
  for (const target of links) rmSync(join(place, target), { force: true });
  return native;
}
