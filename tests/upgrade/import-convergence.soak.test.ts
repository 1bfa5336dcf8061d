// @requires git-history
// @no-rerun
// @differs
import './import-convergence.full.test.ts';
