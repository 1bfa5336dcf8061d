import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../../core/errors.ts';
import {
  directConversationRaw,
  encodeId,
  groupConversationRaw,
  newRawId,
} from '../../../../core/ids.ts';
import { getCodec } from '../../../../proto/codec.ts';
import {
  ImportFileRequestSchema,
  ImportRowsRequestSchema,
} from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';
import { Imports, type ImportsOptions } from './imports.ts';

describe('imported rows', () => {
  const [ana, bo, cem] = [newRawId(1), newRawId(2), newRawId(3)];

  /**
   * Imports a row from Ana into her direct conversation with Bo. This test does not have a store, so the row must be
   * rejected before the store is accessed.
   */
  async function rejection(body: object, peer: Uint8Array): Promise<string | undefined> {
    const request = getCodec(ImportRowsRequestSchema).fromJson({
      conversationId: encodeId('cnv', directConversationRaw(ana, bo)),
      directUserIds: [ana, peer].map((user) => encodeId('usr', user)),
      rows: [
        {
          senderUserId: encodeId('usr', ana),
          clientMessageId: Buffer.from(newRawId(4)).toString('base64'),
          body,
        },
      ],
    });
    const { refused } = await new Imports({} as ImportsOptions).importRows(request);
    return (refused as readonly { message: string }[])[0]?.message;
  }

  it('cannot delete a message without checking it for changes', async () => {
    const body = { delete: { target: { sequence: 1 } } };
    assert.equal(await rejection(body, bo), 'an import cannot delete a message without editsMax');
  });

  it('cannot go to a conversation other than the one recorded in the audit log', async () => {
    const body = { message: { text: { body: 'hi' } } };
    assert.match((await rejection(body, cem)) ?? '', /not a member of this direct conversation/);
  });
});

describe('imported members', () => {
  it('cannot join a group that was not created by an import', async () => {
    const creator = newRawId(1);
    const conversation = { creatorUserId: encodeId('usr', creator) };
    const broker = { journal: { readState: async () => ({ conversation }) } };
    const request = getCodec(ImportRowsRequestSchema).fromJson({
      conversationId: encodeId('cnv', groupConversationRaw(creator, newRawId(2))),
      ...{ source: 'slack', key: 'C1', joined: [{ userId: encodeId('usr', newRawId(3)) }] },
    });
    const imports = new Imports({ broker } as unknown as ImportsOptions);
    await assert.rejects(imports.importRows(request), /only for a group that was imported/);
  });
});

describe('an imported file', () => {
  it('is awaited when its last part is retried during slow processing', async () => {
    const file = { mediaId: 'med_a', state: 'processing' };
    const media = {
      createMedia: async () => ({ media: file }),
      putMediaPart: () => Promise.reject(new ParleyError('MEDIA_UNKNOWN', 'it is complete')),
      completeMedia: async () => file,
    };
    const request = getCodec(ImportFileRequestSchema).fromJson({ sizeBytes: 1, part: 1 });
    const imports = new Imports({ media } as unknown as ImportsOptions);
    await assert.rejects(imports.importFile(request), { reason: 'MEDIA_NOT_READY' });
  });
});
