import type { Migration } from '../migrate.ts';

/**
 * Adds the title, the time zone, and the status emoji and expiry. They are not part of `sealed`, which older nodes
 * rewrite with only the fields that they know. The trigger covers erasures by older nodes, which reset `quiet_hours`.
 * The columns are nullable because older dumps lack them.
 */
export const PROFILE_DETAILS: Migration = {
  number: 36,
  name: 'profile details',
  sql: `
    alter table users add column details_sealed bytea, add column hides_time_zone boolean;
    create or replace function parley_erase_profile_details() returns trigger language plpgsql
      as $$ begin new.details_sealed := null; new.hides_time_zone := null; return new; end $$;
    create trigger parley_erased_profile_details before update of quiet_hours on users for each row
      when (new.kind = 'deleted')
      execute function parley_erase_profile_details();
  `,
};
