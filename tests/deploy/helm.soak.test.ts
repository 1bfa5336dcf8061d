// @requires helm namespaces curl
/** The soak version of the Helm test, which replaces every pod in turn and also scales down. */
import './helm.full.test.ts';
