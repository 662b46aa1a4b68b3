# Compiles libopus for Android with android-cc. For the system name Android, CMake demands an NDK.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER "${CMAKE_CURRENT_LIST_DIR}/android-cc")
set(CMAKE_AR "${CMAKE_CURRENT_LIST_DIR}/android-ar" CACHE FILEPATH "")
# android-ar writes the index itself, and the machine's ranlib may not know arm64.
set(CMAKE_RANLIB true CACHE FILEPATH "")
