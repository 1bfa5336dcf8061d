import type { Migration } from '../migrate.ts';

/** Lets a scheduled message start a direct conversation, whose ID does not reveal the other user. */
export const SCHEDULED_PEERS: Migration = {
  number: 34,
  name: 'scheduled peers',
  sql: 'alter table scheduled_items add column peer_id uuid',
};
