import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Transport, TransportEvents } from '../connection/transport.ts';
import type { ClientFrame } from '../protocol/contract.ts';
import { Cell } from '../store.ts';
import { limitToForeground } from './foreground-transport.ts';

const FOCUS = { conversations: ['cnv_00000000000000000000000001'], users: [] };

function connect(isInForeground: boolean) {
  const foreground = new Cell(isInForeground);
  const sent: ClientFrame[] = [];
  const ignore = (): void => undefined;
  let server: TransportEvents | undefined;
  const transport: Transport = {
    name: 'websocket',
    open(_, events) {
      server = events;
      return { send: (frames) => void sent.push(...frames), close: ignore };
    },
  };
  const sending = { mayConnect: new Cell(true), update: ignore };
  const events = { opened: ignore, frames: ignore, closed: ignore };
  const connection = limitToForeground(transport, foreground, sending).open('', events);
  connection.send([{ id: 1, hello: { token: 'token', features: ['hints'] } }]);
  const features = sent.pop()?.hello?.features;
  const accept = (): void => server?.frames([{ id: 1, ready: {} }]);
  return { foreground, sent, connection, features, accept };
}

describe('a connection that stays open in the background', () => {
  it('reports when the user leaves and returns, and keeps its focus', () => {
    const { foreground, sent, connection, features, accept } = connect(true);
    accept();
    connection.send([{ focus: FOCUS }]);
    foreground.set(false);
    foreground.set(true);
    assert.deepEqual(features, ['hints']);
    assert.deepEqual(
      sent.map(({ focus }) => focus),
      [FOCUS, { ...FOCUS, background: true }, { ...FOCUS, background: false }],
    );
  });

  it('starts in the background, and reports a change that precedes `ready`', () => {
    const { foreground, sent, features, accept } = connect(false);
    assert.deepEqual(features, ['hints', 'background']);
    foreground.set(true);
    assert.equal(sent.length, 0);
    accept();
    assert.deepEqual(sent, [{ focus: { conversations: [], users: [], background: false } }]);
  });
});
