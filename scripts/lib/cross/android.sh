# shellcheck shell=bash
# Replaces the Android NDK: a C compiler, a linker, an unwinder, startup code for shared objects,
# and stubs of the system libraries.

# Exports the tools' paths, and extends the flags of cross_cargo.
cross_use_android() {
  local ndk=${ANDROID_NDK_HOME:-${ANDROID_NDK_ROOT:-}} tools
  if [ -n "$ndk" ]; then
    tools=$(echo "$ndk"/toolchains/llvm/prebuilt/*/bin)
    [ -x "$tools/llvm-ar" ] || fail "ANDROID_NDK_HOME=$ndk does not contain an Android NDK" "correct it, or unset it to build without one"
    export CC_aarch64_linux_android=$tools/aarch64-linux-android$CROSS_ANDROID-clang AR_aarch64_linux_android=$tools/llvm-ar
    export CARGO_TARGET_AARCH64_LINUX_ANDROID_LINKER=$CC_aarch64_linux_android
    # For libopus, which is compiled with the NDK's CMake files.
    export ANDROID_NDK_HOME=$ndk ANDROID_PLATFORM=android-$CROSS_ANDROID
    flags+=" -Clink-arg=-Wl,-z,max-page-size=16384"
    return
  fi
  CROSS_LLD=$(cross_lld)
  export CROSS CROSS_LLD ZIG CC_aarch64_linux_android=$CROSS_FILES/android-cc AR_aarch64_linux_android=$CROSS_FILES/android-ar
  export CARGO_TARGET_AARCH64_LINUX_ANDROID_LINKER=$CROSS_FILES/android-ld
  export CMAKE_TOOLCHAIN_FILE_aarch64_linux_android=$CROSS_FILES/android.cmake
  flags+=" -Clinker-flavor=ld.lld"
}

# cross_make_android_parts FOLDER: builds the replacements from zig's sources, in FOLDER/android.
cross_make_android_parts() {
  local CROSS=$1 CROSS_LLD out=$1/android unwind=${ZIG%/*}/lib/libunwind file name
  CROSS_LLD=$(cross_lld)
  export CROSS CROSS_LLD ZIG
  mkdir -p "$out/objects"
  cross_compile_part -x c++ -std=c++17 -fno-exceptions -fno-rtti -nostdinc++ -I"$unwind/include" "$unwind/src/libunwind.cpp" -o "$out/objects/libunwind.o"
  for file in UnwindLevel1.c UnwindLevel1-gcc-ext.c UnwindRegistersRestore.S UnwindRegistersSave.S; do
    cross_compile_part -fexceptions -I"$unwind/include" "$unwind/src/$file" -o "$out/objects/$file.o"
  done
  "$CROSS_FILES/android-ar" rcs "$out/libunwind.a" "$out"/objects/*
  cross_compile_part "$CROSS_FILES/android_start.c" -o "$out/start.o"
  cross_compile_part -x c /dev/null -o "$out/none.o"
  for name in c m dl log; do
    "$CROSS_LLD" -flavor gnu -shared -soname "lib$name.so" "$out/none.o" -o "$out/lib$name.so"
  done
}

cross_compile_part() {
  "$CROSS_FILES/android-cc" -O2 -DNDEBUG -D_LIBUNWIND_IS_NATIVE_ONLY -D_LIBUNWIND_DISABLE_VISIBILITY_ANNOTATIONS \
    -fvisibility=hidden -funwind-tables -c "$@"
}
