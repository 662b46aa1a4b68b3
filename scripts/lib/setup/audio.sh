# shellcheck shell=bash
# Installs Debian's PulseAudio and recorded speech into the cache. Tests use them to speak into
# Godot's microphone, and to record what Godot plays.

AUDIO_RECIPE=1
AUDIO_MEGABYTES=500

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
audio_set() {
  DEBIAN_INSTEAD="continue without the tests of voice"
  (debian_set audio "$AUDIO_RECIPE" "$AUDIO_MEGABYTES" audio_finish_set pulseaudio pulseaudio-utils alsa-utils) ||
    exit "$EXIT_UNAVAILABLE"
}

audio_finish_set() (
  cd "$1" || exit 1
  ln -s tree/usr/share/sounds/alsa speech
  ln -s tree/usr/lib/pulse-*/modules modules
  # The symlinks replace the library search paths of a normal installation.
  (cd -P libraries && ln -s pulseaudio/*.so ../pulse-*/modules/lib*.so .)
  for program in pulseaudio pacat pactl; do debian_write_starter . "$program" "tree/usr/bin/$program"; done
  if [ ! -d speech ] || [ ! -d modules ] || ! ./pulseaudio --version >&2; then
    fail "the PulseAudio of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
  fi
)
