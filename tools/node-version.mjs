/**
 * Which versions of Node run Parley: they run TypeScript sources and load the store's binding, whose binary
 * npm leaves out on Node 23.
 */
export const NODE_NEEDED = '22.18, or 24 or newer';
/** What is brought to machines without one: the newest release that npm has for every platform. */
export const NODE_BROUGHT = '24.23.0';

export function canRunParley(version) {
  const [major, minor] = version.split('.').map(Number);
  return major > 23 || (major === 22 && minor >= 18);
}
