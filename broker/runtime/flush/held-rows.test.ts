import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { RowView } from '../../../core/commands/row.ts';
import { getSettingsKey } from '../../placement/shard-settings.ts';
import { ANA, DIRECT, buildMessage } from '../testing/test-commands.ts';
import { advanceTime, TestNode } from '../testing/test-node.ts';

const SECRET = 'the-held-one';
/** Long enough to include the scan for released rows, which runs one minute after startup. */
const FIRST_SCAN_WAIT_MS = 75_000;

/** Returns true if the state store contains the bytes anywhere. */
function isStored(node: TestNode, text: string): boolean {
  return [...node.medium.getContents().values()].some((value) => Buffer.from(value).includes(text));
}

async function setHolds(node: TestNode, held: Uint8Array): Promise<void> {
  const key = getSettingsKey(node.store.map.getShard(DIRECT));
  const kind = COMMAND_KIND.holds;
  node.connectGateway().command(encodeCommand({ kind, timeMs: 0, key, caller: NO_ID, held }));
  await node.time.settle();
}

function encodeTrim(sequence: number): Uint8Array {
  const kind = COMMAND_KIND.trim;
  const at = { from: sequence, through: sequence, dueMs: 0 };
  return encodeCommand({ kind, timeMs: 0, key: DIRECT, caller: NO_ID, deletes: true, ...at });
}

async function readHeldTexts(node: TestNode): Promise<readonly string[]> {
  const rows = await node.until(node.store.reads.readHeldRows(DIRECT, { above: 0, limit: 100 }));
  return rows.map((row) => Buffer.from(new RowView(row).body).toString());
}

describe('rows deleted during a hold', () => {
  it('are preserved in full, from memory and from stored blocks, and survive a restart', async () => {
    const node = await TestNode.create({ limits: { hotTailBytesMax: 1 } });
    await setHolds(node, ANA);
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1, { text: `${SECRET} 1` }));
    await node.waitForFlush();
    await node.restart();
    const again = node.connectGateway();
    again.command(buildMessage(2, { text: `${SECRET} 2` }));
    await node.time.settle();
    for (const sequence of [1, 2]) again.command(encodeTrim(sequence));
    await node.time.settle();
    const texts = [`${SECRET} 1`, `${SECRET} 2`];
    assert.deepEqual(await readHeldTexts(node), texts, 'before a flush');
    await node.waitForFlush();
    assert.deepEqual(await readHeldTexts(node), texts);
    await node.restart();
    assert.deepEqual(await readHeldTexts(node), texts);
    const { reads } = node.store;
    const rows = await node.until(
      reads.readRows(DIRECT, { from: 1, through: 2, limit: 2, newest: false }),
    );
    assert.ok(
      rows.every(({ row }) => new RowView(row).body.length === 0),
      'people see none of it',
    );
  });

  it('are removed when the hold ends', async () => {
    const node = await TestNode.create();
    await setHolds(node, DIRECT);
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1, { text: SECRET }));
    gateway.command(encodeTrim(1));
    await node.waitForFlush();
    await advanceTime(node, FIRST_SCAN_WAIT_MS);
    assert.ok(isStored(node, SECRET), 'as long as it is held');
    await setHolds(node, new Uint8Array(0));
    await node.restart();
    await advanceTime(node, FIRST_SCAN_WAIT_MS);
    assert.equal(isStored(node, SECRET), false);
    assert.deepEqual(await readHeldTexts(node), []);
  });
});
