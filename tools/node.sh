#!/bin/sh
# Runs a program with a supported Node version: the system's Node or, if that is too old, the one that
# tools/find-node.mjs installs from npm. Child processes find the same Node first on their PATH.
cd "$(dirname "$0")/.." || exit 1
node=$(node tools/find-node.mjs) || exit 1
# An operator's copy of uWebSockets.js is kept outside node_modules, because the next npm install would remove it.
[ ! -d .parley/uws ] || export NODE_PATH="${NODE_PATH:+$NODE_PATH:}$PWD/.parley/uws/node_modules"
PATH="$(dirname "$node"):$PATH" exec "$node" --disable-warning=ExperimentalWarning "$@"
