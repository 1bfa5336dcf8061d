/** Finds notifications for messages that have been read on another device. */
import { SCHEMA } from './push-schema.ts';

/**
 * Marks them as read, and returns the newest for each device and conversation. `has_others` is true if the device keeps
 * a notification for another conversation. $1 is a JSON array of `ReadPosition`.
 */
export const MARK_READ_QUERY: string = `
  with read as (select * from json_to_recordset($1::json)
    as r ("user" uuid, conversation uuid, through bigint)),
  gone as (update ${SCHEMA}.deliveries d set state = 'read' from read r
    where d.user_id = r."user" and d.conversation_id = r.conversation
      and d.kind = 'message' and d.state = 'taken' and d.sequence <= r.through
    returning d.*)
  select distinct on (device_id, conversation_id) *, exists (
    select 1 from ${SCHEMA}.deliveries o
    where o.user_id = g.user_id and o.device_id = g.device_id
      and o.conversation_id <> g.conversation_id and o.kind = 'message' and o.state = 'taken'
      and not exists (select 1 from read r where r."user" = o.user_id
        and r.conversation = o.conversation_id and o.sequence <= r.through)) as has_others
  from gone g order by device_id, conversation_id, sequence desc`;
