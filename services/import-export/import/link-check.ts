/** Checks that an export's linked files can be fetched, because a second import marks each message that gains a file as edited. */
import { ParleyError } from '../../../core/errors.ts';
import type { UploadOptions } from './file-upload.ts';
import type { ParsedHistory } from './read-history.ts';

const PROBE_BYTES = 64 * 1024;

/** Rejects with BAD_FIELD if every sample is denied or unreachable. A dry run reports the problem instead. */
export async function checkLinks({
  fetchLinks,
  history,
  port,
}: UploadOptions & { readonly history: ParsedHistory }): Promise<void> {
  if (fetchLinks === undefined || history.sampleLinks.length === 0) return;
  let cause = '';
  for (const url of history.sampleLinks) {
    const result = await fetchLinks.download({ url }, PROBE_BYTES);
    if (!('cause' in result)) return result.discard();
    if (result.kind !== 'blocked') return;
    ({ cause } = result);
  }
  const message = `the linked files cannot be fetched: ${cause}. Nothing was imported. Fix this, or import without fetching files (set SLACK_TOKEN, or pass --no-fetch-files)`;
  if (port.isDryRun !== true) throw new ParleyError('BAD_FIELD', message, { rule: 'links' });
  history.report.note('problems that stop the whole import', message);
}
