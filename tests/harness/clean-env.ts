/**
 * The environment for a command that must not inherit this process's settings. It keeps the coverage directory and the
 * compile cache. Without the cache, each command would have to strip the types from its modules again.
 */
const { PATH, NODE_COMPILE_CACHE, NODE_V8_COVERAGE } = process.env;

export const CLEAN_ENV: NodeJS.ProcessEnv = { PATH, NODE_COMPILE_CACHE, NODE_V8_COVERAGE };
