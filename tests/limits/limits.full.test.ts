// @gate
// @no-rerun
/** Tests each transport and SDK on both sides of the thresholds in thresholds.ts, and at the documented maximums. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import {
  BODY_CODE_POINTS_MAX,
  CONTENT_BYTES_MAX,
  FRAME_BYTES_MAX,
} from '../../api/validation/limits.ts';
import { BATCH_ITEMS_MAX } from '../../core/rules/field-limits.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import { ApplicationsFixture, type TestUser } from '../system/applications/fixture.ts';
import {
  type Call,
  createGroup,
  createUsers,
  type Measure,
  readContents,
  sweepContents,
  sweepCounts,
  sweepFiles,
  sweepPages,
  sweepRequests,
} from './backend-sweeps.ts';
import { describeClientTransports } from './client-transports.ts';
import { assertNamesLimit, checkFieldMaximums, checkRequestMaximum } from './maximums.ts';
import { describeSdks, FILE_BYTES_MAX } from './sdks.ts';
import {
  assertSameContents,
  createContent,
  createList,
  createText,
  fitSize,
  HEADER_BYTES_MAX,
} from './sized-input.ts';
import { listSizes } from './thresholds.ts';
import { WIRE_FORMATS, WireClient, type WireFormat } from './wire-formats.ts';

describe('sizes and limits', () => {
  let fixture: ApplicationsFixture;
  let grpcPort = 0;
  let token = '';
  let user: TestUser;

  function createBackend(format: WireFormat): { call: Call; measure: Measure } {
    const createClient = (): WireClient =>
      new WireClient(
        format,
        format.protocol === 'gRPC port' ? `http://127.0.0.1:${grpcPort}` : fixture.server.url,
        token,
      );
    return {
      measure: (method, request) =>
        createClient().encode(ServerService.method[method], request).length,
      async call<T>(name: string, request: object) {
        const method =
          ServerService.methods.find(({ localName }) => localName === name) ?? assert.fail(name);
        const response = (await createClient().call(method, request)) as {
          results?: { error?: object }[];
        };
        const failed = response.results?.find(({ error }) => error);
        if (failed) throw new Error(`BATCH_FAILED: ${JSON.stringify(failed)}`);
        return response as T;
      },
    };
  }
  const rest = createBackend(WIRE_FORMATS[0] ?? assert.fail()).call;

  before(async () => {
    grpcPort = await findFreePort();
    fixture = await ApplicationsFixture.start({
      PARLEY_GRPC_PORT: String(grpcPort),
      PARLEY_MEDIA_FILE_BYTES_MAX: String(FILE_BYTES_MAX),
    });
    ({ token } = await fixture.createApplication('shop'));
    user = await fixture.createStaff('ana');
    await createUsers(rest);
  });
  after(() => fixture.stop());

  for (const format of WIRE_FORMATS)
    describe(Object.values(format).join(', '), () => {
      const { call, measure } = createBackend(format);

      it('accepts requests on both sides of each threshold', () =>
        sweepRequests(call, fixture.server.url, measure));

      it('accepts the largest server-side request, and names the limit above it', () =>
        checkRequestMaximum(call, measure));

      if (format.protocol !== 'gRPC port')
        it('decodes the largest request of a user, and names the limit above it', async () => {
          const client = new WireClient(format, fixture.server.url, user.accessToken);
          const { send } = MessagesService.method;
          const build = (padding: number): object => ({
            to: `direct:${user.userId}`,
            clientMessageId: randomUUID(),
            body: { message: { text: { body: createText(padding) } } },
          });
          const sendBytes = (size: number): Promise<unknown> =>
            client.call(
              send,
              fitSize(size, build, (request) => client.encode(send, request).length),
            );
          await assertNamesLimit(sendBytes(FRAME_BYTES_MAX), CONTENT_BYTES_MAX);
          await assertNamesLimit(sendBytes(FRAME_BYTES_MAX + 1), FRAME_BYTES_MAX);
        });

      // A request's compression and chunks affect neither its fields nor its response.
      if (format.compression === 'gzip' || format.framing === 'chunked') return;

      it('returns messages and pages on both sides of each threshold', async () => {
        await sweepContents(call);
        await sweepPages(call);
      });

      it('accepts each field at its maximum, and names the limit above it', () =>
        checkFieldMaximums(call));
    });

  describeClientTransports(() => fixture.server.url);
  describeSdks(() => fixture.server);

  describe('storage', () => {
    it('keeps files and groups on both sides of each threshold', async () => {
      await sweepFiles(rest, fixture.server.url);
      await sweepCounts(rest);
    });

    it('keeps a full batch of the longest texts', async () => {
      const conversation = await createGroup(rest);
      const bodies = createList(BATCH_ITEMS_MAX, (i) => ({
        message: { text: { body: createText(BODY_CODE_POINTS_MAX, i) } },
      }));
      await rest('batchSendMessages', { messages: bodies.map((body) => ({ conversation, body })) });
      assertSameContents(await readContents(rest, conversation), bodies);
    });

    it('keeps messages that cross a threshold only with their headers, also after a restart', async () => {
      const offsets = createList(HEADER_BYTES_MAX / 16, (step) => -16 * step);
      const sizes = listSizes('content', offsets);
      const conversation = await sweepContents(rest, sizes);
      await fixture.server.stop();
      await fixture.server.start({}, 120_000);
      assertSameContents(await readContents(rest, conversation), sizes.map(createContent));
    });
  });
});
