import type { Migration } from '../migrate.ts';

/** Per-user overrides of the default file storage quota. */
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
