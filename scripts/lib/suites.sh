# shellcheck shell=bash
# Selects and runs the Rust tests with nextest filtersets. A test fails if a prerequisite is
# missing, so tests that cannot run here are filtered out, and nextest counts them as skipped.

TESTED=(--workspace --locked)

END_TO_END='(package(synced-e2e) or package(synced-harness) or binary_id(synced-bench::program))'
XR_TOOLS='binary_id(synced-e2e::xr_tools)'
# These take minutes, and run with the other slow #[ignore] tests.
XR_TOOLS_TOURS="($XR_TOOLS and test(/^demo::three_players/))"
# These #[ignore] tests are helpers that other tests start as child processes.
CHILDREN='package(synced-storage) and (test(=killed::child) or test(=full_disk::log_is_full)
  or test(=full_disk::snapshot_has_no_space))'
# Other tests would disturb these, so each runs once, on its own. Most return Failure::inconclusive
# on a busy machine.
QUICK_MEASUREMENTS='binary_id(synced-e2e::xr) and test(/^capture::/)'
SLOW_MEASUREMENTS='(binary_id(synced-e2e::hands) and test(/^(comparison|headset|marks)::/))
  or (binary_id(synced-bench::program) and test(/^subcommands::bots_/))
  or (binary_id(synced-e2e::cluster) and test(/^backup_load::/))
  or (binary_id(synced-e2e::xr) and test(/^samples::samples_are_fresh/))
  or (binary_id(synced-e2e::godot) and test(/^carriers::hands_/))
  or (binary_id(synced-e2e::network) and test(/^(hostile_set::|soak::nothing)/))'
MEASUREMENTS="($QUICK_MEASUREMENTS) or ($SLOW_MEASUREMENTS)"
# These take from 12 seconds to two minutes each. Shorter tests cover most of their code.
LONG='binary_id(synced-e2e::cluster_godot)
  or (binary_id(synced-bench::program) and test(/^load_test::(an_idle_world|every_stage)|^subcommands::five_hundred/))
  or (binary_id(synced-e2e::cluster) and (test(/^(catching_up|disk|membership|overload)::|^linearizable::writes/)
    or test(/^restarts::(a_rolling|a_leader_that_restarts)|^monitoring::a_cluster_forms|^operator::a_drained/)
    or test(/^health::disks_|^drills::(many_|recoveries)|^partition::(a_flood|a_leader_that_receives|a_leader_whose)/)))
  or (binary_id(synced-e2e::godot) and (test(/^(peer_conformance|frame_allocations|demo_portal)::/)
    or test(/^recipes::.*in_a_room|^carriers::(a_guest_waits|the_demo)|^manual::the_search/)
    or test(/^resting::a_large_level|^away::.*clocks_stood_still/)
    or test(/^hostile::(fuzz::arbitrary|memory::(worlds|a_world_of_100_000)|attacks::the_nodes_of_a_player)/)
    or test(/^editor::(a_godot_that_is_too_old|the_first_headless_import|an_addon_without|an_export_has_the_scene)/)))
  or (binary_id(synced-e2e::hands) and test(/^packets::/))
  or (binary_id(synced-e2e::xr) and (test(/^hunt::|^endings::(a_game_that_quits|the_runtime_remains)/)
    or test(/^faults::(each_other|a_thread_that_never|lesser)|^display::a_remote_hand|^headset_check::the_check_measures/)))
  or (binary_id(simulator::scenarios) and (test(/^injected_bugs::a_(spawn_below|game_that_ignores|disk_that_loses_votes)/)
    or test(/^bank::(the_bank_stays_intact_under_each|an_upgrade)|^levels::a_temporary_room_ends/)
    or test(/^physics::(two_connections_forge|a_rally_at_150)/)))
  or (package(synced-consensus) and test(/^failover::(a_killed_leader_is_replaced_within|recovery_from_a_partition_takes)/))
  or (package(synced-server-core) and (test(/^load::five_servers|^client_failover::random_faults::the_same_holds/)
    or test(/^rooms::health::three_hundred/)))'

# Most tests wait for frames or packets half of the time.
PARALLEL=(--test-threads "$((2 * $(nproc)))")

# The tests that this machine cannot run.
excluded='none()'

# suites_list FILTERSET [OPTION...]: prints the binary and the name of each test, one test per line.
suites_list() {
  cargo nextest list "${TESTED[@]}" --lib --bins --tests --cargo-quiet --message-format oneline \
    --filterset "$1" "${@:2}"
}

# suites_run FILTERSET [OPTION...]
suites_run() {
  cargo nextest run "${TESTED[@]}" --lib --bins --tests --retries 0 \
    --filterset "($1) and not ($excluded)" "${@:2}"
}

# suites_need WHAT FILTERSET PROBE...: skips these tests if the command PROBE exits with
# EXIT_UNAVAILABLE. Any other failure of PROBE is an error.
suites_need() {
  local what=$1 filter=$2 code=0 output list tests
  output=$("${@:3}" 2>&1) || code=$?
  if [ "$code" -eq 0 ]; then return; fi
  say "$output"
  [ "$code" -eq "$EXIT_UNAVAILABLE" ] || fail "the check for $what failed (see above)"
  list=$(suites_list "($filter) and not ($excluded)" --run-ignored all)
  excluded="$excluded or ($filter)"
  if [ -z "$list" ]; then return; fi
  mapfile -t tests <<<"$list"
  skip_unavailable "This machine lacks $what:" "${tests[@]}"
}

# available COMMAND...: turns any failure of COMMAND into EXIT_UNAVAILABLE.
available() {
  "$@" || return "$EXIT_UNAVAILABLE"
}

has_rust_for_mods() {
  [ -d "$(rustc --print target-libdir --target riscv64imac-unknown-none-elf)" ]
}

# CAP_NET_RAW is bit 13 of the effective capabilities.
may_capture_packets() {
  local capabilities
  capabilities=$(sed -n 's/^CapEff:[[:space:]]*//p' /proc/self/status)
  (((0x${capabilities:-0} >> 13) & 1))
}

# Installs the tests' tools in the background, because a download leaves the cores idle. The check of
# each prerequisite reports a failure later.
suites_fetch() {
  local tool
  for tool in qemu manual mods network upnp prometheus browser redis node template; do
    scripts/setup "$tool" || true
  done >/dev/null 2>&1 &
}

suites_run_fast() {
  suites_need "user namespaces (unshare)" "package(synced-storage) and test(/^full_disk::a_/)" \
    available unshare --user --map-root-user --mount true
  suites_need "Python and Linux 6.3 (PR_SET_MDWE)" \
    "package(synced-server) and test(/^mods::a_signed_mod_is_interpreted_with_a_warning/)" \
    available python3 -c 'import ctypes; assert ctypes.CDLL(None).prctl(65, 1, 0, 0, 0) == 0'
  suites_need "curl" "package(synced-server) and test(/^api::.*curl/)" available command -v curl
  suites_need "QEMU (scripts/setup qemu)" "package(synced-mods) and test(/^reference::.*qemu/)" scripts/setup qemu
  suites_run "not $END_TO_END and not ($LONG)" "${PARALLEL[@]}"
}

suites_find_end_to_end() {
  local godot='binary_id(synced-e2e::godot)' hands='binary_id(synced-e2e::hands)'
  suites_need "Godot XR Tools (set GODOT_XR_TOOLS to its addons/godot-xr-tools)" "$XR_TOOLS" \
    available test -n "${GODOT_XR_TOOLS:-}"
  suites_need "the demo of Godot XR Tools (GODOT_XR_TOOLS must be in a checkout of its repository)" \
    "$XR_TOOLS and test(/^demo::/)" available test -f "${GODOT_XR_TOOLS:-}/../../demo_staging.tscn"
  suites_need "a display and an OpenXR runtime (scripts/setup display)" \
    "binary_id(synced-e2e::xr) or ($hands and test(/^headset::/)) or ($godot and test(/^(first_guide::|personal_space::the_fade)/))" \
    scripts/setup display
  suites_need "Node.js and OpenSSL (scripts/setup node)" "$godot and test(/^quest_guide::a_stores/)" \
    scripts/setup node
  suites_need "a sound server (scripts/setup audio)" \
    "$END_TO_END and test(/^headset_check::the_check/)
      or $godot and test(/^(voice::|carriers::.*speech|avatars::talking|reports::the_operator)/)" scripts/setup audio
  suites_need "a compiler for mods (scripts/setup mods)" \
    "$godot and test(/^(mods::|vault_guide::|player_data::a_mod)/)" scripts/setup mods
  suites_need "the Rust target riscv64imac-unknown-none-elf" \
    "$godot and test(/^mods::.*_in_rust$/)" available has_rust_for_mods
  suites_need "network namespaces (scripts/setup network)" \
    "$END_TO_END and test(/^(partition::|lan::tests::|local_network::|carriers::.*routers)/)" scripts/setup network
  suites_need "a UPnP router (scripts/setup upnp)" "$godot and test(/^local_network::.*router/)" scripts/setup upnp
  suites_need "Prometheus (scripts/setup prometheus)" \
    "$END_TO_END and test(/^monitoring::prometheus_/)" scripts/setup prometheus
  suites_need "Chromium (scripts/setup browser)" \
    "binary_id(synced-e2e::dashboard) or ($END_TO_END and test(/^(export::the_example_page|manual::the_search|reports::the_operator)/))" scripts/setup browser
  suites_need "Sphinx (scripts/setup manual)" "$godot and test(/^manual::the_search/)" scripts/setup manual
  suites_need "Redis (scripts/setup redis)" "$END_TO_END and test(/^export::/)" scripts/setup redis
  suites_need "the right to capture packets (CAP_NET_RAW)" \
    "$END_TO_END and test(/^(packets|live_sizes)::/)" available may_capture_packets
}

suites_run_end_to_end() {
  suites_find_end_to_end
  # These tests start Godot about a thousand times, which takes a third less time with huge pages.
  # The tests that measure memory are among the long ones, and run without them.
  GLIBC_TUNABLES=glibc.malloc.hugetlb=1 \
    suites_run "$END_TO_END and not ($MEASUREMENTS) and not ($LONG)" "${PARALLEL[@]}"
  if [ -n "${GODOT_XR_TOOLS:-}" ]; then suites_run "$XR_TOOLS and not $XR_TOOLS_TOURS" --run-ignored only; fi
}

# suites_run_measurements FILTERSET
suites_run_measurements() {
  local list tests test
  list=$(suites_list "($1) and not ($excluded)")
  if [ -z "$list" ]; then return; fi
  mapfile -t tests <<<"$list"
  for test in "${tests[@]}"; do suites_measure "${test% *}" "${test#* }"; done
}

# suites_measure BINARY TEST: runs a measurement and reports its result, because nextest has no
# status for an inconclusive test.
suites_measure() {
  local output reason
  if output=$(suites_run "binary_id($1) and test(=$2)" --color never 2>&1); then
    say "    PASS $1 $2"
    return
  fi
  reason=$(sed -n '/INCONCLUSIVE: /{s/.*INCONCLUSIVE: //p;q}' <<<"$output")
  if [ -z "$reason" ]; then
    say "$output"
    fail "$1 $2 failed (see above)"
  fi
  say "    SKIP $1 $2"
  skip_unavailable "The measurement is inconclusive, because $reason:" "$1 $2"
}

# The #[ignore] tests, except child processes and the short tests of XR Tools.
SLOW="not ($CHILDREN) and (not $XR_TOOLS or $XR_TOOLS_TOURS)"

suites_skip_slow() {
  local list tests
  list=$(suites_list "$SLOW" --run-ignored only && suites_list "($SLOW_MEASUREMENTS) or ($LONG)")
  mapfile -t tests <<<"$list"
  skip "Only --full runs these tests:" "${tests[@]}"
}

# The slow server_core tests measure performance and run a million transactions, so they need an
# optimized build.
suites_run_slow() {
  local options=(--profile slow --run-ignored only)
  suites_need "the previous release (scripts/setup baseline)" \
    "$END_TO_END and test(/^drills::upgrade::/)" scripts/setup baseline
  local games='binary_id(synced-bench::program) and test(/^report::whole_games/)'
  suites_need "a release template (scripts/setup template)" "$games" scripts/setup template
  suites_need "a sound server (scripts/setup audio)" "$games" scripts/setup audio
  cargo nextest run --locked --package synced-server-core --release "${options[@]}"
  suites_run "$SLOW and not package(synced-server-core)" "${options[@]}" --no-tests warn
}
