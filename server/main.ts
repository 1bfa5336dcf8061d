/** Starts the server of a clone from its bundles. Existing deployments and scripts call this path. */
import { runProgram } from '../tools/bundle/launch.mjs';

await runProgram('server/start');
