/** Runs two startup steps concurrently. */

/** Waits for both promises to settle, then throws the first failure. */
export async function settleBoth(
  a: Promise<unknown> | undefined,
  b: Promise<void> | undefined,
): Promise<void> {
  for (const ended of await Promise.allSettled([a, b]))
    if (ended.status === 'rejected') throw ended.reason;
}
