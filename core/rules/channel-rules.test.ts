import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toChannelNameKey } from './channel-rules.ts';

describe('channel names', () => {
  it('are distinct if they are distinct words', () => {
    for (const [a = '', b = ''] of [
      ['año', 'ano'],
      ['schön', 'schon'],
      ['Maße', 'Masse'],
      ['bán', 'bạn'],
      ['мой', 'мои'],
      ['sık', 'sik'],
      ['łaska', 'laska'],
      ['كرة', 'كره'],
      ['ज़रा', 'जरा'],
      ['نامه\u200cای', 'نامهای'],
      ['അവന്\u200d', 'അവന്'],
      ['🐻\u200d❄️', '🐻❄️'],
      ['c#', 'c'],
      ['🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}', '🏴'],
    ])
      assert.notEqual(toChannelNameKey(a), toChannelNameKey(b), a);
  });

  it('are the same in any case, Unicode form or spacing', () => {
    for (const [a = '', b = ''] of [
      ['Café', '#CAFE\u0301'],
      ['ｄｅｖ', 'Dev'],
      ['ｶﾞｲﾄﾞ', 'ガイド'],
      ['한글', '한글'.normalize('NFD')],
      ['ΟΔΟΣ', 'οδοσ'],
      ['İzmir', 'izmir'],
      ['STRAẞE', 'straße'],
      ['gen\u200beral', 'gen\u200deral'],
      ['general', 'general\u2800'],
      ['general', 'general\ufe0f\u200d'],
      ['café', 'cafe\u0301\u200d'],
      ['عام', 'عام\u200c'],
      ['🔥', '🔥\u200d'],
      ['a  b', 'a\u00a0b'],
      ['Ann’s', "ann's"],
    ])
      assert.equal(toChannelNameKey(a), toChannelNameKey(b), a);
  });
});
