#!/usr/bin/env node
/**
 * The `parley` entry point for the installed package, written in plain JavaScript so that old Node versions can parse
 * it. The state store runs on libuv's thread pool, whose size is read when the first thread starts. That happens before
 * the first line of any ES module runs, so this file has to be CommonJS.
 */
const fs = require('node:fs');
const path = require('node:path');

const PROGRAM = '../dist/package/tools/parley.js';
const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 22 || (major === 22 && minor < 18) || major === 23)
  exitWithError(
    `parley needs Node 22.18, or 24 or newer; this is ${process.versions.node}. Install a current version (nodejs.org), then install parley again.`,
  );
else if (!fs.existsSync(path.join(__dirname, PROGRAM)))
  exitWithError(
    'parley was installed without being built, because npm scripts are disabled (ignore-scripts). Install a built package, created with npm pack in a clone, or install from git with --ignore-scripts=false.',
  );
else {
  process.env.UV_THREADPOOL_SIZE ??= '16';
  import(PROGRAM);
}

function exitWithError(text) {
  process.stderr.write(`${text}\n`);
  process.exitCode = 1;
}
