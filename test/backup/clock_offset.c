// A preload library that steps the wall clock of one process. $CLOCK_OFFSET_LINK is a symbolic link
// whose target is the offset in seconds. libfaketime deadlocks with jemalloc.

#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = (int)syscall(SYS_clock_gettime, clock, time);
  const char* link = getenv("CLOCK_OFFSET_LINK");
  char seconds[32] = "";
  if (result == 0 && clock == CLOCK_REALTIME && link != NULL
      && readlink(link, seconds, sizeof seconds - 1) > 0)
    time->tv_sec += strtol(seconds, NULL, 10);
  return result;
}
