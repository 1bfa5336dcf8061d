/** The dependencies that the main thread needs to send on behalf of users. */
import { newRawId } from '../../core/ids.ts';
import { hashPayload } from '../../core/commands/payload-hash.ts';
import type { PublishDependencies } from '../../api/runtime/service-send.ts';
import { encodeContent } from '../../api/codecs/request-codecs.ts';
import type { Cluster } from '../data-directory/cluster.ts';
import { getEnabledFeatures } from '../config/config-slices.ts';
import type { Config } from '../config/config-table.ts';
import { REAL_CLOCK } from '../system/real-time.ts';

export function createSendContext(
  config: Config,
  cluster: Cluster,
): PublishDependencies['surroundings'] {
  return {
    encodeContent,
    hashPayload: (clientMessageId, body) => hashPayload(cluster.hashKey, clientMessageId, body),
    newUuid: () => newRawId(REAL_CLOCK.nowMs()),
    get features() {
      return getEnabledFeatures(config, cluster);
    },
  };
}
