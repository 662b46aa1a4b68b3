// Loads the library named by the first argument, and looks up its GDExtension entry point.
#include <stdio.h>
#include <windows.h>

int main(int count, char **arguments) {
    HMODULE library = count == 2 ? LoadLibraryA(arguments[1]) : NULL;
    if (!library || !GetProcAddress(library, "gdext_rust_init")) {
        fprintf(stderr, "cannot load the library: Windows error %lu\n", GetLastError());
        return 1;
    }
    return 0;
}
