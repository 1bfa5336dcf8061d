/** The readiness reason of a node that reaches no leader. Other versions compare the text, so it must not change. */

/** The load balancer and `parley doctor` both check for this reason when a node is not ready. */
export const CUT_OFF = 'no shard has a leader here: this node is cut off, or most nodes are away';
