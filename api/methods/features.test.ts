import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { METHODS } from './method-table.ts';
import { FEATURES, checkTypingEnabled, assertFeatureEnabled, findContentVeto } from './features.ts';
import type { Caller } from './caller.ts';
import { UpdateMeRequestSchema } from '../../proto/gen/parley/client/v1/users_pb.ts';
import { authorizeCall } from '../roles/authorize.ts';
import { getInitialPolicy } from '../../core/rules/permissions.ts';

const contents = getCodec(ContentSchema);
const withoutFeatures = (...off: string[]): Parameters<typeof authorizeCall>[2] => ({
  getPolicy: getInitialPolicy,
  features: FEATURES.filter((name) => !off.includes(name)),
});

describe('features that the operator disabled', () => {
  it('block their own content and nothing else', () => {
    const text = { text: { body: 'hello' } };
    const cases: [string, object][] = [
      ['edit', { edit: { target: { sequence: 1 }, message: text } }],
      ['delete', { delete: { target: { sequence: 1 } } }],
      ['reactions', { reaction: { target: { sequence: 1 }, emoji: '👍' } }],
      ['pins', { pin: { target: { sequence: 1 } } }],
      ['threads', { message: { text: { body: 'x' }, threadRoot: 1 } }],
      [
        'media',
        { message: { ...text, card: { url: 'https://a.example', title: 'A', picture: {} } } },
      ],
      ['expiry', { message: { ...text, expireAfterMs: 60_000 } }],
    ];
    for (const [feature, json] of cases) {
      const content = contents.fromJson(json);
      assert.equal(findContentVeto(content, withoutFeatures(feature)), 'FEATURE_DISABLED', feature);
      const others = FEATURES.filter((name) => name !== feature);
      assert.equal(findContentVeto(content, withoutFeatures(...others)), undefined, feature);
    }
    assert.equal(
      findContentVeto(contents.fromJson({ message: text }), withoutFeatures(...FEATURES)),
      undefined,
    );
  });

  it('prevent new encrypted conversations when encryption is off, while existing ones continue', () => {
    const sealed = { scheme: 'parley.mls', kind: 'commit' };
    const [first, next] = [0, 3].map((mlsEpoch) =>
      findContentVeto(
        contents.fromJson({ sealed: { ...sealed, mlsEpoch } }),
        withoutFeatures('encryption', 'optionalEncryption'),
      ),
    );
    assert.deepEqual([first, next], ['ENCRYPTION_MISMATCH', undefined]);
  });

  it('still let users choose what others see of them when profiles are off', () => {
    const update = (user: object, updateMask: string[] = []): void =>
      assertFeatureEnabled(
        'Users.UpdateMe',
        getCodec(UpdateMeRequestSchema).fromJson({ user, updateMask }),
        withoutFeatures('profiles'),
      );
    assert.throws(() => update({ displayName: 'Ann' }), { reason: 'FEATURE_DISABLED' });
    assert.throws(() => update({}, ['pictureMediaId']), { reason: 'FEATURE_DISABLED' });
    assert.doesNotThrow(() => update({ privacy: { reads: 'none' } }, ['privacy.reads']));
    // These are the values that a request without a mask decodes to.
    const unset = { displayName: '', createTimeMs: 0, commands: [] };
    assert.doesNotThrow(() => update({ ...unset, privacy: { reads: 'none' } }));
  });

  it('provide no keys when encryption is off', () => {
    const caller = { user: new Uint8Array(16), scopes: ['chat'] } as unknown as Caller;
    const ofKeys = METHODS.filter((method) => method.startsWith('Keys.'));
    assert.equal(ofKeys.length, 5);
    for (const method of ofKeys) {
      assert.throws(
        () => authorizeCall(method, caller, withoutFeatures('encryption', 'optionalEncryption')),
        {
          reason: 'FEATURE_DISABLED',
        },
      );
      assert.doesNotThrow(() => authorizeCall(method, caller, withoutFeatures()));
    }
  });

  it('drop typing indicators silently unless the client requests a response', () => {
    assert.equal(checkTypingEnabled(withoutFeatures(), 0), true);
    assert.equal(checkTypingEnabled(withoutFeatures('typing'), 0), false);
    assert.throws(() => checkTypingEnabled(withoutFeatures('typing'), 7), {
      reason: 'FEATURE_DISABLED',
    });
  });
});
