/** Bundles the SDK from this repository, with the app's copies of React and the SDK's other dependencies. */
const { createRequire } = require('node:module');
const { join, sep } = require('node:path');
const { getDefaultConfig } = require('expo/metro-config');
const sdk = require('../sdk/package.json');

const SDK_FOLDER = join(__dirname, '../sdk');
const resolveInSdk = createRequire(join(SDK_FOLDER, 'package.json')).resolve;
const config = getDefaultConfig(__dirname);

config.watchFolders = [join(SDK_FOLDER, 'dist'), join(__dirname, '../i18n/messages')];
// The web build runs SQLite as WebAssembly.
config.resolver.assetExts.push('wasm');
config.resolver.resolveRequest = (context, name, platform) => {
  if (name.startsWith(sdk.name))
    return {
      type: 'sourceFile',
      filePath: resolveInSdk(name),
    };
  const isSdkDependency =
    context.originModulePath.startsWith(SDK_FOLDER + sep) && !name.startsWith('.');
  return context.resolveRequest(
    isSdkDependency ? { ...context, originModulePath: __filename } : context,
    name,
    platform,
  );
};

module.exports = config;
