#!/usr/bin/env node
/**
 * The `parley` entry point for the installed package, written in plain JavaScript so that old Node versions can parse
 * it. The state store runs on libuv's thread pool, whose size is read when the first thread starts. That happens before
 * the first line of any ES module runs, so this file has to be CommonJS.
 */
require('./check-node.cjs');
const fs = require('node:fs');
const path = require('node:path');

const PROGRAM = '../dist/package/bundles/main.js';
if (!fs.existsSync(path.join(__dirname, PROGRAM)))
  exitWithError(
    'parley was installed without being built, because npm scripts are disabled (ignore-scripts). Install a built package, created with npm pack in a clone, or install from git with --ignore-scripts=false.',
  );
else {
  process.env.UV_THREADPOOL_SIZE = process.env.UV_THREADPOOL_SIZE || '16';
  if (['start', 'cluster', 'capacity'].some((command) => process.argv.includes(command)))
    limitMainHeap();
  import(PROGRAM);
}

/** Restarts Node in place with a flag that only works at launch (server/threads/heap-flags.ts). */
function limitMainHeap() {
  const { execPath, execArgv, argv, env, platform } = process;
  const isSet = /max.semi.space.size/.test(`${execArgv.join(' ')} ${env.NODE_OPTIONS}`);
  // An IPC channel would not survive the restart.
  if (isSet || platform === 'win32' || process.channel !== undefined) return;
  const args = [execPath, ...execArgv, '--max-semi-space-size=8', __filename, ...argv.slice(2)];
  process.execve(execPath, args, { ...env });
}

function exitWithError(text) {
  process.stderr.write(`${text}\n`);
  process.exitCode = 1;
}
