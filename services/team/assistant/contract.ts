/** The assistant's settings, requests and results. */
import type { assistantSlice } from '../../../platform/config/config-slices.ts';

export type AssistantSettings = Readonly<ReturnType<typeof assistantSlice>>;

export type Task = 'summary' | 'replies';

export interface AssistantRequest {
  readonly task: Task;
  readonly conversationId: string;
  /** 0 selects the main timeline. */
  readonly threadRoot: number;
  /** The first sequence number to read. */
  readonly from: number;
}

export interface Transcript {
  /** Oldest first. */
  readonly messages: readonly {
    readonly sequence: number;
    readonly author: string;
    readonly text: string;
  }[];
  readonly isTruncated: boolean;
}

export type SummaryPart = { readonly text: string } | { readonly sequence: number };

/** The README describes each field. */
export interface AssistantResult {
  readonly summary: readonly SummaryPart[];
  readonly replies: readonly string[];
  readonly sources: readonly number[];
  readonly inputTruncated: boolean;
  readonly outputTruncated: boolean;
  readonly done: boolean;
}
