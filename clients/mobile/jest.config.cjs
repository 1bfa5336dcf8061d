/** Runs `testing/*.scenario.ts` on both platforms. The root's Mocha run would pick up a `*.test.ts` file. */
const { join } = require('node:path');

const createProject = (platform) => {
  const preset = { ...require(`jest-expo/${platform}/jest-preset`) };
  // A project cannot have these options.
  delete preset.passWithNoTests;
  delete preset.watchPlugins;
  const sources = String.raw`\.[jt]sx?$`;
  const [babelJest, babel] = preset.transform[sources];
  return {
    ...preset,
    displayName: platform,
    // Names Babel's cache, which the platforms share. Parallel workers would need different IDs.
    id: 'parley-mobile',
    roots: ['<rootDir>/testing'],
    testMatch: ['**/*.scenario.ts'],
    resolver: '<rootDir>/testing/jest/resolver.cjs',
    setupFilesAfterEnv: ['<rootDir>/testing/jest/setup.ts'],
    transform: {
      [`^${join(__dirname, '../..')}/(tests|core|tools)/`]:
        '<rootDir>/testing/jest/load-in-node.cjs',
      ...preset.transform,
      '\\.mjs$': [babelJest, babel],
      [sources]: ['<rootDir>/testing/jest/babel-transformer.cjs', { babelJest, options: babel }],
    },
    // These packages are large and already CommonJS.
    transformIgnorePatterns: [
      '/node_modules/(react|react-reconciler|scheduler|test-renderer|@testing-library|@babel|@jest|jest-(?!expo)[^/]+|lodash|pretty-format|stacktrace-[^/]+|source-map)/',
    ],
  };
};

module.exports = {
  projects: ['android', 'ios'].map(createProject),
  // A failed step can leave a socket open.
  forceExit: true,
  maxWorkers: 1,
  testTimeout: 600_000,
  verbose: true,
  watchman: false,
};
