import { loadConfig } from '../../platform/config/config.ts';
import type { Config } from '../../platform/config/config-table.ts';

/** Returns the default configuration with a test's overrides applied. */
export function defaultConfig(overrides: Partial<Config> = {}): Config {
  const { config } = loadConfig({
    flags: [],
    env: {},
    workingDir: process.cwd(),
    readText: () => '',
  });
  const keyFile = overrides.dataDir === undefined ? config.keyFile : `${overrides.dataDir}.key`;
  return Object.freeze({ ...config, keyFile, ...overrides });
}
