/** The entry point of the `parley` CLI in a clone. Existing deployments and scripts call this path. */
import { runProgram } from './bundle/launch.mjs';

await runProgram('cli/main');
