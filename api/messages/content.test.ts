import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SEND_FLAG } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, newRawId } from '../../core/ids.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { checkContent } from './content.ts';
import type { ContentFacts } from '../validation/content-facts.ts';

const contents = getCodec(ContentSchema);
const USER = encodeId('usr', newRawId(1));
const OTHER = encodeId('usr', newRawId(2));
const MEDIA = encodeId('med', newRawId(3));
const GROUP = { type: 'mention_group', length: 1, userGroupId: encodeId('ugr', newRawId(4)) };
const TARGET = { target: { sequence: 4 } };

function check(json: object): ContentFacts {
  return checkContent(contents.fromJson(json));
}

function getRejection(json: object): string {
  try {
    check(json);
    return 'accepted';
  } catch (error) {
    assert.ok(error instanceof ParleyError, String(error));
    const { field, path } = error.details;
    return `${error.reason} ${String(field ?? path)}`;
  }
}

const text = (body: string, entities: object[] = []): object => ({
  message: { text: { body, entities } },
});
const entity = (over: object): object =>
  text('ab👍🏽cd', [{ type: 'bold', offset: 0, length: 1, ...over }]);

const REFUSED: readonly [string, object, string][] = [
  ['nothing', {}, 'BAD_FIELD body'],
  ['two kinds', { message: {}, delete: TARGET }, 'BAD_FIELD body'],
  ['an empty message', { message: {} }, 'BAD_TEXT body.message'],
  ['an empty text', text(''), 'BAD_TEXT body.message'],
  [
    'an origin without a time',
    { message: { text: { body: 'a' }, origin: {} } },
    'BAD_FIELD body.message.origin.timeMs',
  ],
  [
    'an edit with an origin',
    { edit: { ...TARGET, message: { text: { body: 'a' }, origin: { timeMs: 1 } } } },
    'UNKNOWN_FIELD body.edit.message.origin',
  ],
  ['8,001 code points (case 14)', text('👍'.repeat(8001)), 'BAD_TEXT body.message.text.body'],
  ['a lone high surrogate (case 15)', text('a\ud83d'), 'BAD_TEXT body.message.text.body'],
  ['a lone low surrogate (case 15)', text('\udc4da'), 'BAD_TEXT body.message.text.body'],
  ['two high surrogates', text('\ud83d\ud83d\udc4d'), 'BAD_TEXT body.message.text.body'],
  ['U+0000 (case 15)', text('a\u0000'), 'BAD_TEXT body.message.text.body'],
  ['an escape', text('\u001b[31m'), 'BAD_TEXT body.message.text.body'],
  [
    'an unknown entity',
    entity({ type: 'blink' }),
    'UNKNOWN_FIELD body.message.text.entities[0].type',
  ],
  ['an entity of no length', entity({ length: 0 }), 'BAD_FIELD body.message.text.entities[0]'],
  ['one before the text', entity({ offset: -1 }), 'BAD_FIELD body.message.text.entities[0]'],
  [
    'one beyond the text',
    entity({ offset: 6, length: 3 }),
    'BAD_FIELD body.message.text.entities[0]',
  ],
  [
    'one that begins inside a pair',
    entity({ offset: 3 }),
    'BAD_FIELD body.message.text.entities[0]',
  ],
  ['one that ends inside a pair', entity({ offset: 2 }), 'BAD_FIELD body.message.text.entities[0]'],
  [
    'a mention of no user group',
    entity({ type: 'mention_group' }),
    'BAD_ID body.message.text.entities[0].userGroupId',
  ],
  [
    'users on another entity',
    entity({ userIds: [USER] }),
    'BAD_FIELD body.message.text.entities[0]',
  ],
  [
    'more than 10 group mentions',
    text(
      'a',
      Array.from({ length: 11 }, () => GROUP),
    ),
    'BAD_FIELD body.message.text.entities',
  ],
  [
    'a group mention in an edit by outbox number',
    { edit: { target: { clientSeq: 1 }, ...text('a', [GROUP]) } },
    'BAD_FIELD body.edit.target',
  ],
  [
    'a mention of nobody',
    entity({ type: 'mention' }),
    'BAD_ID body.message.text.entities[0].userId',
  ],
  ['a user on a bold', entity({ userId: USER }), 'BAD_FIELD body.message.text.entities[0].userId'],
  ['a link to nowhere', entity({ type: 'link' }), 'BAD_TEXT body.message.text.entities[0].url'],
  ['a url on a bold', entity({ url: 'x' }), 'BAD_FIELD body.message.text.entities[0].url'],
  [
    '11 attachments',
    { message: { attachments: Array.from({ length: 11 }, () => ({ mediaId: MEDIA })) } },
    'BAD_FIELD body.message.attachments',
  ],
  [
    'an attachment of nothing',
    { message: { attachments: [{}] } },
    'BAD_ID body.message.attachments[0].mediaId',
  ],
  [
    'a negative width',
    { message: { attachments: [{ mediaId: MEDIA, width: -1 }] } },
    'BAD_FIELD body.message.attachments[0].width',
  ],
  [
    'a large preview',
    {
      message: {
        attachments: [{ mediaId: MEDIA, preview: Buffer.alloc(4097).toString('base64') }],
      },
    },
    'PAYLOAD_TOO_LARGE body.message.attachments[0].preview',
  ],
  [
    'a waveform of minutes',
    {
      message: {
        attachments: [{ mediaId: MEDIA, waveform: Buffer.alloc(101).toString('base64') }],
      },
    },
    'PAYLOAD_TOO_LARGE body.message.attachments[0].waveform',
  ],
  [
    'the card of a script',
    { message: { text: { body: 'x' }, card: { url: 'javascript:alert(1)', title: 'x' } } },
    'BAD_FIELD body.message.card.url',
  ],
  [
    'a card without a title',
    { message: { text: { body: 'x' }, card: { url: 'https://a.example/' } } },
    'BAD_TEXT body.message.card.title',
  ],
  [
    'a card with a picture of nothing',
    {
      message: {
        text: { body: 'x' },
        card: { url: 'https://a.example/', title: 'x', picture: {} },
      },
    },
    'BAD_ID body.message.card.picture.mediaId',
  ],
  [
    'a custom without a schema',
    { message: { custom: {} } },
    'BAD_FIELD body.message.custom.schema',
  ],
  [
    'a custom with a bare name',
    { message: { custom: { schema: 'poll' } } },
    'BAD_FIELD body.message.custom.schema',
  ],
  [
    'a custom above 16 KiB',
    {
      message: {
        custom: { schema: 'com.example.poll/1', data: Buffer.alloc(16_385).toString('base64') },
      },
    },
    'PAYLOAD_TOO_LARGE body.message.custom.data',
  ],
  [
    'a fallback of 501',
    { message: { text: { body: 'x' }, fallback: 'x'.repeat(501) } },
    'BAD_TEXT body.message.fallback',
  ],
  [
    'a reply to before the start',
    { message: { text: { body: 'x' }, replyTo: -1 } },
    'BAD_FIELD body.message.replyTo',
  ],
  [
    'a forward of no message',
    { message: { text: { body: 'x' }, forwardOf: 'x' } },
    'BAD_ID body.message.forwardOf',
  ],
  [
    'a life of a second, which nobody would end',
    { message: { text: { body: 'x' }, expireAfterMs: 101 * 365 * 86_400_000 } },
    'BAD_FIELD body.message.expireAfterMs',
  ],
  [
    'such a life by an edit',
    { edit: { ...TARGET, message: { text: { body: 'x' }, expireAfterMs: 1000 } } },
    'UNKNOWN_FIELD body.edit.message.expireAfterMs',
  ],
  ['a text that nobody can see', text(' \u200b\u3164\n'), 'BAD_TEXT body.message'],
  [
    'an edit to a text that nobody can see',
    { edit: { ...TARGET, message: { text: { body: '\u2800' } } } },
    'BAD_TEXT body.edit.message',
  ],
  ...[
    'javascript:alert(1)',
    ' JavaScript:x',
    'java\tscri\npt:x',
    'data:text/html,x',
    'vbscript:x',
  ].map((url): [string, object, string] => [
    `a link that runs (${JSON.stringify(url)})`,
    entity({ type: 'link', url }),
    'BAD_FIELD body.message.text.entities[0].url',
  ]),
  ['an edit without a message', { edit: TARGET }, 'BAD_FIELD body.edit.message'],
  ['an edit to nothing', { edit: { ...TARGET, message: {} } }, 'BAD_TEXT body.edit.message'],
  ['a delete of nothing', { delete: {} }, 'BAD_FIELD body.delete.target'],
  [
    'a delete of two',
    { delete: { target: { sequence: 1, clientSeq: 1 } } },
    'BAD_FIELD body.delete.target',
  ],
  ['a reaction of nothing', { reaction: { ...TARGET } }, 'BAD_TEXT body.reaction.emoji'],
  [
    'a reaction that toggles',
    { reaction: { ...TARGET, emoji: 'x', op: 'toggle' } },
    'UNKNOWN_FIELD body.reaction.op',
  ],
  ['a pin that sticks', { pin: { ...TARGET, op: 'stick' } }, 'UNKNOWN_FIELD body.pin.op'],
  ['an empty sealed', { sealed: { scheme: 'mls' } }, 'BAD_FIELD body.sealed.ciphertext'],
  ['a created by a client', { created: { name: 'x' } }, 'BAD_FIELD body.created'],
  ['a member by a client', { member: {} }, 'BAD_FIELD body.member'],
  ['an update by a client', { update: {} }, 'BAD_FIELD body.update'],
  ['a trim by a client', { trim: { from: 1 } }, 'BAD_FIELD body.trim'],
];

describe('content', () => {
  for (const [what, json, reason] of REFUSED)
    it(`rejects ${what}: ${reason.split(' ')[0] ?? ''}`, () =>
      assert.equal(getRejection(json), reason));

  it('accepts 8,000 code points, joined emoji, bidi text and composed letters (cases 14, 15)', () => {
    for (const body of [
      '👍'.repeat(8000),
      '👨‍👩‍👧‍👦',
      'שלום abc',
      'e\u0301',
      'tab\tline\n',
      'a\u007f\u0085\u202e',
    ])
      assert.equal(getRejection(text(body)), 'accepted');
  });
  it('marks a message as counted, and reports whether it is silent or mentions everyone', () => {
    const facts = check({
      message: {
        text: { body: 'hi all', entities: [{ type: 'mention_all', offset: 3, length: 3 }] },
        silent: true,
      },
    });
    assert.equal(facts.bodyKind, BODY_KIND.message);
    assert.equal(facts.target, 0);
    assert.equal(check({ message: { text: { body: 'so' }, replyTo: 7 } }).target, 7);
    assert.equal(facts.flags, SEND_FLAG.countable | SEND_FLAG.silent | SEND_FLAG.mentionAll);
  });
  it('counts each mentioned user once', () => {
    const mention = (userId: string, offset: number): object => ({
      type: 'mention',
      offset,
      length: 1,
      userId,
    });
    const facts = check(text('abc', [mention(USER, 0), mention(OTHER, 1), mention(USER, 2)]));
    assert.equal(facts.mentions.length, 32);
  });
  it('accepts links to any other destination', () => {
    for (const url of ['https://a.example/javascript:x', 'a.example', 'mailto:a@b', 'database:x'])
      assert.equal(getRejection(entity({ type: 'link', url })), 'accepted', url);
  });
  it('allows entities to border surrogate pairs and the end of the text', () => {
    assert.equal(getRejection(entity({ offset: 2, length: 4 })), 'accepted');
    assert.equal(getRejection(entity({ offset: 6, length: 2 })), 'accepted');
  });
  it('accepts sequences or the sender’s own outbox numbers as targets', () => {
    assert.deepEqual([check({ delete: TARGET }).target, check({ delete: TARGET }).flags], [4, 0]);
    const own = check({ edit: { target: { clientSeq: 9 }, message: { text: { body: 'x' } } } });
    assert.deepEqual(
      [own.target, own.flags],
      [9, SEND_FLAG.targetIsClientSeq | SEND_FLAG.replacesMentions],
    );
  });
  it('returns the files referenced by a message or an edit for a later lookup', () => {
    const message = { attachments: [{ mediaId: MEDIA }] };
    assert.deepEqual(check({ message }).mediaIds, [MEDIA]);
    assert.deepEqual(check({ edit: { target: { sequence: 1 }, message } }).mediaIds, [MEDIA]);
    assert.equal(
      getRejection({ edit: { target: { clientSeq: 1 }, message } }),
      'BAD_FIELD body.edit.target',
    );
  });
  it('tells the store whose keys encrypted content needs, whether it counts, and what it references', () => {
    const sealed = { scheme: 'parley.mls', version: 1, mlsEpoch: 7, ciphertext: 'AAAA' };
    const app = check({
      sealed: { ...sealed, countable: true, expireAfterMs: 1500, mediaIds: [MEDIA] },
    });
    assert.deepEqual(
      [app.bodyKind, app.target, app.flags, app.expireAfterS, app.mediaIds],
      [BODY_KIND.sealed, 7, SEND_FLAG.countable, 2, [MEDIA]],
    );
    const commit = { ...sealed, kind: 'commit' };
    assert.equal(check({ sealed: commit }).flags, SEND_FLAG.mlsCommit);
    const refused: readonly [object, string][] = [
      [{ ...sealed, kind: 'proposal' }, 'UNKNOWN_FIELD body.sealed.kind'],
      [{ ...sealed, ciphertext: '' }, 'BAD_FIELD body.sealed.ciphertext'],
      [{ ...sealed, mlsEpoch: -1 }, 'BAD_FIELD body.sealed.mlsEpoch'],
      [{ ...sealed, mediaIds: ['x'] }, 'BAD_ID body.sealed.mediaIds[0]'],
      [
        { ...sealed, mediaIds: Array.from({ length: 22 }, () => MEDIA) },
        'BAD_FIELD body.sealed.mediaIds',
      ],
      [{ ...sealed, welcome: 'AAAA' }, 'BAD_FIELD body.sealed.kind'],
      [{ ...commit, scheme: 'mls' }, 'BAD_FIELD body.sealed.scheme'],
      [{ ...commit, countable: true }, 'BAD_FIELD body.sealed.countable'],
      [{ ...commit, expireAfterMs: 9 }, 'BAD_FIELD body.sealed.expireAfterMs'],
      [{ ...commit, mediaIds: [MEDIA] }, 'BAD_FIELD body.sealed.mediaIds'],
    ];
    for (const [each, reason] of refused) assert.equal(getRejection({ sealed: each }), reason);
  });
  it('rejects unknown fields earlier, with their path (case 16)', () => {
    assert.throws(() => check({ message: { text: { body: 'x', size: 1 } } }), {
      path: 'message.text.size',
    });
  });
});
