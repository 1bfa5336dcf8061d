/** Test helper that queries a node's store the same way a gateway does with a query record. */
import type { Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { QUERY, type QueryMethod } from '../../../core/wire/query.ts';
import { getCodec, type Plain, type Sparse } from '../../../proto/codec.ts';
import type { TestNode } from '../../runtime/testing/test-node.ts';
import { createQueryHandler } from '../query-service.ts';
import type { Caller } from '../read-context.ts';

export interface QueryDescriptor<Req extends Message, Res extends Message> {
  readonly method: QueryMethod;
  readonly request: GenMessage<Req>;
  readonly response: GenMessage<Res>;
}

/** Rejects with the store's error. */
export function queryStore<Req extends Message, Res extends Message>(
  node: TestNode,
  caller: Uint8Array | Caller,
  form: QueryDescriptor<Req, Res>,
  request: Sparse<Req>,
): Promise<Plain<Res>> {
  const { user, device } = 'user' in caller ? caller : { user: caller, device: new Uint8Array(16) };
  const handler = createQueryHandler(node.store.reads, NOOP_LOGGER, node.time);
  const answer = new Promise<Plain<Res>>((resolve, reject) =>
    handler.query(
      {
        method: QUERY[form.method],
        caller: user,
        device,
        request: getCodec(form.request).encode(request),
      },
      {
        result: (bytes) => resolve(getCodec(form.response).decode(Uint8Array.from(bytes))),
        error: ({ reason, message }) => reject(new ParleyError(reason, message)),
      },
    ),
  );
  return node.until(answer);
}
