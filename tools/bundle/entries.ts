/** Finds the entry files of the server's threads and child processes, from the calls of `resolveThreadFile`. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

const CALL = /(?<!function )\bresolveThreadFile\(\s*([^)]*)\)/g;
const LITERAL = /^'([^']+)',\s*import\.meta\.url\b/;
/** This file starts any `*-thread.ts` in its folder by name. */
const SPAWNER = 'server/threads/spawn.ts';
const SPAWNED = /^server\/threads\/[^/]+-thread\.ts$/;

export function findThreadEntries(root: string, sources: readonly string[]): string[] {
  const entries = sources.flatMap((path) =>
    [...readFileSync(join(root, path), 'latin1').matchAll(CALL)].flatMap(([call, args = '']) => {
      const name = LITERAL.exec(args)?.[1];
      if (name !== undefined) return posix.join(path, '..', `${name}.ts`);
      if (path === SPAWNER) return sources.filter((source) => SPAWNED.test(source));
      throw new Error(`${path}: cannot bundle ${call}. Pass a string literal and import.meta.url.`);
    }),
  );
  return [...new Set(entries)];
}
