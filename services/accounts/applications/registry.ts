/** Creates, changes and deletes applications. Every operation is idempotent. */
import { randomInt } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { matchesEtag } from '../../../api/validation/etags.ts';
import { badField, checkCount } from '../../../api/validation/field-errors.ts';
import {
  APPLICATION_ID_MAX,
  BUILT_IN,
  BUILT_IN_NAME,
  type ApplicationId,
} from '../../../core/rules/application.ts';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import type {
  ApplicationRecord,
  ApplicationTable,
  LockedApplications,
} from './application-table.ts';
import type { Application } from './contract.ts';
import type { NodeDirectory } from './node-directory.ts';
import {
  applySettings,
  checkApplicationName,
  getEtag,
  unknownApplicationError,
  type SettingsChange,
} from './settings.ts';
import type { ApplicationJwt, NamedJwt } from '../../../platform/config/jwt/jwt-settings.ts';

interface RegistryOptions {
  readonly table: ApplicationTable;
  readonly directory: Pick<NodeDirectory, 'list' | 'refresh'>;
  /** The JWT settings in the server's configuration. */
  readonly configuredJwt: ApplicationJwt | undefined;
  /** Throws if the settings are invalid or overlap those of another application. */
  readonly checkJwt: (changed: NamedJwt, others: readonly NamedJwt[]) => void;
  readonly allowsPrivateUrls: boolean;
  readonly onTokenRevoked: ((tokenId: string) => void) | undefined;
  readonly clock: Clock;
}

export interface ChangeResult extends ApplicationRecord {
  readonly changed: boolean;
}

type Change = (
  current: ApplicationRecord,
  table: LockedApplications,
) => Partial<ApplicationRecord> | Promise<Partial<ApplicationRecord>>;

const APPLICATIONS_MAX = 10_000;
const STAFF_MAX = 1_000;
const WAITING_MAX = 256;
const INITIAL_SETTINGS = { isConfined: true, grants: [], staff: [], requestsPerMinute: 0 } as const;

export class ApplicationRegistry {
  readonly #options: RegistryOptions;
  #lastWrite: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  constructor(options: RegistryOptions) {
    this.#options = options;
  }

  get(idOrName: ApplicationId | string): Promise<ApplicationRecord> {
    return requireApplication(this.#options.table, idOrName);
  }

  /** Includes deleted applications until their data is erased. */
  async list(): Promise<readonly ApplicationRecord[]> {
    const { directory, table } = this.#options;
    await directory.refresh();
    const live = directory.list().map((application) => ({ application, isDeleted: false }));
    return [...live, ...(await table.listDeleting())];
  }

  async create(name: string): Promise<ChangeResult> {
    // A caller that names applications after its customers must never be handed the workspace.
    if (checkApplicationName(name) === BUILT_IN_NAME)
      throw badField('name', `"${name}" is the built-in application: choose another name`);
    const { directory, clock } = this.#options;
    return this.#write(async (table) => {
      const existing = await table.find(name);
      if (existing !== undefined) return { ...existing, changed: false };
      if (directory.list().length > APPLICATIONS_MAX)
        throw badField(
          'name',
          `would exceed the limit of ${APPLICATIONS_MAX} applications: delete one first`,
        );
      let id: ApplicationId;
      do id = randomInt(APPLICATION_ID_MAX) + 1;
      while ((await table.find(id)) !== undefined);
      const application = {
        ...INITIAL_SETTINGS,
        id,
        name,
        version: 1,
        createTimeMs: clock.nowMs(),
      };
      await table.save({ application, isDeleted: false });
      return { application, isDeleted: false, changed: true };
    });
  }

  async update(
    idOrName: ApplicationId | string,
    change: SettingsChange,
    requestsPerMinute?: number,
    storageBytesMax?: number,
  ): Promise<ChangeResult> {
    checkCount(requestsPerMinute ?? 0, 'requestsPerMinute');
    return this.#change(idOrName, async ({ application: current }, table) => {
      if (change.ifMatch && !matchesEtag(change.ifMatch, getEtag(current)))
        throw new ParleyError(
          'VERSION_CONFLICT',
          'the application has changed: read it again, and retry with its current etag',
        );
      const next = applySettings(current, change, this.#options.allowsPrivateUrls);
      if (!isDeepStrictEqual(next.jwt, current.jwt)) await this.#checkJwt(next, table);
      return {
        application: {
          ...next,
          requestsPerMinute: requestsPerMinute ?? next.requestsPerMinute,
          ...(storageBytesMax !== undefined && { storageBytesMax }),
        },
      };
    });
  }

  admit(name: string, userId: UserId): Promise<ChangeResult> {
    return this.#change(name, ({ application, cleanup }) => {
      const staff = [...new Set([...application.staff, userId])];
      if (staff.length > STAFF_MAX)
        throw badField(
          'user',
          `would exceed the limit of ${STAFF_MAX} staff members: dismiss one first`,
        );
      return {
        application: { ...application, staff },
        cleanup: cleanup && {
          ...cleanup,
          dismissed: cleanup.dismissed.filter((id) => id !== userId),
        },
      };
    });
  }

  dismiss(name: string, userId: UserId): Promise<ChangeResult> {
    return this.#change(name, ({ application, cleanup }) => {
      if (!application.staff.includes(userId)) return {};
      return {
        application: { ...application, staff: application.staff.filter((id) => id !== userId) },
        cleanup: {
          dismissed: [...(cleanup?.dismissed ?? []), userId],
          requestTimeMs: this.#options.clock.nowMs(),
        },
      };
    });
  }

  tighten(): Promise<ChangeResult> {
    return this.#change(BUILT_IN, ({ application }) => ({
      application: { ...application, isConfined: true },
    }));
  }

  /** Revokes the tokens and discards the secrets. `ApplicationCleaner` erases the rest. Returns false for an unknown name. */
  async delete(name: string): Promise<boolean> {
    if (checkApplicationName(name) === BUILT_IN_NAME)
      throw badField(
        'name',
        `"${name}" is the built-in application, which cannot be deleted: revoke its tokens instead`,
      );
    const revoked = await this.#write(async (table) => {
      const found = await table.find(name);
      if (found === undefined) return undefined;
      const { jwt: _jwt, sendHook: _sendHook, apns: _apns, fcm: _fcm, ...kept } = found.application;
      const requestTimeMs = this.#options.clock.nowMs();
      await table.save({
        ...found,
        application: { ...kept, version: kept.version + 1 },
        isDeleted: true,
        cleanup: { dismissed: found.cleanup?.dismissed ?? [], requestTimeMs },
      });
      return table.revokeTokens(kept.id, requestTimeMs);
    });
    for (const tokenId of revoked ?? []) this.#options.onTokenRevoked?.(tokenId);
    return revoked !== undefined;
  }

  async #checkJwt({ id, name, jwt }: Application, table: LockedApplications): Promise<void> {
    if (jwt === undefined) return;
    const { configuredJwt, checkJwt } = this.#options;
    const others = (await table.listLive()).flatMap(({ application }) =>
      application.id !== id && application.jwt
        ? { name: application.name, jwt: application.jwt }
        : [],
    );
    if (configuredJwt && id !== BUILT_IN) others.push({ name: BUILT_IN_NAME, jwt: configuredJwt });
    checkJwt({ name, jwt }, others);
  }

  #change(idOrName: ApplicationId | string, change: Change): Promise<ChangeResult> {
    return this.#write(async (table) => {
      const current = await requireApplication(table, idOrName);
      const next = { ...current, ...(await change(current, table)) };
      if (isDeepStrictEqual(next.application, current.application))
        return { ...current, changed: false };
      const application = { ...next.application, version: current.application.version + 1 };
      await table.save({ ...next, application });
      return { ...next, application, changed: true };
    });
  }

  /** Writes wait here instead of in the database, where each would hold one of the connections that sign-ins need. */
  async #write<T>(work: (table: LockedApplications) => Promise<T>): Promise<T> {
    if (this.#waiting >= WAITING_MAX) {
      const message = 'too many changes to applications are in flight: retry later';
      throw new ParleyError('OVERLOADED', message, {}, { retryAfterMs: 1000 });
    }
    this.#waiting++;
    const written = this.#lastWrite.then(() => this.#options.table.write(work));
    this.#lastWrite = written.catch(() => undefined).finally(() => this.#waiting--);
    const result = await written;
    await this.#options.directory.refresh();
    return result;
  }
}

async function requireApplication(
  table: Pick<ApplicationTable, 'find'>,
  idOrName: ApplicationId | string,
): Promise<ApplicationRecord> {
  if (typeof idOrName === 'string') checkApplicationName(idOrName);
  const found = await table.find(idOrName);
  if (found !== undefined && !found.isDeleted) return found;
  throw unknownApplicationError(String(idOrName));
}
