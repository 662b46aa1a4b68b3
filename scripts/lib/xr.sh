# shellcheck shell=bash
# An OpenXR runtime that needs no headset: Monado with its remote driver, which receives head and
# hand poses over TCP.

XR_START_SECONDS=30
XR_TRIES=5
# Below the ephemeral port range.
XR_PORT_MIN=20000
XR_PORTS=12000

# xr_start SET: starts a private Monado, which is terminated whenever this process exits. Exports
# XDG_RUNTIME_DIR and XR_RUNTIME_JSON for applications, and SYNCED_NODE_XR_PORT for the program that
# moves the hands.
xr_start() {
  local try folder port
  for ((try = 1; try <= XR_TRIES; try++)); do
    folder=$(mktemp -d "${TMPDIR:-/tmp}/synced-node-xr.XXXXXX") || return 1
    port=$((XR_PORT_MIN + RANDOM % XR_PORTS))
    setpriv --pdeathsig TERM "$REPOSITORY/scripts/lib/keep-monado" "$folder" "$port" &
    if xr_wait "$folder/log" $!; then
      export SYNCED_NODE_XR_PORT=$port XDG_RUNTIME_DIR=$folder XR_RUNTIME_JSON=$1/openxr_runtime.json
      return
    fi
    cat "$folder/log" >&2 || true
    kill $! 2>/dev/null || true
    wait $! || true
  done
  return 1
}

# xr_wait LOG KEEPER: waits until Monado is listening. Fails if Monado exits first, or if its port
# is in use.
xr_wait() {
  local deadline=$((SECONDS + XR_START_SECONDS))
  while [ "$SECONDS" -lt "$deadline" ] && kill -0 "$2" 2>/dev/null; do
    if grep -q -s 'Listening on port' "$1"; then return; fi
    if grep -q -s 'Leaving thread' "$1"; then break; fi
    sleep 0.05
  done
  return 1
}

# xr_exec_monado SET FOLDER PORT: replaces this process with Monado. Its socket and settings are in
# FOLDER, and it receives poses on PORT.
xr_exec_monado() {
  local set=$1 folder=$2 port=$3
  mkdir -p "$folder/monado-config/monado"
  echo "{\"active\":\"remote\",\"remote\":{\"version\":0,\"port\":$port,\"view_count\":2}}" \
    >"$folder/monado-config/monado/config_v0.json"
  # A service that was killed leaves its socket behind.
  rm -f "$folder/monado_comp_ipc" "$folder/monado.pid"
  display_export_drivers "$set"
  export XDG_RUNTIME_DIR=$folder XDG_CONFIG_HOME=$folder/monado-config
  export P_OVERRIDE_ACTIVE_CONFIG=remote XRT_COMPOSITOR_NULL=1 XRT_NO_STDIN=1
  exec "$set/loader" --library-path "$set/libraries" "$set/tree/usr/bin/monado-service"
}
