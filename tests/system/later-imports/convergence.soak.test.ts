// @no-rerun
// @differs
import './convergence.full.test.ts';
