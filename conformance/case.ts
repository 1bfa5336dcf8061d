/** Defines a test case and how a case reports that it cannot be run against this server. */
import type { CaseFixture } from './case-fixture.ts';

export interface Case {
  readonly number: number;
  /** In the form "given, when -> then", as in docs/design/conformance.md. */
  readonly title: string;
  /** Fails by throwing. */
  readonly run: (fixture: CaseFixture) => Promise<void>;
  /** The part of the title that is not tested, and why. */
  readonly untried?: string;
}

/** A case for a feature that is not implemented by any server yet. */
export interface FutureCase {
  readonly number: number;
  readonly title: string;
  /** The name that the feature will have in `features` in GET /v1/meta. If a server lists the feature, it must be tested. */
  readonly feature: string;
}

/** A case that cannot be run with a client alone. */
export interface ExternalCase {
  readonly number: number;
  readonly title: string;
  readonly needs: string;
}

export type AnyCase = Case | FutureCase | ExternalCase;
