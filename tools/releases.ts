/** The commits that have been released, oldest first. We must stay compatible with their binaries and data. */
export const RELEASES: readonly string[] = ['d9f5a09', 'aff3c3ec'];
