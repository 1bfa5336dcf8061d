/** The soak versions of the conformance tests: 140,000 random frames, and every case on each kind of server. */
import './conformance-run.full.test.ts';
import './bad-frames.full.test.ts';
