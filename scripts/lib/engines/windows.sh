# shellcheck shell=bash
# Cross-compiles Godot's release template for Windows with MinGW.

ENGINES_MINGW=/usr/x86_64-w64-mingw32

# Prints the path of the template.
engines_windows_template() {
  local folder
  folder=$(engines_folder godot-windows engines_build_windows) || exit
  printf '%s\n' "$folder/template.exe"
}

engines_build_windows() {
  local prefix archives
  prefix=/machine$(pwd -P)/prefix
  if [ ! -f prefix/lib/libopenxr.a ]; then engines_build_windows_libraries "$prefix" || return 1; fi
  # SCons puts these flags before the objects, where the linker would skip an ordinary archive.
  archives=$(printf "$prefix/lib/lib%s.a " freetype mbed{tls,x509,crypto} openxr pcre2-32 png16 webp sharpyuv zstd)
  archives+=$ENGINES_MINGW/lib/libz.a
  engines_scons platform=windows target=template_release windows_subsystem=console module_jolt_physics_enabled=yes cppdefines=PCRE2_STATIC \
    cxxflags="-I$prefix/include -I$prefix/include/freetype2" linkflags="-Wl,--whole-archive $archives -Wl,--no-whole-archive" &&
    cp godot/bin/godot.windows.template_release.x86_64.exe built/template.exe
}

# The sources come from Debian's stable release, whose files stay in the archive.
engines_build_windows_libraries() {
  DEBIAN_SUITE=trixie debian_unpack_sources "$PWD" freetype libpng1.6 libwebp libzstd mbedtls pcre2 &&
    engines_cmake "$1" libzstd/build/cmake -DZSTD_BUILD_{PROGRAMS,SHARED,TESTS}=OFF -DZSTD_LEGACY_SUPPORT=OFF &&
    engines_cmake "$1" libpng1.6 -DPNG_{SHARED,TESTS,TOOLS}=OFF &&
    engines_cmake "$1" freetype -DFT_DISABLE_{BROTLI,BZIP2,HARFBUZZ,PNG}=ON &&
    engines_cmake "$1" libwebp -DWEBP_ENABLE_SIMD=OFF -DWEBP_BUILD_{ANIM_UTILS,CWEBP,DWEBP,EXTRAS,GIF2WEBP,IMG2WEBP,VWEBP,WEBPINFO,WEBPMUX}=OFF &&
    engines_cmake "$1" mbedtls -DENABLE_{PROGRAMS,TESTING}=OFF -DMBEDTLS_FATAL_WARNINGS=OFF &&
    engines_cmake "$1" pcre2 -DPCRE2_BUILD_{PCRE2_8,PCRE2GREP,TESTS}=OFF -DPCRE2_BUILD_PCRE2_32=ON &&
    cp -R "$ENGINES_TOOLS/tree/usr/include/openxr" prefix/include &&
    "$ENGINES_TOOLS/chroot" x86_64-w64-mingw32-gcc -I prefix/include -x c -c - -o openxr.o <"$ENGINES_FILES/no_openxr_runtime.c" &&
    "$ENGINES_TOOLS/chroot" x86_64-w64-mingw32-ar rcs prefix/lib/libopenxr.a openxr.o
}

# engines_cmake PREFIX SOURCES OPTION...
engines_cmake() {
  "$ENGINES_TOOLS/chroot" cmake -S "$2" -B "objects/$2" -DCMAKE_SYSTEM_NAME=Windows -DCMAKE_SYSTEM_PROCESSOR=x86_64 \
    -DCMAKE_C_COMPILER=x86_64-w64-mingw32-gcc -DCMAKE_CXX_COMPILER=x86_64-w64-mingw32-g++ -DCMAKE_C_FLAGS=-Og \
    -DCMAKE_BUILD_TYPE=None -DCMAKE_POLICY_VERSION_MINIMUM=3.5 -DCMAKE_INSTALL_PREFIX="$1" \
    -DCMAKE_FIND_ROOT_PATH="$ENGINES_MINGW" -DCMAKE_FIND_ROOT_PATH_MODE_{INCLUDE,LIBRARY}=ONLY "${@:3}" &&
    "$ENGINES_TOOLS/chroot" cmake --build "objects/$2" --parallel "$(nproc)" --target install
}
