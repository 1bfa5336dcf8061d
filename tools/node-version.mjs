/** The Node versions that every dependency supports. Keep in sync with `engines` in package.json. */
export const REQUIRED_NODE_VERSIONS = '22.22+, 24.6+ or 26+';
/**
 * The version to install on machines that do not have a suitable Node. It is the newest release that is available on
 * npm for Linux and Apple silicon.
 */
export const BUNDLED_NODE_VERSION = '24.23.0';

/**
 * Also accepts the versions that earlier releases supported, so that an upgrade does not stop a working server. They
 * can run TypeScript sources and load the store's native binding, whose binary npm does not install for Node 23.
 */
export function canRunParley(version) {
  const [major, minor] = version.split('.').map(Number);
  return major > 23 || (major === 22 && minor >= 19);
}
