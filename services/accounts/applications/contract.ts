/** The view of applications that other services use. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { UserId } from '../../../core/ids.ts';
import type { FeatureRule, Grant } from '../../../core/rules/permissions.ts';
import type { ApplicationJwt } from '../../../platform/config/jwt/jwt-settings.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';

export interface ApplicationSendHook {
  readonly url: string;
  readonly secret: string;
  readonly timeoutMs: number;
  readonly onFailure: 'allow' | 'reject';
}

export interface ApplicationApns {
  readonly topic: string;
  readonly teamId: string;
  readonly keyId: string;
  readonly key: string;
  readonly sandbox: boolean;
}

export interface ApplicationFcm {
  readonly projectId: string;
  readonly clientEmail: string;
  readonly keyId: string;
  readonly key: string;
}

/** A provider without credentials uses the server's. */
export interface PushCredentials {
  readonly apns?: ApplicationApns | undefined;
  readonly fcm?: ApplicationFcm | undefined;
}

export interface Application extends PushCredentials {
  readonly id: ApplicationId;
  readonly name: string;
  /** Whether the policy and the boundary apply. False only for the built-in application, until it is tightened. */
  readonly isConfined: boolean;
  readonly grants: readonly Grant[];
  /** Absent if there are no rules. */
  readonly disabledFeatures?: readonly FeatureRule[];
  /** The workspace accounts that an operator admitted, which the backend can add to its conversations. */
  readonly staff: readonly UserId[];
  readonly jwt?: ApplicationJwt;
  readonly sendHook?: ApplicationSendHook;
  /** Applies to the application's tokens and, separately, its users. 0 means unlimited. */
  readonly requestsPerMinute: number;
  /** The total size of the files of its users and its backend. 0 or absent means unlimited. */
  readonly storageBytesMax?: number;
  /** Increases with every change. */
  readonly version: number;
  readonly createTimeMs: number;
}

/** A node's in-memory copy of all applications, which follows changes within two seconds and outlasts a database outage. */
export interface ApplicationDirectory {
  /** Returns undefined if the application was deleted or has not reached this node, in which case access is denied. */
  get(id: ApplicationId): Application | undefined;
  /** Like `get`, but also finds an application that another node has just created. */
  find(idOrName: ApplicationId | string): Promise<Application | undefined>;
  list(): readonly Application[];
  /** The listener receives undefined for a deleted application. Returns a function that unsubscribes. */
  subscribe(listener: (id: ApplicationId, current: Application | undefined) => void): () => void;
}

export const DIRECTORY_JOB: JobKind = { name: 'loading applications', table: 'applications' };
export const CLEANUP_JOB: JobKind = { name: 'cleaning up applications', table: 'applications' };
