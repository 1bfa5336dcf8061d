/** Reads a page of rows for Broker.Read and Broker.Subscribe. Access is checked for every page. */
import { setImmediate } from 'node:timers/promises';
import { badField } from '../../api/validation/field-errors.ts';
import type { BackendAccess, ReadTarget } from '../../api/runtime/backend-access.ts';
import type { QueryResponse } from '../../api/store-client/store-request.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError, retryError } from '../../core/errors.ts';
import { decodeId } from '../../core/ids.ts';
import { listMessageUsers } from '../../core/rules/message-users.ts';
import { QUERY } from '../../core/wire/query.ts';
import { getCodec, type Fields, type Plain } from '../../proto/codec.ts';
import type { ReadResponse } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import {
  ListRowsRequestSchema,
  ListRowsResponseSchema,
  type ListRowsRequest,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { toRejection } from './grpc-calls.ts';
import type { ApplicationWork } from '../../api/admission/application-work.ts';
import { computeResponseCost, computeTimeCost } from '../../api/admission/work-budget.ts';
import { countDecodedElements } from '../../api/codecs/decode-request.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';
import { CursorSchema, RowSchema } from '../../proto/gen/parley/v1/types_pb.ts';

/** The rows stay encoded, because the response has the same encoding. */
export type RowPage = Omit<Plain<ReadResponse>, 'rows'> & {
  readonly rows: NonNullable<Fields<ReadResponse>['rows']>;
};
type Range = Pick<Fields<ListRowsRequest>, 'cursor' | 'limit'>;

export type RowReader = (
  target: ReadTarget,
  range: Range,
  done: (outcome: RowPage | ParleyError) => void,
) => void;

const READ_COST = 256;
/** The cost of a page is known only afterwards, so more reads in flight would escape an application's budget. */
const READS_AT_ONCE = 32;
const WAITING_MAX = 100_000;
const SLICE_ELEMENTS = 8192;

export function createRowReader(
  stores: Stores,
  access: BackendAccess,
  work: ApplicationWork,
): RowReader {
  const read = async (target: ReadTarget, range: Range): Promise<RowPage> => {
    const { raw: key, conversationId, application, withIds } = target;
    const conversationKey = await access
      .requireConversation(application, conversationId)
      .catch(async (thrown: unknown) => {
        if (toRejection(thrown).reason === 'CONVERSATION_UNKNOWN')
          await rejectBareId(access, target);
        throw thrown;
      });
    const { bytes, costUs } = await new Promise<QueryResponse>((resolve, reject) =>
      stores.query(
        { number: QUERY['Messages.ListRows'], key, user: NO_ID, device: NO_ID },
        getCodec(ListRowsRequestSchema).encode({ conversationId, ...range }),
        (outcome) => (outcome instanceof ParleyError ? reject(outcome) : resolve(outcome)),
      ),
    );
    const opened = getCodec(ListRowsResponseSchema).open(bytes);
    const page = {
      ...opened,
      cursor: opened.cursor && getCodec(CursorSchema).decode(opened.cursor),
    };
    const { userIds, elements } = await listUsers(withIds ? page.rows : []);
    const cost = computeResponseCost(bytes.length, elements) + computeTimeCost(costUs / 1000);
    work.chargeApplication(application, READ_COST + cost, true);
    if (!withIds) return { ...page, conversationKey: '', users: {} };
    return { ...page, conversationKey, users: await access.formatUsers(application, userIds) };
  };
  const turns = new FairPool({
    slots: Infinity,
    slotsPerOwner: READS_AT_ONCE,
    waitingMax: WAITING_MAX,
    createFullError: () =>
      retryError('OVERLOADED', 'too many reads are waiting: read fewer conversations at once'),
  });
  const readInTurn: typeof read = (target, range) =>
    turns.run(String(target.application), async () => {
      await new Promise<void>((resolve) => void work.enqueue(target.application, resolve, true));
      return read(target, range);
    });
  return (target, range, done) => {
    const page = (work.isLimited(target.application) ? readInTurn : read)(target, range);
    page.then(done, (thrown: unknown) => done(toRejection(thrown)));
  };
}

async function listUsers(
  rows: readonly Uint8Array[],
): Promise<{ userIds: string[]; elements: number }> {
  const found = { userIds: [] as string[], elements: 0 };
  let sliceEnd = SLICE_ELEMENTS;
  for (const row of rows) {
    const before = countDecodedElements();
    const { senderUserId, body } = getCodec(RowSchema).decode(row);
    found.userIds.push(...listMessageUsers({ senderUserId, content: body?.edit ?? body }));
    found.elements += countDecodedElements() - before;
    if (found.elements < sliceEnd) continue;
    sliceEnd = found.elements + SLICE_ELEMENTS;
    await setImmediate();
  }
  return found;
}

/** A subscription would otherwise wait forever for a key that is a Parley ID without its prefix. */
async function rejectBareId(access: BackendAccess, target: ReadTarget): Promise<void> {
  if (decodeId('cnv', target.conversationKey) === undefined) return;
  await access.requireConversation(target.application, target.conversationKey);
  throw badField(
    'conversation',
    "is Parley's ID for an existing conversation: write it as parley:cnv_…",
  );
}
