import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { utf8 } from '../../core/bytes.ts';
import { encodeId, encodeUuid, newRawId } from '../../core/ids.ts';
import { ID } from '../testing/one-conversation.ts';
import { ScriptedProtocol } from '../testing/scripted-protocol.ts';
import { PreviewFrames } from './preview-frames.ts';
import { PREVIEW_BACKLOG_BYTES_MAX } from './protocol/typing.ts';

const WHO = { conversationId: ID, userId: encodeId('usr', newRawId(30)) };
const SIGNAL = { clientMessageId: newRawId(31), threadRoot: 0, replyTo: 0 };
const FOCUS = { focus: { conversations: [ID] } };

function connect(features = ['previews']) {
  const script = new ScriptedProtocol().connect({ features });
  script.frame(FOCUS);
  const update = (markdown: string, bufferedBytes = 0) => {
    const frames = new PreviewFrames(WHO, true, { ...SIGNAL, markdown: utf8(markdown) });
    return script.run((protocol) => protocol.preview(frames, bufferedBytes, script.nowMs));
  };
  return { script, update, listTyping: () => script.frames.flatMap(({ typing }) => typing ?? []) };
}

describe('live previews on a connection', () => {
  it('sends only new text, and the whole text after a rewrite or a focus frame', () => {
    const { script, update } = connect();
    assert.deepEqual(
      ['a😀', 'a😀b', 'a😀b', 'a', 'xy'].map((text) => update(text)),
      [0, 3, 4, 0, 0],
    );
    script.frame(FOCUS);
    assert.equal(update('xyz'), 0);
    script.frame({ focus: {} });
    assert.equal(update('xyz!'), undefined);
  });

  it('skips updates for a slow reader, and then sends what the reader lacks', () => {
    const { script, update, listTyping } = connect();
    update('ab');
    for (const text of ['abc', 'abcd', 'abcde']) {
      script.advance(3000);
      assert.equal(update(text, PREVIEW_BACKLOG_BYTES_MAX + 1), undefined);
    }
    assert.equal(update('abcdef', PREVIEW_BACKLOG_BYTES_MAX), 2);
    assert.deepEqual(listTyping(), []);
  });

  it('ends an abandoned preview after 6 s', () => {
    const { script, update, listTyping } = connect();
    update('ab');
    script.advance(5999);
    assert.deepEqual(listTyping(), []);
    script.advance(1);
    const preview = { ...SIGNAL, clientMessageId: encodeUuid(SIGNAL.clientMessageId) };
    assert.deepEqual(listTyping(), [{ ...WHO, preview, state: 'stopped' }]);
    assert.equal(update('abc'), 0);
  });

  it('sends a client without previews one indicator per second', () => {
    const { script, update, listTyping } = connect([]);
    for (let i = 0; i < 10; i++) {
      assert.equal(update('secret'), undefined);
      script.advance(200);
    }
    script.advance(6000);
    assert.deepEqual(
      listTyping(),
      ['typing', 'typing', 'stopped'].map((state) => ({ ...WHO, state })),
    );
  });
});
