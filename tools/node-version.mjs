/** Keep in sync with `engines` in package.json. */
export const REQUIRED_NODE_VERSIONS = '26 or later';
/**
 * The version to install on machines that do not have a suitable Node. It is the newest release that is available on
 * npm for Linux and Apple silicon.
 */
export const BUNDLED_NODE_VERSION = '26.15.0';
/**
 * The newest Node for which the tested release of uWebSockets.js has a binary. The Debian package and the image include
 * that library, so they run this version.
 */
export const UWS_NODE_VERSION = '24.23.0';

/** Also accepts Node 24 and 25, for servers that use uWebSockets.js. */
export function canRunParley(version) {
  return Number.parseInt(version, 10) >= 24;
}
