# shellcheck shell=bash
# Adds up the last lines, "N passed, N failed", of several test commands. For .ci/run and dev/soak.
passed=0 failed=0 incomplete=''
# shellcheck disable=SC2034 # the gate's CLOG_SEED: what a new seed finds is no fault of the change
usual_seed=20261218
output=$(mktemp)
# The outermost command repeats the end of each failure's log at its own end, since that may be all that CI keeps.
export TOTAL_FAILURES=${TOTAL_FAILURES:-$output.failures}
trap 'rm -rf "$output" "$output".{failures,steps}' EXIT

# total_note TITLE: notes the failures in the last command's output, unless it is such a command itself.
total_note() {
  grep -q '^==== .*: [0-9]* s$' "$output" && return
  echo "---- failed: $1"
  awk '/^==== .*: [A-Z]+ ====$/ { show(); name = $0; count = 0; next }
    { lines[count++ % 25] = substr($0, 1, 200) }
    function show(  i) {
      if (name == "") return
      print name
      for (i = count < 25 ? 0 : count - 25; i < count; i++) print lines[i % 25]
    }
    END { if (name == "") name = "..."; show() }' "$output"
} >>"$TOTAL_FAILURES"

# total_run TITLE COMMAND...: a command that does not end with such a line counts as one test. Returns its status.
total_run() {
  local begin=$SECONDS status
  printf '\n==== %s\n' "$1"
  "${@:2}" 2>&1 | tee "$output"
  status=${PIPESTATUS[0]}
  if [[ $(tail -n 1 "$output") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
    passed=$((passed + BASH_REMATCH[1])) failed=$((failed + BASH_REMATCH[2]))
    [ "$status" = 0 ] || incomplete=1
  else
    passed=$((passed + (status == 0))) failed=$((failed + (status != 0)))
  fi
  [ "$status" = 0 ] || total_note "$1"
  echo "==== $1: $((SECONDS - begin)) s"
  return "$status"
}

# Prints the sums, and succeeds if all tests ran and passed.
total_end() {
  [ ! -s "$output.failures" ] || { cat "$output.failures"; grep -E '^(----|====) ' "$output.failures"; }
  echo "$passed passed, $failed failed"
  [ $failed = 0 ] && [ $passed -gt 0 ] && [ -z "$incomplete" ]
}
