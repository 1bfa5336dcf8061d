import type { Migration } from '../migrate.ts';

/**
 * Adds tables for accounts' public keys, their unused key packages, and their vaults of encrypted data. A key package
 * is set to null once it is claimed. A deleted vault entry is left in place but emptied, so that its version number is
 * preserved. A device's data is deleted along with the device's row, regardless of which server version deletes it.
 */
export const ENCRYPTION: Migration = {
  number: 10,
  name: 'encryption',
  sql: `
    create table account_keys (
      user_id uuid primary key references users (user_id) on delete cascade,
      account_key bytea not null,
      last_package bytea not null,
      since_at timestamptz not null
    );

    create table key_packages (
      user_id uuid not null references account_keys (user_id) on delete cascade,
      package_hash bytea not null,
      package bytea,
      changed_at timestamptz not null,
      primary key (user_id, package_hash)
    );
    create index key_packages_left on key_packages (user_id, changed_at) where package is not null;

    create table keyed_devices (
      device_id uuid primary key references devices (device_id) on delete cascade,
      user_id uuid not null
    );
    create index keyed_devices_user on keyed_devices (user_id);

    create table vault_entries (
      user_id uuid not null references users (user_id) on delete cascade,
      name varchar(100) collate "C" not null,
      version bigint not null,
      sealed bytea not null,
      device_id uuid references devices (device_id) on delete cascade,
      primary key (user_id, name)
    );
    create index vault_entries_device on vault_entries (device_id) where device_id is not null;
  `,
};
