// @no-rerun
// @differs
/** Repeats the conformance, revocation and rate-limit tests on servers with three gateway threads. */
import { before } from 'mocha';
import '../../revocation/one-node.full.test.ts';
import '../../assistant/assistant.full.test.ts';
import '../conformance/conformance-run.full.test.ts';
import '../conformance/bad-frames.full.test.ts';
import '../conformance/connection.full.test.ts';
import '../conformance/messages.full.test.ts';
import '../conformance/order.full.test.ts';
import '../conformance/plain-api.sys.test.ts';

before(() => {
  // Every server inherits the environment.
  process.env['PARLEY_GATEWAY_THREADS'] = '3';
});
