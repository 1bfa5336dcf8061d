/** The import job as admin.v1 returns it in JSON, where fields with default values are absent. */

export interface ImportJob {
  readonly jobId?: string;
  readonly state?:
    | 'uploading'
    | 'checking'
    | 'ready'
    | 'importing'
    | 'done'
    | 'failed'
    | 'canceled';
  readonly fileName?: string;
  readonly sizeBytes?: number;
  readonly partBytes?: number;
  readonly parts?: readonly { readonly number: number; readonly sha256?: string }[];
  readonly step?: 'verifying' | 'reading' | 'files' | 'messages';
  readonly done?: number;
  readonly total?: number;
  readonly error?: string;
  readonly summary?: ImportSummary;
  readonly review?: ImportReview;
  readonly suggestedKey?: string;
  readonly callerUsername?: string;
  readonly choices?: {
    readonly operator?: string;
    readonly ownKey?: string;
    readonly existing?: string;
    readonly replaceEmptyChannels?: boolean;
    readonly enableGuests?: boolean;
    readonly addAuthors?: boolean;
    readonly sameSource?: boolean;
    readonly fetchLinks?: boolean;
  };
}

export interface ImportSummary {
  readonly format?: string;
  readonly counts?: readonly {
    readonly kind: 'people' | 'conversations' | 'messages' | 'files' | 'reactions' | 'pins';
    readonly imported?: number;
    readonly skipped?: number;
  }[];
  readonly notes?: readonly ImportNote[];
}

export interface ImportNote {
  readonly what: string;
  readonly count?: number;
  readonly places?: readonly string[];
  readonly expected?: boolean;
}

export interface ImportReview {
  readonly people?: readonly {
    readonly key: string;
    readonly username?: string;
    readonly displayName?: string;
    readonly email?: string;
  }[];
  readonly takenUsernames?: readonly string[];
  readonly channels?: readonly { readonly name: string; readonly empty?: boolean }[];
  readonly guests?: number;
  readonly groupsWithoutMembers?: number;
  readonly knownPeople?: number;
  readonly linkedFiles?: number;
}
