/** Unpacks Expo's project template into the given folder, and applies the app's own config plugin to it. */
const { execFileSync } = require('node:child_process');
const { compileModsAsync } = require('expo/config-plugins');
const trustUserCertificates = require('../plugins/trust-user-certificates.cjs');

const projectRoot = process.argv[2];
execFileSync('tar', [
  'xzf',
  'node_modules/expo/template.tgz',
  '--strip-components=1',
  '-C',
  projectRoot,
]);
void compileModsAsync(trustUserCertificates({}), { projectRoot, platforms: ['android'] });
