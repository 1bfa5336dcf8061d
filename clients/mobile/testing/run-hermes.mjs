/** Bundles the Hermes scenario, transpiles it with Expo's Babel preset, and runs it. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { transformAsync } from '@babel/core';
import { build } from 'rolldown';

const SCRIPT = '.expo/hermes-scenario.js';
const HERMES = `node_modules/hermes-engine-cli/${process.platform === 'darwin' ? 'osx' : 'linux64'}-bin/hermes`;

const { output } = await build({
  input: 'testing/hermes-scenario.ts',
  write: false,
  output: { format: 'iife', codeSplitting: false },
});
const { code } = await transformAsync(output[0].code, {
  filename: SCRIPT,
  sourceType: 'script',
  compact: false,
  presets: [
    ['babel-preset-expo', { unstable_transformProfile: 'hermes-v0', enableBabelRuntime: false }],
  ],
});
mkdirSync('.expo', { recursive: true });
writeFileSync(SCRIPT, code);
execFileSync(HERMES, ['-w', SCRIPT], { stdio: 'inherit' });
