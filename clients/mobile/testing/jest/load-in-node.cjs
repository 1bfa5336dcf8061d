/** Loads the repository's test helpers outside Jest's sandbox, where they keep Node's globals and outlive the app. */
module.exports = {
  process: () => ({
    code: "module.exports = process.getBuiltinModule('module').createRequire(__filename)(__filename);",
  }),
};
