/** Serves the Notifications methods: account-wide settings and the Activity list. */
import { ParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import type { QuietDay } from '../../../core/portable/messages/quiet-time.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import { checkFields } from '../../../api/validation/field-rule.ts';
import { NOTIFICATION_RULES } from '../../../api/validation/notification-rules.ts';
import type { Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/client/v1/notifications_pb.ts';
import type { Database, Statement } from '../../../platform/database/database.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { readText, toUuid } from '../../../platform/database/rows.ts';
import { NameEncryption } from '../../accounts/identity/users/name-encryption.ts';
import type { Caller as IdentityCaller, QuietHours } from '../../accounts/identity/contract.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import { parseQuietDays, parseQuietHours } from '../../accounts/identity/profiles/quiet-hours.ts';
import {
  encryptKeywords,
  readAccountSettings,
  type AccountSettings,
} from '../../push/account-settings.ts';
import type { EmailStatusLookup } from '../../push/email/contract.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import type { SendHint, WorkspaceHandlers, WorkspaceService } from '../contract.ts';
import { collectActivity } from './activity.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface NotificationsDependencies {
  readonly database: Database;
  readonly keyWrap: KeyWrap;
  readonly identity: IdentityService;
  readonly broker: BrokerClient;
  readonly sendHint: SendHint;
  readonly running: { readonly email?: EmailStatusLookup };
}

interface Settings extends AccountSettings {
  readonly quietHours: QuietHours | undefined;
  readonly quietDays?: readonly QuietDay[];
  readonly activityReadTimeMs: number;
  readonly layout: string;
  readonly emailOff?: boolean;
  readonly emailLanguage?: string;
  readonly emailStatus?: string;
}

const SCANS_PER_USER_MAX = 8;
/** Messages are timestamped by other nodes, whose clocks may be ahead. */
const CLOCK_SKEW_MS = 5_000;

const READ: Statement = {
  name: 'notification_settings_read',
  text: `select user_id, quiet_hours, notify_level, keywords, snooze_until_ms, activity_read_ms, layout,
      email_off, email_language
    from users left join notification_settings using (user_id) where user_id = $1`,
  isRead: true,
  allowsStandby: true,
  mergeTypes: ['uuid'],
};
/** The row lock ensures that no write follows an erasure. */
const WRITE: Statement = {
  name: 'notification_settings_write',
  text: `insert into notification_settings as s
    select user_id, $2::varchar, $3::bytea, $4::bigint, $5::bigint, $6::varchar, $7::boolean, $8::varchar
    from users where user_id = $1 and kind <> 'deleted' for share
    on conflict (user_id) do update set notify_level = coalesce($2, s.notify_level),
      keywords = coalesce($3, s.keywords), snooze_until_ms = coalesce($4, s.snooze_until_ms),
      activity_read_ms = greatest($5, s.activity_read_ms), layout = coalesce($6, s.layout),
      email_off = coalesce($7, s.email_off), email_language = coalesce($8, s.email_language)`,
};

export class Notifications implements WorkspaceService {
  readonly #deps: NotificationsDependencies;
  /** The number of Activity calls in progress, by user. */
  readonly #scans = new Map<string, number>();
  #cipher: FieldCipher | undefined;

  constructor(deps: NotificationsDependencies) {
    this.#deps = deps;
  }

  readonly handlers: WorkspaceHandlers<'Notifications'> = {
    'Notifications.GetSettings': (_request, { userId }) => this.#readWithStatus(userId),
    'Notifications.UpdateSettings': (request, caller) => this.#updateSettings(request, caller),
    'Notifications.ListActivity': (request, caller) => this.#listActivity(request, caller),
  };

  async exportUser(userId: string): Promise<object> {
    return { notificationSettings: await this.#readSettings(userId) };
  }

  async #readWithStatus(userId: string): Promise<Settings> {
    const emailStatus = (await this.#deps.running.email?.getStatus(toUuid('usr', userId))) ?? '';
    return { ...(await this.#readSettings(userId)), emailStatus };
  }

  async #readSettings(userId: string): Promise<Settings> {
    const [row] = await this.#deps.database.query(READ, [toUuid('usr', userId)]);
    if (row === undefined) throw new ParleyError('SESSION_REVOKED', 'this account was deleted');
    const quietDays = parseQuietDays(readText(row, 'quiet_hours'));
    return {
      ...readAccountSettings(await this.#openCipher(), row),
      quietHours: parseQuietHours(readText(row, 'quiet_hours')),
      ...(quietDays.length > 0 && { quietDays }),
      activityReadTimeMs: Number(row['activity_read_ms'] ?? 0),
      layout: row['layout'] === null ? '' : readText(row, 'layout'),
      ...(row['email_off'] === true && { emailOff: true }),
      ...(row['email_language'] !== null && { emailLanguage: readText(row, 'email_language') }),
    };
  }

  async #updateSettings(
    request: Plain<pb.UpdateNotificationSettingsRequest>,
    caller: Caller,
  ): Promise<Settings> {
    checkFields(request, NOTIFICATION_RULES.UpdateNotificationSettingsRequest);
    checkFields(request.keywords ?? {}, NOTIFICATION_RULES.KeywordList, 'keywords');
    const { database, identity, sendHint } = this.#deps;
    const { userId, deviceId, sessionId } = caller;
    const quietHours = request.clearQuietHours ? null : request.quietHours;
    const patch = {
      ...(quietHours !== undefined && { quietHours }),
      ...(request.quietDays !== undefined && { quietDays: request.quietDays.days }),
    };
    if (Object.keys(patch).length > 0)
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the IDs come from a verified token
      await identity.updateMe({ userId, deviceId, sessionId } as IdentityCaller, patch);
    const user = toUuid('usr', userId);
    const words = request.keywords?.words.map((word) => word.trim()).filter(Boolean);
    await database.query(WRITE, [
      user,
      request.level || null,
      words === undefined
        ? null
        : encryptKeywords(await this.#openCipher(), user, [...new Set(words)]),
      request.snoozeUntilMs ?? null,
      Math.min(request.activityReadTimeMs, Math.floor(REAL_CLOCK.nowMs()) + CLOCK_SKEW_MS),
      request.layout || null,
      request.emailOff ?? null,
      request.emailLanguage.replace(/[^\w-]/g, '') || null,
    ]);
    sendHint({ userId, topic: 'notifications', exceptDeviceId: deviceId });
    return this.#readWithStatus(userId);
  }

  async #listActivity(
    request: Plain<pb.ListActivityRequest>,
    { user, userId }: Caller,
  ): Promise<Plain<pb.ListActivityResponse>> {
    checkFields(request, NOTIFICATION_RULES.ListActivityRequest);
    const running = this.#scans.get(userId) ?? 0;
    if (running >= SCANS_PER_USER_MAX) {
      const message = 'too many activity requests are in progress: wait for them to finish';
      throw new ParleyError('RATE_LIMITED', message, {}, { retryAfterMs: 1_000 });
    }
    this.#scans.set(userId, running + 1);
    try {
      const { keywords, activityReadTimeMs: seenMs } = await this.#readSettings(userId);
      const nowMs = REAL_CLOCK.nowMs();
      const { items, ...flags } = await collectActivity(this.#deps.broker, {
        ...request,
        user,
        keywords,
        seenMs,
        nowMs,
      });
      return { items: await this.#dropBlocked(userId, items), ...flags };
    } finally {
      const left = (this.#scans.get(userId) ?? 1) - 1;
      if (left === 0) this.#scans.delete(userId);
      else this.#scans.set(userId, left);
    }
  }

  async #dropBlocked(
    userId: string,
    items: readonly Plain<pb.ActivityItem>[],
  ): Promise<Plain<pb.ActivityItem>[]> {
    if (items.length === 0) return [];
    const actors = [...new Set(items.map((item) => item.userId))];
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the IDs come from a token and from the log
    const relations = await this.#deps.identity.getRelations(userId as UserId, actors as UserId[]);
    const blocked = new Set<string>(
      relations.filter(({ isBlocked }) => isBlocked).map((other) => other.userId),
    );
    return items.filter((item) => !blocked.has(item.userId));
  }

  /** Keywords use the key for names, which the push worker also holds. */
  async #openCipher(): Promise<FieldCipher> {
    if (this.#cipher !== undefined) return this.#cipher;
    const names = new NameEncryption(this.#deps.database);
    await names.open(this.#deps.keyWrap);
    this.#cipher = names.sealer;
    return names.sealer;
  }
}
