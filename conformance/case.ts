/** Defines what a test case looks like, and how it reports that it cannot run against this server. */
import type { CaseFixture } from './case-fixture.ts';

export interface Case {
  readonly number: number;
  /** In the form "given, when -> then", as in conformance/cases.md. */
  readonly title: string;
  /** Throws if the test fails. */
  readonly run: (fixture: CaseFixture) => Promise<void>;
  /** Describes any part of the title that is not tested, and why. */
  readonly untried?: string;
}

/** A test case for a feature that no server implements yet. */
export interface FutureCase {
  readonly number: number;
  readonly title: string;
  /** The name that the feature will have in `features` in GET /v1/meta. If a server lists the feature, it must be tested. */
  readonly feature: string;
}

/** A test case that needs more than a client to run. */
export interface ExternalCase {
  readonly number: number;
  readonly title: string;
  readonly needs: string;
}

export type AnyCase = Case | FutureCase | ExternalCase;
