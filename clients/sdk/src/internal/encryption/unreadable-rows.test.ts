import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Row, WaitingRow } from '../../message-interface.ts';
import { collapseUnreadable, explainUnreadable } from './unreadable-rows.ts';

const base = (sequence: number) => ({
  key: `k${sequence}`,
  sequence,
  timeMs: 0,
  sender: 'bo',
  mine: false,
});
const waiting = (sequence: number, lost?: WaitingRow['lost']): Row => ({
  is: 'waiting',
  ...base(sequence),
  ...(lost && { lost }),
});
const message = (sequence: number, deleted = false): Row => ({
  is: 'message',
  ...base(sequence),
  deleted,
  edited: false,
  reactions: [],
});
const HOLE: Row = { is: 'hole', key: 'hole', after: 0, before: 5 };

const getKeys = (rows: Row[], plaintextThrough?: number): string =>
  collapseUnreadable(rows, plaintextThrough)
    .map(({ key }) => key)
    .join(' ');

describe('unreadable rows', () => {
  it('merge across deleted messages, but not across readable ones or different causes', () => {
    const lost = [waiting(1, 'reset'), message(2, true), waiting(3, 'reset'), message(4, true)];
    assert.equal(
      getKeys([...lost, waiting(5), waiting(6), message(7), waiting(8)]),
      'k3 k4 k6 k7 k8',
    );
  });

  it('merge across a timer notice, which stays, but not across a change of keys', () => {
    const notice = { is: 'service', key: 'notice', sequence: 6, timeMs: 0 } as const;
    const around = (row: Row): Row[] => [HOLE, waiting(5, 'reset'), row, waiting(7, 'reset')];
    assert.equal(getKeys(around({ ...notice, timer: { by: 'bo', durationMs: 1 } })), 'notice k7');
    assert.equal(getKeys(around({ ...notice, secured: { changed: ['bo'] } })), 'hole k5 notice k7');
  });

  it('hide the hole above them, unless it may contain readable messages', () => {
    const reset = [HOLE, waiting(5, 'reset'), waiting(6, 'reset')];
    assert.equal(getKeys(reset), 'k6');
    assert.equal(getKeys(reset, 2), 'hole k6');
    assert.equal(getKeys([HOLE, waiting(5, 'no-key'), waiting(6, 'no-key')]), 'hole k6');
  });

  it('do not wait for keys on a device that cannot decrypt', () => {
    const row = waiting(3) as WaitingRow;
    const phases = ['starting', 'ready', 'locked', 'off'] as const;
    assert.deepEqual(
      phases.map((phase) => explainUnreadable(row, { me: 'ana', phase }).cause),
      ['waiting', 'waiting', 'locked', 'unavailable'],
    );
  });

  it('mention a resend only if this user reported one of their messages', () => {
    const [run] = collapseUnreadable([waiting(3, 'reset'), waiting(6, 'reset')], 0);
    const isReported = (userId: string, from: number): boolean =>
      explainUnreadable(run as WaitingRow, {
        me: 'ana',
        phase: 'ready',
        undecrypted: [{ userId, from, through: from }],
      }).isReported;
    assert.deepEqual(
      [isReported('ana', 4), isReported('ana', 2), isReported('ana', 7), isReported('cy', 4)],
      [true, false, false, false],
    );
  });
});
