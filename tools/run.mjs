/**
 * Runs setup and then a program from this repository: `node tools/run.mjs [--no-dev] tools/parley.ts ...`. Setup
 * includes the development tools unless `--no-dev` is given.
 */
import { pathToFileURL } from 'node:url';
import { join } from 'node:path';
import { ROOT, setup } from './setup.mjs';

/** These programs time servers or start them with limits, so a server must not have to bundle itself. */
const STARTS_SERVERS = /^(bench|tools\/test|tests\/system)\//;

const dev = process.argv[2] !== '--no-dev';
const [program, ...rest] = process.argv.slice(dev ? 2 : 3);
const isCli = program === 'tools/parley.ts';
setup({ dev, build: !isCli, server: STARTS_SERVERS.test(program) });
process.argv = [process.argv[0], join(ROOT, program), ...rest];
if (isCli && (rest.includes('start') || rest.includes('cluster'))) {
  const { runServerProgram } = await import('./bundle/launch.mjs');
  await runServerProgram('cli/main');
} else await import(pathToFileURL(join(ROOT, program)).href);
