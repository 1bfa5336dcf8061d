/** A separate module keeps the rules for mixed directions out of the first load. */
export { splitByDirection } from '@parley/sdk/markup';
