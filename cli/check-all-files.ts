/** Implements `parley doctor --all-files`, which extends the `files` check from a sample to every recorded file. */
import { ParleyError, toParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { CheckFilesResponse, HealthCheck } from '../proto/gen/parley/admin/v1/troubles_pb.ts';
import { MISSING_FILES_ADVICE } from '../admin/health/contract.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { pluralize, printMessage } from './output.ts';

const PROGRESS_MS = 5000;

/** Checks from one gateway, preferably one whose sample failed. Prints the ID of each missing file. */
export async function checkAllFiles(
  admin: AdminCalls,
  sample: Plain<HealthCheck>,
): Promise<Plain<HealthCheck>> {
  let [node, count, missing] = [0, 0, 0];
  const unchecked = [...sample.unchecked];
  try {
    node = sample.troubles[0]?.node ?? (await findGateway(admin, sample));
    for await (const { checked, missingMediaIds } of scanFiles(admin, node)) {
      for (const id of missingMediaIds) printMessage(`Missing: ${id}`);
      [count, missing] = [count + checked, missing + missingMediaIds.length];
    }
  } catch (thrown) {
    const advice = 'fix that cause, then run the command again';
    unchecked.push({ node: 0, what: toParleyError(thrown).message, advice });
  }
  const what = `the full check found ${pluralize(missing, 'missing file')} on node ${node}`;
  const troubles = [
    ...sample.troubles,
    ...(missing === 0 ? [] : [{ node: 0, what, advice: MISSING_FILES_ADVICE }]),
  ];
  const status = unchecked.length > 0 ? 'unknown' : sample.status;
  const summary = `${pluralize(count, 'recorded file')} checked`;
  return {
    ...sample,
    status: troubles.length > 0 ? 'failed' : status,
    summary,
    count,
    troubles,
    unchecked,
  };
}

/** Checks every recorded file through one gateway, and prints the progress. */
export async function* scanFiles(
  admin: AdminCalls,
  node: number,
): AsyncGenerator<Plain<CheckFilesResponse>> {
  let [count, after, shownMs] = [0, '', performance.now()];
  do {
    const page = await admin.checkFiles({ node, after });
    yield page;
    [count, after] = [count + page.checked, page.next];
    if (performance.now() - shownMs < PROGRESS_MS) continue;
    printMessage(`${count} files checked so far`);
    shownMs = performance.now();
  } while (after !== '');
}

export async function findGateway(
  admin: AdminCalls,
  { unchecked }: Pick<Plain<HealthCheck>, 'unchecked'>,
): Promise<number> {
  const gateway = (await admin.getCluster({})).nodes
    .filter(({ node }) => unchecked.every((one) => one.node !== node))
    .find(({ state }) => state?.roles.length === 0 || state?.roles.includes('gateway'));
  if (gateway !== undefined) return gateway.node;
  throw new ParleyError('BACKEND_UNAVAILABLE', 'no gateway node can read the files');
}
