// Preloaded into a server. After each sync of a log segment, it appends the length that is now
// durable to the file SEGMENT.synced.
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int sync_and_record(long call, int file) {
    // What another thread appends during the sync need not be durable.
    struct stat before;
    if (fstat(file, &before) != 0 || syscall(call, file) != 0) return -1;
    char link[32], path[PATH_MAX + sizeof ".synced"] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, PATH_MAX) < 0) return -1;
    const char *name = strrchr(path, '/');
    if (name == NULL || strncmp(name, "/log-", 5) != 0) return 0;
    int record = open(strcat(path, ".synced"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (record < 0) return -1;
    dprintf(record, "%lld\n", (long long)before.st_size);
    return close(record);
}

int fsync(int file) { return sync_and_record(SYS_fsync, file); }

int fdatasync(int file) { return sync_and_record(SYS_fdatasync, file); }
