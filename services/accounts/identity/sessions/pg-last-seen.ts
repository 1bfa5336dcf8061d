/** Stores the last-seen times of users and devices. With a step, a read first finds the due rows, so most calls send no update. */
import type { Database, Statement } from '../../../../platform/database/database.ts';
import { readText, toUuid } from '../../../../platform/database/rows.ts';
import type { Seen } from '../contract.ts';

/** If a user's last-seen time is stored hourly, a device's is stored daily. */
const DEVICE_STEPS = 24;

/** Both conditions apply to the sighting `s`, and take the step from a parameter. */
const buildUserDue = (step: string): string =>
  `u.user_id = s.id and u.status <> 'invisible'
    and (u.last_seen_at is null or u.last_seen_at < s.at - ${step} * interval '1 ms')`;
const buildDeviceDue = (step: string): string =>
  `d.device_id = s.id and (d.last_seen_at is null or d.last_seen_at < s.at - ${step} * interval '1 ms')`;
const NEWEST = `(select id, max(at) as at from unnest($1::uuid[], $2::timestamptz[]) as t (id, at) group by id) s`;

const SEEN_USERS: Statement = {
  name: 'users_seen',
  text: `update users u set last_seen_at = s.at from ${NEWEST} where ${buildUserDue('$3')}`,
};
const SEEN_DEVICES: Statement = {
  name: 'devices_seen',
  text: `update devices d set last_seen_at = s.at from ${NEWEST} where ${buildDeviceDue('$3')}`,
};
const FIND_DUE: Statement = {
  name: 'last_seen_due',
  text: `select s.id from unnest($1::uuid[], $3::timestamptz[]) s (id, at) join users u on ${buildUserDue('$4')}
    union all select s.id from unnest($2::uuid[], $3::timestamptz[]) s (id, at) join devices d on ${buildDeviceDue('$5')}`,
  isRead: true,
  allowsStandby: true,
  mergeTypes: ['uuid[]', 'uuid[]', 'timestamptz[]', 'float8', 'float8'],
};

export class PgLastSeen {
  readonly #database: Pick<Database, 'query'>;
  readonly #stepMs: number;

  constructor(database: Pick<Database, 'query'>, stepMs: number) {
    this.#database = database;
    this.#stepMs = stepMs;
  }

  async record(seen: readonly Seen[]): Promise<void> {
    if (seen.length === 0) return;
    const userIds = seen.map(({ userId }) => toUuid('usr', userId));
    const deviceIds = seen.map(({ deviceId }) => toUuid('dev', deviceId));
    const times = seen.map(({ timeMs }) => new Date(timeMs));
    const [userStepMs, deviceStepMs] = [this.#stepMs, DEVICE_STEPS * this.#stepMs];
    let due: ReadonlySet<string> | undefined;
    if (userStepMs > 0) {
      const values = [userIds, deviceIds, times, userStepMs, deviceStepMs];
      const rows = await this.#database.query(FIND_DUE, values);
      due = new Set(rows.map((row) => readText(row, 'id')));
    }
    for (const [statement, ids, stepMs] of [
      [SEEN_USERS, userIds, userStepMs],
      [SEEN_DEVICES, deviceIds, deviceStepMs],
    ] as const) {
      const isDue = ids.map((id) => due?.has(id) ?? true);
      if (!isDue.includes(true)) continue;
      const values = [ids.filter((_, i) => isDue[i]), times.filter((_, i) => isDue[i]), stepMs];
      await this.#database.query(statement, values);
    }
  }
}
