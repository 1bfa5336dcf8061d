/**
 * Checks the problems that `parley doctor` reports. Disk problems are ignored, because the disk is shared with other
 * programs on the test machine.
 */
import { waitFor } from '../../core/testing/wait-for.ts';
import type { Finding } from '../../cli/findings.ts';

type RunCli = (...args: string[]) => Promise<{ readonly out: string }>;

/** Startups, elections and state transfers take seconds, and much longer on a busy machine. */
const WELL_MS = 180_000;

/** Returns one line per finding. */
export async function getFindings(runCli: RunCli): Promise<string> {
  return (JSON.parse((await runCli('doctor', '--json')).out) as readonly Finding[])
    .filter(({ what }) => !what.startsWith('has a slow disk'))
    .map(({ node, what, advice }) => `node ${node} ${what}: ${advice}`)
    .join('\n');
}

/** Waits until the cluster has this many nodes and does not report any problems other than `expected`. */
export async function waitUntilHealthy(
  runCli: RunCli,
  nodes: number,
  expected?: RegExp,
): Promise<void> {
  let wrong = '';
  const isHealthy = async (): Promise<boolean> => {
    const findings = (await getFindings(runCli)).split('\n');
    wrong = findings.filter((finding) => expected?.test(finding) !== true).join('\n');
    if (wrong !== '') return false;
    const { length } = JSON.parse((await runCli('node', 'list', '--json')).out) as unknown[];
    wrong = `there are ${length} nodes`;
    return length === nodes;
  };
  await waitFor(isHealthy, `${nodes} nodes to be well`, { timeoutMs: WELL_MS }).catch(
    (error: unknown) => {
      throw new TypeError(`${String(error)}: ${wrong}`);
    },
  );
}
