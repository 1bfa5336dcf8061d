/** The default settings of the servers that tests and benchmarks start. */

/** These settings use free ports, cheap password hashing and tokens that outlast a run, and disable the limits intended for human users. */
export const LOAD_SETTINGS: Readonly<Record<string, string>> = {
  PARLEY_HTTP_PORT: '0',
  PARLEY_WS_PORT: '0',
  PARLEY_GRPC_PORT: '0',
  PARLEY_LOG_LEVEL: 'warn',
  PARLEY_PASSWORD_MEMORY_KIB: '64',
  PARLEY_FRAME_RATE: '1000000',
  PARLEY_FRAME_BURST: '1000000',
  PARLEY_REQUEST_RATE: '1000000',
  PARLEY_ACCESS_TOKEN_TTL_MS: '86400000',
};
