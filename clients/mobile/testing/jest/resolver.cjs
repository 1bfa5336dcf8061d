/** Replaces a package with its file in `mocks/`, and resolves the SDK's dependencies as `metro.config.cjs` does. */
const { readdirSync } = require('node:fs');
const { join, parse, sep } = require('node:path');
const resolve = require('@react-native/jest-preset/jest/resolver.js');

const APP = join(__dirname, '../..');
const MOCKS = join(APP, 'testing/mocks');
const mocks = new Map(readdirSync(MOCKS).map((file) => [parse(file).name, join(MOCKS, file)]));

module.exports = (name, options) => {
  const usesAppPackages =
    /^(?!@parley\/)[@\w]/.test(name) && !options.basedir.startsWith(APP + sep);
  return mocks.get(name) ?? resolve(name, usesAppPackages ? { ...options, basedir: APP } : options);
};
