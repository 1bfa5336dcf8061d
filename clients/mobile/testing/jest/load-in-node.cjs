/** Loads the repository's test helpers outside Jest's sandbox, where they keep Node's globals and outlive the app. */
module.exports = {
  process: () => ({
    // The sandbox's own `process` returns Jest's replacement for `module`.
    code: `const host = require('node:vm').runInThisContext('process');
      module.exports = host.getBuiltinModule('module').createRequire(__filename)(__filename);`,
  }),
};
