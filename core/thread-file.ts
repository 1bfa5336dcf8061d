/**
 * Resolves the entry file of a thread or child process that a module starts. Pass a string literal and
 * `import.meta.url`, because the build creates a bundle for each call that it finds. All bundles are in one folder.
 */
export function resolveThreadFile(name: string, startedBy: string): URL {
  if (import.meta.url.endsWith('.ts')) return new URL(`${name}.ts`, startedBy);
  return new URL(`${name.slice(name.lastIndexOf('/') + 1)}.js`, import.meta.url);
}

/** The resource limits of a thread that only moves bytes. V8's default young generation would grow to over 100 MB. */
export const SMALL_HEAP = { maxYoungGenerationSizeMb: 3 } as const;
