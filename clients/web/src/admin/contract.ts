/** The parts of the admin.v1 responses that the console shows. An absent field has its default value. */

export interface ManagedUser {
  readonly userId: string;
  readonly username?: string;
  readonly displayName?: string;
  readonly createTimeMs?: number;
  readonly lastSeenTimeMs?: number;
  readonly disableTimeMs?: number;
  readonly role?: string;
  readonly unclaimed?: boolean;
}

export interface CreatedUser {
  readonly username: string;
  readonly password?: string;
}

export interface Quota {
  readonly usedBytes?: number;
  readonly bytesMax?: number;
  readonly own?: boolean;
}

export interface StorageUsage {
  readonly storageUsedBytes?: number;
  readonly storageBytesMax?: number;
}

export interface ServerStatus extends StorageUsage {
  readonly startTimeMs?: number;
  readonly url?: string;
  readonly users?: { readonly total?: number; readonly disabled?: number };
  readonly diskUsedBytes?: number;
  readonly diskFreeBytes?: number;
}

export interface Cluster {
  readonly nodes?: readonly ClusterNode[];
  readonly shards?: readonly {
    readonly leader?: number;
    readonly stoppedNodes?: readonly number[];
  }[];
}

export interface HealthCheck {
  readonly name: string;
  readonly status: 'passed' | 'failed' | 'unknown' | 'off';
  readonly troubles?: readonly NodeProblem[];
  readonly unchecked?: readonly NodeProblem[];
  readonly count?: number;
}

export interface NodeProblem {
  readonly node?: number;
  readonly what: string;
  readonly advice: string;
}

export interface ClusterNode {
  readonly node: number;
  readonly address?: string;
  /** The reason the node is unreachable. */
  readonly unreachable?: string;
  readonly shardsLed?: number;
  readonly shardsHeld?: number;
  readonly entriesBehind?: number;
  readonly clockAheadMs?: number;
  readonly state?: {
    readonly version?: string;
    readonly notReady?: readonly string[];
    readonly drained?: boolean;
    readonly connections?: number;
    readonly diskFreeBytes?: number;
    readonly diskTotalBytes?: number;
    readonly diskFreePercentMin?: number;
    readonly roles?: readonly string[];
  };
}

export interface ManagedSession {
  readonly sessionId: string;
  readonly deviceName?: string;
  readonly platform?: string;
  readonly createTimeMs?: number;
  readonly lastSeenTimeMs?: number;
}

export interface SignupCode {
  readonly inviteId: string;
  readonly uses?: number;
  readonly usesLeft?: number;
  readonly createTimeMs?: number;
  readonly revokeTimeMs?: number;
}

export interface GroupResponse {
  readonly messageCount?: number;
  readonly messageCountPartial?: boolean;
  readonly group?: Group;
  readonly members?: readonly GroupMember[];
}

export interface UserReport {
  readonly reportId: string;
  readonly reporter?: ManagedUser;
  readonly user?: ManagedUser;
  readonly text?: string;
  readonly createTimeMs?: number;
  readonly closeTimeMs?: number;
  readonly conversationId?: string;
  readonly deletedUserId?: string;
  readonly inGroup?: boolean;
  readonly messages?: readonly {
    readonly sequence?: number;
    readonly timeMs?: number;
    readonly text?: string;
    /** The verification result for an encrypted message: `holds`, `fails` or `unknown`. */
    readonly proof?: string;
    readonly deleted?: boolean;
  }[];
  readonly acts?: readonly {
    readonly timeMs?: number;
    readonly act?: string;
    readonly by?: string;
    readonly note?: string;
  }[];
}

export interface ManagedBot {
  readonly user: ManagedUser;
  readonly tokens?: number;
  readonly commands?: readonly string[];
}

export interface Webhook {
  readonly webhookId: string;
  readonly application?: string;
  readonly url?: string;
  readonly topics?: readonly string[];
  readonly failingTimeMs?: number;
  readonly pauseTimeMs?: number;
  readonly pauseReason?: string;
}

export interface ApplicationSummary {
  readonly key: string;
  readonly name: string;
  readonly state: 'confined' | 'unconfined' | 'deleting';
}

export interface Grant {
  readonly role: string;
  readonly conversationType: string;
  readonly permissions?: readonly string[];
}

export interface JwtSettings {
  readonly issuer?: string;
  readonly audience?: string;
  readonly jwksUrl?: string;
  readonly key?: string;
  readonly secret?: string;
  readonly claims?: string;
  readonly allowAnonymous?: boolean;
  readonly existingUsersOnly?: boolean;
}

export interface SendHook {
  readonly url?: string;
  readonly secret?: string;
  readonly timeoutMs?: number;
  readonly onFailure?: string;
}

export interface Application {
  readonly name: string;
  readonly etag: string;
  readonly confined?: boolean;
  readonly policy?: { readonly grants?: readonly Grant[] };
  readonly jwt?: JwtSettings;
  readonly sendHook?: SendHook;
  readonly requestsPerMinute?: number;
  readonly warnings?: readonly string[];
}

export interface ApplicationResponse extends StorageUsage {
  readonly application: Application;
  readonly staff?: readonly Pick<ManagedUser, 'userId' | 'username'>[];
}

export interface ServiceToken {
  readonly application?: string;
  readonly tokenId: string;
  readonly name?: string;
  readonly scopes?: readonly string[];
  readonly createTimeMs?: number;
  readonly revokeTimeMs?: number;
}

export interface SearchIndex {
  readonly shardsWhole?: number;
  readonly shards?: number;
  readonly parts?: number;
  readonly bytes?: number;
}

export interface PushDelivery {
  readonly userId: string;
  readonly userName?: string;
  readonly deviceId?: string;
  readonly provider?: string;
  readonly state?: string;
  readonly lines?: readonly { readonly timeMs?: number; readonly text?: string }[];
}

export interface AuditEntry {
  readonly entryId: string;
  readonly timeMs?: number;
  readonly act?: string;
  readonly by?: string;
  readonly byName?: string;
  readonly from?: string;
  readonly about?: string;
  readonly aboutName?: string;
  readonly outcome?: string;
  /** A JSON object. */
  readonly details?: string;
}

export interface Setting {
  readonly name: string;
  readonly value?: string;
  readonly origin?: string;
  readonly live?: boolean;
  readonly unsetValue?: string;
  readonly unsetOrigin?: string;
  readonly type?: string;
  readonly unit?: string;
  readonly min?: number;
  readonly max?: number;
  readonly choices?: readonly string[];
  readonly doc?: string;
}

export interface BackupStatus {
  readonly place?: string;
  readonly periodMs?: number;
  readonly making?: boolean;
  readonly fault?: string;
  readonly faultTimeMs?: number;
  readonly damagedManifests?: readonly string[];
  readonly warnings?: readonly string[];
  readonly backups?: readonly {
    readonly backupId: string;
    readonly timeMs?: number;
    readonly bytes?: number;
    readonly newBytes?: number;
    readonly gaps?: readonly string[];
    readonly users?: number;
    readonly damagedParts?: number;
    readonly inFuture?: boolean;
    readonly test?: {
      readonly coverage?: { readonly totalBytes?: number; readonly percent?: number };
      readonly timeMs?: number;
      readonly fault?: string;
      readonly conversations?: number;
      readonly messages?: number;
    };
  }[];
}

export interface TracedHop {
  readonly what?: string;
  readonly timeMs?: number;
  readonly tookMs?: number;
  readonly node?: number;
  readonly text?: string;
}

export interface MessageTrace {
  readonly messageId?: string;
  readonly conversationId?: string;
  readonly sequence?: number;
  readonly senderId?: string;
  readonly senderName?: string;
  readonly hops?: readonly TracedHop[];
  readonly recipients?: number;
  readonly delivered?: number;
  readonly read?: number;
  readonly to?: readonly {
    readonly userId: string;
    readonly userName?: string;
    readonly state?: string;
    readonly hops?: readonly TracedHop[];
  }[];
  readonly slow?: readonly TracedHop[];
  readonly unknown?: readonly string[];
}

export interface Group {
  readonly conversationId: string;
  readonly name?: string;
  readonly description?: string;
  readonly members?: number;
  readonly createTimeMs?: number;
  readonly updateTimeMs?: number;
  readonly closed?: boolean;
  readonly encrypted?: boolean;
}

export interface GroupMember {
  readonly userId: string;
  readonly username?: string;
  readonly displayName?: string;
  readonly role?: string;
  readonly joinTimeMs?: number;
}
