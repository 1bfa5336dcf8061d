/**
 * The PostgreSQL schema for events that do not come from a shard's log. File events are recorded by triggers in the
 * same transaction that changes the file, so events are never missed and are never recorded for a change that did not
 * happen.
 */

/** An arbitrary number that is not used by any other lock. */
const ORDER_LOCK = 7_237_041_503;

export const RECORDED_SQL: string = `
  create table parley_events.recorded (
    number bigint generated always as identity primary key,
    topic varchar(50) not null,
    type varchar(50) not null,
    subject uuid not null,
    data jsonb not null,
    happened_at timestamptz not null
  );
  create index recorded_topic on parley_events.recorded (topic, number);
  create index recorded_time on parley_events.recorded (happened_at);

  create table parley_events.statuses (
    user_id uuid primary key,
    status varchar(20) not null,
    told_at timestamptz not null
  );

  -- One transaction after another: who has read up to a number has then seen all below it.
  create function parley_events.record(topic varchar, type varchar, subject uuid, data jsonb, happened_at timestamptz)
  returns void language plpgsql as $$
  begin
    perform pg_advisory_xact_lock(${ORDER_LOCK});
    insert into parley_events.recorded (topic, type, subject, data, happened_at)
    values (topic, type, subject, data, happened_at);
  end $$;

  create function parley_events.media_changed() returns trigger language plpgsql as $$
  begin
    perform parley_events.record('media-events', tg_argv[0]::varchar, new.media_id, jsonb_build_object(
      'userId', new.uploader_id, 'kind', new.kind, 'mimeType', new.mime_type, 'sizeBytes', new.size_bytes,
      'state', new.state), clock_timestamp());
    return null;
  end $$;

  create trigger parley_uploaded after update of state on media for each row
    when (old.state = 'uploading' and new.state <> 'gone')
    execute function parley_events.media_changed('media_uploaded');
  create trigger parley_processed after update of renditions on media for each row
    when (new.state in ('ready', 'failed'))
    execute function parley_events.media_changed('media_processed');
  create trigger parley_deleted after update of state on media for each row
    when (old.state not in ('uploading', 'gone') and new.state = 'gone')
    execute function parley_events.media_changed('media_deleted');`;
