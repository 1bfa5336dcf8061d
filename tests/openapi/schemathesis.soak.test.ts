// @requires python
/** Adds the coverage phase of schemathesis. */
import './schemathesis.full.test.ts';
