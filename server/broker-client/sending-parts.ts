/** The dependencies that the main thread needs to send on behalf of users. */
import { newRawId } from '../../core/ids.ts';
import { payloadHash } from '../../core/payload-hash.ts';
import type { PublishParts } from '../../gateways/grpc/publish.ts';
import { codecOf } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { Cluster } from '../storage/cluster.ts';
import { offeredFeatures } from '../config/config-slices.ts';
import type { Config } from '../config/config-table.ts';
import { REAL_CLOCK } from '../../services/system/real-time.ts';

export function sendingParts(config: Config, cluster: Cluster): PublishParts['surroundings'] {
  const contents = codecOf(ContentSchema);
  return {
    contentBytes: (content) => contents.encode(content),
    payloadHash: (clientMessageId, body) => payloadHash(cluster.hashKey, clientMessageId, body),
    newUuid: () => newRawId(REAL_CLOCK.nowMs()),
    get features() {
      return offeredFeatures(config, cluster);
    },
  };
}
