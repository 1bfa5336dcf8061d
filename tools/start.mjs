/**
 * `npm start` runs setup and then the server in the same process, so that the server receives signals. package.json uses
 * `exec` for the same reason: npm only signals its direct child, so that child must be this process and not a shell.
 * The script adds .parley/uws to NODE_PATH, because npm would remove an operator's uWebSockets.js from node_modules.
 */
import { setup } from './setup.mjs';

setup({ build: false });
const { runServerProgram } = await import('./bundle/launch.mjs');
await runServerProgram('server/start');
