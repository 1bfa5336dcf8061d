/** The locally stored record of the device and account keys. */
import type { DeviceKey, Secrets } from './device-keys.ts';
import type { RenewalRecord } from './handover-keys.ts';
import type { PackageBatch } from './own-packages.ts';
import type { RecoveryRecord } from './recovery-keys.ts';
import type { VaultKey } from './vault.ts';

export interface DeviceRecord {
  readonly deviceKey: DeviceKey;
  readonly secrets?: Secrets;
  /** The code that another device can use to link this device. Set when a code has been displayed but not yet used. */
  readonly code?: string | undefined;
  /** True while new vault keys are being distributed to the other devices. */
  readonly isChanging?: boolean;
  /**
   * True if the current key rotation was triggered by removing all other devices, in which case the new keys are not
   * sent to any other device.
   */
  readonly isAlone?: boolean;
  /** The key that the current rotation created, until the rotation has checked for concurrent keys. */
  readonly createdKey?: VaultKey | undefined;
  /** The keys that this device last published to the server, and the time it published them. */
  readonly told?: { readonly name: string; readonly timeMs: number };
  /** Devices that have been removed. Keys are never sent to them, even if the server keeps or restores their entries. */
  readonly revoked?: readonly string[];
  /** The devices that this device sent the newest vault key to. They are tracked locally in case the server hides them. */
  readonly recipients?: readonly string[];
  /** True while another device may replace the keys, and false once they are in use. Undefined if not decided yet. */
  readonly isUnused?: boolean;
  readonly recovery?: RecoveryRecord;
  readonly renewal?: RenewalRecord;
  /** True if the keys that are being distributed exclude no device, so that the key packages remain valid. */
  readonly isRenewing?: boolean | undefined;
  /**
   * The key packages that are published together with a new account key. They move to the vault only after the server has
   * accepted that key, because they would otherwise overwrite the packages of a device that wins the race.
   */
  readonly firstPackages?: PackageBatch | undefined;
}
