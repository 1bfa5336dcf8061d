/**
 * Resolves the entry file for a thread that a module starts. A repository checkout runs the TypeScript sources
 * directly, while a package contains the compiled output, so the thread's file uses the same extension as the calling
 * module.
 */
export function resolveThreadFile(name: string, startedBy: string): URL {
  return new URL(`${name}${startedBy.slice(startedBy.lastIndexOf('.'))}`, startedBy);
}

/** The resource limits of a thread that only moves bytes. V8's default young generation would grow to over 100 MB. */
export const SMALL_HEAP = { maxYoungGenerationSizeMb: 3 } as const;
