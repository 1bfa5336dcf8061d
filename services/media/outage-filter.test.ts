import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { ProbedService } from '../../platform/outbound/probed-service.ts';
import { AttachmentScans } from './attachment-scans.ts';
import { RESCAN_MS } from './contract.ts';
import type { MediaRow } from './media-tables.ts';
import { OutageFilter } from './outage-filter.ts';

const ROW = { mediaId: 'med_1', encrypted: true } as MediaRow;
const BLOCKED = { message: 'The virus scanner blocked this file.' };

/** The scanner returns `results` in order. A crash lasts until the next probe. */
function createScans(
  verdict: string,
  results: ('done' | 'rejected' | 'crash')[],
  rejectsSamples = false,
) {
  const time = new VirtualTime();
  const times = { clock: time, timers: time };
  const crashes: Error[] = [];
  const probe = async (): Promise<void> => assert.ifError(crashes.pop());
  const { run, isPaused } = new OutageFilter({
    clock: time,
    store: undefined,
    rejectsSamples: () => rejectsSamples,
    scanner: new ProbedService({ ...times, probe, waitMsMax: 1_000 }),
    async run() {
      const result = results.shift() ?? assert.fail('an unexpected scan');
      if (result === 'crash') crashes.push(new Error('no daemon'));
      return { outcome: result === 'done' ? result : 'rejected', cause: '', renditions: [] };
    },
  });
  const tables = {
    getScanVerdict: async () => verdict,
    async setScanVerdict(_: string, next: string, replaces = verdict) {
      if (verdict === '' || verdict === replaces) verdict = next;
    },
  };
  const scans = new AttachmentScans({ ...times, tables, run, isPaused, log: NOOP_LOGGER });
  const send = (key = Uint8Array.of(1)) => scans.requireClean('ana', [{ row: ROW, key }], 'send');
  const upload = async (mediaId: string) => (await run({ ...ROW, mediaId }, 'first')).outcome;
  return { time, send, upload, tables };
}

describe('the verdict on an attachment', () => {
  it('ignores a rejection by a scanner that recovered before the probe', () =>
    createScans('', ['rejected', 'done']).send());

  it('is checked again if it is a stored rejection, but not on every request', async () => {
    const { time, send } = createScans('infected', ['rejected', 'rejected', 'done']);
    await assert.rejects(send(), BLOCKED);
    time.skip(RESCAN_MS - 1);
    await assert.rejects(send(), BLOCKED);
    time.skip(1);
    await send();
    await send();
  });

  it('still blocks the plaintext after only the stored bytes passed a new scan', async () => {
    const { send } = createScans('infected', ['done', 'rejected', 'rejected']);
    await send(new Uint8Array(0));
    await assert.rejects(send(), BLOCKED);
  });

  it('is delayed if the file keeps crashing the scanner', async () => {
    const { time, send } = createScans('', ['crash', 'crash', 'done']);
    for (let i = 0; i < 2; i++) {
      await assert.rejects(send(), { reason: 'MEDIA_NOT_READY' });
      await time.advance(1_000);
    }
    await assert.rejects(send(), /The virus scan failed/);
    await time.advance(60_000);
    await send();
  });
});

describe('a rejection by a scanner that also rejects the samples', () => {
  const WAITING = { reason: 'MEDIA_NOT_READY' };

  it('pauses no other file, whose acceptance confirms it', async () => {
    const { send, upload } = createScans(
      '',
      ['rejected', 'done', 'rejected', 'done', 'rejected', 'done'],
      true,
    );
    for (let i = 0; i < 2; i++) await assert.rejects(send(), WAITING);
    assert.equal(await upload('pdf'), 'done');
    await assert.rejects(send(), BLOCKED);
  });

  it('ends without a verdict if no file is ever accepted', async () => {
    const { time, send, upload, tables } = createScans(
      '',
      Array<'rejected'>(5).fill('rejected'),
      true,
    );
    await assert.rejects(send(), WAITING);
    assert.equal(await upload('text'), 'unconfirmed');
    time.skip(60_000);
    await assert.rejects(send(), /The virus scan failed/);
    assert.deepEqual([await upload('text'), await tables.getScanVerdict()], ['unconfirmed', '']);
    time.skip(12 * 3_600_000);
    assert.equal(await upload('text'), 'unscanned');
  });

  it('waits for as long as the scanner rejects a file that it had accepted', async () => {
    const { time, send, upload } = createScans(
      '',
      ['done', ...Array<'rejected'>(4).fill('rejected'), 'done'],
      true,
    );
    await upload('pdf');
    for (let i = 0; i < 2; i++) {
      await assert.rejects(send(), WAITING);
      time.skip(24 * 3_600_000);
    }
    await send();
  });
});
