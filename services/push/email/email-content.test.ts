import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../../core/testing/test-seed.ts';
import { getCodec } from '../../../proto/codec.ts';
import { MessageSchema } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { Email } from '../../accounts/identity/sign-in/email.ts';
import { buildEmail } from './email-content.ts';

const PIECES = [
  '\r\n',
  '\n',
  '\u2028',
  '\u0085',
  '\0',
  '\u202e',
  '.',
  '-- ',
  'Bcc: a@b.example',
  '=',
  '?',
  '=?utf-8?q?a?=',
  '<b>',
  '👩‍👩‍👧',
];

function build(
  name: string,
  body: string,
  { isEncrypted = false, omitsText = false, language = '', ...fields } = {} as {
    isEncrypted?: boolean;
    omitsText?: boolean;
    expireAfterMs?: number;
    threadRoot?: number;
    language?: string;
    attachments?: { name: string }[];
  },
): Email {
  const message = getCodec(MessageSchema).fromJson({
    sequence: 7,
    content: { message: { text: { body }, ...fields } },
  });
  return buildEmail(
    [{ conversationId: 'cnv_1', title: name, isEncrypted, messages: [{ sender: name, message }] }],
    {
      recipient: {
        address: 'ben@example.org',
        language,
        isUnclaimed: false,
        omitsText,
        unsubscribeToken: 'T',
      },
      publicUrl: 'https://chat.example/',
      workspaceName: '',
      includesText: true,
    },
  );
}

describe('an email about missed messages', () => {
  it('quotes a reply, and links to it in its thread', () => {
    const { subject, text } = build('Ana', 'Lunch\nat <noon>?', { threadRoot: 3 });
    assert.equal(subject, '[chat.example] 1 unread message: Ana');
    assert.ok(
      text.includes('\n> Ana: Lunch at <noon>?\nhttps://chat.example/#/c/cnv_1/t/3/7\n'),
      text,
    );
  });

  it('does not take a line’s direction from the sender’s name', () =>
    assert.match(build('ليلى', 'Lunch?').text, /^> \u200e\u2068ليلى\u2069: Lunch\?$/m));

  it('counts the files of a message with text, in the reader’s language', () => {
    const { text } = build('Ana', 'Bitte', {
      language: 'de',
      attachments: [{ name: 'a' }, { name: 'b' }],
    });
    assert.match(text, /^> Ana: 📎 2 Dateien · Bitte$/m);
  });

  it('shows a table without its markup', () => {
    const { text } = build('CI', '| Job | State |\n| --- | ---: |\n| api | up |');
    assert.match(text, /^> CI: Job · State; api · up$/m);
  });

  it('omits the text of a disappearing message, and of a chat that has since been encrypted', () => {
    assert.doesNotMatch(JSON.stringify(build('Ana', 'secret', { expireAfterMs: 1 })), /secret/);
    assert.doesNotMatch(
      JSON.stringify(build('Ana', 'secret', { isEncrypted: true })),
      /secret|Ana/,
    );
  });

  it('omits the text for a recipient who may have lost access', () => {
    assert.doesNotMatch(JSON.stringify(build('Ana', 'secret', { omitsText: true })), /secret/);
  });

  it('has the same lines and headers for any name and text', () => {
    const random = seededRandom(TEST_SEED);
    const draw = (): string =>
      Array.from(
        { length: random.unit() * 80 },
        () => PIECES[Math.floor(random.unit() * PIECES.length)],
      ).join('');
    const getShape = ({ text, headers }: Email): unknown => [
      headers,
      text.split(/[\p{Cc}\u2028\u202e]/u).map((line) => line.slice(0, 2)),
    ];
    for (let i = 0; i < 200; i++) {
      const email = build(draw(), draw());
      assert.deepEqual(getShape(email), getShape(build('Ana', 'Hello')));
      assert.doesNotMatch(email.subject, /[\p{Cc}\u2028\u202e]|=\?|.{200}/u);
    }
  });
});
