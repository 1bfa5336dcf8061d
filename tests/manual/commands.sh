# The commands available to examples in the manual. shell-examples.full.test.ts loads this file before
# each block, and sets ROOT, NODE and SERVER_HOST. Any other program is "command not found".
shopt -s inherit_errexit
SYSTEM_PATH=$PATH
PATH=/nonexistent

system() { PATH=$SYSTEM_PATH command "$@"; }

# Aborts the block even from a subshell whose exit code bash ignores, such as $(…) in an argument.
fail() {
  echo "$*" >&2
  kill $$
  exit 1
}

date() { system date "$@"; }
sed() { system sed "$@"; }
openssl() { system openssl "$@"; }

# Connects only to the test's server, and fails on an HTTP error status.
curl() {
  system curl --disable --fail-with-body --show-error --noproxy '*' --connect-to "::$SERVER_HOST" "$@" ||
    fail "curl $* failed"
}

# The test replaces the manual's local addresses with those of its server.
grpcurl() {
  [[ " $* " == *' 127.0.0.1:'* ]] || fail "grpcurl $* needs another server: mark the block as not run"
  system grpcurl "$@"
}

parley() {
  if [[ $1 != doctor ]]; then
    system "$NODE" "$ROOT/tools/parley.ts" "$@"
    return
  fi
  # A busy test machine can have real problems, such as a slow disk. Reporting them counts as success.
  local findings
  findings=$(system "$NODE" "$ROOT/tools/parley.ts" "$@") || [[ $findings == *'What to do:'* ]]
}

sudo() {
  [[ $1 == parley ]] || fail "sudo $1 needs root: mark the block as not run"
  "$@"
}

npm() {
  [[ $* =~ ^run\ (--silent\ )?parley\ --\  ]] || fail "npm $* cannot run here: mark the block"
  while [[ $1 != -- ]]; do shift; done
  parley "${@:2}"
}

# The example programs run until Ctrl-C. Each is stopped after its first line of output, which shows that it works.
node() {
  local output line
  exec {output}< <(exec "$NODE" "$@")
  read -r line <&"$output" || fail "node $* ended without output"
  kill $! 2>/dev/null || true
  echo "$line"
}
