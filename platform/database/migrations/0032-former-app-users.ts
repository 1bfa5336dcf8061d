import type { Migration } from '../migrate.ts';

/**
 * Records that an erased account was an application's user, so that its conversations stay with the built-in
 * application. The trigger also covers erasures by older nodes. The column is nullable because older dumps lack it.
 */
export const FORMER_APP_USERS: Migration = {
  number: 32,
  name: 'former app users',
  sql: `
    alter table users add column was_app_user boolean;
    create or replace function parley_mark_former_app_user() returns trigger language plpgsql
      as $$ begin new.was_app_user := true; return new; end $$;
    create trigger parley_former_app_user before update of external_sealed on users for each row
      when (old.external_sealed is not null and new.external_sealed is null)
      execute function parley_mark_former_app_user();
  `,
};
