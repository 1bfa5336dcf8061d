/** The entry point of the `parley` CLI. Existing deployments and scripts call this path. */
import '../cli/main.ts';
