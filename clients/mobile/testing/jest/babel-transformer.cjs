/**
 * Babel takes minutes to compile React Native. In development, its output depends on the platform only through
 * `EXPO_OS`, so this cache key lets both platforms and all copies of the SDK share the results.
 */
const { createHash } = require('node:crypto');
const { readFileSync } = require('node:fs');
const { basename } = require('node:path');

const VERSIONS = ['babel-preset-expo', '@babel/core', 'jest-expo'].map(
  (name) => require(`${name}/package.json`).version,
);
const SALT = createHash('sha1')
  .update(readFileSync(__filename) + VERSIONS)
  .digest('hex');

/** Metro implements `import()`, but Jest's CommonJS runtime does not. */
const importAsRequire = ({ template }) => ({
  visitor: {
    Import({ parentPath }) {
      const [name] = parentPath.node.arguments;
      parentPath.replaceWith(
        template.expression.ast`Promise.resolve().then(() => require(${name}))`,
      );
    },
  },
});

exports.createTransformer = ({ babelJest, options }) => ({
  process: require(babelJest).createTransformer({ ...options, plugins: [importAsRequire] }).process,
  getCacheKey(source, path) {
    const platform = source.includes('EXPO_OS') ? options.caller.platform : '';
    return createHash('sha1')
      .update([SALT, platform, basename(path), source].join())
      .digest('hex');
  },
});
