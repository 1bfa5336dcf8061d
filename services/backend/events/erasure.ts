/** Removes an erased user from the recorded events. */
import { getApplicationOfId } from '../../../core/rules/application.ts';
import { encodeUuid } from '../../../core/ids.ts';
import { getSystemUser } from '../../../core/rules/system-user.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import type { ErasureSteps } from '../../../platform/service/table-rules.ts';

/**
 * Consumers must still learn that the files were deleted. An event's user determines who may read it, so an application's
 * user becomes its system user, and any other user becomes an ID that has no account.
 */
const ANONYMIZE_FILE_EVENTS = `update parley_events.recorded set data = data || jsonb_build_object('userId',
    case when (select was_app_user from users where user_id = $1::uuid) then $2::text
      else '00000000-0000-7000-8000-000000000000' end)
  where topic = 'media-events' and data ->> 'userId' = $1::uuid::text`;

export const RECORDED_ERASURE: ErasureSteps = {
  prepare: (session, userId) =>
    session.run(ANONYMIZE_FILE_EVENTS, [
      toUuid('usr', userId),
      encodeUuid(getSystemUser(getApplicationOfId(userId))),
    ]),
  deleteBy: 'subject',
};
