import type { Migration } from '../migrate.ts';

/** Users whose files have more room, or less, than everybody's. */
export const QUOTAS: Migration = {
  number: 18,
  name: 'quotas',
  sql: `
    create table media_quotas (
      user_id uuid primary key references users (user_id) on delete cascade,
      bytes_max bigint not null
    );
  `,
};
