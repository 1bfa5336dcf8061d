import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { getCodec } from '../../../proto/codec.ts';
import { LoggedAnswerSchema } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { LogSource } from './log-source.ts';

describe('a reader that waits for log events', () => {
  it('rarely queries idle shards, and queries them at once after a hint', async () => {
    const [time, codec] = [new VirtualTime(), getCodec(LoggedAnswerSchema)];
    let queries = 0;
    let hint: (() => void) | undefined;
    const source = new LogSource({
      logs: { readLogged: async () => codec.decode(codec.encode({ through: ++queries })) },
      conversations: {
        queryNotices: () => assert.fail(),
        getConversation: () => assert.fail(),
        getRow: () => assert.fail(),
        getShard: () => assert.fail(),
        listConversations: () => assert.fail(),
        listen: (listener) => (hint = listener),
      },
      shards: 1,
      clock: time,
      timers: time,
    });
    for (let round = 0; round < 16; round++)
      await Promise.all([source.pollEnds(), time.advance(250)]);
    assert.equal(queries, 2);
    const ends = source.pollEnds();
    hint?.();
    assert.deepEqual(await ends, new Map([[0, 3]]));
  });
});
