/** The errors that a case throws when it has started but cannot be evaluated. */

/** The case has a prerequisite that is not available in this run. */
export class PrerequisiteError extends Error {}

/** The server does not offer the feature that the case tests. */
export class FeatureDisabledError extends Error {}

/** The transport lacks something that the case needs, such as headers. */
export class UnsupportedTransportError extends Error {}
