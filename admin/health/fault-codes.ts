/** Identifies the faults that the health checks list first or merge, independently of their wording. */
import type { Finding } from './contract.ts';

/** Nodes exchange these values, so they must not change. */
export type FaultCode = 'log-engine' | 'database' | 'search-engine' | 'search-index';

/** Versions up to 0.4.0 send no code. These patterns match their messages, and never need to follow a rewording. */
const RELEASED_MESSAGES: Readonly<Partial<Record<FaultCode, RegExp>>> = {
  'log-engine': /^cannot use the log engine|that the log engine (has lost|no longer has)$/,
  database: /^cannot use PostgreSQL /,
  'search-engine': /^cannot use the search engine /,
  'search-index': /^cannot open, create or delete a search index/,
};

export function isFault({ code, what }: Finding, expected: FaultCode): boolean {
  return code === undefined ? RELEASED_MESSAGES[expected]?.test(what) === true : code === expected;
}
