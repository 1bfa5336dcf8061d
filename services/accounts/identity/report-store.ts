/** Stores user reports and the actions that operators take on them. */
import type { UserId } from '../../../core/ids.ts';
import type { CreatedReport, ReportedMessage } from './contract.ts';

export interface ReportRow extends CreatedReport {
  readonly reporterId: UserId;
  readonly userId: UserId;
  readonly conversationId: string;
  readonly messages: readonly ReportedMessage[];
  readonly text: string;
  readonly closeTimeMs: number | undefined;
}

/** Records that an operator viewed or closed a report. */
export interface ReportAction {
  readonly timeMs: number;
  readonly act: 'read' | 'closed';
  /** The operator's name, as reported by the operator's machine. */
  readonly by: string;
  readonly note: string;
}

export interface NewReport {
  readonly row: ReportRow;
  readonly requestId: string;
  /** A reporter may submit at most `countMax` reports in the period that starts at this time. */
  readonly sinceMs: number;
  readonly countMax: number;
}

export interface ReportStore {
  /** If the request is a duplicate, returns the existing report. */
  insertReport(report: NewReport): Promise<CreatedReport | 'limited'>;
  /** Returns reports newest first. `after` is the ID of the last report seen, or '' to start from the beginning. */
  listReports(page: {
    readonly after: string;
    readonly limit: number;
    readonly includesClosed: boolean;
  }): Promise<readonly ReportRow[]>;
  findReport(reportId: string): Promise<ReportRow | undefined>;
  /** Returns false if the report was already closed. */
  closeReport(reportId: string, timeMs: number): Promise<boolean>;
  recordAction(reportId: string, act: ReportAction): Promise<void>;
  /** Oldest first. */
  listActions(reportId: string): Promise<readonly ReportAction[]>;
  pruneReports(closedBeforeMs: number): Promise<void>;
}
