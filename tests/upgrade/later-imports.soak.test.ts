// @requires git-history
// @no-rerun
// @differs
import './later-imports.full.test.ts';
