/**
 * A device is an installation of a client for one user. The client sends its device ID each time it signs in, so the ID
 * stays the same across sign-ins.
 */
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import type { DeviceId, UserId } from '../../../../core/ids.ts';
import type { PgDevices } from './pg-devices.ts';
import type { PgVaults } from '../keys/pg-vaults.ts';
import type { Caller, Device, DeviceInput, DevicePatch } from '../contract.ts';
import { listOtherIds } from '../keys/key-rotation.ts';
import { parseDeviceId, newDeviceId } from '../new-ids.ts';
import type { DeviceRow } from '../ports.ts';
import { parseRegistration } from './push-registration.ts';
import type { Sessions } from './sessions.ts';
import { checkName } from '../text-rules.ts';
import type { TimePosition } from '../../../../core/paging/time-pages.ts';

const PUSHED_MAX = 50;

export class Devices {
  readonly #store: PgDevices;
  readonly #vaults: PgVaults;
  readonly #sessions: Sessions;
  readonly #clock: Clock;

  constructor(stores: { devices: PgDevices; vaults: PgVaults }, sessions: Sessions, clock: Clock) {
    this.#store = stores.devices;
    this.#vaults = stores.vaults;
    this.#sessions = sessions;
    this.#clock = clock;
  }

  /**
   * Returns the given device if it belongs to the user, and otherwise creates a new one. Another user's device ID is
   * treated as unknown.
   */
  async signIn(userId: UserId, input: DeviceInput): Promise<DeviceId> {
    const name = checkName(input.name ?? '', 'device.name');
    const platform = checkName(input.platform ?? '', 'device.platform');
    const known = await this.#findDevice(userId, input.deviceId ?? '');
    if (known !== undefined) return known.deviceId;
    const nowMs = this.#clock.nowMs();
    const times = {
      createTimeMs: nowMs,
      updateTimeMs: nowMs,
      lastSeenTimeMs: undefined,
      push: undefined,
    };
    const deviceId = newDeviceId(nowMs);
    await this.#store.insertDevice({ deviceId, userId, name, platform, ...times, version: 1 });
    return deviceId;
  }

  async list(caller: Caller, after?: TimePosition): Promise<readonly Device[]> {
    return (await this.#listRows(caller.userId, after)).map(toDevice);
  }

  async update(
    caller: Caller,
    id: string,
    patch: DevicePatch,
    ifMatch: string | undefined,
  ): Promise<Device> {
    const row = await this.#requireDevice(caller, id);
    if (ifMatch !== undefined && ifMatch !== formatEtag(row.version)) throw conflictError();
    const changed: DeviceRow = {
      ...row,
      name: patch.name === undefined ? row.name : checkName(patch.name ?? '', 'name'),
      platform:
        patch.platform === undefined ? row.platform : checkName(patch.platform ?? '', 'platform'),
      push: resolvePush(caller, row, patch),
      updateTimeMs: this.#clock.nowMs(),
      version: row.version + 1,
    };
    if (row.push === undefined && changed.push !== undefined)
      await this.#assertPushLimit(caller.userId);
    const written = await this.#store.updateDevice(changed, row.version);
    if (written === undefined) throw conflictError();
    return toDevice(written);
  }

  /** Limits the number of devices with push notifications, because every message is pushed to all of them. */
  async #assertPushLimit(userId: UserId): Promise<void> {
    const others = await this.#listRows(userId);
    if (others.filter(({ push }) => push !== undefined).length < PUSHED_MAX) return;
    throw new ParleyError(
      'QUOTA_EXCEEDED',
      `at most ${PUSHED_MAX} devices can receive push notifications`,
    );
  }

  /**
   * Also removes the device's former IDs, under which it would still receive new encryption keys. They go first, so that
   * a retry still finds them.
   */
  async remove(caller: Caller, id: string): Promise<void> {
    const { userId } = caller;
    const { deviceId, createTimeMs } = await this.#requireDevice(caller, id);
    for (const otherId of await listOtherIds(this.#vaults, userId, deviceId)) {
      const other = await this.#store.findDevice(userId, otherId);
      const isFormer = other !== undefined && other.createTimeMs <= createTimeMs;
      if (isFormer && otherId !== caller.deviceId) await this.#removeId(userId, otherId);
    }
    await this.#removeId(userId, deviceId);
  }

  /** Revokes the sessions first, so that a removed device never has a valid session. */
  async #removeId(userId: UserId, deviceId: DeviceId): Promise<void> {
    await this.#sessions.revoke({ userId, deviceId });
    await this.#store.removeDevice(userId, deviceId);
  }

  async #findDevice(userId: UserId, id: string): Promise<DeviceRow | undefined> {
    if (id === '') return undefined;
    return this.#store.findDevice(userId, parseDeviceId(id, 'device.deviceId'));
  }

  async #requireDevice(caller: Caller, id: string): Promise<DeviceRow> {
    const row = await this.#store.findDevice(caller.userId, parseDeviceId(id, 'deviceId'));
    if (row === undefined)
      throw new ParleyError('DEVICE_UNKNOWN', 'you have no device with this id');
    return this.#withoutExpiredPush(row);
  }

  async #listRows(userId: UserId, after?: TimePosition): Promise<readonly DeviceRow[]> {
    return (await this.#store.listDevices(userId, after)).map((row) =>
      this.#withoutExpiredPush(row),
    );
  }

  #withoutExpiredPush(row: DeviceRow): DeviceRow {
    const isExpired = (row.push?.expireTimeMs ?? Infinity) <= this.#clock.nowMs();
    return isExpired ? { ...row, push: undefined } : row;
  }
}

function toDevice(row: DeviceRow): Device {
  return {
    deviceId: row.deviceId,
    name: row.name,
    platform: row.platform,
    ...(row.lastSeenTimeMs === undefined ? {} : { lastSeenTimeMs: row.lastSeenTimeMs }),
    createTimeMs: row.createTimeMs,
    updateTimeMs: row.updateTimeMs,
    etag: formatEtag(row.version),
    ...(row.push === undefined
      ? {}
      : { push: { provider: row.push.provider, preview: row.push.preview } }),
  };
}

function formatEtag(version: number): string {
  return `v${version}`;
}

function conflictError(): ParleyError {
  return new ParleyError('VERSION_CONFLICT', 'the device was changed concurrently: read it again');
}

/** Any of the account's devices can turn a device's notifications off, but only the device itself can set where they are sent. */
function resolvePush(caller: Caller, row: DeviceRow, { push }: DevicePatch): DeviceRow['push'] {
  if (push === undefined) return row.push;
  if (push === null) return undefined;
  if (caller.deviceId !== row.deviceId)
    throw new ParleyError(
      'SCOPE_REQUIRED',
      'a device can register only itself for push notifications: send this request from that device',
      { field: 'push' },
    );
  // Changing only the preview setting must not extend the lifetime of a token that was registered by another session.
  const sessionId = push.token === undefined ? row.push?.sessionId : caller.sessionId;
  return { ...parseRegistration(push, row.push), sessionId };
}
