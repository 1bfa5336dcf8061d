/** Errors that a test case throws if it finds, after starting, that it cannot be evaluated. */

/** The case has a prerequisite that is not available in this run. */
export class PrerequisiteError extends Error {}

/** The server does not offer the feature that the case tests. */
export class FeatureDisabledError extends Error {}

/** The transport does not support something that the case needs, such as headers. */
export class UnsupportedTransportError extends Error {}
