/** A separate module keeps the list of followed threads out of the first load. */
export { followedThreads } from '@parley/sdk';
