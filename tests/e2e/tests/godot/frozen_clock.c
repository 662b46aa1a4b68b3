// Preloaded into a test's players. The monotonic clocks stand still while the process is stopped,
// as they do while Android sleeps. A gap between two readings counts as such a stop.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/futex.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>

#define SECOND_NS 1000000000LL
#define GAP_MIN_NS (4 * SECOND_NS)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int64_t last_ns, slept_ns;

static int64_t to_ns(const struct timespec *time) {
  return time->tv_sec * SECOND_NS + time->tv_nsec;
}

static struct timespec from_ns(int64_t ns) {
  return (struct timespec){ns / SECOND_NS, ns % SECOND_NS};
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  static int (*real)(clockid_t, struct timespec *);
  static int is_player;
  if (!real) {
    is_player = getenv("SYNCED_TEST_PLAYER") != NULL;
    real = dlsym(RTLD_NEXT, "clock_gettime");
  }
  if (!is_player || (clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_RAW)) {
    return real(clock, time);
  }
  pthread_mutex_lock(&lock);
  real(CLOCK_MONOTONIC, time);
  if (last_ns && to_ns(time) - last_ns > GAP_MIN_NS) {
    slept_ns += to_ns(time) - last_ns;
  }
  last_ns = to_ns(time);
  *time = from_ns(last_ns - slept_ns);
  pthread_mutex_unlock(&lock);
  return 0;
}

// Rust waits for absolute times, which the kernel reads on the real clock.
long syscall(long number, long a, long operation, long c, long timeout, long e, long f) {
  static long (*real)(long, ...);
  if (!real) {
    real = dlsym(RTLD_NEXT, "syscall");
  }
  struct timespec shifted;
  if (number == SYS_futex && (operation & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET && timeout) {
    shifted = from_ns(to_ns((struct timespec *)timeout) + slept_ns);
    timeout = (long)&shifted;
  }
  return real(number, a, operation, c, timeout, e, f);
}
