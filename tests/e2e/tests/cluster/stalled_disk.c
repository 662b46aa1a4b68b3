// Preloaded into a server. While the file that STALL_FILE names exists, every positioned write and
// every sync waits, and creates the file that WAITING_FILE names.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static void stall(void) {
    while (access(getenv("STALL_FILE"), F_OK) == 0) {
        close(open(getenv("WAITING_FILE"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        usleep(5000);
    }
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
    stall();
    return syscall(SYS_pwrite64, file, bytes, count, offset);
}

int fsync(int file) {
    stall();
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    stall();
    return syscall(SYS_fdatasync, file);
}
